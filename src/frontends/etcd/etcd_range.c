/* etcd_range.c: /v3/kv/range: keys with their values, out of the whole table, as it is now. */
#include <stdlib.h>

#include "etcd_impl.h"

enum view_order { ORDER_NONE, ORDER_ASCEND, ORDER_DESCEND };
enum view_target { BY_KEY, BY_VERSION, BY_CREATE, BY_MOD, BY_VALUE };

bool etcd_view_read(struct etcd_in *in, const json_t *object, struct etcd_view *view)
{
    bool is_stale; /* "serializable": answers are never older than the question here */

    return etcd_field_word(in, etcd_field(object, "sort_order"), "NONE ASCEND DESCEND",
                           &view->order) &&
           etcd_field_word(in, etcd_field(object, "sort_target"), "KEY VERSION CREATE MOD VALUE",
                           &view->target) &&
           etcd_field_flag(in, object, "keys_only", &view->is_keys_only) &&
           etcd_field_flag(in, object, "count_only", &view->is_count_only) &&
           etcd_field_flag(in, object, "serializable", &is_stale) &&
           etcd_field_number(in, object, "limit", &view->limit) &&
           etcd_field_revision(in, object, "revision", &view->revision) &&
           etcd_field_revision(in, object, "min_mod_revision", &view->changed[0]) &&
           etcd_field_number(in, object, "max_mod_revision", &view->changed[1]) &&
           etcd_field_revision(in, object, "min_create_revision", &view->created[0]) &&
           etcd_field_number(in, object, "max_create_revision", &view->created[1]);
}

static bool view_is_in(uint64_t revision, const uint64_t bounds[2])
{
    return revision >= bounds[0] && (bounds[1] == 0 || (int64_t)revision <= (int64_t)bounds[1]);
}

static int compare_numbers(uint64_t a, uint64_t b)
{
    return a < b ? -1 : a > b;
}

static int compare_version(const void *a, const void *b)
{
    const struct table_entry *one = a, *other = b;

    return compare_numbers(one->version, other->version);
}

static int compare_created(const void *a, const void *b)
{
    const struct table_entry *one = a, *other = b;

    return compare_numbers(one->created, other->created);
}

static int compare_changed(const void *a, const void *b)
{
    const struct table_entry *one = a, *other = b;

    return compare_numbers(one->changed, other->changed);
}

static int compare_value(const void *a, const void *b)
{
    const struct table_entry *one = a, *other = b;

    return slice_compare(one->value, other->value);
}

/* Entries come by their names. */
static void view_sort(const struct etcd_view *view, struct table_entry *entries, uint32_t count)
{
    static int (*const compares[])(const void *, const void *) = {
        [BY_VERSION] = compare_version,
        [BY_CREATE] = compare_created,
        [BY_MOD] = compare_changed,
        [BY_VALUE] = compare_value,
    };

    if (view->target != BY_KEY && count > 1)
        qsort(entries, count, sizeof *entries, compares[view->target]);
    for (uint32_t i = 0; view->order == ORDER_DESCEND && i < count / 2; i++) {
        struct table_entry entry = entries[i];

        entries[i] = entries[count - 1 - i];
        entries[count - 1 - i] = entry;
    }
}

void etcd_view_show(const struct edge *edge, const struct etcd_view *view,
                    struct table_entry *entries, uint32_t count, json_t *into)
{
    uint32_t shown = 0;

    for (uint32_t i = 0; i < count; i++)
        if (view_is_in(entries[i].changed, view->changed) &&
            view_is_in(entries[i].created, view->created))
            entries[shown++] = entries[i];
    view_sort(view, entries, shown);
    if (view->limit > 0 && shown > view->limit) {
        shown = (uint32_t)view->limit;
        if (!view->is_count_only)
            edge_json_put(into, "more", json_true());
    }
    for (uint32_t i = 0; i < shown && !view->is_count_only; i++)
        etcd_append(into, "kvs", etcd_entry(edge, &entries[i], !view->is_keys_only));
    etcd_number(into, "count", count);
}

enum edge_verdict etcd_range(struct edge_call *call, struct slice body)
{
    etcd_in_auto in;
    struct etcd_ask *ask = etcd_in_open(&in, call, body) ? etcd_ask_new(call, 0) : NULL;
    struct table_range range;

    if (!ask || !etcd_field_range(&in, in.json, &range) ||
        !etcd_view_read(&in, in.json, &ask->view) || !etcd_ask_keep(call, &range))
        return VERDICT_FAULT;
    return etcd_ask_read(call);
}

/* Tells whether the table is now as it was at a revision. Leases that are renewed count revisions
 * up as well; keys are as they were. */
static bool etcd_view_is_known(const struct table *table, uint64_t revision)
{
    return revision >= table->compacted &&
           (table->event_count == 0 || revision >= table->events[table->event_count - 1].revision);
}

void etcd_range_reply(struct edge_answer *answer, const struct result *result)
{
    const struct etcd_ask *ask = etcd_ask_of(answer->slot);
    SCRATCH struct table table;
    uint32_t first, end;
    bool is_there;
    json_t *body;

    if (etcd_has_failed(answer, result))
        return;
    if (!etcd_table(result, &table)) {
        etcd_error(answer, ETCD_OTHER_TYPE);
    } else if (ask->view.revision > result->revision) {
        etcd_error(answer, ETCD_FUTURE);
    } else if (ask->view.revision > 0 && !etcd_view_is_known(&table, ask->view.revision)) {
        etcd_error(answer, ETCD_COMPACTED);
    } else {
        end = first = table_find(&table, ask->range.from, &is_there);
        while (end < table.entry_count && table_range_has(&ask->range, table.entries[end].name))
            end++;
        body = etcd_document(answer->edge, result->revision);
        etcd_view_show(answer->edge, &ask->view, table.entries + first, end - first, body);
        etcd_send(answer, body);
    }
}
