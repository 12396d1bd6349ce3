/* node_witness.c: disconnects the subscribers that may have missed a published message
 * (docs/internals/edge.md#pubsub).
 *
 * Each process numbers the messages that it sends, so a receiver sees a gap when the next one
 * arrives. But no further message may come: the publisher may be idle, cut off or dead. So PUBLISH
 * succeeds only if a majority has received the message, and a peer with subscribers asks a majority
 * every second for the highest numbers that they have seen. The two majorities share a witness. */
#include <stdlib.h>

#include "node_channel_impl.h"

#define WITNESS_SILENT_US INSTANT_S(5)  /* without answers from a majority */
#define WITNESS_AWAIT_US INSTANT_S(3)   /* for a message that a witness has already received */
#define WITNESS_REPORT_US INSTANT_S(30) /* for which a stream's last message is reported */
#define WITNESS_ROW_SIZE 24u

/* A message of a stream. `sent` is by this peer's clock, and never earlier than the truth. */
struct witness_mark {
    uint64_t sequence;
    instant sent;
};

/* The messages of one process. */
struct witness_stream {
    uint64_t id;
    struct witness_mark last;     /* that was delivered, or whose loss was handled */
    struct witness_mark reported; /* the highest of any witness */
    struct witness_mark awaited;  /* an earlier value of `reported`, which must arrive by `until` */
    instant until;
};

static struct witness_mark witness_mark(const struct node *node, uint64_t sequence, uint64_t age_us)
{
    age_us -= age_us / 1000 * (node->config.clock_drift ? node->config.clock_drift : CLOCK_DRIFT);
    return (struct witness_mark){sequence, age_us < node->now ? node->now - age_us : 0};
}

static struct slice witness_key(const uint64_t *id)
{
    return slice_of(id, sizeof(*id));
}

/* Forgets the stream that has been idle longest. Its next message will look like a gap. */
static void witness_evict(struct node *node)
{
    struct map *streams = &node->state.channels->streams;
    const struct map_entry *entry = NULL;
    struct witness_stream *oldest = NULL;
    void *value;

    while ((entry = map_next(streams, entry, NULL, &value))) {
        struct witness_stream *stream = value;

        if (stream->last.sequence >= stream->reported.sequence &&
            stream->last.sent + WITNESS_REPORT_US < node->now &&
            (!oldest || stream->last.sent < oldest->last.sent))
            oldest = stream;
    }
    if (oldest)
        free(map_remove(streams, witness_key(&oldest->id)));
}

/* Finds or adds a stream. NULL: there is no memory, and all subscribers were disconnected. */
static struct witness_stream *witness_stream(struct node *node, uint64_t id)
{
    struct map *streams = &node->state.channels->streams;
    struct witness_stream *stream = map_get(streams, witness_key(&id));

    if (stream)
        return stream;
    if (streams->count == streams->capacity)
        witness_evict(node);
    stream = calloc(1, sizeof(*stream));
    if (stream && map_put(streams, witness_key(&id), stream) == STATUS_OK) {
        stream->id = id;
        return stream;
    }
    free(stream);
    node_listen_missed(node, node->now);
    return NULL;
}

/* Handles the loss of all messages up to `mark` that have not arrived. */
static void witness_skip(struct node *node, struct witness_stream *stream, struct witness_mark mark)
{
    if (mark.sequence <= stream->last.sequence)
        return;
    stream->last = mark;
    node_listen_missed(node, mark.sent);
}

void node_witness_number(struct node *node, struct message_publish *publish)
{
    struct node_channels *channels = node->state.channels;

    publish->stream = (node->self ^ node->epoch) | 1;
    publish->sequence = ++channels->published;
    publish->idle_us = node->now - channels->published_at;
    channels->published_at = node->now;
}

enum status node_witness_receive(struct node *node, const struct message_publish *publish)
{
    struct witness_stream *stream;

    if (publish->sequence == 0) /* it only counts the subscribers */
        return STATUS_OK;
    if (!(stream = witness_stream(node, publish->stream)))
        return STATUS_MEMORY;
    if (publish->sequence <= stream->last.sequence)
        return STATUS_STALE;
    witness_skip(node, stream, witness_mark(node, publish->sequence - 1, publish->idle_us));
    stream->last = witness_mark(node, publish->sequence, 0);
    return STATUS_OK;
}

/* --- majorities */

bool node_witness_counts(const struct place_record *record)
{
    return record && record->state != PLACE_JOINING && record->state != PLACE_OUT &&
           record->state != PLACE_GONE;
}

struct node_witnesses node_witnesses(struct node *node)
{
    struct node_witnesses witnesses = {0};

    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);

        if (!node_witness_counts(record))
            continue;
        witnesses.total++;
        witnesses.reachable += node_peer_is_up(node, id8);
    }
    witnesses.majority = witnesses.total > 0 ? witnesses.total / 2 + 1 : 0;
    return witnesses;
}

/* Advances `verified` to `asked` if enough witnesses have answered that query or a later one. A
 * witness that has restarted since `verified` has forgotten what it acknowledged, so every majority
 * must include one that has answered and has not restarted. */
static void witness_verify(struct node *node, instant asked)
{
    struct node_channels *channels = node->state.channels;
    struct node_witnesses all = node_witnesses(node);
    uint32_t answered = 0, remember = 0;

    place_each (record, node->place) {
        uint64_t id8 = id_prefix(&record->id);
        bool is_exempt = id8 == node->self;
        const struct node_peer *peer = is_exempt ? NULL : node_peer(node, id8);

        if (!node_witness_counts(record) || !(is_exempt || (peer && peer->witness_asked >= asked)))
            continue;
        answered++;
        remember += is_exempt || peer->witness_since <= channels->verified;
    }
    if (answered >= all.majority && remember + all.majority > all.total)
        channels->verified = asked;
}

/* --- queries */

void node_witness_query(struct node *node)
{
    struct message query = {.kind = MESSAGE_WITNESS, .witness.asked = node->now};

    if (!node_listen_has_subscribers(node) || !node->place || node->phase != NODE_OPEN)
        return;
    node_send_each(node, TO_PLACED, &query);
    witness_verify(node, node->now);
}

static void witness_answer(struct node *node, uint64_t id8, instant asked)
{
    const struct map *streams = &node->state.channels->streams;
    struct writer rows = effects_writer(node->fx, (size_t)streams->count * WITNESS_ROW_SIZE + 1);
    struct message answer = {.kind = MESSAGE_WITNESS, .witness = {.is_reply = 1, .asked = asked}};
    const struct map_entry *entry = NULL;
    void *value;

    while ((entry = map_next(streams, entry, NULL, &value))) {
        const struct witness_stream *stream = value;

        if (stream->last.sequence == 0 || stream->last.sent + WITNESS_REPORT_US < node->now)
            continue;
        write_u64(&rows, stream->id);
        write_u64(&rows, stream->last.sequence);
        write_u64(&rows, node->now - stream->last.sent);
    }
    answer.witness.streams = writer_done(&rows);
    answer.witness.uptime_us = node->boot_counter > 1 ? node->now - node->started : UINT64_MAX;
    (void)node_send_plain(node, id8, &answer);
}

void node_witness_message(struct node *node, uint64_t id8, const struct message_witness *message)
{
    struct reader in = reader_over(message->streams);
    struct node_peer *peer = node_peer(node, id8);

    if (!message->is_reply)
        witness_answer(node, id8, message->asked);
    if (!message->is_reply || !peer || message->asked > node->now || !node->place)
        return;
    while (reader_left(&in) >= WITNESS_ROW_SIZE) {
        struct witness_stream *stream = witness_stream(node, read_u64(&in));
        uint64_t sequence = read_u64(&in), age_us = read_u64(&in);

        if (stream && sequence > stream->reported.sequence)
            stream->reported = witness_mark(node, sequence, age_us);
    }
    peer->witness_asked = message->asked;
    peer->witness_since = witness_mark(node, 0, message->uptime_us).sent;
    if (message->asked > node->state.channels->verified)
        witness_verify(node, message->asked);
}

void node_witness_tick(struct node *node)
{
    struct node_channels *channels = node->state.channels;
    const struct map_entry *entry = NULL;
    void *value;

    while ((entry = map_next(&channels->streams, entry, NULL, &value))) {
        struct witness_stream *stream = value;

        if (node->now >= stream->until)
            witness_skip(node, stream, stream->awaited);
        if (stream->awaited.sequence > stream->last.sequence)
            continue;
        stream->awaited = stream->reported;
        stream->until = node->now + WITNESS_AWAIT_US;
    }
    node_witness_query(node);
    if (node->now > channels->verified + WITNESS_SILENT_US) {
        channels->verified = node->now;
        node_listen_missed(node, node->now);
    }
}

void node_witness_close(struct node *node)
{
    struct map *streams = &node->state.channels->streams;
    struct slice key;

    while (map_next(streams, NULL, &key, NULL))
        free(map_remove(streams, key));
}
