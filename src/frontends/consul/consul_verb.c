/* consul_verb.c: evaluates the operations of a transaction in memory, in order. Each sees the
 * changes of the earlier ones. As in Consul, all are evaluated, and any error cancels them all. */
#include "consul_txn.h"

static void verb_write(const struct consul_verb *verb, struct consul_txn_key *key)
{
    key->now.entry.is_recreated |= key->now.is_written && !key->now.exists;
    key->is_tested |= key->now.entry.is_recreated; /* it must lose its lock */
    key->now.exists = key->now.is_written = true;
    key->now.entry.flags = verb->flags;
    key->now.value = blob_slice(verb->value);
}

static void verb_delete(struct consul_txn_key *key)
{
    key->now = (struct consul_state){.is_written = true};
}

/* The client cannot know the index of a value that this transaction has written. */
static bool verb_has_index(const struct consul_verb *verb, const struct consul_state *state)
{
    return state->exists && !state->is_written && state->entry.modified == verb->index;
}

static enum consul_verb_error verb_lock(const struct consul_verb *verb, struct consul_txn_key *key)
{
    struct consul_lock *lock = &key->now.entry.lock;
    uint32_t index = lock->index + !consul_is_held(lock);

    if (!consul_is_held(&verb->lock))
        return VERB_NO_SESSION;
    if (consul_is_held(lock) && !consul_id_equal(&lock->session, &verb->session))
        return VERB_HELD;
    if (key->delay.left_ms > 0)
        return VERB_DELAYED;
    *lock = verb->lock;
    lock->index = index;
    verb_write(verb, key);
    return VERB_OK;
}

static enum consul_verb_error verb_unlock(const struct consul_verb *verb,
                                          struct consul_txn_key *key)
{
    struct consul_lock *lock = &key->now.entry.lock;

    if (verb->session_text[0] == 0)
        return VERB_NO_SESSION;
    if (!consul_is_held(lock) || !consul_id_equal(&lock->session, &verb->session))
        return VERB_NOT_HOLDER;
    *lock = (struct consul_lock){.index = lock->index};
    verb_write(verb, key);
    return VERB_OK;
}

static enum consul_verb_error verb_apply(const struct consul_verb *verb, struct consul_txn_key *key)
{
    const struct consul_state *now = &key->now;

    key->is_tested |=
        verb->kind != VERB_SET && verb->kind != VERB_DELETE && verb->kind != VERB_DELETE_TREE;
    switch (verb->kind) {
    case VERB_SET:
    case VERB_CAS:
        if (verb->kind == VERB_CAS && (verb->index == 0 ? now->exists : !verb_has_index(verb, now)))
            return VERB_STALE;
        verb_write(verb, key);
        return VERB_OK;
    case VERB_LOCK:
        return verb_lock(verb, key);
    case VERB_UNLOCK:
        return verb_unlock(verb, key);
    case VERB_DELETE:
    case VERB_DELETE_CAS:
    case VERB_DELETE_TREE:
        if (verb->kind == VERB_DELETE_CAS && now->exists && !verb_has_index(verb, now))
            return VERB_STALE;
        verb_delete(key);
        return VERB_OK;
    case VERB_GET:
        return now->exists ? VERB_OK : VERB_MISSING;
    case VERB_GET_OR_EMPTY:
    case VERB_GET_TREE:
        return VERB_OK;
    case VERB_CHECK_INDEX:
        return !now->exists ? VERB_MISSING : verb_has_index(verb, now) ? VERB_OK : VERB_STALE;
    case VERB_CHECK_SESSION:
        if (!now->exists)
            return VERB_MISSING;
        return consul_id_equal(&now->entry.lock.session, &verb->session) ? VERB_OK
                                                                         : VERB_NOT_HOLDER;
    case VERB_CHECK_NOT_EXISTS:
        return now->exists ? VERB_EXISTS : VERB_OK;
    }
    ensure_unreachable();
}

/* An operation that leaves its key in existence has a result. Only reads return the value. */
static bool verb_show(struct consul_txn *txn, const struct consul_verb *verb,
                      struct consul_txn_key *key)
{
    struct consul_txn_row row = {key, key->now};

    if (!txn->shows_results || (!key->now.exists && verb->kind != VERB_GET_OR_EMPTY))
        return true;
    if (verb->kind < VERB_GET || verb->kind > VERB_GET_TREE)
        row.state.value = SLICE_NONE;
    key->is_shown |= key->now.exists && key->now.is_written;
    return buffer_append(&txn->rows, &row, sizeof row);
}

bool consul_verbs_run(struct consul_txn *txn)
{
    struct consul_txn_key *end = txn->keys + txn->key_count;

    txn->rows.size = 0;
    txn->has_errors = false;
    for (struct consul_txn_key *key = txn->keys; key < end; key++) {
        key->now = key->before;
        key->is_tested = key->is_shown = false;
    }
    for (struct consul_verb *verb = txn->verbs; verb < txn->verbs + txn->verb_count; verb++) {
        verb->error = VERB_OK;
        for (struct consul_txn_key *key = txn->keys; key < end; key++) {
            if (!consul_verb_covers(verb, blob_slice(key->name)))
                continue;
            verb->error = verb_apply(verb, key);
            if (verb->error == VERB_OK && !verb_show(txn, verb, key))
                return false;
        }
        txn->has_errors |= verb->error != VERB_OK;
    }
    return true;
}
