/* resp_track.c: clients that keep what they read, and are told when it changes (CLIENT TRACKING).
 *
 *   GET page  --> its hash is noted           a change of "page", through any peer (node_notes.c)
 *   <-- "one"                                 --> >2 invalidate ["page"], and the hash is forgotten
 *
 * A change may be heard while a read of that key is out, whose answer may be older. Then the client
 * is told behind that answer: it would keep the old value for ever otherwise. So invalidations are
 * queued, and sent between two commands or while the client is blocked. */
#include "resp_track.h"
#include <stdlib.h>
#include "hash.h"
#include "keyname.h"
#include "redis.h"
#include "redis_program.h"
#include "resp_noloop.h"

#define TRACK_ROOM 64u            /* places for hashes at first, a power of two */
#define TRACK_PREFIXES_MAX 1024u  /* of one client; each change is compared with all */
#define TRACK_LATE_MAX (1u << 20) /* bytes of queued names; then all keys are invalidated */
#define TRACK_HEARD_BITS 16384u
#define TRACK_MAX (1u << 18) /* at most half of these are taken */

struct resp_track {
    unsigned modes;                                /* TRACK_* */
    enum { TURN_NONE, TURN_THIS, TURN_NEXT } turn; /* CLIENT CACHING is about a command */
    uint64_t *hashes;                              /* owned; 0: a place is free */
    uint32_t room, count;
    uint64_t redirect;      /* the id of the client that receives the invalidations, or 0 */
    bool is_full;           /* more was read: any change may be of that */
    struct buffer late;     /* size u16 | name: the invalidations that are not sent yet */
    struct buffer prefixes; /* size u16, name: of TRACK_ALL */
    /* A Bloom filter of the keys that have changed since the last program was sent. */
    uint8_t heard[TRACK_HEARD_BITS / 8];
    struct noloop noloop;
    /* With NOLOOP, reports wait while a write is in flight: revision u64 | size u16 | name. */
    bool is_writing;
    struct buffer undecided;
};

/* --- hashes */

static uint64_t track_hash(struct slice name)
{
    uint64_t hash = hash_xxh64(1, name.data, name.size);

    return hash ? hash : 1;
}

/* Where a hash stands, or has to. */
static uint32_t track_place(const struct resp_track *track, uint64_t hash)
{
    uint32_t at = (uint32_t)hash & (track->room - 1);

    while (track->hashes[at] && track->hashes[at] != hash)
        at = (at + 1) & (track->room - 1);
    return at;
}

static bool track_grow(struct resp_track *track)
{
    struct resp_track larger = *track;

    larger.room = track->room ? 2 * track->room : TRACK_ROOM;
    larger.hashes = larger.room <= TRACK_MAX ? calloc(larger.room, sizeof *larger.hashes) : NULL;
    if (!larger.hashes)
        return false;
    for (uint32_t i = 0; i < track->room; i++)
        if (track->hashes[i])
            larger.hashes[track_place(&larger, track->hashes[i])] = track->hashes[i];
    free(track->hashes);
    *track = larger;
    return true;
}

/* Removes a hash, and moves up those after it that could no longer be found. */
static void track_forget(struct resp_track *track, uint64_t hash)
{
    uint32_t hole = track->room ? track_place(track, hash) : 0, at = hole;

    if (!track->room || !track->hashes[hole])
        return;
    track->count--;
    track->hashes[hole] = 0;
    while (track->hashes[at = (at + 1) & (track->room - 1)]) {
        uint64_t next = track->hashes[at];

        track->hashes[at] = 0;
        track->hashes[track_place(track, next)] = next;
    }
}

/* --- what is read */

static void track_key(struct resp_call *call, struct slice name)
{
    struct resp_track *track = call->resp->track;
    uint64_t hash;
    uint32_t at;

    if (!call->slot->is_tracked || !track || track->is_full)
        return;
    if (2 * track->count >= track->room &&
        (!edge_budget_keeps(call->conn, resp_track_held(call->resp), track->room * 8) ||
         !track_grow(track))) {
        track->is_full = true;
        return;
    }
    hash = track_hash(name);
    at = track_place(track, hash);
    track->count += track->hashes[at] == 0;
    track->hashes[at] = hash;
}

void resp_track_begin(struct resp *resp, bool may_write)
{
    memset(resp->track->heard, 0, sizeof resp->track->heard);
    resp->track->is_writing = may_write && resp_is_noloop(resp);
}

void resp_track_command(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    const struct resp_track *track = call->resp->track;
    bool is_turn = track->turn == TURN_THIS;

    if ((track->modes & TRACK_ALL) || ((track->modes & TRACK_ASKED) && !is_turn) ||
        ((track->modes & TRACK_UNLESS) && is_turn) || !command->name)
        return;
    call->slot->is_tracked =
        command->scope == SCOPE_READ || command->flags & (CMD_SCRIPT | CMD_EXEC);
}

/* If any argument of a command may be a key, all are tracked. */
void resp_track_arguments(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    uint32_t from = command->width > 0 ? redis_key_at(slice_text(command->name)) : 0;
    bool has_one = command->width > 0 && (command->join == JOIN_ONE || command->first > 1);
    struct slice name;

    from += from == 0;
    for (uint32_t i = from; i < call->count && (i == from || !has_one); i++)
        if (resp_key_name(call, call->args[i], &name))
            track_key(call, name);
}

size_t resp_track_held(const struct resp *resp)
{
    const struct resp_track *track = resp->track;

    return track ? track->room * sizeof *track->hashes + track->late.size + track->prefixes.size +
                       noloop_size(&track->noloop) + track->undecided.size
                 : 0;
}

void resp_track_turn(struct resp *resp)
{
    struct resp_track *track = resp->track;

    if (track->turn == TURN_NEXT)
        track->turn = TURN_THIS;
    else if (resp->multi == MULTI_NONE || resp->multi == MULTI_MADE)
        track->turn = TURN_NONE; /* else it is about the whole transaction */
}

void resp_track_caching(struct resp *resp)
{
    resp->track->turn = TURN_NEXT;
}

/* --- telling */

/* Returns the connected client of this peer that has an id, or NULL. */
static struct resp *track_find_client(const struct edge *edge, uint64_t id)
{
    list_each (struct resp, resp, &resp_peer(edge)->redis, in_redis)
        if (resp->number == id)
            return resp_is_connected(resp) ? resp : NULL;
    return NULL;
}

/* Sends an invalidation of `count` keys, whose names are size u16 | name; of all keys if there is
 * none. A RESP2 client can receive it only while it is subscribed, as a message of the channel
 * __redis__:invalidate. */
static void track_push(struct resp *to, struct slice names, size_t count)
{
    uint8_t key[KEY_SIZE_MAX];
    struct edge_out out;

    if ((!to->is_resp3 && !resp_listens(to)) || !edge_push_begin(&to->base, &out, names.size + 96))
        return;
    edge_put_text(&out, to->is_resp3 ? ">2\r\n$10\r\ninvalidate\r\n"
                                     : "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n");
    if (count == 0)
        resp_put_null(&out, to);
    else
        resp_put_count(&out, count);
    for (struct reader in = reader_over(names); count > 0; count--)
        resp_put_bulk(&out, keyname_key(read_slice(&in, read_u16(&in)), key));
    edge_push_end(&to->base, &out);
}

static void track_report_broken(struct resp *resp)
{
    struct edge_out out;

    resp->track->modes |= TRACK_BROKEN;
    if (!resp->is_resp3 || !edge_push_begin(&resp->base, &out, 64))
        return;
    EDGE_PUT(&out, ">2\r\n$21\r\ntracking-redir-broken\r\n");
    resp_put_number(&out, (int64_t)resp->track->redirect);
    edge_push_end(&resp->base, &out);
}

static void track_say(struct edge_conn *conn, struct slice names, size_t count)
{
    const struct edge_config *config = &conn->edge->config;
    struct resp *resp = resp_of(conn);
    struct resp *to =
        resp->track->redirect ? track_find_client(conn->edge, resp->track->redirect) : resp;

    if (!to) {
        track_report_broken(resp);
        return;
    }
    /* A push could abort it now, and so free an op that the driver has yet to pass on. */
    if (to != resp && to->base.ring.open > 0 && to->base.output.size > 0 &&
        !edge_has_memory(conn->edge))
        edge_conn_close(&to->base);
    conn->edge->subscribers += !to->base.is_subscriber;
    to->base.is_subscriber = true;
    to->base.now = conn->now;
    track_push(to, names, count);
    if (to != resp && config->closed)
        config->closed(config->context, &to->base);
}

/* Returns whether the client may have a key in its cache. */
static bool track_covers(const struct resp_track *track, struct slice name)
{
    struct reader in = reader_over(buffer_slice(&track->prefixes));

    if (!(track->modes & TRACK_ALL))
        return track->is_full ||
               (track->room && track->hashes[track_place(track, track_hash(name))]);
    while (reader_left(&in) > 0)
        if (slice_has_prefix(name, read_slice(&in, read_u16(&in))))
            return true;
    return false;
}

/* Queues the invalidation of a key if the client may have cached it. No name: of all keys. */
static void track_invalidate(struct edge_conn *conn, struct slice name)
{
    struct resp_track *track = resp_of(conn)->track;
    uint64_t bit = track_hash(name) % TRACK_HEARD_BITS;

    if (name.size > 0)
        track->heard[bit / 8] |= (uint8_t)(1u << bit % 8);
    else
        memset(track->heard, 0xFF, sizeof track->heard);
    if ((name.size > 0 && !track_covers(track, name)) ||
        (name.size == 0 && track->count == 0 && !track->is_full && !(track->modes & TRACK_ALL)))
        return;
    track_forget(track, track_hash(name));
    if (track->is_full || track->late.size > TRACK_LATE_MAX)
        name = SLICE_NONE;
    if (name.size == 0) /* this replaces all others */
        track->late.size = 0;
    if (!resp_sized_append(&track->late, name))
        edge_conn_abort(conn); /* rather than that it goes by what is old */
}

void resp_track_read(struct resp_call *call, struct slice name)
{
    uint64_t bit = track_hash(name) % TRACK_HEARD_BITS;

    track_key(call, name);
    if (call->resp->track && call->resp->track->heard[bit / 8] >> bit % 8 & 1)
        track_invalidate(call->conn, name);
}

void resp_track_hear(struct edge_conn *conn, struct slice name, uint64_t revision)
{
    struct resp_track *track = resp_of(conn)->track;
    struct writer out = {0};

    if (track && track->is_writing && revision != 0)
        out = buffer_writer(&track->undecided, 10 + name.size);
    if (out.data) {
        write_u64(&out, revision);
        write_u16(&out, (uint16_t)name.size);
        write_slice(&out, name);
        track->undecided.size += out.size;
        return;
    }
    if (!track || noloop_is_own(&track->noloop, track_hash(name), revision))
        return;
    if (name.size == 0)
        noloop_clear(&track->noloop);
    else if (resp_is_noloop(resp_of(conn)) && track_covers(track, name))
        noloop_reported(&track->noloop, track_hash(name), revision);
    track_invalidate(conn, name);
}

void resp_track_end(struct resp *resp, struct slice reply)
{
    struct resp_track *track = resp->track;
    struct program_record record;
    struct value_used used;

    for (struct reader in = reader_over(reply); program_take(&in, &record);)
        if (program_read_used(&record, &used))
            noloop_used(&track->noloop, track_hash(used.name), used.before, used.after,
                        track_covers(track, used.name));
    track->is_writing = false;
    for (struct reader in = reader_over(buffer_slice(&track->undecided)); reader_left(&in) > 0;) {
        uint64_t revision = read_u64(&in);

        resp_track_hear(&resp->base, read_slice(&in, read_u16(&in)), revision);
    }
    buffer_clear(&track->undecided, EDGE_KEEP_MAX);
}

bool resp_is_noloop(const struct resp *resp)
{
    return resp->track && resp->track->modes & TRACK_NOLOOP;
}

void resp_track_flushed(struct edge *edge)
{
    list_each (struct resp, resp, &resp_peer(edge)->redis, in_redis) {
        resp_track_hear(&resp->base, SLICE_NONE, 0);
        if (resp->track && edge->config.closed)
            edge->config.closed(edge->config.context, &resp->base);
    }
}

/* Returns whether a reply is still to come that may be older than a change. */
static bool track_is_reading(struct edge_conn *conn)
{
    const struct resp_slot *slot;

    if (edge_ring_count(&conn->ring) == 0)
        return resp_of(conn)->multi != MULTI_NONE;
    slot = resp_slot_at(&conn->ring, conn->ring.head);
    if (slot->is_patient) /* a blocking command runs alone */
        return !resp_only_waits(resp_of(conn));
    return !(slot->resp.command->flags & CMD_PUBLISHES);
}

/* Returns the position of the BCAST prefix that covers a name. */
static size_t track_prefix_of(const struct resp_track *track, struct slice name)
{
    struct reader in = reader_over(buffer_slice(&track->prefixes));

    while (reader_left(&in) > 0 && !slice_has_prefix(name, read_slice(&in, read_u16(&in))))
        continue;
    return in.at;
}

/* As in Redis, BCAST puts keys with the same prefix into one message. */
void resp_track_late(struct edge_conn *conn)
{
    struct resp_track *track = resp_of(conn)->track;
    struct reader in = reader_over(slice_of(track->late.data, track->late.size));

    if (track->late.size == 0 || track_is_reading(conn))
        return;
    while (reader_left(&in) > 0) {
        size_t from = in.at, count = 1;
        struct slice name = read_slice(&in, read_u16(&in));
        struct reader ahead = in;

        while (name.size > 0 && (track->modes & TRACK_ALL) && reader_left(&ahead) > 0 &&
               track_prefix_of(track, read_slice(&ahead, read_u16(&ahead))) ==
                   track_prefix_of(track, name)) {
            in = ahead;
            count++;
        }
        track_say(conn, slice_of(in.data + from, in.at - from), name.size > 0 ? count : 0);
        if (name.size == 0 && edge_ring_count(&conn->ring) == 0) {
            free(track->hashes);
            track->hashes = NULL;
            track->room = track->count = 0;
            track->is_full = false;
        }
    }
    buffer_clear(&track->late, EDGE_KEEP_MAX);
}

/* --- CLIENT TRACKING */

void resp_track_close(struct resp *resp)
{
    struct resp_track *track = resp->track;

    if (!track)
        return;
    free(track->hashes);
    noloop_clear(&track->noloop);
    buffer_close(&track->undecided);
    buffer_close(&track->late);
    buffer_close(&track->prefixes);
    free(track);
    resp->track = NULL;
}

struct resp_track_state resp_track_state(const struct resp *resp)
{
    const struct resp_track *track = resp->track;
    struct resp_track_state state = {0};

    if (track)
        state = (struct resp_track_state){track->modes, track->redirect, track->count,
                                          buffer_slice(&track->prefixes)};
    if (track && track->turn != TURN_NONE)
        state.modes |= track->modes & TRACK_ASKED ? TRACK_YES : TRACK_NO;
    return state;
}

/* Adds a prefix of BCAST, unless an earlier command has. False: call->fault. */
static bool track_add_prefix(struct resp_call *call, struct buffer *prefixes, struct slice prefix)
{
    struct reader in = reader_over(buffer_slice(prefixes));
    struct slice name = SLICE_NONE;
    uint8_t key[KEY_SIZE_MAX];
    char texts[2][64];

    if (prefix.size > 0 && !resp_key_name(call, prefix, &name))
        return false;
    for (unsigned count = 1; reader_left(&in) > 0; count++) {
        struct slice other = read_slice(&in, read_u16(&in));
        bool is_old = call->resp->track && in.at <= call->resp->track->prefixes.size;

        if (is_old && slice_equal(other, name))
            return true;
        if (count == TRACK_PREFIXES_MAX)
            return edge_refuse(call->fault, PROBLEM_TOO_LARGE,
                               "a client may track at most 1024 prefixes");
        if (slice_has_prefix(other, name) || slice_has_prefix(name, other)) {
            edge_text_copy(texts[!is_old], sizeof texts[0], prefix);
            edge_text_copy(texts[is_old], sizeof texts[0],
                           other.size > 0 ? keyname_key(other, key) : other);
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "Prefix '", texts[0],
                               "' overlaps with the prefix '", texts[1],
                               "'. The prefixes of one client must not overlap.");
        }
    }
    return resp_sized_append(prefixes, name) ||
           edge_refuse(call->fault, PROBLEM_OVERLOADED, "no memory");
}

/* Reads the id of REDIRECT. Sending to a client with another token needs the admin scope. */
static bool track_redirect(struct resp_call *call, struct slice text, uint64_t *redirect)
{
    const struct resp *to;
    int64_t id;

    if (*redirect)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "A client can only redirect to a single other client");
    if (!resp_number(call, text, &id))
        return false;
    *redirect = (uint64_t)id;
    to = track_find_client(call->conn->edge, *redirect);
    if (!to)
        return edge_refuse(call->fault, PROBLEM_BAD_REQUEST,
                           "The client ID you want redirect to does not exist at this peer");
    return (to->token != 0 && to->token == call->resp->token) || resp_may_also(call, SCOPE_ADMIN);
}

/* ON [REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT]. */
static bool track_options(struct resp_call *call, struct resp_track *track)
{
    bool is_good = true, has_prefix = false;

    for (uint32_t i = 3; i < call->count && is_good; i++) {
        struct slice word = call->args[i];

        if (resp_is_word(word, "bcast")) {
            track->modes |= TRACK_ALL;
        } else if (resp_is_word(word, "optin")) {
            track->modes |= TRACK_ASKED;
        } else if (resp_is_word(word, "optout")) {
            track->modes |= TRACK_UNLESS;
        } else if (resp_is_word(word, "noloop")) {
            track->modes |= TRACK_NOLOOP;
        } else if (resp_is_word(word, "redirect") && i + 1 < call->count) {
            is_good = track_redirect(call, call->args[++i], &track->redirect);
        } else if (resp_is_word(word, "prefix") && i + 1 < call->count) {
            has_prefix = true;
            is_good = track_add_prefix(call, &track->prefixes, call->args[++i]);
        } else {
            return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "syntax error");
        }
    }
    if (is_good && (track->modes & TRACK_ALL) && !has_prefix && track->prefixes.size == 0)
        return track_add_prefix(call, &track->prefixes, SLICE_NONE);
    return is_good;
}

static bool track_is_sound(struct resp_call *call, const struct resp_track *track)
{
    const struct resp_track *before = call->resp->track;
    unsigned modes = track->modes, changed = before ? modes ^ before->modes : 0;
    const char *why = NULL;

    if (changed & TRACK_ALL)
        why = "You can't switch BCAST mode on/off before disabling tracking for this client";
    else if (track->prefixes.size > 0 && !(modes & TRACK_ALL))
        why = "PREFIX option requires BCAST mode to be enabled";
    else if ((modes & TRACK_ASKED) && (modes & TRACK_UNLESS))
        why = "You can't use both OPTIN and OPTOUT";
    else if ((modes & TRACK_ALL) && (modes & (TRACK_ASKED | TRACK_UNLESS)))
        why = "OPTIN and OPTOUT are not compatible with BCAST";
    else if ((changed & TRACK_ASKED) && (changed & TRACK_UNLESS))
        why = "You can't switch OPTIN/OPTOUT mode before disabling tracking for this client";
    return !why || edge_refuse(call->fault, PROBLEM_BAD_REQUEST, why);
}

/* Turns tracking on or changes its options. The keys and prefixes so far remain tracked, and an
 * error changes nothing. False: call->fault. */
static bool track_enable(struct resp_call *call)
{
    struct resp_track wanted = {.modes = TRACK_ON}, *track = call->resp->track;
    bool is_good;

    buffer_init(&wanted.prefixes, RESP_COMMAND_MAX);
    (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    is_good =
        (!track || buffer_append(&wanted.prefixes, track->prefixes.data, track->prefixes.size)) &&
        track_options(call, &wanted) && track_is_sound(call, &wanted) &&
        edge_budget_keeps(call->conn, wanted.prefixes.size, 0);
    if (is_good && !track) {
        track = call->resp->track = calloc(1, sizeof *track);
        is_good = track || resp_fault(call, PROBLEM_OVERLOADED, "no memory") == RESP_DONE;
        if (track) {
            buffer_init(&track->late, RESP_COMMAND_MAX);
            buffer_init(&track->undecided, TRACK_LATE_MAX);
        }
    }
    if (!is_good) {
        buffer_close(&wanted.prefixes);
        return false;
    }
    buffer_close(&track->prefixes);
    track->prefixes = wanted.prefixes;
    track->modes = wanted.modes;
    track->redirect = wanted.redirect;
    return true;
}

enum resp_verdict resp_track_ask(struct resp_call *call, struct slice ns, bool is_on)
{
    struct buffer *text = &call->slot->base.text;
    uint8_t size[4] = {0, 0, 0, (uint8_t)ns.size};

    text->size = 0;
    if (!buffer_append(text, size, sizeof size) || !buffer_append(text, ns.data, ns.size))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    *call->op = (struct op){.kind = OP_SUBSCRIBE,
                            .is_brief = true,
                            .subscribe.is_subscribe = is_on,
                            .subscribe.listen = LISTEN_KEYS,
                            .subscribe.subscriber = call->resp->number,
                            .ns = slice_of(text->data + sizeof size, ns.size),
                            .subscribe.names = is_on ? buffer_slice(text) : SLICE_NONE};
    return RESP_OP;
}

enum resp_verdict resp_track(struct resp_call *call)
{
    bool is_on = call->count > 2 && resp_is_word(call->args[2], "on");
    struct slice ns = resp_ns(call->resp);
    bool was_on = call->resp->track;

    if (!is_on && !(call->count > 2 && resp_is_word(call->args[2], "off")))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (!is_on) {
        resp_track_close(call->resp);
        return was_on ? resp_track_ask(call, ns, false) : RESP_DONE;
    }
    if (!track_enable(call))
        return RESP_FAULT;
    return was_on ? RESP_DONE : resp_track_ask(call, ns, true);
}

enum resp_verdict resp_tracked(struct resp_call *call, const struct result *result)
{
    if (result->status != STATUS_OK) {
        resp_track_close(call->resp);
        return resp_refused(call, result);
    }
    if (call->resp->track) {
        noloop_clear(&call->resp->track->noloop);
        noloop_open(&call->resp->track->noloop, result->revision);
    }
    if (result->is_more && !call->conn->is_subscriber) {
        call->conn->is_subscriber = true;
        call->conn->edge->subscribers++;
    }
    return resp_ok(call);
}
