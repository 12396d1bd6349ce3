/* edge_apps_keys.c: finds the stored S3 keys that are limited to an application's namespaces. A key
 * is written to a quorum, so a listing at quorum has it even if a peer is down. */
#include "edge_apps.h"

_Static_assert(S3_KEY_SIZE_MAX <= SERVICE_ID_MAX, "app_flow.id holds the id of a key");

static struct op keys_op(enum op_kind kind)
{
    return (struct op){.kind = kind,
                       .consistency = CONSISTENCY_QUORUM,
                       .sloppy = SLOPPY_NO,
                       .ns = slice_text(S3_KEYS_NAMESPACE)};
}

static flow_step keys_listed;

static bool keys_list(struct app_flow *app, struct slice after)
{
    struct op op = keys_op(OP_LIST);

    op.list = (struct op_list){.after = after, .limit = LIST_LIMIT_MAX, .with_values = true};
    return app_next(app, keys_listed, &op);
}

static struct slice keys_keep_id(struct app_flow *app, struct slice id)
{
    return slice_of(memcpy(app->id, id.data, id.size), id.size);
}

/* Removes the application's namespaces from the `buckets` of a key. False: it had none. */
static bool keys_strip(const struct app_flow *app, json_t *key)
{
    json_t *buckets = json_object_get(key, "buckets");
    size_t before;

    if (!buckets && json_object_get(key, "bucket"))
        (void)json_object_set_new(key, "buckets",
                                  buckets = json_pack("[O]", json_object_get(key, "bucket")));
    before = json_array_size(buckets);
    for (size_t i = before; i-- > 0;)
        if (slice_equal(app_of(edge_json_slice(json_array_get(buckets, i))),
                        label_slice(&app->name)))
            (void)json_array_remove(buckets, i);
    return json_array_size(buckets) < before;
}

/* If another request has changed the key meanwhile, the listing shows it again. */
static bool keys_changed(struct flow *flow, const struct result *result)
{
    if (result->status == STATUS_PRECONDITION)
        return keys_list((struct app_flow *)flow, SLICE_NONE);
    return (result->status == STATUS_OK || result->status == STATUS_MISSING) &&
           keys_list((struct app_flow *)flow, flow->op.key);
}

static bool keys_change(struct app_flow *app, const struct result_item *item, json_t *key)
{
    json_t *first = json_array_get(json_object_get(key, "buckets"), 0);
    struct op op = keys_op(first ? OP_PUT : OP_DELETE);

    op.key = keys_keep_id(app, item->key);
    op.condition = first ? CONDITION_MATCH : CONDITION_EXISTS;
    if (!first)
        return app_next(app, keys_changed, &op);
    (void)json_object_set(key, "bucket", first);
    if (!json_object_get(key, "created_ms"))
        (void)json_object_set_new(key, "created_ms", edge_json_number(item->value.modified_ms));
    app->s3_key.size = 0;
    app->s3_key.max = SIZE_MAX;
    if (!edge_json_dump(&app->s3_key, key))
        return app_fail(app, PROBLEM_OVERLOADED, "out of memory for the request");
    op.etags[0] = item->value.etag;
    op.etag_count = 1;
    op.kv.body = buffer_slice(&app->s3_key);
    file_put_permanently(&op);
    return app_next(app, keys_changed, &op);
}

static bool keys_listed(struct flow *flow, const struct result *result)
{
    struct app_flow *app = (struct app_flow *)flow;
    uint32_t count = result->list.item_count;

    if (result->status != STATUS_OK)
        return false;
    array_each (const struct result_item, item, result->list.items, count) {
        json_auto_t *key =
            json_loadb((const char *)item->value.body.data, item->value.body.size, 0, NULL);

        if (keys_strip(app, key))
            return app->record.state == APP_REMOVING
                       ? keys_change(app, item, key)
                       : app_refuse_existing(app, "the S3 key ", item->key,
                                             " was made for a bucket with this name");
    }
    return result->list.is_truncated && count > 0
               ? keys_list(app, keys_keep_id(app, result->list.items[count - 1].key))
               : app->then(flow, &(struct result){.status = STATUS_OK});
}

bool app_keys_visit(struct app_flow *app, flow_step *then)
{
    app->then = then;
    return keys_list(app, SLICE_NONE);
}

bool app_refuse_existing(struct app_flow *app, const char *what, struct slice name,
                         const char *detail)
{
    char text[S3_KEY_SIZE_MAX + 1];

    (void)app_fail(app, PROBLEM_CONFLICT, what, edge_text_copy(text, sizeof text, name), detail);
    edge_fault_hint(&app->fault,
                    "choose another name; to give it to the application, or to continue an "
                    "interrupted attempt, add --force (`adopt` in the API)",
                    NULL);
    return false;
}
