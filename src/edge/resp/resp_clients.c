/* resp_clients.c: the CLIENT command. LIST, KILL and UNBLOCK cover all Redis clients of this peer.
 * A client without the admin scope sees only itself, and is refused anything that concerns others.
 */
#include "resp_track.h"
#include "hash.h"
#include <stdlib.h>
#include "resp_run.h"

#define CLIENTS_NAME_SHOWN 1024

/* Which of them are meant: all that have what is set. */
struct clients_wish {
    const struct slice *ids;
    uint32_t id_count;
    struct slice address, local, type, user;
    bool skips_me;
};

static const char *clients_address(const struct address *address, char text[ADDRESS_TEXT_MAX])
{
    if (address->family == 0)
        return "?:0";
    (void)address_format(address, text);
    return text;
}

/* The number that the client has selected, or 0 for a namespace with another name. */
static unsigned clients_database(const struct resp *resp)
{
    for (unsigned number = 1; number <= RESP_DATABASE_LAST; number++) {
        char name[16];

        (void)snprintf(name, sizeof name, "db%u", number);
        if (slice_equal(slice_text(name), slice_of(resp->ns, resp->ns_size)))
            return number;
    }
    return 0;
}

/* The line that CLIENT LIST has for a client. */
static void clients_put(struct edge_out *out, const struct resp *resp, instant now)
{
    char line[CLIENTS_NAME_SHOWN + NS_SIZE_MAX + 2 * ADDRESS_TEXT_MAX + 320];
    char from[ADDRESS_TEXT_MAX], here[ADDRESS_TEXT_MAX];
    const char *flags = resp->multi != MULTI_NONE          ? "x"
                        : resp->listens + resp->shards > 0 ? "P"
                        : resp->track                      ? "t"
                                                           : "N";
    int size = snprintf(
        line, sizeof line,
        "id=%llu addr=%s laddr=%s name=%.*s age=%llu idle=%llu flags=%s db=%u ns=%.*s sub=%u "
        "psub=0 "
        "ssub=%u multi=-1 cmd=%s user=default redir=-1 resp=%u\n",
        (unsigned long long)resp->number, clients_address(&resp->base.remote, from),
        clients_address(&resp->base.local, here), CLIENTS_NAME_SHOWN, resp->name ? resp->name : "",
        (unsigned long long)((now - resp->born) / INSTANT_S(1)),
        (unsigned long long)((now - resp->base.since) / INSTANT_S(1)), flags,
        clients_database(resp), (int)resp->ns_size, resp->ns, (unsigned)resp->listens,
        (unsigned)resp->shards, resp->last ? resp->last->name : "NULL", resp->is_resp3 ? 3u : 2u);

    edge_put(out, line, (size_t)size);
}

static bool clients_fits(const struct clients_wish *wish, const struct resp *resp,
                         const struct resp *me)
{
    char from[ADDRESS_TEXT_MAX], here[ADDRESS_TEXT_MAX];
    bool listens = resp->listens + resp->shards > 0, is_it = wish->id_count == 0;
    int64_t number;

    for (uint32_t i = 0; i < wish->id_count; i++)
        is_it |= resp_integer(wish->ids[i], &number) && number == (int64_t)resp->number;
    return is_it && (!wish->skips_me || resp != me) &&
           (!wish->address.data ||
            slice_equal(wish->address, slice_text(clients_address(&resp->base.remote, from)))) &&
           (!wish->local.data ||
            slice_equal(wish->local, slice_text(clients_address(&resp->base.local, here)))) &&
           (!wish->type.data || resp_is_word(wish->type, listens ? "pubsub" : "normal"));
}

/* The next one that is meant, behind one or from the first on; NULL: there is no more. */
static struct resp *clients_next(struct resp_call *call, const struct clients_wish *wish,
                                 struct resp *before)
{
    struct list *head = &resp_peer(call->conn->edge)->redis;
    struct list *at = before ? before->in_redis.next : head->next;
    bool sees_all = resp_may_also(call, SCOPE_ADMIN);

    for (; at != head; at = at->next) {
        struct resp *resp = list_entry(at, struct resp, in_redis);

        if ((sees_all || resp == call->resp) && resp->base.phase != PHASE_CLOSED &&
            clients_fits(wish, resp, call->resp))
            return resp;
    }
    return NULL;
}

/* Redis has others, and nobody here is of them. */
static bool clients_type_is_known(struct resp_call *call, struct slice type)
{
    static const char *const types[] = {"normal", "pubsub", "master", "replica", "slave"};
    char text[64];

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        if (resp_is_word(type, types[i]))
            return true;
    (void)resp_fault(call, PROBLEM_BAD_REQUEST, "Unknown client type '",
                     edge_text_copy(text, sizeof text, type), "'");
    return false;
}

static enum resp_verdict clients_show(struct resp_call *call, const struct clients_wish *wish)
{
    struct buffer text;
    struct edge_out out;
    bool is_whole;

    buffer_init(&text, EDGE_REPLY_MAX);
    edge_out_begin(&out, &text, 0);
    for (struct resp *resp = clients_next(call, wish, NULL); resp;
         resp = clients_next(call, wish, resp))
        clients_put(&out, resp, call->conn->now);
    is_whole = edge_out_end(&out, 0);
    if (is_whole)
        resp_put_bulk(call->out, slice_of(text.data, text.size));
    buffer_close(&text);
    return is_whole ? RESP_DONE : resp_too_large(call);
}

static enum resp_verdict resp_client_info(struct resp_call *call)
{
    char number[EDGE_NUMBER_TEXT];
    struct slice id = slice_text(edge_text_number(number, call->resp->number));

    return clients_show(call, &(struct clients_wish){.ids = &id, .id_count = 1});
}

/* LIST [TYPE type] [ID id ...] */
static enum resp_verdict resp_clients_list(struct resp_call *call)
{
    struct clients_wish wish = {.id_count = 0};
    uint32_t at = 2;

    if (call->count > at + 1 && resp_is_word(call->args[at], "type")) {
        wish.type = call->args[at + 1];
        if (!clients_type_is_known(call, wish.type))
            return RESP_FAULT;
        at += 2;
    }
    if (call->count > at + 1 && resp_is_word(call->args[at], "id")) {
        wish.ids = call->args + at + 1;
        wish.id_count = call->count - at - 1;
        at = call->count;
    }
    if (at < call->count)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    return clients_show(call, &wish);
}

/* The option at an argument, and what stands behind it. False: call->fault. */
static bool clients_option(struct resp_call *call, uint32_t at, struct clients_wish *wish)
{
    struct slice word = call->args[at], value = call->args[at + 1];
    int64_t number;

    if (resp_is_word(word, "id")) {
        wish->ids = &call->args[at + 1];
        wish->id_count = 1;
        if (resp_integer(value, &number) && number > 0)
            return true;
        return resp_fault(call, PROBLEM_BAD_REQUEST, "client-id should be greater than 0") ==
               RESP_DONE;
    }
    if (resp_is_word(word, "type")) {
        wish->type = value;
        return clients_type_is_known(call, value);
    }
    if (resp_is_word(word, "user") && resp_is_word(value, "default"))
        return true;
    if (resp_is_word(word, "user")) {
        char user[64];

        return resp_fault(call, PROBLEM_BAD_REQUEST, "No such user '",
                          edge_text_copy(user, sizeof user, value), "'") == RESP_DONE;
    }
    if (resp_is_word(word, "skipme") && (resp_is_word(value, "yes") || resp_is_word(value, "no")))
        wish->skips_me = resp_is_word(value, "yes");
    else if (resp_is_word(word, "addr"))
        wish->address = value;
    else if (resp_is_word(word, "laddr"))
        wish->local = value;
    else
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error") == RESP_DONE;
    return true;
}

/* Returns whether the filter can match no client but this one. */
static bool clients_names_me(const struct clients_wish *wish, const struct resp *me)
{
    const struct clients_wish named = {
        .ids = wish->ids, .id_count = wish->id_count, .address = wish->address};

    return (wish->id_count > 0 || wish->address.data) && clients_fits(&named, me, me);
}

/* KILL address, KILL [ID id] [TYPE type] [USER name] [ADDR address] [LADDR address] [SKIPME yes] */
static enum resp_verdict resp_clients_kill(struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    bool is_old = call->count == 3;
    struct clients_wish wish = {.skips_me = !is_old};
    struct resp *resp, *next;
    int64_t count = 0;

    if (is_old)
        wish.address = call->args[2];
    else if (call->count % 2 != 0)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    for (uint32_t i = 2; !is_old && i < call->count; i += 2)
        if (!clients_option(call, i, &wish))
            return RESP_FAULT;
    if (!clients_names_me(&wish, call->resp) && !resp_may_also(call, SCOPE_ADMIN))
        return RESP_FAULT;
    for (resp = clients_next(call, &wish, NULL); resp; resp = next, count++) {
        next = clients_next(call, &wish, resp);
        if (resp == call->resp) {
            edge_conn_close(&resp->base); /* with the answer */
            continue;
        }
        edge_conn_abort(&resp->base);
        if (config->closed)
            config->closed(config->context, &resp->base);
    }
    if (is_old && count == 0)
        return resp_fault(call, PROBLEM_NOT_FOUND, "No such client");
    if (is_old)
        EDGE_PUT(call->out, "+OK\r\n");
    else
        resp_put_number(call->out, count);
    return RESP_DONE;
}

/* Answers a blocked command at once. Its op only waits for a change, so nothing is taken. The slot
 * stays until that op returns. */
static void clients_unblock(struct resp_call *blocked, bool is_error)
{
    const struct edge_config *config = &blocked->conn->edge->config;
    struct edge_reply answer;

    blocked->resp->is_unblocked = true;
    edge_reply_begin(blocked->conn, blocked->number, &answer, REPLY_ROOM);
    edge_put_text(&answer.out, is_error ? "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
                               : blocked->resp->is_resp3 ? "_\r\n"
                                                         : "*-1\r\n");
    edge_reply_end(blocked->conn, &answer, true);
    if (config->closed)
        config->closed(config->context, blocked->conn);
}

/* UNBLOCK id [TIMEOUT | ERROR] */
static enum resp_verdict resp_clients_unblock(struct resp_call *call)
{
    const struct clients_wish wish = {.ids = &call->args[2], .id_count = 1, .skips_me = true};
    bool is_error = call->count == 4 && resp_is_word(call->args[3], "error");
    struct resp_call blocked;
    const struct resp_run *run = NULL;
    struct resp *other;
    int64_t number;

    if (call->count == 4 && !is_error && !resp_is_word(call->args[3], "timeout"))
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    if (!resp_number(call, call->args[2], &number) || !resp_may_also(call, SCOPE_ADMIN))
        return RESP_FAULT;
    other = clients_next(call, &wish, NULL);
    if (other && !other->is_unblocked && edge_ring_count(&other->base.ring) > 0) {
        blocked = resp_call_of(&other->base, other->base.ring.head);
        run = blocked.slot->is_patient ? resp_run_of(&blocked) : NULL;
    }
    if (run && (run->asked != RUN_WAIT || blocked.slot->base.state != SLOT_OPEN))
        return resp_fault(
            call, PROBLEM_OVERLOADED,
            "cannot unblock the client while it is checking its keys for an element: try again");
    if (run)
        clients_unblock(&blocked, is_error);
    resp_put_number(call->out, run ? 1 : 0);
    return RESP_DONE;
}

/* --- CLIENT, about the connection itself */

#define NAME_MAX_SIZE 1024u

bool resp_client_name(struct resp_call *call, struct slice name)
{
    char *copy = NULL;

    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] > ' ' && name.data[i] < 0x7f && name.size <= NAME_MAX_SIZE)
            continue;
        (void)resp_fault(call, PROBLEM_BAD_REQUEST,
                         "Client names cannot contain spaces, newlines or special characters.");
        return false;
    }
    if (name.size > 0 && !(copy = calloc(1, name.size + 1))) {
        (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
        return false;
    }
    if (copy)
        memcpy(copy, name.data, name.size);
    free(call->resp->name);
    call->resp->name = copy;
    return true;
}

static void client_put_ok(struct resp_call *call)
{
    EDGE_PUT(call->out, "+OK\r\n");
}

static enum resp_verdict client_id(struct resp_call *call)
{
    resp_put_number(call->out, (int64_t)call->resp->number);
    return RESP_DONE;
}

static enum resp_verdict client_get_name(struct resp_call *call)
{
    if (call->resp->name)
        resp_put_text(call->out, call->resp->name);
    else
        resp_put_null(call->out, call->resp);
    return RESP_DONE;
}

static enum resp_verdict client_set_name(struct resp_call *call)
{
    if (!resp_client_name(call, call->args[2]))
        return RESP_FAULT;
    client_put_ok(call);
    return RESP_DONE;
}

/* What it may be asked for, but has no meaning here. */
static enum resp_verdict client_nod(struct resp_call *call)
{
    client_put_ok(call);
    return RESP_DONE;
}

static enum resp_verdict client_reply(struct resp_call *call)
{
    if (!resp_is_word(call->args[2], "on"))
        return resp_fault(call, PROBLEM_NOT_IMPLEMENTED, "only CLIENT REPLY ON is supported");
    client_put_ok(call);
    return RESP_DONE;
}

static enum resp_verdict client_redirect(struct resp_call *call)
{
    resp_put_number(call->out, call->resp->track ? 0 : -1);
    return RESP_DONE;
}

static enum resp_verdict client_caching(struct resp_call *call)
{
    struct slice prefixes;
    unsigned modes = resp_track_modes(call->resp, &prefixes);
    bool is_yes = resp_is_word(call->args[2], "yes");

    if (!is_yes && !resp_is_word(call->args[2], "no"))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (!(modes & (is_yes ? TRACK_ASKED : TRACK_UNLESS)))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "CLIENT CACHING ", is_yes ? "YES" : "NO",
                          " is only valid when tracking is enabled in ",
                          is_yes ? "OPTIN" : "OPTOUT", " mode.");
    resp_track_caching(call->resp);
    client_put_ok(call);
    return RESP_DONE;
}

static enum resp_verdict client_tracking_info(struct resp_call *call)
{
    static const struct {
        unsigned mode;
        const char *word;
    } flags[] = {
        {TRACK_ON, "on"}, {TRACK_ALL, "bcast"}, {TRACK_ASKED, "optin"}, {TRACK_UNLESS, "optout"}};
    struct slice prefixes;
    unsigned modes = resp_track_modes(call->resp, &prefixes);
    struct reader in = reader_over(prefixes), ahead = in;
    size_t count = 0, modes_count = 0;

    for (unsigned left = modes; left; left &= left - 1)
        modes_count++;
    resp_put_pairs(call->out, call->resp, 3);
    resp_put_text(call->out, "flags");
    resp_put_members(call->out, call->resp, modes ? modes_count : 1);
    if (!modes)
        resp_put_text(call->out, "off");
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        if (modes & flags[i].mode)
            resp_put_text(call->out, flags[i].word);
    resp_put_text(call->out, "redirect");
    resp_put_number(call->out, modes ? 0 : -1);
    resp_put_text(call->out, "prefixes");
    for (; reader_left(&ahead) > 0; count++)
        (void)read_slice(&ahead, read_u16(&ahead));
    resp_put_count(call->out, count);
    while (reader_left(&in) > 0)
        resp_put_bulk(call->out, read_slice(&in, read_u16(&in)));
    return RESP_DONE;
}

/* TRACKING OFF of a client that is not told anyway. */
static enum resp_verdict client_tracking(struct resp_call *call)
{
    client_put_ok(call);
    return RESP_DONE;
}

static const struct client_word {
    const char *word;
    uint32_t least, most; /* arguments */
    enum resp_verdict (*answer)(struct resp_call *call);
} client_words[] = {{"caching", 3, 3, client_caching},
                    {"getname", 2, 2, client_get_name},
                    {"getredir", 2, 2, client_redirect},
                    {"id", 2, 2, client_id},
                    {"info", 2, 2, resp_client_info},
                    {"kill", 3, UINT32_MAX, resp_clients_kill},
                    {"list", 2, UINT32_MAX, resp_clients_list},
                    {"no-evict", 3, 3, client_nod},
                    {"no-touch", 3, 3, client_nod},
                    {"reply", 3, 3, client_reply},
                    {"setinfo", 4, 4, client_nod},
                    {"setname", 3, 3, client_set_name},
                    {"tracking", 3, UINT32_MAX, client_tracking},
                    {"trackinginfo", 2, 2, client_tracking_info},
                    {"unblock", 3, 4, resp_clients_unblock},
                    {"unpause", 2, 2, client_nod}};

RESP_BUILD(resp_client_build)
{
    return resp_is_word(call->args[1], "tracking") ? resp_track(call) : RESP_DONE;
}

RESP_RENDER(resp_client)
{
    const struct client_word *row = client_words,
                             *end = row + sizeof client_words / sizeof client_words[0];

    if (result)
        return resp_tracked(call, result);
    while (row < end && !resp_is_word(call->args[1], row->word))
        row++;
    if (row == end)
        return resp_no_word(call);
    if (call->count < row->least || call->count > row->most)
        return resp_fault(call, PROBLEM_BAD_REQUEST, "wrong number of arguments for 'client|",
                          row->word, "' command");
    return row->answer(call);
}
