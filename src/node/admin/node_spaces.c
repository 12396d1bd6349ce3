/* node_spaces.c: all namespaces, with the keys and bytes in them. Each peer tells what it holds
 * (repair/node_sizes.c). A key lies at all its owners, so what all hold together is that many times
 * more: as often as there are replicas, less those whose peers are away. */
#include <stdlib.h>

#include "node_admin_impl.h"
#include "repair/node_repair.h"

struct slice node_spaces_tell(struct node *node)
{
    struct writer out = effects_writer(node->fx, SIZES_FACTS_MAX + 1);

    write_u8(&out, !node_sizes_are_whole(node));
    node_sizes_write(node, &out);
    return writer_done(&out);
}

static int spaces_order(const void *a, const void *b)
{
    return slice_compare(((const struct result_space *)a)->name,
                         ((const struct result_space *)b)->name);
}

/* Appends what the peers hold to the rows, as many as there are: NULL counts them. */
static uint32_t spaces_read(struct node *node, const struct node_task *task,
                            struct result_space *rows, bool *is_counting)
{
    struct reader all = node_mesh_facts(node, task), in;
    uint32_t count = 0;
    uint64_t peer;

    while (node_mesh_next(&all, &peer, &in)) {
        struct result_space row = {0};

        *is_counting |= read_u8(&in) != 0;
        while (reader_left(&in) > 0 && node_sizes_read(&in, &row.name, &row.keys, &row.bytes)) {
            if (rows)
                rows[count] = row;
            count++;
        }
    }
    return count;
}

/* Makes one row of those of the same name; one with settings comes with what holds. */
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
        rows[last] = sum;
    }
    return count ? last + 1 : 0;
}

/* What all copies that are there take, for each key once. */
uint64_t node_spaces_once(const struct node *node, uint64_t sum, uint32_t replicas)
{
    uint64_t live = node->copies->copies, wanted = node->copies->wanted, times = replicas * live;

    if (sum == 0 || times == 0)
        return 0;
    sum = sum / times * wanted + (sum % times * wanted + times / 2) / times;
    return (sum ? sum : 1) << node_cell_view(node);
}

static uint32_t spaces_replicas(struct node *node, struct slice ns)
{
    struct place_owners owners;

    place_owners(node->place, place_class_first(node->place, node_class(node, ns)), &owners);
    return (uint32_t)owners.base_count + owners.gone_count;
}

void node_spaces_show(struct node *node, const struct node_task *task, struct result *result)
{
    struct result_space *rows;
    uint32_t count;

    node_space_query(node, &task->op, result); /* those with settings */
    count = result->spaces.count + spaces_read(node, task, NULL, &result->spaces.is_counting);
    rows = effects_alloc(node->fx, (count + 1) * sizeof(*rows));
    if (result->spaces.count > 0)
        memcpy(rows, result->spaces.items, result->spaces.count * sizeof(*rows));
    (void)spaces_read(node, task, rows + result->spaces.count, &result->spaces.is_counting);
    qsort(rows, count, sizeof(*rows), spaces_order);
    count = spaces_merge(rows, count);
    node_copies_follow(node);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t replicas = spaces_replicas(node, rows[i].name);

        if (!rows[i].full.set)
            node_space_settings(node, rows[i].name, &rows[i].full);
        rows[i].keys = node_spaces_once(node, rows[i].keys, replicas);
        rows[i].bytes = node_spaces_once(node, rows[i].bytes, replicas);
    }
    result->spaces.items = rows;
    result->spaces.count = count;
}
