/* node_spaces.c: all namespaces, with the keys and bytes in them. Each peer tells what it holds
 * (repair/node_sizes.c). A key lies at all its owners, so what all hold together is that many times
 * more: as often as there are replicas, less those whose peers are away. Other cells
 * report totals in which each key is already counted once. */
#include <stdlib.h>

#include "node_admin_impl.h"
#include "repair/node_repair.h"
#include "metadata/node_metadata.h"
#include "token.h"

#define BARRIER_US INSTANT_MS(250) /* the sizes are estimates, so they are reported without it */

static void spaces_barrier_done(struct node *node, struct node_task *child,
                                const struct node_outcome *outcome)
{
    struct node_task *task = node_task_find(node, child->parent);

    if (node_barrier_heard(node, task ? &task->barrier : NULL, child, outcome))
        node_mesh_begin(node, task);
}

void node_spaces_begin(struct node *node, struct node_task *task)
{
    struct barrier_request request = {
        .app = task->op.space.app,
        .until = BARRIER_ALL,
        .deadline = node->now + instant_min(BARRIER_US, (task->deadline - node->now) / 2),
        .done = spaces_barrier_done,
        .parent = task->id};

    if (task->op.space.with_sizes && node_barrier_send(node, &task->barrier, &request))
        node_task_go(task, STEP_BARRIER);
    else
        node_mesh_begin(node, task);
}

/* The rows of one class that this peer holds, and those in partitions of which it is a replica. */
struct spaces_share {
    uint64_t held, owned;
};

static void spaces_shares(struct node *node, struct spaces_share shares[PREFIX_CLASSES])
{
    for (uint32_t p = 0;
         node_is_counted(node) && node->place && p < place_partition_count(node->place); p++) {
        struct spaces_share *share = &shares[place_partition_class(node->place, p)];
        uint32_t rows;

        (void)sync_fingerprint(node->sync, p, &rows);
        if (rows == 0)
            continue;
        share->held += rows;
        share->owned += node_is_base_owner(node, p) ? rows : 0;
    }
}

static uint64_t spaces_scale(uint64_t count, struct spaces_share share)
{
    return share.held == 0 ? count
                           : count / share.held * share.owned +
                                 (count % share.held * share.owned + share.held / 2) / share.held;
}

/* The first byte of a peer's answer. */
#define SPACES_ESTIMATE 1u
#define SPACES_PARTIAL 2u /* the peer holds keys of namespaces that it does not count */
#define SPACES_TOTAL 4u   /* it is the total of a subtree of cells */
#define SPACES_ROW 41u    /* bytes of the longest row, without its name */

/* Future and former replicas hold extra copies. Their share is estimated and left out. */
struct slice node_spaces_tell(struct node *node)
{
    struct writer all = effects_writer(node->fx, SIZES_FACTS_MAX);
    struct writer out = effects_writer(node->fx, SIZES_MAX * (NS_SIZE_MAX + SPACES_ROW) + 1);
    struct spaces_share shares[PREFIX_CLASSES] = {{0}};
    bool is_estimate = !node_sizes_are_whole(node);
    struct result_space row;
    struct reader in;

    spaces_shares(node, shares);
    for (unsigned i = 0; i < PREFIX_CLASSES; i++)
        is_estimate |= shares[i].owned != shares[i].held;
    write_u8(&out, (is_estimate ? SPACES_ESTIMATE : 0) |
                       (node_sizes_rest(node)->keys > 0 ? SPACES_PARTIAL : 0));
    node_sizes_write(node, &all);
    in = reader_over(writer_done(&all));
    while (reader_left(&in) > 0 && node_sizes_read(&in, &row.name, &row.keys, &row.bytes)) {
        struct spaces_share share = shares[node_class(node, row.name)];

        node_sizes_ttls(node, &row);
        write_sized8(&out, row.name);
        write_u64(&out, spaces_scale(row.keys, share));
        write_u64(&out, spaces_scale(row.bytes, share));
        write_u64(&out, spaces_scale(row.expiring, share));
        write_u64(&out, spaces_scale(row.ttl_total_s, share));
        write_u64(&out, spaces_scale(row.volatile_keys, share));
    }
    return writer_done(&out);
}

static int spaces_order(const void *a, const void *b)
{
    return slice_compare(((const struct result_space *)a)->name,
                         ((const struct result_space *)b)->name);
}

/* Reads the rows that other cells have reported, or else those of this cell's peers, and returns
 * their number. `rows` may be NULL. */
static uint32_t spaces_read(struct node *node, const struct node_task *task, bool of_other_cells,
                            struct result_space *rows, struct result *result)
{
    struct reader all = node_broadcast_replies(node, task), in;
    uint32_t count = 0;
    uint64_t peer;

    while (node_broadcast_next(&all, &peer, &in)) {
        struct result_space row = {0};
        unsigned flags = read_u8(&in);

        if (of_other_cells != ((flags & SPACES_TOTAL) != 0))
            continue;
        result->spaces.is_counting |= (flags & SPACES_ESTIMATE) != 0;
        result->spaces.is_partial |= (flags & SPACES_PARTIAL) != 0;
        while (reader_left(&in) > 0 && node_sizes_read(&in, &row.name, &row.keys, &row.bytes)) {
            row.expiring = read_u64(&in);
            row.ttl_total_s = read_u64(&in);
            row.volatile_keys = read_u64(&in);
            if (slice_equal(row.name, slice_text(AUDIT_NAMESPACE)) ||
                slice_equal(row.name, slice_text(SESSIONS_NAMESPACE)) ||
                slice_equal(row.name, slice_text(RESP_NAMESPACE)) ||
                slice_equal(row.name, slice_text(APPS_NAMESPACE)) ||
                slice_equal(row.name, slice_text(LOG_NAMESPACE)) ||
                slice_equal(row.name, slice_text(CERTS_NAMESPACE)))
                continue;
            if (rows)
                rows[count] = row;
            count++;
        }
    }
    return count;
}

/* Returns the report that a majority of a namespace's replicas share, or NULL. `rows` are all
 * reports about it. A replica that holds nothing sends none. */
static const struct result_space *spaces_majority(const struct result_space *rows, uint32_t count,
                                                  uint32_t replicas)
{
    static const struct result_space empty;
    uint32_t holders = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint32_t same = 0;

        for (uint32_t k = 0; k < count; k++)
            same += rows[k].keys == rows[i].keys && rows[k].expiring == rows[i].expiring &&
                    rows[k].volatile_keys == rows[i].volatile_keys;
        if (rows[i].keys > 0 && same > replicas / 2)
            return &rows[i];
        holders += rows[i].keys > 0;
    }
    return 2 * holders < replicas ? &empty : NULL;
}

/* Merges rows of the same name by adding their sizes. The settings are kept. */
static uint32_t spaces_merge(struct result_space *rows, uint32_t count)
{
    uint32_t last = 0;

    for (uint32_t i = 1; i < count; i++) {
        struct result_space sum = rows[last].full.set ? rows[last] : rows[i];

        if (!slice_equal(rows[last].name, rows[i].name)) {
            rows[++last] = rows[i];
            continue;
        }
        sum.keys = rows[last].keys + rows[i].keys;
        sum.bytes = rows[last].bytes + rows[i].bytes;
        sum.expiring = rows[last].expiring + rows[i].expiring;
        sum.ttl_total_s = rows[last].ttl_total_s + rows[i].ttl_total_s;
        sum.volatile_keys = rows[last].volatile_keys + rows[i].volatile_keys;
        rows[last] = sum;
    }
    return count ? last + 1 : 0;
}

/* What all copies that are there take, for each key once. */
uint64_t node_spaces_once(const struct node *node, uint64_t sum, uint32_t replicas)
{
    uint64_t live = node->state.copies->copies, wanted = node->state.copies->wanted,
             times = replicas * live;

    if (sum == 0 || times == 0)
        return 0;
    sum = sum / times * wanted + (sum % times * wanted + times / 2) / times;
    return sum ? sum : 1;
}

uint32_t node_spaces_replicas(struct node *node, struct slice ns)
{
    unsigned class = node_class(node, ns);
    uint32_t partition = place_class_first(node->place, class);
    struct place_owners owners;

    /* The partitions of other cells have no owners here. */
    while (!place_is_ours(node->place, partition) &&
           partition + 1 < place_partition_count(node->place) &&
           place_partition_class(node->place, partition + 1) == class)
        partition++;
    owners = place_owners(node->place, partition);
    return (uint32_t)owners.base_count + owners.gone_count;
}

/* Returns by how much this cell's keys must be multiplied to make up for the subtrees of cells
 * that have not answered. Keys are spread evenly by their hashes. */
static uint64_t spaces_extrapolate(const struct node_task *task)
{
    uint64_t factor = 1;

    for (unsigned bucket = 0; bucket < BROADCAST(task)->scope.depth; bucket++)
        factor += (uint64_t)(BROADCAST(task)->missing >> bucket & 1)
                  << (BROADCAST(task)->scope.depth - bucket - 1);
    return factor;
}

/* Replaces the reports about one namespace by a row that counts each key once. In a `together`
 * namespace, the barrier has brought a majority up to date, so a lagging replica is outvoted.
 * Elsewhere, each replica may lack other keys, and even equal reports prove nothing. */
static struct result_space spaces_reduce(struct node *node, const struct node_task *task,
                                         struct result_space *rows, uint32_t count, bool is_whole)
{
    uint32_t replicas = node_spaces_replicas(node, rows->name);
    uint64_t factor = spaces_extrapolate(task);
    struct slice app = task->op.space.app;
    const struct result_space *agreed = is_whole && node_space_is_together(node, rows->name)
                                            ? spaces_majority(rows, count, replicas)
                                            : NULL;
    struct result_space exact = agreed ? *agreed : *rows, row;

    (void)spaces_merge(rows, count);
    row = *rows;
    row.is_exact =
        agreed && task->barrier.reach > 0 && (app.size == 0 || slice_equal(app_of(row.name), app));
#define ONCE(field) (agreed ? exact.field : factor * node_spaces_once(node, row.field, replicas))
    row.keys = ONCE(keys);
    row.bytes = ONCE(bytes);
    row.expiring = ONCE(expiring);
    row.volatile_keys = ONCE(volatile_keys);
    row.ttl_total_s = ONCE(ttl_total_s);
#undef ONCE
    return row;
}

/* Merges all reports with the rows that the result already has. */
static struct result_space *spaces_collect(struct node *node, const struct node_task *task,
                                           struct result *result)
{
    uint32_t reports = result->spaces.count + spaces_read(node, task, false, NULL, result);
    uint32_t others = spaces_read(node, task, true, NULL, result), count = 0;
    struct result_space *rows = effects_alloc(node->fx, (reports + others + 1) * sizeof(*rows));
    bool is_whole;

    if (result->spaces.count > 0)
        memcpy(rows, result->spaces.items, result->spaces.count * sizeof(*rows));
    (void)spaces_read(node, task, false, rows + result->spaces.count, result);
    qsort(rows, reports, sizeof(*rows), spaces_order);
    node_copies_follow(node);
    result->spaces.is_counting |= spaces_extrapolate(task) > 1;
    is_whole = node_cell_depth(node) == 0 && !result->spaces.is_counting &&
               BROADCAST(task)->open + BROADCAST(task)->silent == 0 &&
               node->state.copies->copies == node->state.copies->wanted;
    for (uint32_t first = 0, end = 0; first < reports; first = end) {
        while (end < reports && slice_equal(rows[end].name, rows[first].name))
            end++;
        rows[count++] = spaces_reduce(node, task, rows + first, end - first, is_whole);
    }
    if (others > 0) {
        count += spaces_read(node, task, true, rows + count, result);
        qsort(rows, count, sizeof(*rows), spaces_order);
        count = spaces_merge(rows, count);
    }
    result->spaces.items = rows;
    result->spaces.count = count;
    return rows;
}

struct slice node_spaces_total(struct node *node, const struct node_task *task)
{
    struct writer out = effects_writer(node->fx, MESH_FACTS_MAX);
    struct result total = {.kind = OP_SPACE_LIST};
    const struct result_space *rows = spaces_collect(node, task, &total);

    write_u8(&out, SPACES_TOTAL | (total.spaces.is_counting ? SPACES_ESTIMATE : 0) |
                       (total.spaces.is_partial ? SPACES_PARTIAL : 0));
    for (uint32_t i = 0; i < total.spaces.count; i++) {
        if (out.size + SPACES_ROW + rows[i].name.size > out.capacity) {
            out.data[0] |= SPACES_PARTIAL;
            break;
        }
        write_sized8(&out, rows[i].name);
        write_u64(&out, rows[i].keys);
        write_u64(&out, rows[i].bytes);
        write_u64(&out, rows[i].expiring);
        write_u64(&out, rows[i].ttl_total_s);
        write_u64(&out, rows[i].volatile_keys);
    }
    return writer_done(&out);
}

void node_spaces_show(struct node *node, const struct node_task *task, struct result *result)
{
    struct result_space *rows;

    node_space_query(node, &task->op, result); /* those with settings */
    rows = spaces_collect(node, task, result);
    for (uint32_t i = 0; i < result->spaces.count; i++)
        if (!rows[i].full.set)
            node_space_settings(node, rows[i].name, &rows[i].full);
}
