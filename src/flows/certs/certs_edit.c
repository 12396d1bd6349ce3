/* certs_edit.c: the flows that add and remove a certificate of the operator's, and the steps that
 * precede every write: the namespace must be strong, and have a data key. */
#include "certs_impl.h"
#include "edit.h"

/* --- preparing */

static flow_step prepare_key_read;

/* Another peer may have created the namespace or the key first. */
static bool prepare_written(struct flow *base, const struct result *result)
{
    return (result->status == STATUS_OK || result->status == STATUS_PRECONDITION) &&
           certs_op((struct certs_flow *)base, prepare_key_read, OP_GET, KEY_DATA);
}

/* Returns whether the cluster is known to have no certificate. */
static bool prepare_is_empty(const struct certs *certs)
{
    void *entry;

    for (const struct map_entry *at = NULL; (at = map_next(&certs->entries, at, NULL, &entry));)
        if (cert_text(((struct cert_entry *)entry)->record, "chain")[0])
            return false;
    return certs->is_filled;
}

static bool prepare_key_read(struct flow *base, const struct result *result)
{
    struct certs_flow *flow = (struct certs_flow *)base;
    const struct cert_entry *entry;

    if (result->status == STATUS_MISSING)
        return certs_write_key(flow, prepare_written, 0);
    if (!certs_take(flow, result))
        return false;
    entry = certs_entry(flow->certs, KEY_DATA, false);
    if (!entry || !certs_unwrap_key(flow->certs, entry->record)) {
        if (entry && prepare_is_empty(flow->certs))
            return certs_write_key(flow, prepare_written, entry->etag);
        flow->error = "the key that encrypts private keys was stored under a cluster key that has "
                      "been removed; start a peer that has served certificates, or remove all of "
                      "them with `gossamer cert rm`";
        return false;
    }
    flow->is_done = !flow->then;
    return flow->then && flow->then(flow);
}

void certs_prepare(struct certs_flow *flow, bool (*then)(struct certs_flow *flow))
{
    *flow = (struct certs_flow){.certs = flow->certs, .then = then};
    certs_op(flow, prepare_written, OP_SPACE_PUT, "");
    flow->flow.op.condition = CONDITION_ABSENT;
    flow->flow.op.space.settings =
        (struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
}

/* --- adding */

static bool add_written(struct flow *base, const struct result *result)
{
    struct certs_add *add = (struct certs_add *)base;
    char key[CERT_NAME_MAX + 8];

    if (result && !certs_take(&add->base, result))
        return false;
    add->base.is_done = add->added == add->facts.name_count;
    if (add->base.is_done)
        return false;
    (void)snprintf(key, sizeof key, KEY_NAME "%s", add->facts.names[add->added++]);
    certs_op(&add->base, add_written, OP_PUT, key);
    base->op.kv.body = slice_text(add->base.text);
    if (add->mode == CERT_ADD_NEXT_AUTHORITY) {
        base->op.condition = add->etag ? CONDITION_MATCH : CONDITION_ABSENT;
        base->op.etags[0] = add->etag;
        base->op.etag_count = add->etag != 0;
    }
    return true;
}

static bool add_prepared(struct certs_flow *flow)
{
    struct certs_add *add = (struct certs_add *)flow;
    json_auto_t *record = certs_record(flow->certs, add->chain, slice_text(add->key), &add->facts);
    size_t size;

    sodium_memzero(add->key, sizeof add->key);
    cert_set(record, "source", json_string("manual"));
    size = json_dumpb(record, add->base.text, sizeof add->base.text, JSON_COMPACT);
    if (size == 0 || size >= sizeof add->base.text) {
        flow->error = "the certificate chain is too large, or is not text";
        return false;
    }
    add->base.text[size] = 0;
    return add_written(&flow->flow, NULL);
}

const char *certs_add(struct certs_add *add, struct slice chain, struct slice key)
{
    const struct certs *certs = add->base.certs;
    size_t count = certs->entries.count;
    const char *error;

    if (chain.size > CERT_CHAIN_MAX || key.size > CERT_KEY_MAX)
        return "the chain may have at most 32 KiB, and the key 8 KiB";
    if (memmem(chain.data, chain.size, "PRIVATE KEY", 11))
        return "the chain contains a private key, which would be stored without encryption";
    if ((error = certs->config.crypto.inspect(chain, key, &add->facts)))
        return error;
    if (add->mode != CERT_ADD_NAMES) {
        const struct cert_entry *old = certs_entry(add->base.certs, KEY_NAME CERT_AUTHORITY, false);

        add->etag = old && certs_is_served(old) ? old->etag : 0;
        if (!add->facts.is_authority)
            return "the certificate is not that of a certificate authority";
        add->facts.name_count = 1;
        (void)snprintf(add->facts.names[0], sizeof add->facts.names[0], CERT_AUTHORITY);
    }
    if (add->facts.name_count == 0)
        return "the certificate has no DNS name in subjectAltName";
    if (add->facts.not_after_ms <= certs->wall_ms)
        return "the certificate has expired";
    if (add->facts.not_before_ms > certs->wall_ms + 60000)
        return "the certificate is not valid yet";
    for (unsigned i = 0; i < add->facts.name_count; i++) {
        char name[CERT_NAME_MAX + 8];

        (void)snprintf(name, sizeof name, KEY_NAME "%s", add->facts.names[i]);
        count += !certs_entry(add->base.certs, name, false);
    }
    if (count > CERTS_MAX + 2) /* with the account and the data key */
        return "a cluster holds certificates for at most 10,000 names";
    memcpy(add->chain, chain.data, chain.size);
    memcpy(add->key, key.data, key.size);
    certs_prepare(&add->base, add_prepared);
    return NULL;
}

/* --- removing */

static bool remove_deleted(struct flow *base, const struct result *result)
{
    struct certs_flow *flow = (struct certs_flow *)base;

    struct reader answers =
        reader_over(result->value_count > 0 ? result->values[0].body : SLICE_NONE);

    flow->is_done = result->status == STATUS_OK && edit_take_answer(&answers).kind != ANSWER_STOP &&
                    certs_take(flow, result);
    return false;
}

/* The tombstone is kept, because peers write a record again if it is missing without one. */
void certs_remove(struct certs_flow *flow, struct slice name)
{
    struct writer steps = writer_over(flow->text, sizeof flow->text);

    (void)snprintf(flow->key, sizeof flow->key, KEY_NAME "%.*s", (int)name.size, name.data);
    for (char *c = flow->key; *c; c++)
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    certs_op(flow, remove_deleted, OP_UPDATE, flow->key);
    edit_put(&steps, &(struct edit_step){.kind = EDIT_IF_EXISTS});
    edit_put(&steps,
             &(struct edit_step){.kind = EDIT_DELETE, .flags = EDIT_TTL, .number = TTL_MAX_MS});
    flow->flow.op.kv =
        (struct op_kv){.update = UPDATE_EDIT, .body = writer_done(&steps), .returns_value = true};
}
