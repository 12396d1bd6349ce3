/* node_sql_replica.c: a replica's side of a query. SQL_MAP without a source asks for the digests of
 * some partitions. With a source, it asks to map those that have the expected digests. The replica
 * keeps nothing for the query, so any request can be repeated or sent elsewhere. */
#include "node_sql_impl.h"
#include "repair/node_repair.h"
#include "kv/node_request.h"

#define JOBS_MAX 256u

struct replica_job {
    struct sql_job base;
    struct sql_map map;
    uint64_t request, layout;
    uint64_t tick;           /* writes that were stored later have this tick or a higher one */
    struct sql_part parts[]; /* followed by the namespace and the source */
};

void node_sql_answer(struct node *node, uint64_t peer, uint64_t request,
                     const struct message_sql_mapped *answer)
{
    (void)node_sql_send(node, peer,
                        &(struct frame){.flags = FRAME_REPLY, .priority = 1, .request = request},
                        &(struct message){.kind = MESSAGE_SQL_MAPPED, .sql_mapped = *answer});
}

enum status node_sql_admits(struct node *node, uint64_t peer, uint64_t layout, uint64_t tick)
{
    if (tick < node->state.sql->reopened)
        return STATUS_NOT_READY;
    if (peer == node->self && node->place && layout != place_layout(node->place))
        return STATUS_LAYOUT;
    return node_replica_admits(node, peer, layout);
}

/* Refuses the partitions in which this peer may lack rows. Returns whether one of them was done. */
static bool replica_distrust(struct node *node, struct sql_map *map)
{
    const struct map_entry *at = NULL;
    struct slice row_key, ns, name;
    bool was_done = false;
    uint64_t prefix;
    void *value;

    for (uint32_t i = 0; node->is_lacking && i < map->part_count; i++) {
        if (node_lacks(node, map->parts[i].partition)) {
            was_done |= map->parts[i].state == SQL_PART_DONE;
            map->parts[i].state = SQL_PART_DIFFERS;
        }
    }
    while ((at = map_next(&node->quarantined, at, &row_key, &value))) {
        struct sql_part *part = NULL;

        if (store_key_split(row_key, &prefix, &ns, &name) == STATUS_OK &&
            slice_equal(ns, map->space.ns))
            part = sql_map_part(map, place_partition(node->place, prefix));
        if (part) {
            was_done |= part->state == SQL_PART_DONE;
            part->state = SQL_PART_DIFFERS;
        }
    }
    return was_done;
}

/* Answers for a witness with the sync digest, if that is allowed and the digest is accurate. */
static void replica_report_sync(const struct node *node, struct sql_part *part)
{
    struct hash16 digest;
    uint32_t rows;

    if (part->check != SQL_REPORT_EITHER || node_recount_is_due(node, part->partition))
        return;
    digest = sync_fingerprint(node->sync, part->partition, &rows);
    part->digest = bytes_load_u64(digest.bytes + 8);
    part->state = SQL_PART_DONE;
}

/* Settles what the memos can. Returns whether the store must be read or a map be run. */
static bool replica_recall(struct node *node, struct sql_map *map)
{
    const struct sql_memo *digests = node_memo(node, &map->space, SLICE_NONE);
    const struct sql_memo *cache =
        map->source.size ? node_memo(node, &map->space, map->source) : NULL;
    bool has_work = map->source.size > 0;
    bool may_report_sync = !has_work && node_is_counted(node) && sql_space_is_scanned(&map->space);

    array_each (struct sql_part, part, map->parts, map->part_count) {
        const struct sql_digest *known =
            digests ? &digests->digests[part->partition - digests->first] : NULL;
        struct blob *columns = cache ? cache->columns[part->partition - cache->first] : NULL;

        if (part->state != SQL_PART_SKIPPED)
            continue;
        if (!known || known->changed != DIGEST_KNOWN) {
            if (may_report_sync)
                replica_report_sync(node, part);
            has_work |= part->state == SQL_PART_SKIPPED;
            continue;
        }
        part->digest = known->digest;
        part->sync_digest = known->sync_digest;
        if (sql_part_differs(part))
            part->state = SQL_PART_DIFFERS;
        else if (map->source.size == 0 || part->digest == 0) /* 0: it has no rows */
            part->state = SQL_PART_DONE;
        else if (columns && sql_columns_are_current(columns, part->digest, map->source))
            part->columns = blob_take(columns);
    }
    return has_work;
}

static void replica_remember(struct node *node, struct replica_job *job)
{
    const struct sql_map *map = &job->map;
    struct sql_memo *digests = node_memo(node, &map->space, SLICE_NONE);
    struct sql_memo *cache = map->source.size ? node_memo(node, &map->space, map->source) : NULL;

    array_each (const struct sql_part, part, map->parts, map->part_count) {
        struct sql_digest *known =
            digests ? &digests->digests[part->partition - digests->first] : NULL;

        if (part->is_read && known && known->changed < job->tick)
            *known = (struct sql_digest){part->digest, part->sync_digest, DIGEST_KNOWN};
        if (part->is_read && cache && part->columns)
            node_memo_keep(node, cache, part->partition, part->columns);
    }
}

static void replica_reply(struct node *node, struct replica_job *job)
{
    struct sql_map *map = &job->map;
    struct writer parts = effects_writer(node->fx, map->part_count * SQL_PART_SIZE + 1);
    enum status status = map->work.is_cancelled
                             ? STATUS_DEADLINE
                             : node_sql_admits(node, job->base.peer, job->layout, job->tick);

    if (status == STATUS_OK && replica_distrust(node, map))
        status = STATUS_RECOVERING;
    if (status != STATUS_OK) {
        node_sql_answer(node, job->base.peer, job->request,
                        &(struct message_sql_mapped){.status = (uint8_t)status});
        return;
    }
    replica_remember(node, job);
    for (uint32_t i = 0; i < map->part_count; i++) {
        if (map->parts[i].state == SQL_PART_SKIPPED)
            continue;
        write_u16(&parts, (uint16_t)map->parts[i].partition);
        write_u8(&parts, (uint8_t)map->parts[i].state);
        write_u64(&parts, map->parts[i].digest);
    }
    node_sql_answer(node, job->base.peer, job->request,
                    &(struct message_sql_mapped){.parts = writer_done(&parts),
                                                 .output = {map->output.data, map->output.size}});
}

static void replica_finish(struct node *node, struct sql_job *base)
{
    struct replica_job *job = (struct replica_job *)base;

    if (node)
        replica_reply(node, job);
    for (uint32_t i = 0; i < job->map.part_count; i++)
        blob_drop(&job->parts[i].columns);
    buffer_close(&job->map.output);
    free(job);
}

/* Copies a request. Returns NULL if it is invalid or memory runs out. */
static struct replica_job *replica_job_new(struct node *node, const struct message_sql_map *ask)
{
    size_t count = ask->parts.size / SQL_PART_SIZE, size = ask->ns.size + ask->source.size;
    struct replica_job *job = calloc(1, sizeof(*job) + count * sizeof(*job->parts) + size);
    struct reader in = reader_over(ask->parts);
    struct sql_map *map;
    struct writer out;
    uint32_t next, end;

    if (!job)
        return NULL;
    map = &job->map;
    out = writer_over(job->parts + count, size);
    write_slice(&out, ask->ns);
    write_slice(&out, ask->source);
    sql_map_init(map);
    map->space = node_sql_space(node, slice_of(out.data, ask->ns.size));
    map->source = slice_of(out.data + ask->ns.size, ask->source.size);
    map->memory = node->config.sql_memory;
    map->rows_max = ask->rows < map->rows_max ? ask->rows : map->rows_max;
    map->bytes_max = ask->bytes < map->bytes_max ? ask->bytes : map->bytes_max;
    map->parts = job->parts;
    next = prefix_class_first(&map->space.cut, map->space.class);
    end = next + prefix_class_count(&map->space.cut, map->space.class);
    for (; map->part_count < count; next = job->parts[map->part_count++].partition + 1) {
        struct sql_part *part = &job->parts[map->part_count];

        part->partition = read_u16(&in);
        part->check = read_u8(&in);
        part->expected = read_u64(&in);
        if (part->partition < next || part->partition >= end) {
            free(job);
            return NULL;
        }
    }
    return job;
}

void node_sql_serve(struct node *node, uint64_t peer, uint64_t request,
                    const struct message_sql_map *ask)
{
    enum status status = node_sql_admits(node, peer, ask->layout, UINT64_MAX);
    struct replica_job *job = NULL;
    bool has_work;

    if (status == STATUS_OK && node->state.sql->job_count >= JOBS_MAX)
        status = STATUS_OVERLOAD;
    if (status == STATUS_OK && ask->term.size > 0) {
        node_index_serve(node, peer, request, ask);
        return;
    }
    if (status == STATUS_OK && (ask->ns.size == 0 || !(job = replica_job_new(node, ask))))
        status = STATUS_BAD;
    if (status != STATUS_OK) {
        node_sql_answer(node, peer, request,
                        &(struct message_sql_mapped){.status = (uint8_t)status});
        return;
    }
    job->base = (struct sql_job){.work = &job->map.work,
                                 .finish = replica_finish,
                                 .peer = peer,
                                 .deadline = node->now + INSTANT_MS(ask->patience_ms)};
    job->request = request;
    job->layout = ask->layout;
    (void)replica_distrust(node, &job->map);
    has_work = replica_recall(node, &job->map);
    job->tick = ++node->state.sql->ticks;
    if (has_work)
        node_sql_work(node, &job->base);
    else
        replica_finish(node, &job->base);
}
