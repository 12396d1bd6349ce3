/* node_log_replies.c: the replies that the tail keeps, so that a request on several keys takes
 * effect once, whichever sequencers it reaches. As in a row (crdt_order.c), each entry peer issues
 * increasing ids, and an id that is neither listed nor above the forgotten ones may have run.
 *
 *   replies   forgotten u64 | n u16 | n x (actor u64 | forgotten u64) |
 *             m x (actor u64 | stamp u64 | status u8 | size u32 | bytes) */
#include <stdlib.h>

#include "node_log_impl.h"

#define REPLY_SIZE_MAX (64u << 10)
#define REPLIES_SIZE_MAX (256u << 10) /* bytes of all replies; later ones keep only their id */
#define REPLIES_MAX 16384u
#define REPLY_FIXED 21u
#define REPLY_KEEP_US INSTANT_S(5) /* unless its entry peer releases it earlier */
#define ACTOR_KEEP_US INSTANT_S(60)

struct kept_reply {
    struct dot id;
    uint64_t entry;
    instant since;
    enum status status;
    uint32_t size;
    uint8_t bytes[];
};

static struct slice reply_key(struct dot id, uint8_t buffer[16])
{
    bytes_store_u64(buffer, id.actor);
    bytes_store_u64(buffer + 8, id.stamp);
    return slice_of(buffer, 16);
}

static void actor_drop(struct node_log *log, struct log_actor *actor)
{
    if (actor->forgotten > log->forgotten)
        log->forgotten = actor->forgotten;
    *actor = log->actors[--log->actor_count];
}

static struct log_actor *actor_of(const struct node *node, struct node_log *log, uint64_t id)
{
    struct log_actor *oldest = log->actors;

    for (uint32_t i = 0; i < log->actor_count; i++) {
        if (log->actors[i].actor == id)
            return &log->actors[i];
        if (log->actors[i].used < oldest->used)
            oldest = &log->actors[i];
    }
    if (log->actor_count == LOG_ACTORS_MAX)
        actor_drop(log, oldest);
    log->actors[log->actor_count] =
        (struct log_actor){.actor = id, .forgotten = log->forgotten, .used = node->now};
    return &log->actors[log->actor_count++];
}

enum log_request node_log_find_reply(struct node *node, struct node_log *log, const struct op *op,
                                     struct log_reply *reply)
{
    struct log_actor *actor = actor_of(node, log, op->kv.once.actor);
    uint8_t buffer[16];
    const struct kept_reply *kept = map_get(&log->replies, reply_key(op->kv.once, buffer));

    actor->used = node->now;
    if (op->kv.over > actor->forgotten && op->kv.over <= op->kv.once.stamp)
        actor->forgotten = actor->released = op->kv.over - 1;
    *reply = (struct log_reply){.forgotten = actor->forgotten};
    if (!kept)
        return op->kv.once.stamp > actor->forgotten ? LOG_REQUEST_NEW : LOG_REQUEST_FORGOTTEN;
    reply->status = kept->status;
    reply->bytes = slice_of(kept->bytes, kept->size);
    return LOG_REQUEST_ANSWERED;
}

static void reply_add(const struct node *node, struct node_log *log, struct dot id, uint64_t entry,
                      const struct log_reply *reply)
{
    bool fits = reply->bytes.size <= REPLY_SIZE_MAX;
    struct kept_reply *kept = malloc(sizeof(*kept) + (fits ? reply->bytes.size : 0));
    uint8_t buffer[16];

    ensure(kept);
    *kept = (struct kept_reply){.id = id,
                                .entry = entry,
                                .since = node->now,
                                .status = fits ? reply->status : STATUS_UNKNOWN_OUTCOME,
                                .size = fits ? (uint32_t)reply->bytes.size : 0};
    if (kept->size > 0)
        memcpy(kept->bytes, reply->bytes.data, kept->size);
    free(map_remove(&log->replies, reply_key(id, buffer)));
    if (map_put(&log->replies, reply_key(id, buffer), kept) != STATUS_OK)
        ensure_unreachable();
}

void node_log_keep_reply(struct node *node, struct node_log *log, struct dot id,
                         const struct log_reply *reply)
{
    reply_add(node, log, id, node_log_touch(node, log), reply);
}

/* Drops what is released or old, and returns the size of the rest up to an entry. */
static size_t replies_trim(struct node *node, struct node_log *log, uint64_t entry)
{
    const struct map_entry *at = NULL, *previous = NULL;
    size_t size = 0;
    void *value;

    while ((at = map_next(&log->replies, previous, NULL, &value))) {
        struct kept_reply *kept = value;
        struct log_actor *actor = actor_of(node, log, kept->id.actor);
        uint8_t buffer[16];

        if (kept->entry > entry)
            break;
        if (kept->id.stamp > actor->released && log->replies.count <= REPLIES_MAX &&
            (kept->entry == entry || node->now < kept->since + REPLY_KEEP_US)) {
            size += REPLY_FIXED + kept->size;
            previous = at;
            continue;
        }
        if (kept->id.stamp > actor->forgotten)
            actor->forgotten = kept->id.stamp;
        free(map_remove(&log->replies, reply_key(kept->id, buffer)));
    }
    for (uint32_t i = log->actor_count; i-- > 0;)
        if (node->now >= log->actors[i].used + ACTOR_KEEP_US)
            actor_drop(log, &log->actors[i]);
    return size;
}

struct slice node_log_replies_encode(struct node *node, struct node_log *log, uint64_t entry)
{
    size_t size = replies_trim(node, log, entry), kept_size = 0;
    struct writer out = effects_writer(node->fx, 10 + 16 * log->actor_count + size);
    const struct map_entry *at = NULL;
    void *value;

    write_u64(&out, log->forgotten);
    write_u16(&out, (uint16_t)log->actor_count);
    for (uint32_t i = 0; i < log->actor_count; i++) {
        write_u64(&out, log->actors[i].actor);
        write_u64(&out, log->actors[i].forgotten);
    }
    while ((at = map_next(&log->replies, at, NULL, &value))) {
        const struct kept_reply *kept = value;
        bool fits = (kept_size += kept->size) <= REPLIES_SIZE_MAX;

        if (kept->entry > entry)
            break;
        write_u64(&out, kept->id.actor);
        write_u64(&out, kept->id.stamp);
        write_u8(&out, (uint8_t)(fits ? kept->status : STATUS_UNKNOWN_OUTCOME));
        write_u32(&out, fits ? kept->size : 0);
        write_slice(&out, slice_of(kept->bytes, fits ? kept->size : 0));
    }
    return writer_done(&out);
}

void node_log_replies_decode(struct node *node, struct node_log *log, struct slice bytes)
{
    struct reader in = reader_over(bytes);

    log->forgotten = read_u64(&in);
    for (uint16_t count = read_u16(&in); count > 0 && !in.is_bad; count--) {
        struct log_actor *actor = actor_of(node, log, read_u64(&in));

        actor->forgotten = read_u64(&in);
    }
    while (reader_left(&in) > 0 && !in.is_bad) {
        struct dot id = {.actor = read_u64(&in)};
        struct log_reply reply;

        id.stamp = read_u64(&in);
        reply.status = status_from_wire(read_u8(&in));
        reply.bytes = read_slice(&in, read_u32(&in));
        reply_add(node, log, id, 0, &reply);
    }
}

void node_log_replies_clear(struct node_log *log)
{
    const struct map_entry *at = NULL;
    void *kept;

    while ((at = map_next(&log->replies, at, NULL, &kept)))
        free(kept);
    map_close(&log->replies);
    log->actor_count = 0;
    log->forgotten = 0;
}
