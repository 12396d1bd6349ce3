/* consul_txn.c: runs a transaction with optimistic concurrency.
 *
 *   lock and list trees --> read the keys --> check their holders --> read sessions and lock delays
 *                               ^                                            |
 *                               '--- a key has changed --- commit <--- evaluate the operations
 *                                                            '--> read the new indexes --> unlock
 *
 * The commit is a transaction of the core (txn.h), with a condition for each key on which the
 * outcome depends. Such conditions cannot exclude new keys, so a transaction with a tree takes the
 * namespace lock on the common prefix of all its keys. */
#include <stdlib.h>

#include "consul_txn.h"
#include "edit.h"

#define RETRY_US INSTANT_S(5) /* no attempt starts later */

static flow_step txn_read_keys, txn_listed;

static struct consul_txn *txn_of(const struct flow *flow)
{
    return consul_keys_of(flow)->txn;
}

/* Returns the op that takes the namespace lock, or releases it if the request has it. */
static struct op txn_lock_op(const struct consul_keys *keys)
{
    struct slice prefix = blob_slice(keys->txn->verbs[0].key);

    for (uint32_t i = 1; i < keys->txn->verb_count; i++)
        while (!slice_has_prefix(blob_slice(keys->txn->verbs[i].key), prefix))
            prefix.size--;
    return consul_lock(keys->read.ns, prefix, keys->read.lock);
}

/* --- finishing */

static bool txn_unlocked_all(struct flow *flow, const struct result *result)
{
    txn_of(flow)->is_done = result->status == STATUS_OK;
    return false;
}

static bool txn_finish_flow(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct op unlock = txn_lock_op(keys);

    keys->txn->is_done = unlock.lock == 0;
    return unlock.lock != 0 && consul_next(flow, &unlock, txn_unlocked_all);
}

/* Gives a key an index that is either that of its new value, or that of no value at all. */
static void txn_guess_index(struct consul_txn_key *key, uint64_t index)
{
    key->now.entry.modified = index;
    if (!key->before.exists || key->now.entry.created == 0)
        key->now.entry.created = index;
}

static bool txn_next_index(struct flow *flow);

/* The reply of the core has no revisions, so the key is read again. If another client has replaced
 * the value already, the result must not have that client's index: a later CAS would succeed. */
static bool txn_indexed(struct flow *flow, const struct result *result)
{
    struct consul_txn *txn = txn_of(flow);
    struct consul_txn_key *key = &txn->keys[txn->at++];
    const struct result_value *value = consul_value_of(result);
    struct consul_entry found = value ? consul_entry_of(value) : key->before.entry;

    if (value && slice_equal(value->body, key->now.value) && found.flags == key->now.entry.flags &&
        consul_id_equal(&found.lock.session, &key->now.entry.lock.session))
        key->now.entry = found;
    else
        txn_guess_index(key, value ? found.modified - 1 : found.modified + 1);
    return txn_next_index(flow);
}

static bool txn_next_index(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_txn *txn = keys->txn;
    struct op op;

    while (txn->at < txn->key_count && !txn->keys[txn->at].is_shown)
        txn->at++;
    if (txn->at == txn->key_count)
        return txn_finish_flow(flow);
    op = consul_get_op(keys, keys->read.ns, blob_slice(txn->keys[txn->at].name));
    return consul_next(flow, &op, txn_indexed);
}

/* --- committing */

static bool txn_retry(struct flow *flow)
{
    if (flow->elapsed > RETRY_US && txn_of(flow)->attempts++ > 0)
        return consul_fail(flow, PROBLEM_OVERLOADED,
                           "other clients kept changing these keys; nothing was applied");
    consul_keys_of(flow)->is_settled = false;
    return txn_read_keys(flow, NULL);
}

static bool txn_committed(struct flow *flow, const struct result *result)
{
    if (result->status != STATUS_OK)
        return false;
    txn_of(flow)->at = 0;
    return flow_is_committed(result) ? txn_next_index(flow) : txn_retry(flow);
}

static struct slice txn_meta(struct consul_keys *keys, const struct consul_txn_key *key)
{
    bool has_lock = key->now.entry.lock.index > 0 || key->before.entry.lock.index > 0;

    return consul_entry_meta(&key->now.entry, key->is_tested && has_lock, keys->meta);
}

/* A key that its session does not remember is released later, so a failure does not matter. */
static bool txn_remembered(struct flow *flow, const struct result *result)
{
    (void)result;
    return txn_finish_flow(flow);
}

static bool txn_put_done(struct flow *flow, const struct result *result)
{
    struct consul_txn_key *key = txn_of(flow)->keys;

    if (result->status != STATUS_OK)
        return result->status == STATUS_PRECONDITION && txn_retry(flow);
    key->before.exists &= !result->is_created;
    txn_guess_index(key, consul_revision_index(result->revision));
    if (txn_of(flow)->verbs->kind == VERB_LOCK && !consul_is_held(&key->before.entry.lock))
        return consul_lease_remember(flow, blob_slice(key->name), txn_remembered);
    return txn_finish_flow(flow);
}

/* A single value needs no two-phase commit, and its result has the exact index. */
static bool txn_put(struct flow *flow, const struct consul_txn_key *key)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct op op = {.kind = OP_PUT,
                    .ns = keys->read.ns,
                    .key = blob_slice(key->name),
                    .lock = keys->read.lock,
                    .kv = {.body = key->now.value, .meta = txn_meta(keys, key)}};

    if (key->is_tested) {
        op.condition = key->before.exists ? CONDITION_MATCH : CONDITION_ABSENT;
        op.etags[0] = key->etag;
        op.etag_count = key->before.exists;
    }
    return consul_next(flow, &op, txn_put_done);
}

static void txn_add_key(struct consul_keys *keys, const struct consul_txn_key *key)
{
    struct slice value = key->now.is_written ? key->now.value : SLICE_NONE;
    size_t size = 3 * EDIT_STEP_SIZE + CONSUL_META_MAX + value.size;
    void *steps = malloc(size);
    struct writer out = writer_over(steps, steps ? size : 0);

    if (key->is_tested && key->before.exists)
        edit_put(&out,
                 &(struct edit_step){.kind = EDIT_IF_REVISION, .number = (int64_t)key->revision});
    else if (key->is_tested)
        edit_put(&out, &(struct edit_step){.kind = EDIT_IF_EXISTS, .flags = EDIT_NX});
    if (key->now.is_written && key->now.exists) {
        edit_put(&out, &(struct edit_step){.kind = EDIT_SET, .text = value});
        edit_put(&out, &(struct edit_step){.kind = EDIT_META, .text = txn_meta(keys, key)});
    } else if (key->now.is_written) {
        edit_put(&out, &(struct edit_step){.kind = EDIT_DELETE});
    }
    if (out.is_full)
        (void)consul_fail(&keys->flow, PROBLEM_OVERLOADED, "out of memory");
    else
        consul_part_add(keys, &(struct txn_part){.ns = keys->read.ns,
                                                 .key = blob_slice(key->name),
                                                 .type = UPDATE_EDIT,
                                                 .then = writer_done(&out)});
    free(steps);
}

static bool txn_is_lock_of(const struct consul_verb *verb, const struct consul_id *session)
{
    return verb->kind == VERB_LOCK && consul_id_equal(&verb->session, session);
}

/* Requires the session of a VERB_LOCK to exist, unless an earlier operation has done so. */
static void txn_add_session(struct consul_keys *keys, const struct consul_verb *verb)
{
    const struct consul_txn *txn = keys->txn;
    struct slice names[CONSUL_VERBS_MAX];
    uint32_t count = 0;

    for (const struct consul_verb *other = txn->verbs; other < txn->verbs + txn->verb_count;
         other++) {
        if (!txn_is_lock_of(other, &verb->session))
            continue;
        if (other < verb)
            return;
        names[count++] = blob_slice(other->key);
    }
    consul_lease_require(keys, &verb->session, verb->has_ttl, names, count);
}

/* Returns whether any operation of the kinds from `first` to `last` concerns a key. */
static bool txn_has_verb(const struct consul_txn *txn, const struct consul_txn_key *key,
                         enum consul_verb_kind first, enum consul_verb_kind last)
{
    for (const struct consul_verb *verb = txn->verbs; verb < txn->verbs + txn->verb_count; verb++)
        if (verb->kind >= first && verb->kind <= last &&
            consul_verb_covers(verb, blob_slice(key->name)))
            return true;
    return false;
}

static bool txn_evaluate(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_txn *txn = keys->txn;
    const struct consul_txn_key *key = txn->keys;

    if (!consul_verbs_run(txn))
        return consul_fail(flow, PROBLEM_TOO_LARGE, "the results are too large");
    if (txn->has_errors || txn->key_count == 0 || (txn->key_count == 1 && !key->now.is_written))
        return txn_finish_flow(flow);
    /* Competing two-phase commits would queue for the key, although only one can acquire it. If
     * the session ends before this write, the next request releases the key as it would any other.
     */
    if (txn->key_count == 1 && key->now.exists &&
        (!txn_has_verb(txn, key, VERB_LOCK, VERB_LOCK) ||
         (txn->verb_count == 1 && key->before.exists)))
        return txn_put(flow, key);
    keys->request.size = 0;
    for (; key < txn->keys + txn->key_count; key++) {
        txn_add_key(keys, key);
        /* An absent key may have been acquired, and deleted by a session's end, since the read. */
        if (!key->before.exists && txn_has_verb(txn, key, VERB_LOCK, VERB_LOCK))
            consul_delay_require(keys, blob_slice(key->name), key->delay.revision);
    }
    for (uint32_t i = 0; i < txn->verb_count; i++)
        if (txn->verbs[i].kind == VERB_LOCK)
            txn_add_session(keys, &txn->verbs[i]);
    return consul_commit(flow, txn_committed);
}

/* --- reading */

static bool txn_next_delay(struct flow *flow);

static bool txn_delay_found(struct flow *flow, const struct result *result)
{
    struct consul_txn *txn = txn_of(flow);

    return consul_delay_of(flow, result, &txn->keys[txn->at++].delay) && txn_next_delay(flow);
}

/* A key that is held has no lock delay. */
static bool txn_next_delay(struct flow *flow)
{
    struct consul_txn *txn = txn_of(flow);

    for (; txn->at < txn->key_count; txn->at++) {
        struct consul_txn_key *key = &txn->keys[txn->at];

        key->delay = (struct consul_delay){0};
        if (!consul_is_held(&key->before.entry.lock) &&
            txn_has_verb(txn, key, VERB_LOCK, VERB_LOCK))
            return consul_delay_read(flow, blob_slice(key->name), txn_delay_found);
    }
    return txn_evaluate(flow);
}

static bool txn_next_session(struct flow *flow);

static bool txn_session_found(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_verb *verb = &keys->txn->verbs[keys->txn->at++];

    (void)result;
    verb->lock = consul_record_lock(keys->session.record);
    verb->has_ttl = consul_record_number(keys->session.record, "ttl_ms") > 0;
    return txn_next_session(flow);
}

static bool txn_next_session(struct flow *flow)
{
    struct consul_txn *txn = txn_of(flow);

    for (; txn->at < txn->verb_count; txn->at++)
        if (txn->verbs[txn->at].kind == VERB_LOCK)
            return consul_lease_read(flow, &txn->verbs[txn->at].session, txn_session_found);
    txn->at = 0;
    return txn_next_delay(flow);
}

static bool txn_settled(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);
    bool reads_again = keys->holders.has_ended && !keys->is_settled;

    keys->is_settled = true;
    keys->txn->at = 0;
    return reads_again ? txn_read_keys(flow, result) : txn_next_session(flow);
}

static bool txn_next_key(struct flow *flow);

/* Keeps a value for the results. */
static bool txn_keep(struct flow *flow, struct consul_txn_key *key, struct slice value)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_txn *txn = keys->txn;

    if (txn->read_size + value.size > VALUE_SIZE_MAX)
        return consul_fail(flow, PROBLEM_TOO_LARGE, "a transaction can read at most 8 MiB");
    if ((txn->read_size > 0 && !edge_has_memory(keys->edge)) || !(key->stored = blob_copy(value)))
        return consul_fail(flow, PROBLEM_OVERLOADED, "clients hold too much of this peer's memory");
    key->before.value = blob_slice(key->stored);
    edge_hold(keys->edge, 0, value.size);
    txn->read_size += value.size;
    txn->held += value.size;
    return true;
}

static bool txn_key_found(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_txn *txn = keys->txn;
    struct consul_txn_key *key = &txn->keys[txn->at++];
    const struct result_value *value = consul_value_of(result);

    if (result->status == STATUS_TYPE ||
        (result->status == STATUS_OK && result->types & ~(1u << TYPE_VALUE)))
        return consul_fail(flow, PROBLEM_TYPE_MISMATCH,
                           "a key holds a counter, set, large file or other type");
    if (!consul_is_read(result))
        return false;
    blob_drop(&key->stored);
    key->before = (struct consul_state){.exists = value};
    if (!value)
        return txn_next_key(flow);
    key->before.entry = consul_entry_of(value);
    key->revision = value->revision;
    key->etag = value->etag;
    (void)consul_holder_note(keys, blob_slice(key->name), value);
    return (!txn_has_verb(txn, key, VERB_GET, VERB_GET_TREE) || txn_keep(flow, key, value->body)) &&
           txn_next_key(flow);
}

static bool txn_next_key(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_txn *txn = keys->txn;
    struct op op;

    if (txn->at == txn->key_count)
        return keys->is_settled ? txn_settled(flow, NULL) : consul_holders_check(flow, txn_settled);
    op = consul_get_op(keys, keys->read.ns, blob_slice(txn->keys[txn->at].name));
    return consul_next(flow, &op, txn_key_found);
}

static bool txn_read_keys(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    (void)result;
    keys->txn->at = 0;
    edge_hold(keys->edge, keys->txn->read_size, 0);
    keys->txn->held -= keys->txn->read_size;
    keys->txn->read_size = keys->holders.keys.size = 0;
    return txn_next_key(flow);
}

/* --- finding the keys */

/* Inserts a key in order, unless it is known. */
static bool txn_insert(struct flow *flow, struct slice name)
{
    struct consul_txn *txn = txn_of(flow);
    uint32_t at = txn->key_count;
    struct blob *copy;

    while (at > 0 && slice_compare(blob_slice(txn->keys[at - 1].name), name) > 0)
        at--;
    if (at > 0 && slice_equal(blob_slice(txn->keys[at - 1].name), name))
        return true;
    if (txn->key_count == txn->key_capacity)
        return consul_fail(flow, PROBLEM_TOO_LARGE,
                           "a transaction is limited to 1024 keys, including those of its trees");
    copy = blob_copy(name);
    if (!copy)
        return consul_fail(flow, PROBLEM_OVERLOADED, "out of memory");
    memmove(&txn->keys[at + 1], &txn->keys[at], (txn->key_count++ - at) * sizeof *txn->keys);
    txn->keys[at] = (struct consul_txn_key){.name = copy};
    return true;
}

static bool txn_next_tree(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_txn *txn = keys->txn;
    struct op op = {.kind = OP_LIST, .ns = keys->read.ns, .lock = keys->read.lock};

    while (txn->at < txn->verb_count && !consul_verb_is_tree(&txn->verbs[txn->at]))
        txn->at++;
    if (txn->at == txn->verb_count)
        return txn_read_keys(flow, NULL);
    op.list = (struct op_list){.prefix = blob_slice(txn->verbs[txn->at].key),
                               .after = slice_of(keys->last, keys->last_size),
                               .with_values = true}; /* otherwise it has deleted keys too */
    return consul_next(flow, &op, txn_listed);
}

static bool txn_listed(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    if (result->status != STATUS_OK)
        return false;
    keys->last_size = 0;
    array_each (const struct result_item, item, result->list.items, result->list.item_count) {
        if (consul_item_is_key(item) && !txn_insert(flow, item->key))
            return false;
        if (result->list.is_truncated && item->key.size <= KEY_SIZE_MAX)
            memcpy(keys->last, item->key.data, keys->last_size = item->key.size);
    }
    keys->txn->at += keys->last_size == 0;
    return txn_next_tree(flow);
}

static bool txn_locked_all(struct flow *flow, const struct result *result)
{
    if (result->status == STATUS_UNSUPPORTED || result->status == STATUS_NO_ORDER)
        return consul_fail(flow, PROBLEM_NOT_IMPLEMENTED,
                           "get-tree and delete-tree need the namespace lock, which clusters with "
                           "cells do not have");
    if (result->status != STATUS_OK)
        return false;
    consul_keys_of(flow)->read.lock = result->lock;
    return txn_next_tree(flow);
}

bool consul_txn_start(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_txn *txn = keys->txn;
    struct op lock = txn_lock_op(keys);
    bool has_tree = false;

    for (uint32_t i = 0; i < txn->verb_count; i++)
        has_tree |= consul_verb_is_tree(&txn->verbs[i]);
    txn->key_capacity = has_tree ? CONSUL_TXN_KEYS_MAX : txn->verb_count;
    txn->keys = calloc(txn->key_capacity, sizeof *txn->keys);
    if (!txn->keys)
        return consul_fail(flow, PROBLEM_OVERLOADED, "out of memory");
    for (const struct consul_verb *verb = txn->verbs; verb < txn->verbs + txn->verb_count; verb++)
        if (!consul_verb_is_tree(verb) && !txn_insert(flow, blob_slice(verb->key)))
            return false;
    return has_tree ? consul_next(flow, &lock, txn_locked_all) : txn_read_keys(flow, NULL);
}
