/* node_collect.c: reading a set or a map in pages. The head says what the key is; then rows of
 * elements are read with a quorum, as a backup reads them, until a page is full of live ones.
 *
 * The context of a page names, per actor, the newest write among its rows. It covers every add that
 * was acknowledged before the page was read, wherever in the collection it is, and nothing that was
 * begun after it: stamps of one actor rise from row to row. (Those beyond the clock's limit do not;
 * they are left out, which costs a member that stays, never one that goes.) */
#include "node_collections_impl.h"

#define COLLECT_DEFAULT 1000 /* rows of a page */

/* Returns the page that is wanted. After an update with return=body it is the first. */
static struct op_collection collect_page(const struct node_group *group)
{
    const struct op *op = &group->parent->op;

    return op->kind == OP_COLLECTION ? op->collection : (struct op_collection){0};
}

static uint32_t collect_limit(const struct node_group *group)
{
    uint32_t limit = collect_page(group).limit;

    return (limit == 0 || limit > LIST_LIMIT_MAX ? COLLECT_DEFAULT : limit) + group->hidden_count;
}

static struct slice collect_last_path(const struct node_group *group)
{
    struct reader in = reader_over(buffer_slice(&group->rows));
    size_t size;

    in.at = group->last_row_at;
    size = read_u16(&in);
    (void)read_u32(&in);
    return read_slice(&in, size);
}

/* A page must not end within a nested set or map that is hidden. Returns whether the fields of the
 * row after the page are now checked for that. */
static bool collect_checks(struct node_group *group)
{
    struct slice path = collect_last_path(group);
    const uint8_t *zero = path.data[0] == CRDT_MAP ? memchr(path.data, 0, path.size - 1) : NULL;

    if (group->is_page_checked || !zero || (zero[1] != CRDT_SET && zero[1] != CRDT_MAP))
        return false;
    buffer_clear(&group->names, 0);
    node_fields_add(group, path, SLICE_NONE);
    group->stage = GROUP_FIELDS;
    return true;
}

/* The page skips the rest of the hidden rows, and continues with the one that hides them. */
void node_collect_checked(struct node_group *group)
{
    struct slice hiding = blob_slice(group->hiding);
    uint8_t path[PATH_SIZE_MAX + 1];

    group->stage = GROUP_PAGE;
    group->is_page_checked = hiding.size == 0;
    if (hiding.size == 0)
        return;
    memcpy(path, hiding.data, hiding.size);
    path[hiding.size - 1]--;
    path[hiding.size] = UINT8_MAX;
    if (!node_group_after(group, slice_of(path, hiding.size + 1)))
        group->sum.status = STATUS_TOO_LARGE;
    blob_drop(&group->hiding);
    group->hidden_count++;
    group->is_last = false;
}

/* Keeps a row with something live: path length u16 | path | length u32 | object. One more than the
 * page holds is kept, to know that there is one. */
void node_collect_row(struct node *node, struct node_group *group, const struct result_item *item)
{
    struct crdt_object *object = &node->object_c;
    struct slice path = store_name_path(item->key);
    uint8_t head[6];
    struct writer out = writer_over(head, sizeof(head));
    bool is_hiding;

    if (group->is_full || group->row_count > collect_limit(group))
        return;
    if (crdt_object_decode(item->object, object) != STATUS_OK) {
        group->sum.status = STATUS_CORRUPT;
        return;
    }
    (void)crdt_object_expire(object, node_wall_ms(node));
    if (crdt_object_types(object) == 0)
        return;
    /* A page must not end between two types of a field. */
    is_hiding = group->row_count > 0 && crdt_path_conflict(collect_last_path(group), path) > 0;
    group->last_row_at = group->rows.size;
    write_u16(&out, (uint16_t)path.size);
    write_u32(&out, (uint32_t)item->object.size);
    if (!buffer_append(&group->rows, head, 6) ||
        !buffer_append(&group->rows, path.data, path.size) ||
        !buffer_append(&group->rows, item->object.data, item->object.size)) {
        group->is_full = true; /* of bytes: the page ends here */
        return;
    }
    group->row_count++;
    group->hidden_count += is_hiding;
}

/* Where the first page begins: behind the cursor, or behind a member or a field. */
static bool collect_start(struct node_group *group, unsigned types)
{
    const struct op_collection page = collect_page(group);
    struct writer out = writer_local(PATH_SIZE_MAX);

    group->prefix = page.prefix;
    if (page.start_after.size > 0) {
        bool is_map = (types & 1u << CRDT_MAP) != 0;

        write_u8(&out, is_map ? CRDT_MAP : CRDT_SET);
        write_slice(&out, page.start_after);
        if (is_map)
            write_u8(&out, 1); /* behind all rows of this field */
    } else {
        write_slice(&out, slice_compare(page.after, page.prefix) > 0 ? page.after : page.prefix);
    }
    return !out.is_full && node_group_after(group, writer_done(&out));
}

static unsigned collect_types(struct node *node, const struct node_group *group)
{
    if (crdt_object_decode(blob_slice(group->head), &node->object_c) != STATUS_OK)
        return 0;
    (void)crdt_object_expire(&node->object_c, node_op_time_ms(node, &group->parent->op));
    return crdt_object_types(&node->object_c);
}

bool node_collect_step(struct node *node, struct node_group *group)
{
    uint32_t limit = collect_limit(group);
    unsigned types;

    if (group->stage == GROUP_HEAD && !group->is_asked) {
        struct op op = node_group_op(group, OP_GET);

        op.session = group->parent->op.session;
        group->is_asked = true;
        return node_group_child(node, group, &op);
    }
    if (group->open > 0)
        return false;
    if (group->stage == GROUP_HEAD) {
        types = collect_types(node, group);
        group->stage = GROUP_PAGE;
        /* The check of node_roots.c also looks for elements behind a value of another type. */
        group->is_last = types != 0 && !(types & CRDT_ROOT_TYPES) && !group->parent->done;
        if (!group->is_last && !collect_start(group, types))
            group->sum.status = STATUS_TOO_LARGE;
        return true;
    }
    if (group->row_count > limit && !group->is_full)
        return collect_checks(group);
    if (group->is_last || group->is_full)
        return false;
    if (group->prefix.size > 0 && !group->is_begun) {
        group->is_begun = true; /* a field is one row as a rule: that, and the one behind it */
        return node_group_scan(node, group, 2);
    }
    /* Where much was removed a page may show nothing: each one is as large as all before it. */
    limit = limit + 1 - group->row_count;
    return node_group_scan(node, group, group->seen > limit ? group->seen : limit);
}

/* --- showing */

static void context_add(struct crdt_context *context, const struct crdt_object *object)
{
    array_each (const struct crdt_value, value, object->values, object->value_count) {
        unsigned at = 0;

        if (value->stamp & 1)
            continue; /* of the far sequence: it says nothing about other rows */
        while (at < context->vector_count && context->vector[at].actor != value->actor)
            at++;
        if (at == OBJECT_ENTRIES_MAX)
            continue;
        if (at == context->vector_count)
            context->vector[context->vector_count++] = (struct dot){value->actor, 0};
        if (value->stamp > context->vector[at].stamp)
            context->vector[at].stamp = value->stamp;
    }
}

/* Reads an element's row as a client sees it. */
static void collect_element(struct node *node, struct slice object, struct result_element *element)
{
    struct crdt_object *row = &node->object_c;
    uint16_t order[OBJECT_VALUES_MAX], count;
    struct result_value *values;
    struct result shown = {0};

    if (crdt_object_decode(object, row) != STATUS_OK)
        ensure_unreachable(); /* it was decoded when it was kept */
    (void)crdt_object_expire(row, node_wall_ms(node));
    context_add(&node->context, row);
    node_update_show(row, &shown);
    element->types = shown.types;
    element->is_true = shown.is_true;
    element->number = shown.number;
    if (!(shown.types & (1u << CRDT_REGISTER | 1u << CRDT_MVREGISTER)))
        return;
    count = crdt_object_siblings(row, order);
    values = effects_alloc(node->fx, (count + 1u) * sizeof(*values));
    for (uint16_t i = 0; i < count; i++)
        node_value_show(&row->values[order[i]], &values[i]);
    element->values = values;
    element->value_count = count;
}

/* Fills the elements of a page, and its context. */
static void collect_fill(struct node *node, const struct node_group *group, struct result *result)
{
    struct slice rows = effects_copy(node->fx, buffer_slice(&group->rows));
    uint32_t count = group->row_count, limit = collect_limit(group);
    struct result_element *elements = effects_alloc(node->fx, (count + 1) * sizeof(*elements));
    struct reader in = reader_over(rows);

    result->has_more_elements = count > limit || group->is_full || !group->is_last;
    count = count > limit ? limit : count;
    for (uint32_t i = 0; i < count; i++) {
        size_t path_size = read_u16(&in), size = read_u32(&in);

        elements[i].path = read_slice(&in, path_size);
        collect_element(node, read_slice(&in, size), &elements[i]);
    }
    result->elements = elements;
    result->element_count = count;
}

/* Shows what a reader asked for, when it is all there; its task ends. False: it is no reader, or
 * its read failed. */
bool node_collect_show(struct node *node, struct node_group *group)
{
    struct node_task *parent = group->parent;
    struct crdt_scope scope = {node->founding.hash_seed, parent->op.ns, parent->op.key};
    struct node_outcome outcome = group->sum;
    struct writer out;
    struct result *result;
    struct op op = parent->op;
    uint8_t lost_type = 0;

    if (group->stage != GROUP_PAGE || outcome.status != STATUS_OK)
        return false;
    if (group->row_count > 0 && op.consistency != CONSISTENCY_ONE && op.at == 0 &&
        !(collect_types(node, group) & CRDT_ROOT_TYPES))
        lost_type = group->rows.data[6]; /* the first byte of the first path */
    outcome.object = effects_copy(node->fx, blob_slice(group->head));
    outcome.session = effects_copy(node->fx, blob_slice(group->token));
    op.ns = effects_copy(node->fx, op.ns);
    op.key = effects_copy(node->fx, op.key);
    op.session = effects_copy(node->fx, op.session);
    op.kind = OP_GET;
    op.kv = (struct op_kv){.has_siblings = true};
    if (!parent->is_cancelled && !parent->done) {
        result = node_reply_client(node, &op, parent->ticket, &outcome);
        node_pace_done(node, &op, parent->started, STATUS_OK);
        result->took_ms = (uint32_t)((node->now - parent->started) / 1000u);
        if (collect_types(node, group) == 0 || (result->types & CRDT_ROOT_TYPES)) {
            node->context.vector_count = node->context.dot_count = 0;
            context_add(&node->context, &node->object_c);
            collect_fill(node, group, result);
            out = effects_writer(node->fx, CONTEXT_SIZE_MAX);
            if (crdt_context_encode(&node->context, &scope, &out) == STATUS_OK)
                result->context = writer_done(&out);
        }
        /* Elements that were added while the head was deleted are there all the same. */
        if (result->element_count > 0 && result->types == 0) {
            result->types = 1u << result->elements[0].path.data[0];
            result->status = STATUS_OK;
        }
        /* A retried update has succeeded even if the key was deleted after the first attempt. */
        if (result->status == STATUS_MISSING && parent->op.kind == OP_UPDATE &&
            parent->op.idempotency.size > 0)
            result->status = STATUS_OK;
    }
    node_group_end(node, parent);
    if (parent->done)
        node_finish(node, parent, &outcome);
    else
        node_task_end(node, parent);
    if (lost_type)
        node_roots_restore(node, op.ns, op.key, lost_type);
    return true;
}
