/* consul_holder.c: releases the keys of sessions that have ended. Nothing does that in the
 * background. Instead, every request that finds a held key checks its session first, so no Consul
 * client can see a key that is held by a session that has ended.
 *
 *   read the session --it exists--> next key
 *     '--> read what is left of its lock delay
 *             '--> if a batch of its keys is unchanged: release or delete them, start their delays
 *                     '--> otherwise: read each of those keys again, and do the same for it alone
 */
#include "consul_impl.h"

#include "edit.h"

#define RELEASE_ATTEMPTS_MAX 16u
#define RELEASE_BATCH 64u /* keys of one transaction */

/* An element of `holders.keys`. */
struct holder {
    struct consul_id session;
    uint64_t revision; /* 0: the key was not read */
    struct slice meta, key;
};

static flow_step holder_next, holder_found;

void consul_holder_add(struct consul_keys *keys, const struct consul_id *id, struct slice key,
                       const struct result_value *value)
{
    struct slice meta = value ? value->meta : SLICE_NONE;
    struct writer out =
        buffer_writer(&keys->holders.keys, sizeof *id + 8 + 2 + meta.size + 2 + key.size);

    write_bytes(&out, id, sizeof *id);
    write_u64(&out, value ? value->revision : 0);
    write_u16(&out, (uint16_t)meta.size);
    write_slice(&out, meta);
    write_u16(&out, (uint16_t)key.size);
    write_slice(&out, key);
    keys->holders.keys.size += out.size;
    if (out.is_full)
        (void)consul_fail(&keys->flow, PROBLEM_TOO_LARGE, "too many of these keys are locked");
}

/* Decodes the element at the offset `*at`, and advances that. False: there is none. */
static bool holder_take(const struct consul_holders *holders, size_t *at, struct holder *holder)
{
    struct reader in = reader_over(slice_of(holders->keys.data, holders->keys.size));

    in.at = *at;
    read_bytes(&in, &holder->session, sizeof holder->session);
    holder->revision = read_u64(&in);
    holder->meta = read_slice(&in, read_u16(&in));
    holder->key = read_slice(&in, read_u16(&in));
    *at = in.at;
    return !in.is_bad;
}

bool consul_holder_note(struct consul_keys *keys, struct slice key,
                        const struct result_value *value)
{
    struct consul_entry entry = consul_entry_of(value);

    if (consul_is_held(&entry.lock))
        consul_holder_add(keys, &entry.lock.session, key, value);
    return consul_is_held(&entry.lock);
}

static bool holder_read_key(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct op op = consul_get_op(keys, keys->read.ns, keys->holders.key);

    if (keys->holders.attempts++ == RELEASE_ATTEMPTS_MAX)
        return consul_fail(flow, PROBLEM_OVERLOADED,
                           "a key kept changing while its lock was being released");
    return consul_next(flow, &op, holder_found);
}

static bool holder_released(struct flow *flow, const struct result *result)
{
    struct consul_holders *holders = &consul_keys_of(flow)->holders;
    struct holder first;

    if (result->status == STATUS_OK && (flow->op.kind != OP_UPDATE || flow_is_committed(result)))
        return holder_next(flow, result);
    if (!consul_is_read(result) && result->status != STATUS_PRECONDITION)
        return false;
    if (holders->batches_at < holders->next)
        holders->batches_at = holders->next;
    holders->next = holders->at;
    (void)holder_take(holders, &holders->next, &first);
    return holder_read_key(flow);
}

/* Adds the release of a key, and the start of its lock delay, to the transaction. */
static void holder_add_parts(struct consul_keys *keys, const struct holder *holder)
{
    struct consul_lock lock = consul_entry_of(&(struct result_value){.meta = holder->meta}).lock;
    uint32_t left_ms = keys->holders.delay_ms;
    SCRATCH uint8_t meta[META_SIZE_MAX], steps[META_SIZE_MAX + 2 * EDIT_STEP_SIZE];
    struct writer out = writer_over(steps, sizeof steps);
    struct txn_part part = {.ns = keys->read.ns, .key = holder->key, .type = UPDATE_EDIT};

    edit_put(&out,
             &(struct edit_step){.kind = EDIT_IF_REVISION, .number = (int64_t)holder->revision});
    edit_put(&out, lock.deletes
                       ? &(struct edit_step){.kind = EDIT_DELETE}
                       : &(struct edit_step){.kind = EDIT_META,
                                             .text = consul_meta_release(holder->meta, meta)});
    part.then = writer_done(&out);
    consul_part_add(keys, &part);
    /* A replica that has restarted counts a lease from its beginning, so too much may be left. */
    if (left_ms > 0 && lock.delay_ms > 0)
        consul_delay_start(keys, part.key, left_ms < lock.delay_ms ? left_ms : lock.delay_ms);
}

static bool holder_found(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);
    const struct result_value *value = consul_value_of(result);
    struct consul_lock lock = value ? consul_entry_of(value).lock : (struct consul_lock){0};

    if (!consul_is_read(result))
        return false;
    if (!value || !consul_id_equal(&lock.session, &keys->session.id))
        return holder_next(flow, result);
    keys->request.size = 0;
    holder_add_parts(
        keys, &(struct holder){lock.session, value->revision, value->meta, keys->holders.key});
    return consul_commit(flow, holder_released);
}

/* Releases the current key, together with the following keys of the same session. */
static bool holder_release(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_holders *holders = &keys->holders;
    size_t at = holders->at;
    struct holder holder;

    if (at < holders->batches_at)
        return holder_read_key(flow);
    keys->request.size = 0;
    for (unsigned i = 0; i < RELEASE_BATCH && holder_take(holders, &at, &holder); i++) {
        if (holder.revision == 0 || !consul_id_equal(&holder.session, &keys->session.id))
            break;
        holder_add_parts(keys, &holder);
        holders->next = at;
    }
    return keys->request.size > 0 ? consul_commit(flow, holder_released) : holder_read_key(flow);
}

static bool holder_timed(struct flow *flow, const struct result *result)
{
    struct consul_holders *holders = &consul_keys_of(flow)->holders;
    struct consul_delay delay = {0};

    if (!consul_delay_of(flow, result, &delay))
        return false;
    holders->delay_ms = delay.left_ms;
    return holder_release(flow);
}

static bool holder_checked(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    if (keys->session.record)
        return holder_next(flow, result);
    keys->holders.has_ended = true;
    keys->holders.attempts = keys->holders.delay_ms = 0;
    return keys->session.has_delay ? consul_delay_read(flow, SLICE_NONE, holder_timed)
                                   : holder_release(flow);
}

static bool holder_next(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_holders *holders = &keys->holders;
    bool is_known = holders->next > 0 && keys->session.record;
    struct holder holder;

    while (holders->next < holders->keys.size) {
        holders->at = holders->next;
        if (!holder_take(holders, &holders->next, &holder))
            break;
        holders->key = holder.key;
        if (!is_known || !consul_id_equal(&holder.session, &keys->session.id))
            return consul_lease_read(flow, &holder.session, holder_checked);
    }
    return holders->done(flow, result);
}

bool consul_holders_check(struct flow *flow, flow_step *done)
{
    struct consul_keys *keys = consul_keys_of(flow);

    keys->holders.done = done;
    keys->holders.next = keys->holders.batches_at = 0;
    keys->holders.has_ended = false;
    /* An eventually consistent key can name a session only if it was copied or restored. */
    if (!edge_is_strong(keys->edge, keys->read.ns))
        keys->holders.keys.size = 0;
    return holder_next(flow, NULL);
}
