/* node_listeners.c: who listens to what, at all peers (node_mesh.c asks them).
 *
 *   question   kind u8 | are some counted? u8 | a pattern, or those names: (size u32 | name) each
 *   facts      how many listen to each of them: u32 each; or of all that fit (u32 | size u16 |
 * name)
 */
#include <stdlib.h>

#include "events/node_channel.h"
#include "glob.h"
#include "node_admin_impl.h"

struct slice node_listeners_ask(struct node *node, const struct op *op)
{
    struct slice about = op->channels.is_count ? op->channels.names : op->channels.pattern;
    struct writer out = effects_writer(node->fx, 2 + about.size);

    write_u8(&out, (uint8_t)op->channels.listen);
    write_u8(&out, op->channels.is_count);
    write_slice(&out, about);
    return writer_done(&out);
}

bool node_listeners_op(struct slice question, struct op *op)
{
    struct reader in = reader_over(question);
    uint8_t kind = read_u8(&in);

    *op =
        (struct op){.kind = OP_CHANNELS, .is_brief = true, .channels.is_count = read_u8(&in) != 0};
    if (in.is_bad || kind >= LISTEN_KINDS)
        return false;
    op->channels.listen = (enum listen_kind)kind;
    *(op->channels.is_count ? &op->channels.names : &op->channels.pattern) =
        read_slice(&in, reader_left(&in));
    return true;
}

static void listeners_count(struct node *node, enum listen_kind kind, struct slice names,
                            struct writer *out)
{
    for (struct reader in = reader_over(names); reader_left(&in) > 0;)
        write_u32(out, node_listen_count(node, kind, read_slice(&in, read_u32(&in))));
}

static void listeners_list(struct node *node, enum listen_kind kind, struct slice pattern,
                           struct writer *out)
{
    const struct map_entry *entry = NULL;
    struct slice name;

    while ((entry = map_next(node_listen_names(node, kind), entry, &name, NULL))) {
        if (out->size + 6 + name.size > out->capacity)
            return; /* listeners_are_truncated detects this */
        if (pattern.size > 0 && !glob_matches(pattern, name))
            continue;
        write_u32(out, node_listen_count(node, kind, name));
        write_sized16(out, name);
    }
}

struct slice node_listeners_tell(struct node *node, struct slice question)
{
    struct writer out = effects_writer(node->fx, MESH_FACTS_MAX);
    struct op op;

    if (!node_listeners_op(question, &op))
        return SLICE_NONE;
    if (op.channels.is_count)
        listeners_count(node, op.channels.listen, op.channels.names, &out);
    else
        listeners_list(node, op.channels.listen, op.channels.pattern, &out);
    return writer_done(&out);
}

static int listeners_order(const void *a, const void *b)
{
    return slice_compare(((const struct result_channel *)a)->name,
                         ((const struct result_channel *)b)->name);
}

/* Makes one row of those of the same name. */
static uint32_t listeners_merge(struct result_channel *rows, uint32_t count)
{
    uint32_t last = 0;

    for (uint32_t i = 1; i < count; i++) {
        if (slice_equal(rows[last].name, rows[i].name))
            rows[last].count += rows[i].count;
        else
            rows[++last] = rows[i];
    }
    return count ? last + 1 : 0;
}

/* Reads the names of all peers; rows NULL: counts them. */
static uint32_t listeners_read(struct node *node, const struct node_task *task,
                               struct result_channel *rows)
{
    struct reader all = node_broadcast_replies(node, task), in;
    uint32_t count = 0;
    uint64_t peer;

    while (node_broadcast_next(&all, &peer, &in)) {
        while (reader_left(&in) > 0) {
            struct result_channel row = {.count = read_u32(&in)};

            row.name = read_slice(&in, read_u16(&in));
            if (rows)
                rows[count] = row;
            count++;
        }
    }
    return count;
}

/* Sums up what all peers have counted, name by name. */
static uint32_t listeners_sum(struct node *node, const struct node_task *task,
                              struct result_channel *rows)
{
    struct reader names = reader_over(effects_copy(node->fx, task->op.channels.names));
    struct reader all = node_broadcast_replies(node, task), in;
    uint32_t count = 0;
    uint64_t peer;

    while (reader_left(&names) > 0)
        rows[count++] = (struct result_channel){.name = read_slice(&names, read_u32(&names))};
    while (node_broadcast_next(&all, &peer, &in))
        for (uint32_t i = 0; i < count; i++)
            rows[i].count += read_u32(&in);
    return count;
}

/* Whether some peer's list is so long that the next name might not have fitted. */
static bool listeners_are_truncated(struct node *node, const struct node_task *task)
{
    struct reader all = node_broadcast_replies(node, task), in;
    uint64_t peer;

    while (node_broadcast_next(&all, &peer, &in))
        if (reader_left(&in) + 6 + CHANNEL_SIZE_MAX > MESH_FACTS_MAX)
            return true;
    return false;
}

/* Merges all reports into rows, and returns their number. */
static uint32_t listeners_collect(struct node *node, const struct node_task *task,
                                  struct result_channel **rows)
{
    bool is_counted = task->op.channels.is_count;
    size_t count = is_counted ? task->op.channels.names.size / 4 : listeners_read(node, task, NULL);

    *rows = effects_alloc(node->fx, (count + 1) * sizeof(**rows));
    if (is_counted)
        return listeners_sum(node, task, *rows);
    (void)listeners_read(node, task, *rows);
    qsort(*rows, count, sizeof(**rows), listeners_order);
    return listeners_merge(*rows, (uint32_t)count);
}

struct slice node_listeners_total(struct node *node, const struct node_task *task)
{
    struct writer out = effects_writer(node->fx, MESH_FACTS_MAX);
    struct result_channel *rows;
    uint32_t count = listeners_collect(node, task, &rows);

    for (uint32_t i = 0; i < count; i++) {
        if (!task->op.channels.is_count && out.size + 6 + rows[i].name.size > out.capacity)
            break; /* listeners_are_truncated detects this */
        write_u32(&out, rows[i].count);
        if (task->op.channels.is_count)
            continue;
        write_sized16(&out, rows[i].name);
    }
    return writer_done(&out);
}

void node_listeners_show(struct node *node, const struct node_task *task, struct result *result)
{
    struct result_channel *rows;

    if (!task->op.channels.is_count && listeners_are_truncated(node, task)) {
        result->status = STATUS_TOO_LARGE;
        return;
    }
    result->channels.count = listeners_collect(node, task, &rows);
    result->channels.items = rows;
}
