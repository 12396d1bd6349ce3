/* consul_list.c: all keys with a prefix, in one answer: pages are asked for until there are no
 * more, and gathered as text. A held query then waits for any change behind the first page, and
 * lists anew.
 *
 * In a strong namespace, the answer is a snapshot:
 *
 *   list the keys --> count them at one instant (node_snapshot.c) --> list them again
 *
 * If both passes agree, their keys had these values at that instant, and the count shows that there
 * were no others. If the keys keep changing, they are listed under a lock on their prefix.
 *
 * After the first pass, the sessions that hold any of the keys are checked (consul_holder.c). */
#include "consul_impl.h"

#include "hash.h"

#define REPEATS_MAX 3u  /* passes before the lock is taken */
#define WAKEUPS_MAX 8u  /* a query returns after so many events, even if nothing has changed */
#define AFTER_LARGE 32u /* keys of the page after a large value, which is likely to be cut too */
#define UNCOUNTED UINT32_MAX /* a cluster with cells cannot count at one instant */

/* The op of the next page; the first if nothing was listed yet. */
static void list_page(struct consul_ask *ask, struct op *op)
{
    *op = ask->keys.read;
    op->list.after = slice_of(ask->keys.last, ask->keys.last_size);
    op->list.cursor = ask->keys.cursor;
    if (op->list.after.size > 0 && op->list.cursor.stamp == 0)
        op->list.cursor.stamp = 1; /* it is not the first one */
}

static void list_anew(struct http_slot *slot, struct consul_ask *ask)
{
    buffer_clear(&slot->base.body, EDGE_KEEP_MAX);
    ask->keys.cursor = (struct watch_cursor){.stamp = 0};
    ask->keys.last_size = 0;
    ask->keys.newest = ask->keys.print = 0;
    ask->keys.listed = 0;
    ask->keys.holders.keys.size = 0;
    ask->keys.is_full = false;
}

/* Returns the entry of a prefix. A new one replaces the least recently used. */
static struct edge_listing *list_entry_of(struct edge *edge, const struct op *read)
{
    uint64_t name = hash_xxh64(hash_xxh64(0, read->ns.data, read->ns.size), read->list.prefix.data,
                               read->list.prefix.size);
    struct consul_memory *memory = edge->states[LISTENER_CONSUL];
    struct edge_listing *listings =
        memory->listings + name % (EDGE_LISTINGS_MAX - EDGE_LISTINGS_WAYS);
    struct edge_listing *oldest = listings;

    for (size_t i = 0; i < EDGE_LISTINGS_WAYS; i++) {
        if (listings[i].name == name)
            return &listings[i];
        if (listings[i].used_ms < oldest->used_ms)
            oldest = &listings[i];
    }
    *oldest = (struct edge_listing){.name = name};
    return oldest;
}

/* Returns the index of a complete listing. It cannot be computed from the keys, because a deletion
 * leaves no trace in them. So the peer remembers each listing, and issues a higher index when the
 * content differs or the client has seen a higher one at another peer. The low bits keep apart
 * different contents that two peers index in the same millisecond. */
uint64_t consul_list_index(const struct consul_ask *ask)
{
    struct edge *edge = ask->keys.edge;
    struct edge_listing *known = list_entry_of(edge, &ask->keys.read);
    uint64_t above = known->index > ask->keys.newest ? known->index : ask->keys.newest;
    uint64_t ms = (above >> CONSUL_INDEX_BITS) + 1;
    bool is_behind = known->index < ask->index && ask->index >> CONSUL_INDEX_BITS < edge->wall_ms;

    if (known->index == 0 || known->content != ask->keys.print || is_behind) {
        known->content = ask->keys.print;
        known->index = (ms > edge->wall_ms ? ms : edge->wall_ms) << CONSUL_INDEX_BITS |
                       (ask->keys.print & CONSUL_INDEX_MASK);
    }
    known->used_ms = edge->wall_ms;
    return known->index;
}

/* With ?keys&separator= what goes on behind a separator is told once, up to it. */
static struct slice list_fold(const struct consul_ask *ask, struct slice key)
{
    size_t start = ask->keys.read.list.prefix.size, size = ask->separator.size;
    const uint8_t *hit = size > 0 && key.size > start
                             ? memmem(key.data + start, key.size - start, ask->separator.data, size)
                             : NULL;

    return hit ? slice_of(key.data, (size_t)(hit - key.data) + size) : key;
}

static bool list_append(struct http_slot *slot, struct slice name, const struct result_value *value)
{
    struct buffer *text = &slot->base.body;
    struct consul_entry entry = consul_entry_of(value);
    size_t start = text->size;
    struct edge_out out;

    edge_out_begin(&out, text, 0);
    edge_put_char(&out, start > 0 ? ',' : '[');
    if (consul_ask_of(slot)->is_keys)
        consul_name_put(&out, name);
    else
        consul_entry_put(&out, name, &entry, value->body);
    return edge_out_end(&out, start);
}

static void list_take(struct http_slot *slot, struct consul_ask *ask, struct slice key,
                      const struct result_value *value)
{
    uint64_t index = consul_kv_index(value);
    struct slice name = ask->is_keys ? list_fold(ask, key) : key;
    bool is_told = name.size < key.size && ask->keys.last_size >= name.size &&
                   memcmp(ask->keys.last, name.data, name.size) == 0;

    if (index > ask->keys.newest)
        ask->keys.newest = index;
    ask->keys.print += hash_xxh64(value->etag, key.data, key.size);
    ask->keys.listed++;
    (void)consul_holder_note(&ask->keys, key, value);
    if (!is_told && !list_append(slot, name, value))
        ask->keys.is_full = true;
}

/* Takes in a page. Returns true if it has stopped at the key `last`, whose value is too large to be
 * part of a page. */
static bool list_gather(struct http_slot *slot, struct consul_ask *ask, const struct result *result)
{
    if (ask->keys.cursor.stamp == 0)
        ask->keys.cursor = result->list.cursor;
    for (uint32_t i = 0; i < result->list.item_count && !ask->keys.is_full; i++) {
        const struct result_item *item = &result->list.items[i];
        bool lacks_body = !ask->is_keys && item->value.body.size != item->value.size;

        if (!consul_item_is_key(item))
            ask->keys.listed++;
        else if (!lacks_body)
            list_take(slot, ask, item->key, &item->value);
        ask->keys.last_size = item->key.size <= KEY_SIZE_MAX ? item->key.size : 0;
        memcpy(ask->keys.last, item->key.data, ask->keys.last_size);
        if (consul_item_is_key(item) && lacks_body && item->value.size > WATCH_VALUE_MAX)
            return true;
    }
    return false;
}

static flow_step list_again, list_waited;

/* Continues after a complete pass, unless that pass is the answer. */
static bool list_confirm(struct flow *flow, struct consul_ask *ask)
{
    struct consul_keys *keys = &ask->keys;
    struct op lock = consul_lock(keys->read.ns, keys->read.list.prefix, keys->read.lock);
    struct op count = {
        .kind = OP_LIST,
        .ns = lock.ns,
        .list = {.prefix = lock.nslock.prefix, .limit = 1, .is_snapshot = true, .is_count = true}};
    bool is_confirmed = keys->repeats > 0 && keys->print == keys->previous &&
                        (keys->counted == keys->listed || keys->counted == UNCOUNTED);

    if (lock.lock != 0)
        return consul_next(flow, &lock, list_again);
    if (is_confirmed || keys->is_full || keys->repeats == REPEATS_MAX ||
        !edge_is_strong(keys->edge, keys->read.ns))
        return false;
    keys->turn = TURN_LAST;
    keys->previous = keys->print;
    list_anew(flow->context, ask);
    return consul_next(flow, ++keys->repeats == REPEATS_MAX ? &lock : &count, list_again);
}

/* Continues after the keys were counted. */
static bool list_counted(struct flow *flow, struct consul_keys *keys, const struct result *result)
{
    if (consul_lock_has_failed(result))
        return false;
    keys->counted = result->status == STATUS_OK && result->list.item_count == 0
                        ? result->list.counted
                        : UNCOUNTED;
    return flow_continue(flow, &keys->read);
}

/* Continues after the lock was taken or released. */
static bool list_locked(struct flow *flow, struct op *read, const struct result *result)
{
    if (read->lock != 0 || consul_lock_has_failed(result))
        return false;
    read->lock = result->status == STATUS_OK ? result->lock : 0;
    read->list.with_values |= read->lock != 0; /* else deleted keys would be listed too */
    return flow_continue(flow, read);
}

static bool list_restart(struct flow *flow)
{
    list_anew(flow->context, consul_ask_of(flow->context));
    return consul_next(flow, &consul_keys_of(flow)->read, list_again);
}

static bool list_wait(struct flow *flow)
{
    struct consul_keys *keys = consul_keys_of(flow);
    struct op op = {.kind = OP_WATCH,
                    .wait_ms = consul_wait_ms(flow, keys->holders.keys.size > 0),
                    .watch.cursor = keys->cursor,
                    .ns = keys->read.ns,
                    .watch.prefix = keys->read.list.prefix};

    return consul_next(flow, &op, list_waited);
}

static bool list_polled(struct flow *flow, const struct result *result)
{
    (void)result;
    return consul_keys_of(flow)->holders.has_ended ? list_restart(flow) : list_wait(flow);
}

static bool list_waited(struct flow *flow, const struct result *result)
{
    struct consul_keys *keys = consul_keys_of(flow);

    if (result->status != STATUS_OK)
        return false;
    if (keys->turn != TURN_LAST && result->watch.event == WATCH_BEAT) {
        keys->cursor = result->watch.cursor.stamp != 0 ? result->watch.cursor : keys->cursor;
        return consul_holders_check(flow, list_polled);
    }
    /* A slow replica may report a change that the client has already seen. */
    if (result->watch.event != WATCH_BEAT)
        keys->turn = ++keys->wakeups < WAKEUPS_MAX ? TURN_READ : TURN_LAST;
    keys->is_settled = false;
    return list_restart(flow);
}

/* Continues after a pass, and after the check of its holders. */
static bool list_passed(struct flow *flow)
{
    struct consul_ask *ask = consul_ask_of(flow->context);

    if (ask->keys.turn == TURN_LAST || ask->keys.is_full || ask->index != consul_list_index(ask))
        return list_confirm(flow, ask);
    return list_wait(flow);
}

static bool list_settled(struct flow *flow, const struct result *result)
{
    (void)result;
    return consul_keys_of(flow)->holders.has_ended ? list_restart(flow) : list_passed(flow);
}

static bool list_large(struct flow *flow, const struct result *result)
{
    struct consul_ask *ask = consul_ask_of(flow->context);
    const struct result_value *value = consul_value_of(result);
    struct op op;

    if (!consul_is_read(result))
        return false;
    if (value)
        list_take(flow->context, ask, flow->op.key, value);
    list_page(ask, &op);
    op.list.limit = AFTER_LARGE;
    return consul_next(flow, &op, list_again);
}

static bool list_again(struct flow *flow, const struct result *result)
{
    struct consul_ask *ask = consul_ask_of(flow->context);
    struct consul_keys *keys = &ask->keys;
    struct op op;

    if (flow->op.kind == OP_NSLOCK)
        return list_locked(flow, &keys->read, result);
    if (flow->op.list.is_count)
        return list_counted(flow, keys, result);
    if (result->status != STATUS_OK)
        return false;
    if (list_gather(flow->context, ask, result)) {
        op = consul_get_op(keys, keys->read.ns, slice_of(keys->last, keys->last_size));
        op.consistency = keys->read.consistency;
        return consul_next(flow, &op, list_large);
    }
    if (result->list.is_truncated && result->list.item_count > 0 && !keys->is_full) {
        list_page(ask, &op);
        return flow_continue(flow, &op);
    }
    if (keys->is_settled || keys->is_full)
        return list_passed(flow);
    keys->is_settled = true;
    return consul_holders_check(flow, list_settled);
}

enum edge_verdict consul_list(struct edge_call *call, struct slice prefix)
{
    struct consul_ask *ask = consul_ask_of(call->slot);

    ask->keys.read = (struct op){.kind = OP_LIST,
                                 .consistency = ask->keys.read.consistency,
                                 .list.limit = LIST_LIMIT_DEFAULT,
                                 .list.with_values = !ask->is_keys,
                                 .ns = ask->keys.read.ns,
                                 .list.prefix = prefix};
    *call->op = ask->keys.read;
    call->slot->kind = OP_LIST;
    return edge_call_steps(call, &ask->keys.flow, list_again);
}

void consul_list_reply(struct edge_answer *answer, const struct result *result)
{
    struct consul_ask *ask = consul_ask_of(answer->slot);
    struct buffer *text = &answer->slot->base.body;

    if (consul_has_failed(answer, result))
        return;
    if (ask->keys.is_full || (text->size > 0 && !buffer_append(text, "]\n", 2))) {
        edge_answer_problem(answer, result, PROBLEM_TOO_LARGE,
                            "a listing is limited to 8 MiB of JSON",
                            "use a longer prefix, or list with ?keys and read each key");
        return;
    }
    if (text->size == 0 && ask->is_keys && ask->keys.read.list.prefix.size == 0)
        consul_reply_text(answer, consul_list_index(ask), slice_text("[]\n"));
    else if (text->size == 0)
        consul_kv_missing(answer, consul_list_index(ask));
    else
        consul_reply_text(answer, consul_list_index(ask), slice_of(text->data, text->size));
}
