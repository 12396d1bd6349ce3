/* resp_track.c: clients that keep what they read, and are told when it changes (CLIENT TRACKING).
 *
 *   GET page  --> its hash is noted           a change of "page", through any peer (node_notes.c)
 *   <-- "one"                                 --> >2 invalidate ["page"], and the hash is forgotten
 *
 * A change may be heard while a read of that key is out, whose answer may be older. Then the client
 * is told behind that answer: it would keep the old value for ever otherwise. */
#include "resp_track.h"
#include <stdlib.h>
#include "ensure.h"
#include "hash.h"
#include "keyname.h"
#include "redis.h"

#define TRACK_ROOM 64u       /* places for hashes at first, a power of two */
#define TRACK_MAX (1u << 18) /* at most half of these are taken */

struct resp_track {
    unsigned modes;                                /* TRACK_* */
    enum { TURN_NONE, TURN_THIS, TURN_NEXT } turn; /* CLIENT CACHING is about a command */
    uint64_t *hashes;                              /* owned; 0: a place is free */
    uint32_t room, count;
    bool is_full;       /* more was read: any change may be of that */
    struct buffer late; /* slot u32, size u16, name: told when what came before it is answered */
    struct buffer prefixes; /* size u16, name: of TRACK_ALL */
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

static void track_note(struct resp_track *track, uint64_t hash)
{
    uint32_t at;

    if (2 * track->count >= track->room && !track_grow(track)) {
        track->is_full = true;
        return;
    }
    at = track_place(track, hash);
    track->count += track->hashes[at] == 0;
    track->hashes[at] = hash;
}

/* Those behind it that would not be found any more move up. False: it was not there. */
static bool track_forget(struct resp_track *track, uint64_t hash)
{
    uint32_t hole = track->room ? track_place(track, hash) : 0, at = hole;

    if (!track->room || !track->hashes[hole])
        return false;
    track->count--;
    track->hashes[hole] = 0;
    while (track->hashes[at = (at + 1) & (track->room - 1)]) {
        uint64_t next = track->hashes[at];

        track->hashes[at] = 0;
        track->hashes[track_place(track, next)] = next;
    }
    return true;
}

/* --- what is read */

/* Where all arguments of a command may be keys, they are taken for some. */
void resp_track_command(struct resp_call *call)
{
    const struct resp_command *command = call->command;
    struct resp_track *track = call->resp->track;
    bool is_turn = track->turn == TURN_THIS, is_one = false;
    unsigned at = 1;
    struct slice name;

    if ((track->modes & TRACK_ALL) || ((track->modes & TRACK_ASKED) && !is_turn) ||
        ((track->modes & TRACK_UNLESS) && is_turn) || !command->name ||
        (command->scope != SCOPE_READ && strncmp(command->name, "eval", 4) != 0))
        return;
    if (command->width > 0)
        at = redis_key_at(slice_text(command->name));
    for (uint32_t i = at ? at : 1; i < call->count && !is_one; i++) {
        is_one = command->width > 0 && (command->join == JOIN_ONE || command->first > 1);
        if (2 * track->count >= track->room && !track->is_full &&
            !edge_budget_keeps(call->conn, resp_track_held(call->resp), track->room * 8))
            track->is_full = true;
        if (!track->is_full && resp_key_name(call, call->args[i], &name))
            track_note(track, track_hash(name));
    }
}

size_t resp_track_held(const struct resp *resp)
{
    const struct resp_track *track = resp->track;

    return track ? track->room * sizeof *track->hashes + track->late.size + track->prefixes.size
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

static void track_say(struct edge_conn *conn, struct slice name)
{
    uint8_t room[KEY_SIZE_MAX];
    struct edge_out out;

    if (!edge_push_begin(conn, &out, name.size + 64))
        return;
    EDGE_PUT(&out, ">2\r\n$10\r\ninvalidate\r\n");
    if (name.size == 0) {
        EDGE_PUT(&out, "_\r\n");
    } else {
        EDGE_PUT(&out, "*1\r\n");
        resp_put_bulk(&out, keyname_key(name, room));
    }
    edge_push_end(conn, &out);
}

/* Tells whether an answer that comes may be of before the change. */
static bool track_is_read(const struct edge_conn *conn, struct slice name)
{
    uint64_t key = hash_xxh64(0, name.data, name.size);

    if (resp_of(conn)->multi != MULTI_NONE)
        return true;
    for (uint32_t i = conn->ring.head; i != conn->ring.tail; i++) {
        const struct resp_slot *slot = resp_slot_at(&conn->ring, i);

        if ((slot->base.state == SLOT_OPEN || slot->resp.is_due) && !slot->resp.is_write &&
            (name.size == 0 || slot->resp.key == key || slot->resp.key == 0))
            return true;
    }
    return false;
}

static bool track_wants(struct resp_track *track, struct slice name)
{
    struct reader in = reader_over(slice_of(track->prefixes.data, track->prefixes.size));

    if (!(track->modes & TRACK_ALL))
        return track_forget(track, track_hash(name));
    while (reader_left(&in) > 0)
        if (slice_has_prefix(name, read_slice(&in, read_u16(&in))))
            return true;
    return track->prefixes.size == 0;
}

void resp_track_hear(struct edge_conn *conn, struct slice name)
{
    struct resp_track *track = resp_of(conn)->track;
    uint8_t head[6];
    struct writer out = writer_over(head, sizeof head);

    if (!track || (name.size > 0 && !track_wants(track, name) && !track->is_full) ||
        (name.size == 0 && track->count == 0 && !(track->modes & TRACK_ALL)))
        return;
    if (track->is_full)
        name = SLICE_NONE;
    if (!track_is_read(conn, name)) {
        track_say(conn, name);
        if (name.size > 0)
            return;
        free(track->hashes);
        track->hashes = NULL;
        track->room = track->count = 0;
        track->is_full = false;
        return;
    }
    write_u32(&out, conn->ring.tail);
    write_u16(&out, (uint16_t)name.size);
    if (!buffer_append(&track->late, head, sizeof head) ||
        !buffer_append(&track->late, name.data, name.size))
        edge_conn_abort(conn); /* rather than that it goes by what is old */
}

void resp_track_late(struct edge_conn *conn)
{
    struct resp_track *track = resp_of(conn)->track;
    struct reader in = reader_over(slice_of(track->late.data, track->late.size));
    size_t done = 0;

    while (reader_left(&in) > 0 && resp_of(conn)->multi == MULTI_NONE &&
           (int32_t)(conn->ring.head - read_u32(&in)) >= 0) {
        track_say(conn, read_slice(&in, read_u16(&in)));
        done = in.at;
    }
    if (done == 0)
        return;
    memmove(track->late.data, track->late.data + done, track->late.size - done);
    track->late.size -= done;
}

/* --- CLIENT TRACKING */

void resp_track_close(struct resp *resp)
{
    struct resp_track *track = resp->track;

    if (!track)
        return;
    free(track->hashes);
    buffer_close(&track->late);
    buffer_close(&track->prefixes);
    free(track);
    resp->track = NULL;
}

unsigned resp_track_modes(const struct resp *resp, struct slice *prefixes)
{
    *prefixes =
        resp->track ? slice_of(resp->track->prefixes.data, resp->track->prefixes.size) : SLICE_NONE;
    return resp->track ? resp->track->modes : 0;
}

/* ON|OFF [REDIRECT id] [PREFIX prefix ...] [BCAST] [OPTIN] [OPTOUT] */
static bool track_options(struct resp_call *call, struct resp_track *track)
{
    static const struct {
        const char *word;
        unsigned mode;
    } words[] = {{"bcast", TRACK_ALL}, {"optin", TRACK_ASKED}, {"optout", TRACK_UNLESS}};

    for (uint32_t i = 3; i < call->count; i++) {
        size_t at = 0;

        while (at < 3 && !resp_is_word(call->args[i], words[at].word))
            at++;
        if (at < 3) {
            track->modes |= words[at].mode;
        } else if (resp_is_word(call->args[i], "prefix") && i + 1 < call->count) {
            struct slice name;
            uint8_t size[2];

            if (!resp_key_name(call, call->args[++i], &name))
                return false;
            size[0] = (uint8_t)(name.size >> 8);
            size[1] = (uint8_t)name.size;
            if (!buffer_append(&track->prefixes, size, 2) ||
                !buffer_append(&track->prefixes, name.data, name.size)) {
                (void)resp_fault(call, PROBLEM_OVERLOADED, "no memory");
                return false;
            }
        } else {
            (void)resp_fault(
                call, PROBLEM_BAD_REQUEST,
                resp_is_word(call->args[i], "redirect")
                    ? "REDIRECT is not supported: use HELLO 3 to receive invalidations on this "
                      "connection"
                : resp_is_word(call->args[i], "noloop")
                    ? "NOLOOP is not supported: a client's own changes are reported to it too"
                    : "syntax error");
            return false;
        }
    }
    return true;
}

static bool track_is_sound(struct resp_call *call, const struct resp_track *track)
{
    unsigned modes = track->modes;
    const char *why = NULL;

    if (!call->resp->is_resp3)
        why = "client tracking needs the push messages of RESP3: send HELLO 3 first";
    else if (track->prefixes.size > 0 && !(modes & TRACK_ALL))
        why = "PREFIX option requires BCAST mode to be enabled";
    else if ((modes & TRACK_ASKED) && (modes & TRACK_UNLESS))
        why = "You can't use both OPTIN and OPTOUT";
    else if ((modes & TRACK_ALL) && (modes & (TRACK_ASKED | TRACK_UNLESS)))
        why = "OPTIN and OPTOUT are not compatible with BCAST";
    if (why)
        (void)resp_fault(call, PROBLEM_BAD_REQUEST, why);
    return !why;
}

enum resp_verdict resp_track_ask(struct resp_call *call, struct slice ns, bool is_on)
{
    struct buffer *text = &call->slot->base.text;
    uint8_t size[4] = {0, 0, 0, (uint8_t)ns.size};

    text->size = 0;
    if (!buffer_append(text, size, sizeof size) || !buffer_append(text, ns.data, ns.size))
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    *call->op =
        (struct op){.kind = OP_SUBSCRIBE,
                    .is_brief = true,
                    .subscribe.is_subscribe = is_on,
                    .subscribe.listen = LISTEN_KEYS,
                    .subscribe.subscriber = call->resp->number,
                    .ns = slice_of(text->data + sizeof size, ns.size),
                    .subscribe.names = is_on ? slice_of(text->data, text->size) : SLICE_NONE};
    return RESP_OP;
}

enum resp_verdict resp_track(struct resp_call *call)
{
    bool is_on = call->count > 2 && resp_is_word(call->args[2], "on");
    struct slice ns = slice_of(call->resp->ns, call->resp->ns_size);
    struct resp_track *track;

    if (!is_on && !(call->count > 2 && resp_is_word(call->args[2], "off")))
        return resp_fault(call, PROBLEM_BAD_REQUEST, "syntax error");
    if (!is_on) {
        bool was_on = call->resp->track;

        resp_track_close(call->resp);
        return was_on ? resp_track_ask(call, ns, false) : RESP_DONE;
    }
    track = calloc(1, sizeof *track);
    if (!track)
        return resp_fault(call, PROBLEM_OVERLOADED, "no memory");
    track->modes = TRACK_ON;
    buffer_init(&track->late, RESP_COMMAND_MAX);
    buffer_init(&track->prefixes, RESP_COMMAND_MAX);
    resp_track_close(call->resp);
    call->resp->track = track;
    if (track_options(call, track) && track_is_sound(call, track) &&
        edge_budget_keeps(call->conn, track->prefixes.size, 0))
        return resp_track_ask(call, ns, true);
    resp_track_close(call->resp);
    return RESP_FAULT;
}

enum resp_verdict resp_tracked(struct resp_call *call, const struct result *result)
{
    if (result->status != STATUS_OK) {
        resp_track_close(call->resp);
        return resp_refused(call, result);
    }
    if (result->is_more && !call->conn->is_subscriber) {
        call->conn->is_subscriber = true;
        call->conn->edge->subscribers++;
    }
    EDGE_PUT(call->out, "+OK\r\n");
    return RESP_DONE;
}
