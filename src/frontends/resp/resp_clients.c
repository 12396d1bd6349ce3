/* resp_clients.c: the CLIENT command. LIST, KILL and UNBLOCK cover all Redis clients of this
 * peer. A client without the admin scope sees only itself, and is refused anything that concerns
 * others.
 */
#include "resp_track.h"
#include "hash.h"
#include "keyname.h"
#include <stdlib.h>
#include "resp.h"

#define UNBLOCK_WAIT_US INSTANT_S(1) /* for a blocked client that is checking its keys */
#define FILTER_WORDS_MAX 4096u       /* each is compared with every client */

/* The filters of LIST or KILL. A client is meant if it passes all of them. */
struct clients_wish {
    const struct slice *words; /* each filter's name and then its value; ID may have several */
    uint32_t count;
    bool skips_me;
    bool names_me; /* the filters include this client's id or address */
    bool is_only_me;
};

static const char *clients_address(const struct address *address, char text[ADDRESS_TEXT_MAX])
{
    return address->family == 0 ? "?:0" : address_format(address, text);
}

/* Returns the flags of a client, with the letters of Redis. */
static const char *clients_flags(const struct resp *resp, char text[ADDRESS_TEXT_MAX])
{
    unsigned modes = resp_track_state(resp).modes;
    const struct {
        bool is_set;
        char letter;
    } flags[] = {{resp->is_monitor, 'O'},          {resp->listens + resp->shards > 0, 'P'},
                 {resp->multi != MULTI_NONE, 'x'}, {resp_is_blocked(resp), 'b'},
                 {modes & TRACK_ON, 't'},          {modes & TRACK_BROKEN, 'R'},
                 {modes & TRACK_ALL, 'B'},         {resp->is_readonly, 'r'},
                 {resp->is_no_evict, 'e'},         {resp->is_no_touch, 'T'}};
    size_t size = 0;

    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        if (flags[i].is_set)
            text[size++] = flags[i].letter;
    text[size] = 0;
    return size > 0 ? text : "N";
}

static void clients_put_number(struct edge_out *out, const char *name, int64_t number)
{
    char text[EDGE_NUMBER_TEXT];

    edge_put_text(out, name);
    edge_put_text(out, resp_number_text(text, number));
}

/* Writes the fields that describe a client's buffers. */
static void clients_put_memory(struct edge_out *out, const struct resp *resp)
{
    const struct edge_conn *conn = &resp->base;
    size_t from = edge_ring_count(&conn->ring) > 0
                      ? resp_slot_at(&conn->ring, conn->ring.head)->resp.at
                      : conn->start;
    size_t held = conn->protocol->held(conn);

    clients_put_number(
        out, " qbuf=", (int64_t)(conn->input.size - (from < conn->start ? from : conn->start)));
    clients_put_number(out, " qbuf-free=", (int64_t)(conn->input.capacity - conn->input.size));
    EDGE_PUT(out, " argv-mem=0"); /* arguments stay in the input buffer */
    clients_put_number(out,
                       " multi-mem=", resp->queue ? (int64_t)(held - resp_track_held(resp)) : 0);
    clients_put_number(out, " rbs=", (int64_t)conn->output.capacity);
    clients_put_number(out, " rbp=", (int64_t)conn->output.capacity);
    clients_put_number(out, " obl=", (int64_t)(conn->output.size - conn->sent));
    EDGE_PUT(out, " oll=0 omem=0"); /* there is no list of further output buffers */
    clients_put_number(
        out,
        " tot-mem=", (int64_t)(sizeof *resp + conn->input.capacity + conn->output.capacity + held));
    edge_put_text(out, conn->output.size > conn->sent ? " events=rw" : " events=r");
}

/* Writes a client's line of CLIENT LIST. */
static void clients_put(struct edge_out *out, const struct resp *resp, instant now)
{
    struct resp_track_state track = resp_track_state(resp);
    int database = edge_database_number(resp->base.edge, label_slice(&resp->app), resp_ns(resp));
    char address[ADDRESS_TEXT_MAX];

    clients_put_number(out, "id=", (int64_t)resp->number);
    edge_put_texts(out, " addr=", clients_address(&resp->base.remote, address), NULL);
    edge_put_texts(out, " laddr=", clients_address(&resp->base.local, address), NULL);
    edge_put_texts(out, " fd=-1 name=", resp->name ? resp->name : "", NULL);
    clients_put_number(out, " age=", (int64_t)((now - resp->born) / INSTANT_S(1)));
    clients_put_number(out, " idle=", (int64_t)((now - resp->base.since) / INSTANT_S(1)));
    edge_put_texts(out, " flags=", clients_flags(resp, address), NULL);
    edge_put_text(out, resp->can_redirect ? " capa=r" : " capa=");
    clients_put_number(out, " db=", database < 0 ? 0 : database);
    EDGE_PUT(out, " ns=");
    edge_put(out, resp->ns, resp->ns_size);
    clients_put_number(out, " sub=", resp->listens - resp->patterns);
    clients_put_number(out, " psub=", resp->patterns);
    clients_put_number(out, " ssub=", resp->shards);
    clients_put_number(out, " multi=", resp->multi == MULTI_NONE ? -1 : (int64_t)resp->queued);
    clients_put_memory(out, resp);
    edge_put_texts(out, " cmd=", resp->last ? resp->last->name : "NULL", NULL);
    if (resp->last && resp->subcommand[0])
        edge_put_texts(out, "|", resp->subcommand, NULL);
    clients_put_number(out, " user=default redir=", track.modes ? (int64_t)track.redirect : -1);
    edge_put_texts(out, resp->is_resp3 ? " resp=3" : " resp=2", " lib-name=", resp->library[0],
                   " lib-ver=", resp->library[1], "\n", NULL);
}

/* Returns a client's value for a filter that compares text, or NULL for any other filter. */
static const char *clients_text(const struct resp *resp, struct slice filter,
                                char text[ADDRESS_TEXT_MAX])
{
    int database = edge_database_number(resp->base.edge, label_slice(&resp->app), resp_ns(resp));
    const char *const rows[][2] = {{"name", resp->name ? resp->name : ""},
                                   {"lib-name", resp->library[0]},
                                   {"lib-ver", resp->library[1]},
                                   {"user", "default"}};

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (resp_is_word(filter, rows[i][0]))
            return rows[i][1];
    if (resp_is_word(filter, "addr") || resp_is_word(filter, "laddr"))
        return clients_address(filter.size == 4 ? &resp->base.remote : &resp->base.local, text);
    if (resp_is_word(filter, "ip")) {
        text[0] = 0;
        if (clients_address(&resp->base.remote, text) == text)
            text[text[0] == '[' ? strcspn(text, "]") : strcspn(text, ":")] = 0;
        return text + (text[0] == '[');
    }
    return resp_is_word(filter, "db") ? resp_number_text(text, database < 0 ? 0 : database) : NULL;
}

/* Returns 1 if `own` has all the letters of `wanted`, 0 if not, and -1 if one is not `known`. */
static int clients_has_letters(const char *own, const char *known, struct slice wanted)
{
    bool has_all = true;

    for (size_t i = 0; i < wanted.size; i++) {
        if (!wanted.data[i] || !strchr(known, wanted.data[i]))
            return -1;
        has_all &= strchr(own, wanted.data[i]) != NULL;
    }
    return has_all;
}

/* Returns 1 if a client passes one filter, 0 if it does not, and -1 if there is no such filter. */
static int clients_passes(const struct resp *resp, struct slice filter, struct slice value,
                          instant now)
{
    char buffer[ADDRESS_TEXT_MAX];
    const char *text = clients_text(resp, filter, buffer);
    int64_t number = 0;

    if (text)
        return slice_equal(value, slice_text(text));
    if (resp_is_word(filter, "type"))
        return resp_is_word(value, resp->listens + resp->shards > 0 ? "pubsub" : "normal");
    if (resp_is_word(filter, "flags"))
        return clients_has_letters(clients_flags(resp, buffer), "OPxbtRBNSMdcuAUreTIiE", value);
    if (resp_is_word(filter, "capa"))
        return clients_has_letters(resp->can_redirect ? "r" : "", "r", value);
    if (!resp_integer(value, &number))
        return -1;
    if (resp_is_word(filter, "maxage") || resp_is_word(filter, "idle"))
        return (now - (filter.size == 4 ? resp->base.since : resp->born)) / INSTANT_S(1) >=
               (uint64_t)number;
    return resp_is_word(filter, "id") ? number == (int64_t)resp->number : -1;
}

/* Takes the filter at `*at` without its prefix NOT-, and returns whether it had one. `*at` is then
 * after its values. */
static bool clients_take(const struct clients_wish *wish, uint32_t *at, struct slice *filter)
{
    struct slice word = wish->words[*at];
    bool is_negated = word.size > 4 && resp_is_word(slice_of(word.data, 4), "not-");
    int64_t number;

    *filter = is_negated ? slice_of(word.data + 4, word.size - 4) : word;
    *at += 2;
    while (resp_is_word(*filter, "id") && *at < wish->count &&
           resp_integer(wish->words[*at], &number))
        ++*at;
    return is_negated;
}

/* As in Valkey, a repeated filter replaces the earlier one, but ids add up. */
static bool clients_fits(const struct clients_wish *wish, const struct resp *resp,
                         const struct resp *me)
{
    static const char *const names[] = {"id",    "name",   "lib-name", "lib-ver", "user",
                                        "addr",  "ip",     "db",       "type",    "laddr",
                                        "flags", "maxage", "idle",     "capa"};
    unsigned given[2] = {0}, passed[2] = {0}; /* a bit for each name, without and with NOT- */

    for (uint32_t at = 0; at < wish->count;) {
        uint32_t value = at + 1, bit = 0;
        struct slice filter;
        bool is_negated = clients_take(wish, &at, &filter);

        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
            bit |= (uint32_t)resp_is_word(filter, names[i]) << i;
        given[is_negated] |= bit;
        passed[is_negated] &= ~bit | 1;
        for (; value < at; value++)
            if (clients_passes(resp, filter, wish->words[value], me->base.now) > 0)
                passed[is_negated] |= bit;
    }
    return passed[0] == given[0] && !passed[1] && !(resp == me ? wish->skips_me : wish->is_only_me);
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
        bool is_seen =
            sees_all || (resp->app.size > 0 && label_equal(&resp->app, &call->resp->app));

        if ((resp == call->resp || (is_seen && resp_is_connected(resp))) &&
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
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "Unknown client type '",
                       edge_text_copy(text, sizeof text, type), "'");
}

static enum resp_verdict clients_show(struct resp_call *call, const struct clients_wish *wish)
{
    buffer_auto text = {.max = EDGE_REPLY_MAX};
    struct edge_out out;

    edge_out_begin(&out, &text, 0);
    for (struct resp *resp = clients_next(call, wish, NULL); resp;
         resp = clients_next(call, wish, resp))
        clients_put(&out, resp, call->conn->now);
    return edge_out_end(&out, 0) ? resp_reply_bulk(call, buffer_slice(&text))
                                 : resp_too_large(call);
}

static enum resp_verdict resp_client_info(struct resp_call *call)
{
    return clients_show(call, &(struct clients_wish){.is_only_me = true});
}

/* Checks one value of a filter. False: call->fault. */
static bool clients_check(struct resp_call *call, struct slice filter, struct slice value,
                          struct clients_wish *wish)
{
    bool is_time = resp_is_word(filter, "maxage") || resp_is_word(filter, "idle");
    int passes = clients_passes(call->resp, filter, value, call->conn->now);
    int64_t number = 1;
    char text[64];

    if (resp_is_word(filter, "skipme") &&
        (resp_is_word(value, "yes") || resp_is_word(value, "no"))) {
        wish->skips_me = resp_is_word(value, "yes");
        return true;
    }
    if ((is_time || resp_is_word(filter, "db")) && !resp_number(call, value, &number))
        return false;
    if (passes < 0 && (resp_is_word(filter, "flags") || resp_is_word(filter, "capa")))
        return edge_refuse(
            call->fault, PROBLEM_BAD_REQUEST, "Unknown ", filter.size == 4 ? "capa" : "flags",
            " found in the provided filter: ", edge_text_copy(text, sizeof text, value));
    if (passes < 0)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "syntax error");
    if ((is_time || resp_is_word(filter, "id")) && resp_integer(value, &number) && number <= 0)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, is_time ? "the time" : "client-id",
                           " should be greater than 0");
    if (resp_is_word(filter, "user") && !passes)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "No such user '",
                           edge_text_copy(text, sizeof text, value), "'");
    wish->names_me |= passes && (resp_is_word(filter, "id") || resp_is_word(filter, "addr"));
    return !resp_is_word(filter, "type") || clients_type_is_known(call, value);
}

/* Checks all filters. False: call->fault. */
static bool clients_read(struct resp_call *call, struct clients_wish *wish)
{
    for (uint32_t at = 0; at < wish->count;) {
        uint32_t value = at + 1;
        struct slice filter;

        (void)clients_take(wish, &at, &filter);
        if (at > wish->count || wish->count > FILTER_WORDS_MAX)
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "syntax error");
        for (; value < at; value++)
            if (!clients_check(call, filter, wish->words[value], wish))
                return false;
    }
    return true;
}

/* LIST [filter value ...] */
static enum resp_verdict resp_clients_list(struct resp_call *call)
{
    struct clients_wish wish = {.words = call->args + 2, .count = call->count - 2};

    return clients_read(call, &wish) ? clients_show(call, &wish) : RESP_FAULT;
}

/* Disconnects another client. A script or transaction that is in flight may have committed, so it
 * first finishes and publishes its messages. No later command runs. */
static void clients_disconnect(struct resp *resp)
{
    if (resp->program && !resp_only_waits(resp))
        edge_conn_close(&resp->base);
    else
        edge_conn_abort(&resp->base);
}

/* KILL address, or KILL filter value ... */
static enum resp_verdict resp_clients_kill(struct resp_call *call)
{
    const struct edge_config *config = &call->conn->edge->config;
    bool is_old = call->count == 3;
    const struct slice address[] = {slice_text("addr"), call->args[2]};
    struct clients_wish wish = {.words = is_old ? address : call->args + 2,
                                .count = is_old ? 2 : call->count - 2,
                                .skips_me = !is_old};
    struct resp *resp, *next;
    int64_t count = 0;

    if (!clients_read(call, &wish))
        return RESP_FAULT;
    wish.is_only_me = !resp_may_also(call, SCOPE_ADMIN);
    if (wish.is_only_me && !wish.names_me)
        return RESP_FAULT;
    for (resp = clients_next(call, &wish, NULL); resp; resp = next, count++) {
        next = clients_next(call, &wish, resp);
        if (resp == call->resp) {
            edge_conn_close(&resp->base); /* with the answer */
            continue;
        }
        clients_disconnect(resp);
        if (config->closed)
            config->closed(config->context, &resp->base);
    }
    if (is_old && count == 0)
        return resp_fault(call, PROBLEM_NOT_FOUND, "No such client");
    return is_old ? resp_ok(call) : resp_reply_number(call, count);
}

/* Answers a blocked command at once. Its op only waits for a change, so nothing is taken. */
static void clients_unblock(struct resp_call *blocked, bool is_error)
{
    const struct edge_config *config = &blocked->conn->edge->config;

    resp_peer(blocked->conn->edge)
        ->interrupt(blocked, is_error ? "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
                                      : resp_null_array(blocked->resp));
    if (config->closed)
        config->closed(config->context, blocked->conn);
}

/* UNBLOCK id [TIMEOUT | ERROR] */
static enum resp_verdict resp_clients_unblock(struct resp_call *call)
{
    const struct slice id[] = {slice_text("id"), call->args[2]};
    const struct clients_wish wish = {.words = id, .count = 2, .skips_me = true};
    bool is_error = call->count == 4 && resp_is_word(call->args[3], "error");
    struct resp_call blocked;
    bool is_blocked;
    struct resp *other;
    int64_t number;

    if (call->count == 4 && !is_error && !resp_is_word(call->args[3], "timeout"))
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    if (!resp_number(call, call->args[2], &number) || !resp_may_also(call, SCOPE_ADMIN))
        return RESP_FAULT;
    other = clients_next(call, &wish, NULL);
    is_blocked = other && resp_is_blocked(other);
    /* A client that is checking its keys may be taking an element, so its outcome comes first. */
    if (is_blocked && !resp_only_waits(other))
        return call->conn->now - call->slot->asked < UNBLOCK_WAIT_US
                   ? RESP_OP
                   : resp_fault(call, PROBLEM_OVERLOADED,
                                "cannot unblock the client while it is checking its keys for an "
                                "element: try again");
    if (is_blocked) {
        blocked = resp_call_of(&other->base, other->base.ring.head);
        other->base.now = other->base.since = call->conn->now;
        clients_unblock(&blocked, is_error);
    }
    return resp_reply_number(call, is_blocked);
}

/* A client that pauses the server relies on the data not changing, for example to copy it. */
static enum resp_verdict clients_pause(struct resp_call *call)
{
    return resp_fault(call, PROBLEM_BAD_REQUEST,
                      "CLIENT PAUSE is not supported, because other peers and protocols would keep "
                      "writing. For a consistent copy, run `gossamer backup`");
}

/* --- CLIENT, about the connection itself */

#define NAME_MAX_SIZE 1024u

bool resp_client_name(struct resp_call *call, struct slice name)
{
    char *copy = NULL;

    if (name.size > NAME_MAX_SIZE || !text_is_visible(name))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "Client names cannot contain spaces, newlines or special characters.");
    if (name.size > 0 && !(copy = calloc(1, name.size + 1)))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
    if (copy)
        memcpy(copy, name.data, name.size);
    free(call->resp->name);
    call->resp->name = copy;
    return true;
}

static enum resp_verdict client_id(struct resp_call *call)
{
    return resp_reply_number(call, (int64_t)call->resp->number);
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
    return resp_client_name(call, call->args[2]) ? resp_ok(call) : RESP_FAULT;
}

/* SETINFO LIB-NAME | LIB-VER text. A longer text is cut. */
static enum resp_verdict client_set_info(struct resp_call *call)
{
    bool is_version = resp_is_word(call->args[2], "lib-ver");

    if (!is_version && !resp_is_word(call->args[2], "lib-name"))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "Unrecognized option of SETINFO");
    if (!text_is_visible(call->args[3]))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "the text cannot contain spaces or newlines");
    edge_text_copy(call->resp->library[is_version], sizeof *call->resp->library, call->args[3]);
    return resp_ok(call);
}

/* REPLY ON | OFF | SKIP. Only ON has a reply. */
static enum resp_verdict client_reply(struct resp_call *call)
{
    if (resp_is_word(call->args[2], "on")) {
        call->resp->reply = REPLY_ON;
        call->slot->is_silent = false;
        EDGE_PUT(call->out, "+OK\r\n");
    } else if (resp_is_word(call->args[2], "off")) {
        call->resp->reply = REPLY_OFF;
    } else if (!resp_is_word(call->args[2], "skip")) {
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    } else if (call->resp->reply != REPLY_OFF) {
        call->resp->reply = REPLY_SKIP;
    }
    return RESP_DONE;
}

/* CAPA capability ... Unknown ones are ignored. */
static enum resp_verdict client_capabilities(struct resp_call *call)
{
    for (uint32_t i = 2; i < call->count; i++)
        call->resp->can_redirect |= resp_is_word(call->args[i], "redirect");
    return resp_ok(call);
}

/* NO-EVICT or NO-TOUCH, ON | OFF */
static enum resp_verdict client_switch(struct resp_call *call)
{
    bool is_on = resp_is_word(call->args[2], "on");

    if (!is_on && !resp_is_word(call->args[2], "off"))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (resp_is_word(call->args[1], "no-evict"))
        call->resp->is_no_evict = is_on;
    else
        call->resp->is_no_touch = is_on;
    return resp_ok(call);
}

static enum resp_verdict client_redirect(struct resp_call *call)
{
    return resp_reply_number(
        call, call->resp->track ? (int64_t)resp_track_state(call->resp).redirect : -1);
}

static enum resp_verdict client_caching(struct resp_call *call)
{
    unsigned modes = resp_track_state(call->resp).modes;
    bool is_yes = resp_is_word(call->args[2], "yes");

    if (!modes)
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "CLIENT CACHING can be called only when the client is in tracking mode "
                          "with OPTIN or OPTOUT mode enabled");
    if (!is_yes && !resp_is_word(call->args[2], "no"))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (!(modes & (is_yes ? TRACK_ASKED : TRACK_UNLESS)))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "CLIENT CACHING ", is_yes ? "YES" : "NO",
                          " is only valid when tracking is enabled in ",
                          is_yes ? "OPTIN" : "OPTOUT", " mode.");
    resp_track_caching(call->resp);
    return resp_ok(call);
}

static enum resp_verdict client_tracking_info(struct resp_call *call)
{
    static const struct {
        unsigned mode;
        const char *word;
    } flags[] = {{TRACK_ON, "on"},           {TRACK_ALL, "bcast"},
                 {TRACK_ASKED, "optin"},     {TRACK_UNLESS, "optout"},
                 {TRACK_YES, "caching-yes"}, {TRACK_NO, "caching-no"},
                 {TRACK_NOLOOP, "noloop"},   {TRACK_BROKEN, "broken_redirect"}};
    struct resp_track_state track = resp_track_state(call->resp);
    unsigned modes = track.modes;
    struct reader in = reader_over(track.prefixes), ahead = in;
    uint8_t key[KEY_SIZE_MAX];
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
    resp_put_number_field(call->out, "redirect", modes ? (int64_t)track.redirect : -1);
    resp_put_text(call->out, "prefixes");
    for (; reader_left(&ahead) > 0; count++)
        (void)read_slice(&ahead, read_u16(&ahead));
    resp_put_count(call->out, count);
    while (reader_left(&in) > 0) {
        struct slice name = read_slice(&in, read_u16(&in));

        resp_put_bulk(call->out, name.size > 0 ? keyname_key(name, key) : name);
    }
    return RESP_DONE;
}

/* CAPA, NO-EVICT and NO-TOUCH only set flags. TRACKING is answered from this table if its
 * subscription needs no change. */
static const struct resp_word client_words[] = {{"caching", 3, 3, client_caching},
                                                {"capa", 3, UINT32_MAX, client_capabilities},
                                                {"getname", 2, 2, client_get_name},
                                                {"getredir", 2, 2, client_redirect},
                                                {"id", 2, 2, client_id},
                                                {"info", 2, 2, resp_client_info},
                                                {"kill", 3, UINT32_MAX, resp_clients_kill},
                                                {"list", 2, UINT32_MAX, resp_clients_list},
                                                {"no-evict", 3, 3, client_switch},
                                                {"no-touch", 3, 3, client_switch},
                                                {"pause", 3, 4, clients_pause},
                                                {"reply", 3, 3, client_reply},
                                                {"setinfo", 4, 4, client_set_info},
                                                {"setname", 3, 3, client_set_name},
                                                {"tracking", 3, UINT32_MAX, resp_ok},
                                                {"trackinginfo", 2, 2, client_tracking_info},
                                                {"unblock", 3, 4, resp_clients_unblock},
                                                {"unpause", 2, 2, resp_ok},
                                                {0}};

/* KILL and UNBLOCK free the memory of another client's op. The driver may have taken that op and
 * not yet passed it to the core, so they act on the result of an empty op. UNBLOCK also retries so.
 */
RESP_BUILD(resp_client_build)
{
    if ((resp_is_word(call->args[1], "kill") || resp_is_word(call->args[1], "unblock")) &&
        resp_may_also(call, SCOPE_ADMIN)) {
        *call->op = (struct op){.kind = OP_PAUSE};
        return RESP_OP;
    }
    return resp_is_word(call->args[1], "tracking") ? resp_track(call) : RESP_DONE;
}

RESP_RENDER(resp_client)
{
    if (result && result->kind != OP_PAUSE)
        return resp_tracked(call, result);
    if (result)
        resp_args(call);
    return resp_answer_word(call, client_words);
}
