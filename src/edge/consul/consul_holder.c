/* consul_holder.c: releases the keys of sessions that have ended. Nothing does that in the
 * background. Instead, every request that finds a held key checks its session first, so no Consul
 * client can see a key that is held by a session that has ended.
 *
 *   read the session --it exists--> next key
 *     '--> read what is left of its lock delay --> read the key --another holder--> next key
 *             '--> if the key is unchanged: release or delete it, and start its lock delay */
#include "consul_impl.h"

#include "edit.h"

#define RELEASE_ATTEMPTS_MAX 16u

static flow_step holder_next, holder_found;

void consul_holder_add(struct consul_keys *keys, const struct consul_id *id, struct slice key)
{
    struct writer out = buffer_writer(&keys->holders.keys, sizeof *id + 2 + key.size);

    write_bytes(&out, id, sizeof *id);
    write_u16(&out, (uint16_t)key.size);
    write_slice(&out, key);
    keys->holders.keys.size += out.size;
    if (out.is_full)
        (void)consul_fail(&keys->flow, PROBLEM_TOO_LARGE, "too many of these keys are locked");
}

bool consul_holder_note(struct consul_keys *keys, struct slice key,
                        const struct result_value *value)
{
    struct consul_entry entry = consul_entry_of(value);

    if (consul_is_held(&entry.lock))
        consul_holder_add(keys, &entry.lock.session, key);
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
    if (result->status != STATUS_OK)
        return false;
    return consul_is_committed(result) ? holder_next(flow, result) : holder_read_key(flow);
}

static bool holder_found(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);
    const struct result_value *value = consul_value_of(result);
    struct consul_lock lock = value ? consul_entry_of(value).lock : (struct consul_lock){0};
    uint32_t left_ms = keys->holders.delay_ms;
    SCRATCH uint8_t meta[META_SIZE_MAX], steps[META_SIZE_MAX + 2 * EDIT_STEP_SIZE];
    struct writer out = writer_over(steps, sizeof steps);
    struct txn_part part = {.ns = keys->read.ns, .key = keys->holders.key, .type = UPDATE_EDIT};

    if (!consul_is_read(result))
        return false;
    if (!value || !consul_id_equal(&lock.session, &keys->session.id))
        return holder_next(flow, result);
    edit_put(&out,
             &(struct edit_step){.kind = EDIT_IF_REVISION, .number = (int64_t)value->revision});
    edit_put(&out, lock.deletes
                       ? &(struct edit_step){.kind = EDIT_DELETE}
                       : &(struct edit_step){.kind = EDIT_META,
                                             .text = consul_meta_release(value->meta, meta)});
    part.then = writer_done(&out);
    keys->request.size = 0;
    consul_part_add(keys, &part);
    /* A replica that has restarted counts a lease from its beginning, so too much may be left. */
    if (left_ms > 0 && lock.delay_ms > 0)
        consul_delay_start(keys, part.key, left_ms < lock.delay_ms ? left_ms : lock.delay_ms);
    return consul_commit(flow, holder_released);
}

static bool holder_timed(struct flow *flow, const struct result *result)
{
    struct consul_delay delay;

    if (!consul_delay_of(flow, result, &delay))
        return false;
    consul_keys_of(flow)->holders.delay_ms = delay.left_ms;
    return holder_read_key(flow);
}

static bool holder_checked(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    if (keys->session.record)
        return holder_next(flow, result);
    keys->holders.has_ended = true;
    keys->holders.attempts = keys->holders.delay_ms = 0;
    return keys->session.has_delay ? consul_delay_read(flow, SLICE_NONE, holder_timed)
                                   : holder_read_key(flow);
}

static bool holder_next(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct consul_holders *holders = &keys->holders;
    struct reader in = reader_over(slice_of(holders->keys.data, holders->keys.size));
    bool is_known = holders->at > 0 && keys->session.record;
    struct consul_id id;

    for (in.at = holders->at; reader_left(&in) > 0 && !in.is_bad;) {
        read_bytes(&in, &id, sizeof id);
        holders->key = read_slice(&in, read_u16(&in));
        holders->at = in.at;
        if (!is_known || !consul_id_equal(&id, &keys->session.id))
            return consul_lease_read(flow, &id, holder_checked);
    }
    return holders->done(flow, result);
}

bool consul_holders_check(struct flow *flow, flow_step *done)
{
    struct consul_keys *keys = consul_keys_of(flow);

    keys->holders.done = done;
    keys->holders.at = 0;
    keys->holders.has_ended = false;
    /* An eventually consistent key can name a session only if it was copied or restored. */
    if (!edge_is_strong(keys->edge, keys->read.ns))
        keys->holders.keys.size = 0;
    return holder_next(flow, NULL);
}
