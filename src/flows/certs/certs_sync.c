/* certs_sync.c: the flow that keeps the mirror up to date.
 *
 *   list all keys --> read those whose entity tag has changed --> maintain one record
 *
 * An entry that the listing lacks is read too, so only a linearizable read removes a certificate.
 * If that read finds no tombstone either, the record has been lost, and the mirror writes it again.
 */
#include "certs_impl.h"

#define UNWANTED_MS 60000u /* a peer that has just started may not know all routes yet */

bool certs_op(struct certs_flow *flow, flow_step *step, enum op_kind kind, const char *key)
{
    size_t size = strnlen(key, sizeof flow->key - 1);

    memmove(flow->key, key, size);
    flow->key[size] = 0;
    flow->flow.step = step;
    flow_continue(&flow->flow, &(struct op){.kind = kind,
                                            .consistency = CONSISTENCY_QUORUM,
                                            .sloppy = SLOPPY_NO,
                                            .ns = slice_text(CERTS_NAMESPACE),
                                            .key = slice_text(flow->key)});
    if (kind == OP_PUT)
        flow->flow.op.kv.ttl_ms = TTL_MAX_MS; /* not the TTL of _default */
    return true;
}

bool certs_swap(struct certs_flow *flow, flow_step *step, const char *key, struct slice body,
                uint64_t etag)
{
    struct op *op = &flow->flow.op;

    certs_op(flow, step, body.size > 0 ? OP_PUT : OP_DELETE, key);
    op->kv.body = body;
    op->condition = etag ? CONDITION_MATCH : CONDITION_ABSENT;
    op->etags[0] = etag;
    op->etag_count = etag != 0;
    return true;
}

bool certs_write_key(struct certs_flow *flow, flow_step *step, uint64_t etag)
{
    json_auto_t *record = certs_wrap_key(flow->certs);
    size_t size = json_dumpb(record, flow->text, sizeof flow->text, JSON_COMPACT);

    return size > 0 && certs_swap(flow, step, KEY_DATA, slice_of(flow->text, size), etag);
}

bool certs_take(struct certs_flow *flow, const struct result *result)
{
    const struct op *op = &flow->flow.op;
    struct slice body = op->kind == OP_PUT ? op->kv.body : SLICE_NONE;
    json_t *record = NULL;

    if (result->status != STATUS_OK && result->status != STATUS_MISSING)
        return false;
    if (op->kind == OP_GET && result->status == STATUS_OK)
        body = result->values[0].body;
    if (body.size > 0 && !(record = json_loadb((const char *)body.data, body.size, 0, NULL)))
        return false;
    certs_apply(flow->certs, flow->key, record, result);
    return true;
}

/* --- maintenance. Another peer may be doing the same, so a failure needs no report. */

static bool sync_maintained(struct flow *flow, const struct result *result)
{
    (void)certs_take((struct certs_flow *)flow, result);
    return false;
}

static bool sync_maintain(struct certs_flow *flow)
{
    struct certs *certs = flow->certs;
    const struct cert_entry *key = certs_entry(certs, KEY_DATA, false);
    const json_t *stored = key ? key->record : NULL;
    void *value;

    certs_save_again(certs);
    if (stored)
        (void)certs_unwrap_key(certs, stored);
    if (certs_must_rewrap(certs, stored))
        return certs_write_key(flow, sync_maintained, key ? key->etag : 0);
    for (const struct map_entry *at = NULL; (at = map_next(&certs->entries, at, NULL, &value));) {
        const struct cert_entry *entry = value;

        if (certs_name(entry) && entry->etag &&
            strcmp(cert_text(entry->record, "source"), "manual") != 0 &&
            certs_is_old(certs, entry->record) &&
            (certs->wall_ms > entry->wanted_ms + UNWANTED_MS || certs_is_covered(certs, entry)))
            return certs_swap(flow, sync_maintained, entry->key, SLICE_NONE, entry->etag);
    }
    return false;
}

/* --- reading */

static flow_step sync_read;

/* Returns the mirror's copy of the certificate that was read, if all its replicas have been lost.
 * sync_maintain deletes old certificates without keeping a tombstone. */
static const json_t *sync_lost(struct certs_flow *flow, const struct result *result)
{
    const struct cert_entry *entry = certs_entry(flow->certs, flow->key, false);
    struct buffer key = {0};
    bool is_lost = flow->flow.op.kind == OP_GET && result->status == STATUS_MISSING &&
                   (result->value_count == 0 || result->values[0].revision <= 1) && entry &&
                   certs_name(entry) &&
                   (strcmp(cert_text(entry->record, "source"), "manual") == 0 ||
                    !certs_is_old(flow->certs, entry->record)) &&
                   certs_open(flow->certs, cert_text(entry->record, "key"), &key);

    certs_wipe(&key);
    return is_lost ? entry->record : NULL;
}

/* Another peer may have written the record first, so it is read again. */
static bool sync_rewritten(struct flow *base, const struct result *result)
{
    return (result->status == STATUS_OK || result->status == STATUS_PRECONDITION) &&
           sync_read(base, NULL);
}

static bool sync_rewrite(struct certs_flow *flow, const json_t *record)
{
    size_t size = json_dumpb(record, flow->text, sizeof flow->text, JSON_COMPACT);

    return size > 0 && size <= sizeof flow->text &&
           certs_swap(flow, sync_rewritten, flow->key, slice_of(flow->text, size), 0);
}

static bool sync_read(struct flow *base, const struct result *result)
{
    struct certs_flow *flow = (struct certs_flow *)base;
    struct certs *certs = flow->certs;
    const json_t *lost = result ? sync_lost(flow, result) : NULL;

    if (lost && flow->maintains)
        return sync_rewrite(flow, lost);
    if (lost)
        list_remove(&certs_entry(certs, flow->key, false)->in_stale);
    else if (result && !certs_take(flow, result))
        return false;
    if (!list_is_empty(&certs->stale))
        return certs_op(flow, sync_read, OP_GET,
                        list_entry(certs->stale.next, struct cert_entry, in_stale)->key);
    certs->is_key_unsaved |= certs->has_data_key && !certs->is_filled;
    flow->is_done = certs->is_filled = true;
    certs_follow_routes(certs);
    return flow->maintains && sync_maintain(flow);
}

static void sync_mark(struct certs *certs, struct cert_entry *entry)
{
    if (list_is_empty(&entry->in_stale))
        list_push_back(&certs->stale, &entry->in_stale);
}

static flow_step sync_listed;

/* Lists the keys after flow->key. */
static bool sync_list(struct certs_flow *flow)
{
    certs_op(flow, sync_listed, OP_LIST, flow->key);
    flow->flow.op.list = (struct op_list){.after = flow->flow.op.key};
    flow->flow.op.key = SLICE_NONE;
    return true;
}

static bool sync_listed(struct flow *base, const struct result *result)
{
    struct certs_flow *flow = (struct certs_flow *)base;
    struct certs *certs = flow->certs;
    const struct cert_entry *key;
    bool has_key;
    void *value;

    if (result->status != STATUS_OK)
        return false;
    array_each (const struct result_item, item, result->list.items, result->list.item_count) {
        struct cert_entry *entry;

        (void)snprintf(flow->key, sizeof flow->key, "%.*s", (int)item->key.size, item->key.data);
        if (!(entry = certs_entry(certs, flow->key, true)))
            continue;
        entry->seen = ++certs->serial;
        if (entry->etag != item->value.etag)
            sync_mark(certs, entry);
    }
    if (result->list.is_truncated)
        return sync_list(flow);
    /* A listing without the data key may be that of a namespace that does not exist. */
    key = certs_entry(certs, KEY_DATA, false);
    has_key = key && key->seen > flow->serial;
    for (const struct map_entry *at = NULL; (at = map_next(&certs->entries, at, NULL, &value));) {
        struct cert_entry *entry = value;

        if (entry->record && entry->seen <= flow->serial && (has_key || !certs_name(entry)))
            sync_mark(certs, entry);
    }
    return sync_read(base, NULL);
}

void certs_sync(struct certs_flow *flow, bool maintains)
{
    *flow = (struct certs_flow){
        .certs = flow->certs, .maintains = maintains, .serial = flow->certs->serial};
    sync_list(flow);
}
