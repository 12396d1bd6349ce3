/* LIST: every peer reads a page of its own keys, and the pages are merged by key like any copies
 * are. A peer that does not answer is no loss as long as every key still has R answers: with three
 * owners a key and R = 2 one silent peer may be missing, whichever it is. More may be missing if
 * they share no partition, as the peers of one zone do; the caller's `covers` decides that.
 *
 * A page that ends early says nothing about keys behind its last one, so the merged page ends at
 * the smallest last key of all that do:
 *
 *      page 1   a  c  d  f ...            (more)      last f
 *      page 2   a  b  c ...               (more)      last c   <- the merged page ends here
 *      page 3   b  d  e .                 (the end)
 *      merged   a  b  c                   (more)
 *
 * Only keys whose winner is a value that has not expired are listed. If a page had nothing but
 * tombstones, the next is requested at once, so the caller always gets a key to continue after, or
 * the end. With `may_end_dead`, that key is the page's last tombstone instead.
 *
 * Most peers pass over what their index knows to be gone: 60,000 expired keys cost no page. But an
 * owner that missed the last write lists what it replaced. So a key that fewer list than a read
 * would ask is in doubt, and those that passed over something are asked for it by name:
 *
 *      page 1   (a c passed)  d      page 2   (a c passed)  d      page 3   c  d
 *      c?       c: gone                       c: gone
 *      merged   d
 *
 * An owner may also list a value whose tombstone the others dropped while it was no owner. So all
 * peers report their GC epochs for the keys in doubt, and an outdated peer's page does not count.
 */
#include "ensure.h"
#include "quorum_room.h"

#define LIST_MORE 32u /* times as many rows are asked for after a page without a live one */
#define LIST_GRACE_MIN INSTANT_MS(20)
#define LIST_SILENCE_US INSTANT_S(10) /* after which the missing replies count as lost */

/* --- pages */

/* Checks what a peer sent: rows whole, keys ascending and of the prefix, heads that decode. */
static bool page_is_valid(struct quorum *quorum, const struct quorum_listing *listing,
                          struct slice items, struct slice *last)
{
    struct reader in = reader_over(items);
    struct slice prefix = slice_of(listing->prefix, listing->prefix_size);

    *last = SLICE_NONE;
    while (reader_left(&in) > 0) {
        struct slice key = read_slice(&in, read_u16(&in));
        struct slice head = read_slice(&in, read_u32(&in));

        if (in.is_bad || key.size == 0 || key.size > KEY_SIZE_MAX ||
            slice_compare(key, *last) <= 0 || !slice_has_prefix(key, prefix) ||
            crdt_object_decode_head(head, &quorum->a) != STATUS_OK)
            return false;
        *last = key;
    }
    return !in.is_bad;
}

static enum status page_keep(struct quorum *quorum, const struct quorum_listing *listing,
                             struct quorum_page *page, const struct quorum_answer *answer)
{
    struct slice last;

    if (!page_is_valid(quorum, listing, answer->items, &last) ||
        (last.size == 0 && !answer->is_last))
        return STATUS_BAD;
    return quorum_page_keep(quorum, page, answer, last);
}

/* Adds a peer's answer about the keys in doubt to its page. */
static enum status page_extend(struct quorum *quorum, const struct quorum_listing *listing,
                               struct quorum_page *page, const struct quorum_answer *answer)
{
    struct slice last;

    if (!page_is_valid(quorum, listing, answer->items, &last))
        return STATUS_BAD;
    blob_drop(&page->epochs);
    page->epochs = blob_copy(answer->epochs);
    return page->epochs ? quorum_page_add(quorum, page, answer->items) : STATUS_MEMORY;
}

/* --- asking */

static void list_send(struct quorum *quorum, const struct quorum_op *op, struct quorum_page *page)
{
    const struct quorum_listing *listing = op->listing;
    struct quorum_output output = {.kind = QUORUM_SEND_LIST, .id = op->id, .to = page->id8};

    page->state = PART_ASKED;
    output.deadline = op->deadline;
    output.ns = slice_of(op->ns, op->ns_size);
    output.prefix = slice_of(listing->prefix, listing->prefix_size);
    output.after = slice_of(listing->after, listing->after_size);
    output.limit = listing->is_checking ? LIST_LIMIT_MAX : listing->ask;
    if (listing->copies_min > 0 && listing->settled_min == 0 && listing->at == 0 &&
        !listing->is_checking)
        output.gone_ms = listing->wall_ms;
    if (listing->is_checking)
        output.keys = buffer_slice(&listing->doubts);
    quorum->config.emit(quorum->config.context, &output);
}

/* Sets the timer for the end of the grace period, or else for the longest silence. */
static void list_await(struct quorum *quorum, instant now, struct quorum_op *op)
{
    op->hedge = op->listing->grace_end > now ? op->listing->grace_end : now + LIST_SILENCE_US;
    quorum_timer_set(quorum, op);
}

static void bytes_keep(uint8_t *into, struct slice from)
{
    if (from.size > 0)
        memcpy(into, from.data, from.size);
}

static void list_fill(struct quorum_op *op, const struct quorum_list_request *request)
{
    struct quorum_listing *listing = op->listing;

    op->ns_size = (uint8_t)request->ns.size;
    bytes_keep(op->ns, request->ns);
    listing->prefix_size = (uint16_t)request->prefix.size;
    bytes_keep(listing->prefix, request->prefix);
    listing->after_size = (uint16_t)request->after.size;
    bytes_keep(listing->after, request->after);
    listing->limit = listing->ask = request->limit;
    listing->may_miss = request->may_miss;
    listing->covers = request->covers;
    listing->grace_end = 0;
    listing->copies_min = request->copies_min;
    listing->has_epochs = request->has_epochs;
    listing->settled_min = request->settled_min;
    buffer_init(&listing->doubts, LIST_DOUBTS_MAX);
    listing->at = request->at;
    listing->final_min = request->final_min;
    listing->wall_ms = request->wall_ms;
    listing->locks_until = request->locks_until;
    listing->is_locked = false;
    buffer_init(&listing->holders, SIZE_MAX);
    (void)buffer_append(&listing->holders, request->ignored.data, request->ignored.size);
    listing->ignored_size = listing->holders.size;
    listing->is_probe = request->is_probe;
    listing->is_lww = request->is_lww;
    listing->is_packed = request->is_packed;
    listing->may_end_dead = request->may_end_dead;
    if (request->may_miss >= request->peer_count) /* somebody must answer */
        listing->may_miss = (uint16_t)(request->peer_count - 1);
    listing->peer_count = request->peer_count;
    for (unsigned i = 0; i < request->peer_count; i++) {
        struct quorum_page *page = &listing->pages[i];

        *page = (struct quorum_page){.id8 = request->peers[i], .state = PART_IDLE, .is_head = true};
        if (!request->is_reachable[i]) {
            page->state = PART_REFUSED;
            page->status = STATUS_UNREACHABLE;
        }
    }
}

enum status quorum_list(struct quorum *quorum, instant now,
                        const struct quorum_list_request *request)
{
    unsigned unreachable = 0;
    struct quorum_op *op;

    ensure(request->peer_count > 0 && request->limit > 0);
    ensure(request->ns.size <= NS_SIZE_MAX && request->prefix.size <= KEY_SIZE_MAX &&
           request->after.size <= KEY_SIZE_MAX);
    if (request->peer_count > LIST_PEERS_MAX || request->limit > LIST_LIMIT_MAX)
        return STATUS_TOO_LARGE;
    for (unsigned i = 0; i < request->peer_count; i++)
        unreachable += !request->is_reachable[i];
    if (request->deadline <= now)
        return STATUS_DEADLINE;
    if (unreachable > request->may_miss)
        return STATUS_UNREACHABLE;
    if (pool_used(&quorum->listings) == LISTS_MAX)
        return STATUS_OVERLOAD;
    op = quorum_op_take(quorum, QUORUM_LIST, request->id, request->deadline);
    if (!op)
        return STATUS_OVERLOAD;
    op->listing = pool_take(&quorum->listings);
    list_fill(op, request);
    op->listing->began = now;
    list_await(quorum, now, op);
    for (unsigned i = 0; i < request->peer_count; i++)
        if (op->listing->pages[i].state == PART_IDLE)
            list_send(quorum, op, &op->listing->pages[i]);
    return STATUS_OK;
}

/* --- merging */

/* Makes an object what a client sees. Where there is no room to discard, siblings are shown. */
static void list_view(const struct quorum_listing *listing, struct crdt_object *object)
{
    if (listing->is_lww)
        (void)(crdt_object_newest(object) == STATUS_OK);
    (void)crdt_object_expire(object, listing->wall_ms);
}

/* Appends the row that was just merged. False: the page ends before it. */
static bool list_pack(struct quorum *quorum, struct slice key)
{
    uint8_t *room = NULL;
    struct writer out;
    size_t size;

    crdt_object_strip(&quorum->a);
    size = 6 + key.size + crdt_object_size(&quorum->a);
    if (quorum->packed.size == 0 || quorum->packed.size + size <= LIST_PACKED_MAX)
        room = buffer_reserve(&quorum->packed, size);
    if (!room)
        return false;
    out = writer_over(room, size);
    write_u16(&out, (uint16_t)key.size);
    write_slice(&out, key);
    write_u32(&out, (uint32_t)crdt_object_size(&quorum->a));
    if (crdt_object_encode(&quorum->a, &out) != STATUS_OK)
        ensure_unreachable(); /* there is room for exactly this */
    quorum->packed.size += out.size;
    return true;
}

/* Returns whether the copies of the next key leave open if it exists: they do not show an unlocked
 * version that a quorum has chosen. That includes a tombstone, because a replica that has not
 * answered may still have the value. */
static bool list_is_unsettled(struct quorum *quorum, const struct quorum_listing *listing,
                              struct slice key)
{
    struct slice decoded = SLICE_NONE;
    uint64_t latest = 0, revision = 0;
    unsigned copies = 0, same = 0;
    bool is_live = false, is_locked = false;

    array_each (const struct quorum_page, page, listing->pages, listing->peer_count) {
        if (!page->has_row || !slice_equal(page->key, key))
            continue;
        if (!slice_equal(page->object, decoded) &&
            crdt_object_decode_head(page->object, &quorum->b) != STATUS_OK)
            ensure_unreachable(); /* page_is_valid */
        decoded = page->object;
        copies++;
        is_live |= crdt_object_gone(&quorum->b) > listing->wall_ms;
        if (crdt_order_version(&quorum->b) >= latest) {
            same = crdt_order_revision(&quorum->b) == revision ? same : 0;
            latest = crdt_order_version(&quorum->b);
            revision = crdt_order_revision(&quorum->b);
            is_locked = crdt_order_is_locked(&quorum->b);
        }
        same += crdt_order_revision(&quorum->b) == revision;
    }
    return (is_live || revision != 0) && (is_locked || same < listing->settled_min ||
                                          (same < listing->copies_min && same < copies));
}

/* Returns whether the copies of the next key do not show what it was at the listing's time. */
static bool list_needs_past(struct quorum *quorum, const struct quorum_listing *listing,
                            struct slice key)
{
    struct slice first = SLICE_NONE;
    bool is_strong = false, is_apart = false;
    unsigned copies = 0;

    array_each (const struct quorum_page, page, listing->pages, listing->peer_count) {
        if (!page->has_row || !slice_equal(page->key, key))
            continue;
        if (crdt_object_decode_head(page->object, &quorum->b) != STATUS_OK)
            ensure_unreachable(); /* page_is_valid */
        if (crdt_object_time(&quorum->b) > listing->at || crdt_order_is_locked(&quorum->b))
            return true;
        is_strong |= crdt_order_version(&quorum->b) > 0;
        is_apart |= copies++ > 0 && !slice_equal(page->object, first);
        first = page->object;
    }
    return is_strong && (is_apart || listing->final_min == 0 || copies < listing->final_min);
}

static void list_note_holder(struct quorum_listing *listing, struct dot name)
{
    struct buffer *holders = &listing->holders;

    if (name.stamp == 0 || name.stamp >= listing->locks_until)
        return;
    for (size_t at = 0; at < holders->size; at += sizeof(name))
        if (memcmp(holders->data + at, &name, sizeof(name)) == 0)
            return;
    listing->is_locked = true; /* even without memory for the name */
    (void)buffer_append(holders, &name, sizeof(name));
}

/* Fills the items of one page of the answer. Returns how many; `is_truncated`: there may be more,
 * behind `reach`. */
static uint32_t list_merge(struct quorum *quorum, struct quorum_listing *listing,
                           bool *is_truncated, struct slice *reach)
{
    struct slice bound = SLICE_NONE, key;
    struct quorum_page *pages = listing->pages;
    struct quorum_asked asked = {.keys = reader_over(buffer_slice(&listing->doubts))};
    bool is_bounded = quorum_pages_bound(pages, listing->peer_count, &bound);
    uint32_t count = 0;

    buffer_clear(&quorum->packed, LIST_PACKED_MAX);
    quorum_pages_rewind(pages, listing->peer_count, slice_of(listing->after, listing->after_size));
    *is_truncated = is_bounded;
    *reach = slice_of(listing->after, listing->after_size);
    while (quorum_pages_first(pages, listing->peer_count, &key)) {
        struct quorum_item *item = &quorum->items[count];
        bool is_doubtful = quorum_doubt_is_rare(listing, key),
             is_mixed = quorum_doubt_is_mixed(listing, key);
        bool was_asked = listing->is_checked && quorum_doubt_was_asked(listing, &asked, key);
        uint16_t winner;
        bool is_unsettled, is_live;

        if (is_bounded && slice_compare(key, bound) > 0)
            break;
        if (count == listing->limit) {
            *is_truncated = true;
            break;
        }
        if (was_asked && listing->has_epochs &&
            (listing->outdated = quorum_pages_outdated(quorum, pages, listing->peer_count, key)))
            return 0;
        /* A page of tombstones returns its last key, so that no request has to cross them all. */
        is_unsettled =
            listing->settled_min > 0 && ((count == 0 && is_bounded && slice_equal(key, bound)) ||
                                         list_is_unsettled(quorum, listing, key));
        is_unsettled |= listing->at != 0 && list_needs_past(quorum, listing, key);
        /* Heads that cannot be merged would be two contents under one dot; one of them stands. */
        (void)quorum_pages_merge(quorum, pages, listing->peer_count, key);
        is_doubtful |= is_mixed && quorum->a.value_count > 1;
        list_note_holder(listing, crdt_order_locked(&quorum->a));
        list_view(listing, &quorum->a);
        is_live = crdt_object_winner(&quorum->a, &winner) &&
                  quorum->a.values[winner].kind != CRDT_TOMBSTONE;
        if (!is_live && !is_unsettled) {
            *reach = key;
            continue;
        }
        if ((is_doubtful && !was_asked && !quorum_doubt_add(listing, key)) ||
            (listing->is_packed && !list_pack(quorum, key))) {
            *is_truncated = true;
            return count;
        }
        item->key = key;
        item->siblings = crdt_object_live_count(&quorum->a);
        item->winner =
            is_live ? quorum->a.values[winner] : (struct crdt_value){.kind = CRDT_TOMBSTONE};
        item->next_expiry_ms = crdt_object_next_expiry(&quorum->a, listing->wall_ms);
        item->is_unsettled = is_unsettled;
        count++;
    }
    if (is_bounded)
        *reach = bound;
    if (is_bounded && count == 0 && listing->may_end_dead)
        quorum->items[count++] = (struct quorum_item){
            .key = bound, .winner.kind = CRDT_TOMBSTONE, .next_expiry_ms = UINT64_MAX};
    return count;
}

/* Forgets which keys were in doubt: pages have changed. */
static void list_uncheck(struct quorum_listing *listing)
{
    listing->is_checked = false;
    listing->outdated = NULL;
    buffer_clear(&listing->doubts, LIST_DOUBTS_MAX);
}

/* --- ending */

static uint16_t list_count_parts(const struct quorum_listing *listing, enum quorum_state state)
{
    uint16_t count = 0;

    for (unsigned i = 0; i < listing->peer_count; i++)
        count = (uint16_t)(count + (listing->pages[i].state == state));
    return count;
}

/* Names the peers that failed, as far as there is room. */
static uint8_t list_roles(const struct quorum_listing *listing, struct quorum_role roles[SET_MAX])
{
    uint8_t count = 0;

    for (unsigned i = 0; i < listing->peer_count && count < SET_MAX; i++) {
        const struct quorum_page *page = &listing->pages[i];

        if (page->state == PART_ANSWERED)
            continue;
        roles[count].id8 = page->id8;
        roles[count].is_answered = false;
        roles[count].status = page->state == PART_ASKED ? STATUS_DEADLINE : page->status;
        count++;
    }
    return count;
}

static void list_finish(struct quorum *quorum, struct quorum_op *op, struct quorum_output *output)
{
    struct quorum_role roles[SET_MAX];
    const struct quorum_listing *listing = op->listing;

    quorum_op_unlink(quorum, op);
    output->kind = QUORUM_DONE;
    output->id = op->id;
    output->ns = slice_of(op->ns, op->ns_size);
    output->acks = (uint8_t)list_count_parts(listing, PART_ANSWERED);
    output->required = (uint8_t)(listing->peer_count - listing->may_miss);
    output->total = (uint8_t)listing->peer_count;
    if (output->status != STATUS_OK)
        output->role_count = list_roles(listing, roles);
    output->roles = roles;
    output->items = quorum->items;
    if (listing->is_packed && output->status == STATUS_OK)
        output->object = buffer_slice(&quorum->packed);
    quorum->config.emit(quorum->config.context, output);
    quorum_op_free(quorum, op);
}

static void list_conflict(struct quorum *quorum, struct quorum_op *op)
{
    const struct quorum_listing *listing = op->listing;
    struct reader in = reader_over(buffer_slice(&listing->holders));
    struct quorum_output output = {.status = STATUS_CONFLICT};

    (void)read_slice(&in, listing->ignored_size);
    output.object = read_slice(&in, reader_left(&in));
    list_finish(quorum, op, &output);
}

/* Everything up to `reach` was tombstones: ask those who answered for what is behind it, and for
 * more of it, since where many keys ended others did too. Who has not answered yet still may: rows
 * before `after` are skipped. */
static void list_again(struct quorum *quorum, struct quorum_op *op, struct slice reach)
{
    struct quorum_listing *listing = op->listing;

    ensure(reach.size <= KEY_SIZE_MAX);
    listing->ask =
        listing->ask < LIST_LIMIT_MAX / LIST_MORE ? listing->ask * LIST_MORE : LIST_LIMIT_MAX;
    listing->after_size = (uint16_t)reach.size;
    if (reach.size > 0)
        memmove(listing->after, reach.data, reach.size);
    quorum_pages_drop(quorum, listing->pages, listing->peer_count);
    list_uncheck(listing);
    for (unsigned i = 0; i < listing->peer_count; i++)
        if (listing->pages[i].state == PART_ANSWERED || listing->pages[i].state == PART_IDLE)
            list_send(quorum, op, &listing->pages[i]);
}

/* Asks the peers about the keys that are in doubt. */
static void list_check(struct quorum *quorum, struct quorum_op *op)
{
    struct quorum_listing *listing = op->listing;

    listing->is_checking = true;
    for (unsigned i = 0; i < listing->peer_count; i++)
        if (listing->pages[i].bytes && (listing->pages[i].has_passed || listing->has_epochs))
            list_send(quorum, op, &listing->pages[i]);
}

/* Tells whether some have yet to say what they know of keys in doubt. */
static bool list_is_checking(struct quorum_listing *listing)
{
    for (unsigned i = 0; i < listing->peer_count && listing->is_checking; i++)
        if (listing->pages[i].state == PART_ASKED && listing->pages[i].bytes)
            return true;
    listing->is_checked |= listing->is_checking;
    listing->is_checking = false;
    return false;
}

/* One of them failed, and the rest is not enough: whoever came too late before is asked again. */
static void list_recall(struct quorum *quorum, struct quorum_op *op)
{
    for (unsigned i = 0; i < op->listing->peer_count; i++)
        if (op->listing->pages[i].state == PART_IDLE) {
            list_uncheck(op->listing);
            list_send(quorum, op, &op->listing->pages[i]);
        }
}

static enum status list_failure(const struct quorum_listing *listing)
{
    for (unsigned i = 0; i < listing->peer_count; i++)
        if (listing->pages[i].status == STATUS_LAYOUT)
            return STATUS_LAYOUT;
    for (unsigned i = 0; i < listing->peer_count; i++)
        if (listing->pages[i].status == STATUS_NO_SPACE)
            return STATUS_NO_SPACE;
    return STATUS_UNREACHABLE;
}

/* Returns whether the peers in these states (1 << state) give every key R answers. */
static bool list_suffices(const struct quorum *quorum, const struct quorum_op *op, unsigned states)
{
    const struct quorum_listing *listing = op->listing;
    uint64_t peers[LIST_PEERS_MAX];
    unsigned count = 0;

    for (unsigned i = 0; i < listing->peer_count; i++)
        if (states >> listing->pages[i].state & 1)
            peers[count++] = listing->pages[i].id8;
    return count + listing->may_miss >= listing->peer_count ||
           (count > 0 && listing->covers &&
            listing->covers(quorum->config.context, op->id, peers, count));
}

/* Returns whether the answers are merged now. A watch cannot resume from a listing that misses more
 * than `may_miss` peers, so stragglers first get as much time again as the others took. */
static bool list_is_complete(struct quorum *quorum, instant now, struct quorum_op *op)
{
    struct quorum_listing *listing = op->listing;
    uint64_t grace = now - listing->began > LIST_GRACE_MIN ? now - listing->began : LIST_GRACE_MIN;

    if (list_count_parts(listing, PART_ANSWERED) + listing->may_miss >= listing->peer_count)
        return true;
    if (!list_suffices(quorum, op, 1u << PART_ANSWERED))
        return false;
    if (listing->grace_end == 0 && now < op->deadline) {
        listing->grace_end = now + instant_min(grace, (op->deadline - now) / 4);
        list_await(quorum, now, op);
    }
    return now >= listing->grace_end || list_count_parts(listing, PART_ASKED) == 0;
}

static void list_page_end(struct quorum *quorum, instant now, struct quorum_op *op,
                          struct quorum_page *page);

/* Continues without the page that may hold a deleted value. */
static void list_discard(struct quorum *quorum, instant now, struct quorum_op *op)
{
    struct quorum_page *page = op->listing->outdated;

    page->status = STATUS_LAYOUT;
    list_uncheck(op->listing);
    list_page_end(quorum, now, op, page);
}

static void list_judge(struct quorum *quorum, instant now, struct quorum_op *op)
{
    struct quorum_listing *listing = op->listing;
    struct quorum_output output = {.status = STATUS_OK};
    struct slice reach;

    list_await(quorum, now, op);
    if (list_is_checking(listing))
        return;
    if (list_is_complete(quorum, now, op)) {
        output.item_count = list_merge(quorum, listing, &output.is_truncated, &reach);
        if (listing->outdated)
            list_discard(quorum, now, op);
        else if (listing->is_locked)
            list_conflict(quorum, op);
        else if (listing->doubts.size > 0 && !listing->is_checked)
            list_check(quorum, op);
        else if (output.item_count == 0 && output.is_truncated)
            list_again(quorum, op, reach);
        else
            list_finish(quorum, op, &output);
        return;
    }
    list_recall(quorum, op);
    if (!list_suffices(quorum, op, 1u << PART_ANSWERED | 1u << PART_ASKED)) {
        output.status = list_failure(listing);
        list_finish(quorum, op, &output);
    }
}

static struct quorum_page *list_page_find(struct quorum_op *op, uint64_t id8)
{
    for (unsigned i = 0; i < op->listing->peer_count; i++)
        if (op->listing->pages[i].id8 == id8 && op->listing->pages[i].state == PART_ASKED)
            return &op->listing->pages[i];
    return NULL;
}

/* A peer has answered or will not; then nothing it said before counts. */
static void list_page_end(struct quorum *quorum, instant now, struct quorum_op *op,
                          struct quorum_page *page)
{
    page->state = page->status == STATUS_OK ? PART_ANSWERED : PART_FAILED;
    if (page->state == PART_FAILED)
        quorum_pages_drop(quorum, page, 1);
    list_judge(quorum, now, op);
}

void quorum_rows(struct quorum *quorum, instant now, uint64_t id,
                 const struct quorum_answer *answer)
{
    struct quorum_op *op = quorum_op_find(quorum, QUORUM_LIST, id);
    struct quorum_page *page = op ? list_page_find(op, answer->from) : NULL;
    const struct quorum_answer empty = {.from = answer->from, .is_last = true};
    struct slice after, last;

    if (!page)
        return;
    if (op->listing->is_probe && answer->status == STATUS_RECOVERING)
        answer = &empty;
    after = slice_of(op->listing->after, op->listing->after_size);
    page->status = answer->status;
    if (op->listing->is_checking && !page->bytes) {
        page->state = PART_IDLE; /* its page would be in doubt again; the others are enough */
        return;
    }
    if (answer->status == STATUS_OK && !answer->is_last && after.size > 0 &&
        page_is_valid(quorum, op->listing, answer->items, &last) && last.size > 0 &&
        slice_compare(last, after) <= 0) {
        /* A late page of an earlier round: the others are further on. */
        list_send(quorum, op, page);
        return;
    }
    if (answer->status == STATUS_OK && !page->bytes) {
        list_uncheck(op->listing); /* this peer was not asked about the keys in doubt */
        page->status = page_keep(quorum, op->listing, page, answer);
    } else if (answer->status == STATUS_OK) {
        page->status = page_extend(quorum, op->listing, page, answer);
    }
    list_page_end(quorum, now, op, page);
}

void quorum_list_lost(struct quorum *quorum, instant now, struct quorum_op *op, uint64_t id8)
{
    struct quorum_page *page = list_page_find(op, id8);

    if (!page)
        return;
    page->status = STATUS_CLOSED;
    list_page_end(quorum, now, op, page);
}

void quorum_list_expire(struct quorum *quorum, instant now, struct quorum_op *op)
{
    if (instant_is_due(op->deadline, now) || op->hedge != op->listing->grace_end)
        list_finish(quorum, op, &(struct quorum_output){.status = STATUS_DEADLINE});
    else
        list_judge(quorum, now, op);
}
