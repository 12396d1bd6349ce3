/* resp_pubsub.c: channels and keyspace notifications. What a client listens to is known to the
 * core; here it becomes replies, and messages that come between them.
 *
 *   SUBSCRIBE a b    one op, whose answer is a reply for each name: subscribe a 1, subscribe b 2
 *                    its ticket stays open: each message is one more answer (resp_message)
 *
 * With version 3 of the protocol messages are pushes, and the client goes on with other commands.
 * With version 2 they look like replies, so a client that listens may do little else. */
#include "resp.h"
#include <stdlib.h>

#include "glob.h"
#include "resp_track.h"

bool resp_hears(struct resp_call *call)
{
    enum resp_verdict (*render)(struct resp_call *, const struct result *) = call->command->render;

    if (!resp_listens(call->resp) || render == resp_subscribed || render == resp_ping ||
        render == resp_quit || render == resp_reset)
        return true;
    return edge_refuse(
        call->fault, PROBLEM_BAD_REQUEST, "Can't execute '", call->command->name,
        "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed "
        "in this context");
}

/* --- saying */

static bool pubsub_name(struct resp_call *call, struct slice name, enum listen_kind kind)
{
    if (name.size <= (kind == LISTEN_PATTERN ? KEY_SIZE_MAX : CHANNEL_SIZE_MAX))
        return true;
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                       "a channel name is limited to 4096 bytes and a pattern to 1024 bytes");
}

RESP_BUILD(resp_publish)
{
    bool is_shard = call->command->name[0] == 's';

    if (!pubsub_name(call, call->args[1], LISTEN_CHANNEL))
        return RESP_FAULT;
    *call->op = (struct op){.kind = OP_PUBLISH,
                            .is_brief = true,
                            .publish.listen = is_shard ? LISTEN_SHARD : LISTEN_CHANNEL,
                            .publish.channel = call->args[1],
                            .publish.message = call->args[2]};
    return RESP_OP;
}

RESP_RENDER(resp_published)
{
    if (result->status == STATUS_UNREACHABLE || result->status == STATUS_DEADLINE)
        return resp_fault(call, PROBLEM_QUORUM_UNREACHABLE,
                          "a message must reach a majority of the peers");
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    return resp_reply_number(call, result->publish.receivers);
}

/* --- listening */

static enum listen_kind pubsub_kind(const struct resp_command *command)
{
    if (command->name[0] == 'p')
        return LISTEN_PATTERN;
    return strncmp(command->name, "ss", 2) == 0 || strncmp(command->name, "sun", 3) == 0
               ? LISTEN_SHARD
               : LISTEN_CHANNEL;
}

/* The arguments from number `from` on, as the core reads names; false: call->fault. */
static bool pubsub_names(struct resp_call *call, uint32_t from, struct slice *names)
{
    const struct buffer *echo = &call->slot->base.body;
    size_t skipped = 0;

    if (!resp_keep(call))
        return false;
    for (uint32_t i = 0; i < from; i++)
        skipped += sizeof(uint32_t) + call->args[i].size;
    *names = slice_of(echo->data + skipped, echo->size - skipped);
    return true;
}

/* Tells whether a name, or a name that fits a pattern, may begin like that. */
static bool notify_begins(struct slice name, bool is_pattern, const char *with)
{
    size_t i = 0;

    while (i < name.size && with[i] && name.data[i] == (uint8_t)with[i])
        i++;
    return !with[i] || (is_pattern && i < name.size && memchr("*?[\\", name.data[i], 4) != NULL);
}

/* Returns the number between '@' and "_". Empty: the name does not spell out one database. */
static struct slice notify_database(struct slice name)
{
    const uint8_t *from = memchr(name.data, '@', name.size);
    size_t size = 0, left = from ? name.size - (size_t)(++from - name.data) : 0;

    while (size < left && from[size] >= '0' && from[size] <= '9')
        size++;
    return size < left && from[size] == '_' && size <= 9 ? slice_of(from, size) : SLICE_NONE;
}

/* Adds to a SUBSCRIBE the databases whose keyspace events a name may cover. False: call->fault. */
static bool resp_notify_ask(struct resp_call *call, struct slice name, bool is_pattern)
{
    struct buffer *list = &call->slot->base.text;
    struct slice databases;

    if (!notify_begins(name, is_pattern, "__keyspace@") &&
        !notify_begins(name, is_pattern, "__keyevent@"))
        return true;
    if (*resp_peer(call->conn->edge)->notify & NOTIFY_UNSUPPORTED && /* from resp.notify */
        (glob_matches(slice_text("__keyevent@*__:new"), name) ||
         glob_matches(slice_text("__keyevent@*__:keymiss"), name)))
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "the events new and keymiss are not supported");
    databases = notify_database(name);
    if (databases.size == 0 && !is_pattern)
        return true;
    if (databases.size == 0)
        databases = slice_text("0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15");
    list->size = call->op->subscribe.databases.size;
    list->max = VALUE_SIZE_MAX;
    if ((list->size > 0 && !buffer_append(list, " ", 1)) ||
        !buffer_append(list, databases.data, databases.size))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory");
    call->op->subscribe.notify_mask = *resp_peer(call->conn->edge)->notify;
    call->op->ns = slice_text(call->conn->edge->config.resp_ns);
    call->op->subscribe.databases = buffer_slice(list);
    return true;
}

RESP_BUILD(resp_subscribe)
{
    enum listen_kind kind = pubsub_kind(call->command);
    bool is_on = !strstr(call->command->name, "un");
    struct slice names;

    if (!is_on && call->resp->listens + call->resp->shards == 0)
        return RESP_DONE;
    for (uint32_t i = 1; i < call->count; i++)
        if (!pubsub_name(call, call->args[i], kind))
            return RESP_FAULT;
    if (!pubsub_names(call, 1, &names))
        return RESP_FAULT;
    *call->op = (struct op){.kind = OP_SUBSCRIBE,
                            .is_brief = true,
                            .subscribe.is_subscribe = is_on,
                            .subscribe.listen = kind,
                            .subscribe.subscriber = call->resp->number,
                            .subscribe.names = names};
    for (uint32_t i = 1; is_on && i < call->count; i++)
        if (kind != LISTEN_SHARD && !resp_notify_ask(call, call->args[i], kind == LISTEN_PATTERN))
            return RESP_FAULT;
    return RESP_OP;
}

/* Newer clients tell a push from a reply. */
static void pubsub_put_head(struct edge_out *out, const struct resp *resp, unsigned count)
{
    edge_put_char(out, resp->is_resp3 ? '>' : '*');
    edge_put_number(out, count);
    EDGE_PUT(out, "\r\n");
}

static void pubsub_put_one(struct resp_call *call, const struct slice *name, uint32_t total)
{
    pubsub_put_head(call->out, call->resp, 3);
    resp_put_text(call->out, call->command->name);
    if (name)
        resp_put_bulk(call->out, *name);
    else
        resp_put_null(call->out, call->resp);
    resp_put_number(call->out, total);
}

/* What a client that listens to nothing is told when it ends that. */
static void pubsub_put_none(struct resp_call *call)
{
    for (uint32_t i = 1; i < call->count; i++)
        pubsub_put_one(call, &call->args[i], 0);
    if (call->count == 1)
        pubsub_put_one(call, NULL, 0);
}

RESP_RENDER(resp_subscribed)
{
    struct resp *resp = call->resp;
    bool is_shard = pubsub_kind(call->command) == LISTEN_SHARD;
    uint32_t total = result ? (uint32_t)result->channels.subscriptions : 0;

    if (!result) {
        pubsub_put_none(call);
        return RESP_DONE;
    }
    /* Redis never refuses a subscription while it loads. Libraries that subscribe again after a
     * restart therefore crash on that error, but they retry after a closed connection. */
    if (result->status == STATUS_NOT_READY) {
        edge_conn_close(call->conn);
        return RESP_DONE;
    }
    if (pubsub_kind(call->command) == LISTEN_PATTERN)
        resp->patterns += total - resp->listens;
    *(is_shard ? &resp->shards : &resp->listens) = total;
    if (result->is_more && !call->conn->is_subscriber) {
        call->conn->is_subscriber = true;
        call->conn->edge->subscribers++;
    }
    for (uint32_t i = 0; i < result->channels.count; i++) {
        struct slice name = resp_channel(resp, result->channels.items[i].name);

        pubsub_put_one(call, &name, result->channels.items[i].count);
    }
    if (result->channels.count == 0 && result->status == STATUS_OK)
        pubsub_put_one(call, NULL, total);
    if (result->status == STATUS_OK)
        return RESP_DONE;
    if (result->status == STATUS_NO_ORDER)
        return resp_fault(
            call, PROBLEM_BAD_REQUEST,
            "keyspace notifications are not available in a cluster that is divided into cells");
    if (result->channels.count == 0)
        return resp_refused(call, result);
    EDGE_PUT(call->out, "-OVERLOADED this peer has reached its subscription limit\r\n");
    return RESP_DONE;
}

/* As in Valkey, the reply of a script or EXEC precedes the messages that it has published. */
static bool pubsub_must_wait(const struct edge_conn *conn)
{
    return edge_ring_count(&conn->ring) > 0 &&
           (resp_of(conn)->program ||
            resp_slot_at(&conn->ring, conn->ring.head)->resp.command->flags &
                (CMD_SCRIPT | CMD_EXEC));
}

void resp_message_flush(struct edge_conn *conn)
{
    struct buffer *pushes = &resp_of(conn)->pushes;
    struct edge_out out;

    if (pushes->size == 0 || pubsub_must_wait(conn))
        return;
    if (edge_push_begin(conn, &out, pushes->size)) {
        edge_put_slice(&out, buffer_slice(pushes));
        edge_push_end(conn, &out);
    }
    buffer_clear(pushes, 0);
}

bool resp_message(struct edge_conn *conn, const struct result *result)
{
    struct buffer *pushes = &resp_of(conn)->pushes;
    bool waits = pushes->size > 0 || pubsub_must_wait(conn);
    static const char *const words[] = {"message", "pmessage", "smessage"};
    const struct result_heard *heard = result->kind == OP_PUBLISH ? result->publish.heard : NULL;
    struct edge_out out;
    size_t size;

    if (!heard)
        return false;
    if (result->status != STATUS_OK) { /* events were lost */
        edge_conn_abort(conn);
        return true;
    }
    if (heard->kind == LISTEN_KEYS) {
        resp_track_hear(conn, heard->body, heard->revision);
        return true;
    }
    size = heard->body.size + heard->channel.size + heard->pattern.size + 96;
    if (waits)
        edge_out_begin(&out, pushes, size);
    else if (!edge_push_begin(conn, &out, size))
        return true;
    pubsub_put_head(&out, resp_of(conn), heard->kind == LISTEN_PATTERN ? 4 : 3);
    resp_put_text(&out, words[heard->kind]);
    if (heard->kind == LISTEN_PATTERN)
        resp_put_bulk(&out, resp_channel(resp_of(conn), heard->pattern));
    resp_put_bulk(&out, resp_channel(resp_of(conn), heard->channel));
    resp_put_bulk(&out, heard->body);
    if (!waits)
        edge_push_end(conn, &out);
    else if (!edge_out_end(&out, pushes->size) ||
             (pushes->size > EDGE_OUTPUT_HIGH && !edge_has_memory(conn->edge)))
        edge_conn_abort(conn);
    return true;
}

/* --- who listens */

/* Subcommands, and what they ask for. */
static const struct pubsub_word {
    const char *word;
    enum listen_kind kind;
    bool is_counted; /* of names that are given */
    uint32_t most;   /* arguments */
} pubsub_words[] = {{"channels", LISTEN_CHANNEL, false, 3},
                    {"numsub", LISTEN_CHANNEL, true, UINT32_MAX},
                    {"numpat", LISTEN_PATTERN, false, 2},
                    {"shardchannels", LISTEN_SHARD, false, 3},
                    {"shardnumsub", LISTEN_SHARD, true, UINT32_MAX}};

static const struct pubsub_word *pubsub_word(const struct resp_call *call)
{
    for (size_t i = 0; i < sizeof pubsub_words / sizeof pubsub_words[0]; i++)
        if (resp_is_word(call->args[1], pubsub_words[i].word))
            return &pubsub_words[i];
    return NULL;
}

RESP_BUILD(resp_pubsub_build)
{
    const struct pubsub_word *word = pubsub_word(call);
    struct slice names = SLICE_NONE;
    char said[32];

    if (!word)
        return RESP_DONE;
    if (call->count > word->most)
        return resp_fault(call, PROBLEM_BAD_REQUEST,
                          "unknown subcommand or wrong number of arguments for '",
                          edge_text_copy(said, sizeof said, call->args[1]), "'. Try PUBSUB HELP.");
    if (word->is_counted && !pubsub_names(call, 2, &names))
        return RESP_FAULT;
    if (names.size > CHANNELS_ASK_MAX)
        return resp_fault(call, PROBLEM_TOO_LARGE, "too many channel names in one command");
    *call->op = (struct op){.kind = OP_CHANNELS,
                            .is_brief = true,
                            .channels.listen = word->kind,
                            .channels.is_count = word->is_counted,
                            .channels.names = names};
    if (!word->is_counted && call->count == 3)
        call->op->channels.pattern = call->args[2];
    return pubsub_name(call, call->op->channels.pattern, LISTEN_PATTERN) ? RESP_OP : RESP_FAULT;
}

RESP_RENDER(resp_pubsub)
{
    const struct pubsub_word *word;

    if (!result)
        return resp_no_word(call);
    if (result->status == STATUS_TOO_LARGE)
        return resp_fault(call, PROBLEM_TOO_LARGE,
                          "a peer has too many matching channels or patterns to list");
    if (result->status != STATUS_OK)
        return resp_refused(call, result);
    resp_args(call);
    word = pubsub_word(call);
    if (word->kind == LISTEN_PATTERN)
        return resp_reply_number(call, result->channels.count);
    resp_put_count(call->out, result->channels.count * (word->is_counted ? 2u : 1u));
    for (uint32_t i = 0; i < result->channels.count; i++) {
        resp_put_bulk(call->out, resp_channel(call->resp, result->channels.items[i].name));
        if (word->is_counted)
            resp_put_number(call->out, result->channels.items[i].count);
    }
    return RESP_DONE;
}

/* --- RESET */

RESP_BUILD(resp_reset_build)
{
    if (call->resp->listens + call->resp->shards == 0 && !call->resp->track)
        return RESP_DONE;
    *call->op = (struct op){.kind = OP_SUBSCRIBE,
                            .is_brief = true,
                            .subscribe.listen = LISTEN_KINDS,
                            .subscribe.subscriber = call->resp->number};
    return RESP_OP;
}

RESP_RENDER(resp_reset)
{
    struct resp *resp = call->resp;

    (void)result;
    resp_forget_all(resp);
    resp_track_close(resp);
    resp_monitor_set(resp, false);
    free(resp->name);
    resp->name = NULL;
    resp->listens = resp->patterns = resp->shards = 0;
    resp->reply = REPLY_ON;
    call->slot->is_silent = false;
    resp->is_resp3 = resp->is_admin = false;
    resp->is_readonly = resp->is_no_evict = resp->is_no_touch = false;
    resp->token = 0;
    call->conn->writer = 0;
    call->conn->credential = (struct edge_credential){0};
    resp_enter_app(resp, SLICE_NONE);
    EDGE_PUT(call->out, "+RESET\r\n");
    return RESP_DONE;
}

/* --- changes of keys that clients listen to. The core makes the messages
 * (node_notes.c); here is what their names mean, and the letters that say which are told:
 *
 *   __keyevent@3__:expired    database 3, which is the namespace db3
 *   __key*__:*                no database is named: all from 0 to 15 */

/* The letters of notify-keyspace-events. */
static const struct notify_letter {
    char letter;
    unsigned bits;
} notify_letters[] = {{'g', NOTIFY_GENERIC},     {'$', NOTIFY_STRING},     {'l', NOTIFY_LIST},
                      {'s', NOTIFY_SET},         {'h', NOTIFY_HASH},       {'z', NOTIFY_ZSET},
                      {'x', NOTIFY_EXPIRED},     {'e', NOTIFY_EVICTED},    {'t', NOTIFY_STREAM},
                      {'d', NOTIFY_OTHER},       {'K', NOTIFY_KEYSPACE},   {'E', NOTIFY_KEYEVENT},
                      {'m', NOTIFY_UNSUPPORTED}, {'n', NOTIFY_UNSUPPORTED}};
#define LETTERS (sizeof notify_letters / sizeof notify_letters[0])
#define NOTIFY_ALL                                                                                 \
    (NOTIFY_GENERIC | NOTIFY_STRING | NOTIFY_SET | NOTIFY_HASH | NOTIFY_EXPIRED | NOTIFY_OTHER |   \
     NOTIFY_LIST | NOTIFY_ZSET | NOTIFY_STREAM | NOTIFY_EVICTED)

bool resp_notify_read(struct slice text, unsigned *notify)
{
    *notify = 0;
    for (size_t i = 0; i < text.size; i++) {
        size_t at = 0;

        while (at < LETTERS && notify_letters[at].letter != (char)text.data[i])
            at++;
        if (at == LETTERS && text.data[i] != 'A')
            return false;
        *notify |= at == LETTERS ? NOTIFY_ALL : notify_letters[at].bits;
    }
    return true;
}

const char *resp_notify_text(unsigned notify, char into[NOTIFY_TEXT])
{
    size_t size = 0;

    if ((notify & NOTIFY_ALL) == NOTIFY_ALL)
        into[size++] = 'A';
    for (size_t i = 0; i < LETTERS; i++)
        if ((notify & notify_letters[i].bits & ~NOTIFY_UNSUPPORTED) &&
            !(into[0] == 'A' && size > 0 && (notify_letters[i].bits & NOTIFY_ALL)))
            into[size++] = notify_letters[i].letter;
    into[size] = 0;
    return into;
}

/* --- applications. The core has one set of channels, so the names in an application's ops get a
 * prefix, which its replies lose again. */

/* Replaces one name, or a list of n x (size u32 | name), by a copy with prefixes. */
static bool scope_names(struct resp_call *call, struct slice *names, bool is_list)
{
    struct label prefix = app_channel_prefix(label_slice(&call->resp->app));
    struct reader in = reader_over(*names);
    size_t count = !is_list, size;
    struct writer out;

    for (; is_list && reader_left(&in) > 0; count++)
        (void)read_slice(&in, read_u32(&in));
    size = names->size + count * prefix.size;
    if (call->op->kind == OP_CHANNELS && size > CHANNELS_ASK_MAX)
        return edge_refuse(call->fault, PROBLEM_TOO_LARGE, "too many channel names in one command");
    free(call->slot->channels);
    if (!(call->slot->channels = malloc(size + 1)))
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory");
    out = writer_over(call->slot->channels, size);
    for (in = reader_over(*names); count-- > 0;) {
        struct slice name = read_slice(&in, is_list ? read_u32(&in) : names->size);

        if (prefix.size + name.size > CHANNEL_SIZE_MAX)
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                               "a channel name is limited to 4096 bytes, including the name of "
                               "the application");
        if (is_list)
            write_u32(&out, (uint32_t)(prefix.size + name.size));
        write_slice(&out, label_slice(&prefix));
        write_slice(&out, name);
    }
    *names = writer_done(&out);
    return true;
}

bool resp_scope_channels(struct resp_call *call)
{
    struct op *op = call->op;

    if (call->resp->app.size == 0 || call->slot->resp.shared.op == SHARED_ANNOUNCE)
        return true;
    if (op->kind == OP_PUBLISH)
        return scope_names(call, &op->publish.channel, false);
    if (op->kind == OP_SUBSCRIBE && op->subscribe.listen != LISTEN_KEYS) {
        op->subscribe.app = label_slice(&call->resp->app);
        return scope_names(call, &op->subscribe.names, true);
    }
    if (op->kind != OP_CHANNELS)
        return true;
    if (op->channels.is_count)
        return scope_names(call, &op->channels.names, true);
    if (op->channels.pattern.size == 0)
        op->channels.pattern = slice_text("*");
    return scope_names(call, &op->channels.pattern, false);
}

struct slice resp_channel(const struct resp *resp, struct slice name)
{
    struct label prefix = app_channel_prefix(label_slice(&resp->app));

    return prefix.size > 0 && slice_has_prefix(name, label_slice(&prefix))
               ? slice_of(name.data + prefix.size, name.size - prefix.size)
               : name;
}
