/* node_log_replies.c: the replies that the redo log keeps, so that a request takes effect once,
 * whichever sequencers it reaches. As in a row (crdt_order.c), each entry peer issues increasing
 * ids, and an id that is neither listed nor above the forgotten ones may have run.
 *
 *   reply record   name: actor u64 | stamp u64 | status u8      bytes: the reply
 *   actors         forgotten u64 | n u16 | n x (actor u64 | forgotten u64) */
#include <stdlib.h>

#include "node_log_impl.h"

#define REPLIES_MAX 65536u
#define REPLY_ID_SIZE 16u
#define REPLY_KEEP_US INSTANT_S(3) /* beyond the timeout of its request, unless it is released */
#define ACTOR_KEEP_US INSTANT_S(120)
#define UNLOGGED UINT64_MAX

struct kept_reply {
    struct dot id;
    uint64_t page; /* of the redo log, or UNLOGGED */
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

static void reply_add(const struct node *node, struct node_log *log, struct dot id, uint64_t page,
                      const struct log_reply *reply)
{
    struct kept_reply *kept = malloc(sizeof(*kept) + reply->bytes.size);
    uint8_t buffer[REPLY_ID_SIZE];

    ensure(kept);
    *kept = (struct kept_reply){.id = id,
                                .page = page,
                                .since = node->now,
                                .status = reply->status,
                                .size = (uint32_t)reply->bytes.size};
    if (kept->size > 0)
        memcpy(kept->bytes, reply->bytes.data, kept->size);
    free(map_remove(&log->replies, reply_key(id, buffer)));
    if (map_put(&log->replies, reply_key(id, buffer), kept) != STATUS_OK)
        ensure_unreachable();
}

size_t node_log_reply_size(const struct log_reply *reply)
{
    return LOG_RECORD_OVERHEAD + REPLY_ID_SIZE + 1 + reply->bytes.size;
}

void node_log_reply_keep(struct node *node, struct node_log *log, struct dot id,
                         const struct log_reply *reply)
{
    reply_add(node, log, id, UNLOGGED, reply);
    log->redo.unlogged_size += node_log_reply_size(reply);
}

void node_log_reply_recover(struct node *node, struct node_log *log,
                            const struct log_record *record, uint64_t page)
{
    struct reader in = reader_over(record->name);
    struct dot id = {.actor = read_u64(&in)};
    struct log_reply reply = {.bytes = record->bytes};

    id.stamp = read_u64(&in);
    reply.status = status_from_wire(read_u8(&in));
    if (reader_is_done(&in) && id.stamp > actor_of(node, log, id.actor)->forgotten)
        reply_add(node, log, id, page, &reply);
}

void node_log_replies_trim(struct node *node, struct node_log *log)
{
    const struct map_entry *at = NULL, *previous = NULL;
    void *value;

    while ((at = map_next(&log->replies, previous, NULL, &value))) {
        struct kept_reply *kept = value;
        struct log_actor *actor = actor_of(node, log, kept->id.actor);
        uint8_t buffer[REPLY_ID_SIZE];

        if (kept->page == UNLOGGED)
            break;
        if (kept->id.stamp > actor->released && log->replies.count <= REPLIES_MAX &&
            node->now < kept->since + INSTANT_MS(node->config.request_timeout_ms) + REPLY_KEEP_US) {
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
}

uint64_t node_log_replies_needed(const struct node_log *log, uint64_t until, size_t *size)
{
    uint64_t first = UNLOGGED;
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&log->replies, at, NULL, &value));) {
        const struct kept_reply *kept = value;

        first = kept->page < first ? kept->page : first;
        if (kept->page < until)
            *size += node_log_reply_size(&(struct log_reply){.bytes.size = kept->size});
    }
    return first;
}

void node_log_replies_log(struct node_log *log, uint64_t until)
{
    void *value;

    for (const struct map_entry *at = NULL; (at = map_next(&log->replies, at, NULL, &value));) {
        struct kept_reply *kept = value;
        uint8_t name[REPLY_ID_SIZE + 1];

        if (kept->page >= until && kept->page != UNLOGGED)
            continue;
        (void)reply_key(kept->id, name);
        name[REPLY_ID_SIZE] = (uint8_t)kept->status;
        kept->page = log->redo.extent.next_page;
        node_log_redo_put(log, &(struct log_record){RECORD_REPLY, slice_of(name, sizeof name),
                                                    slice_of(kept->bytes, kept->size)});
    }
}

struct slice node_log_actors_encode(struct node *node, const struct node_log *log)
{
    struct writer out = effects_writer(node->fx, 10 + 16 * log->actor_count);

    write_u64(&out, log->forgotten);
    write_u16(&out, (uint16_t)log->actor_count);
    array_each (const struct log_actor, actor, log->actors, log->actor_count) {
        write_u64(&out, actor->actor);
        write_u64(&out, actor->forgotten);
    }
    return writer_done(&out);
}

/* A tail of format 1 continues with replies, whose requests have ended with their peers. */
void node_log_actors_decode(struct node *node, struct node_log *log, struct slice bytes)
{
    struct reader in = reader_over(bytes);

    log->forgotten = read_u64(&in);
    for (uint16_t count = read_u16(&in); count > 0 && !in.is_bad; count--) {
        struct log_actor *actor = actor_of(node, log, read_u64(&in));

        actor->forgotten = read_u64(&in);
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
