/* GET: ask as many owners as are needed, the best first, and merge what they hold
 * (docs/internals/requests.md#digests; Dynamo, DeCandia et al. 2007, section 4.5). Questions carry
 * the digest of the local copy, and an owner with the same state answers with a word, so the usual
 * read moves no value at all.
 *
 *   local copy --digest--> owners --NOT_MODIFIED-----------------> R reached: DONE
 *                             |----object----> merge, R reached: DONE, then repair who is stale
 *                             '----error or silence--> ask the next in order
 *
 * An owner that is slow costs a hedge: one more question. A copy that must not vote (in recovery)
 * still lends what it has: merging cannot make an answer wrong, counting could.
 *
 * A session may want dots the answer must know. Then counting is not enough: whoever has not been
 * asked is asked, until the dots are there. If every owner has answered and none knows them they
 * were collected, for nothing else makes all owners forget, and what was merged is the answer. */
#include "ensure.h"
#include "quorum_room.h"

static bool digest_equal(const struct hash16 *a, const struct hash16 *b)
{
    return memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0;
}

/* Returns whether a strong row holds nothing but a promise (crdt_order_promise). */
static bool get_is_blank(const struct crdt_object *object)
{
    return crdt_order_version(object) <= 1 && crdt_object_is_dead(object, 0);
}

/* --- asking */

void quorum_get_send(struct quorum *quorum, instant now, struct quorum_op *op,
                     struct quorum_part *part)
{
    struct quorum_output output = {.kind = QUORUM_SEND_GET, .id = op->id};

    part->state = PART_ASKED;
    part->asked = now;
    output.to = part->owner.id8;
    output.deadline = op->deadline;
    output.layout = op->layout;
    output.ns = slice_of(op->ns, op->ns_size);
    output.key = slice_of(op->key, op->key_size);
    output.digest = op->local_digest;
    output.ballot = op->ballot;
    quorum->config.emit(quorum->config.context, &output);
}

/* --- ending */

static void get_tell(struct quorum *quorum, instant now, const struct quorum_part *part,
                     enum quorum_end end)
{
    if (quorum->config.ended)
        quorum->config.ended(quorum->config.context, part->owner.id8, end,
                             now > part->asked ? now - part->asked : 0);
}

/* An owner has answered, or will not. */
static void get_part_end(struct quorum *quorum, instant now, struct quorum_part *part,
                         enum status status)
{
    bool is_failed = status == STATUS_CLOSED || status == STATUS_OVERLOAD;

    get_tell(quorum, now, part, is_failed ? QUORUM_FAILED : QUORUM_ANSWERED);
    quorum_part_end(part, now, status);
}

void quorum_get_leave(struct quorum *quorum, instant now, const struct quorum_op *op,
                      enum quorum_end end)
{
    for (unsigned i = 0; i < op->part_count; i++)
        if (op->parts[i].state == PART_ASKED)
            get_tell(quorum, now, &op->parts[i], end);
}

static void get_repair(struct quorum *quorum, const struct quorum_op *op)
{
    struct quorum_output output = {.deadline = op->deadline, .layout = op->layout, .gc = op->gc};

    output.ns = slice_of(op->ns, op->ns_size);
    output.key = slice_of(op->key, op->key_size);
    output.object = blob_slice(op->merged);
    array_each (const struct quorum_part, part, op->parts, op->part_count) {
        if (part->owner.is_self) {
            if (digest_equal(&op->local_digest, &op->merged_digest))
                continue;
            output.kind = QUORUM_REPAIR_LOCAL;
            output.id = op->id;
        } else {
            if (part->state != PART_ANSWERED || digest_equal(&part->digest, &op->merged_digest))
                continue;
            output.kind = QUORUM_SEND_PUT;
            output.id = 0;
        }
        output.to = part->owner.id8;
        quorum->config.emit(quorum->config.context, &output);
    }
}

static void get_finish(struct quorum *quorum, instant now, struct quorum_op *op, enum status status)
{
    quorum_get_leave(quorum, now, op, status == STATUS_DEADLINE ? QUORUM_FAILED : QUORUM_NEEDLESS);
    quorum_op_unlink(quorum, op);
    quorum_op_tell(quorum, op, status, OUTCOME_NONE);
    if (status == STATUS_OK && !op->is_ordered)
        get_repair(quorum, op);
    quorum_op_free(quorum, op);
}

bool quorum_get_is_settled(const struct quorum_op *op)
{
    uint8_t base = 0, target = 0;

    array_each (const struct quorum_part, part, op->parts, op->part_count) {
        if (part->state != PART_ANSWERED || !digest_equal(&part->digest, &op->merged_digest))
            continue;
        base = (uint8_t)(base + part->owner.is_base);
        target = (uint8_t)(target + part->owner.is_target);
    }
    return base >= quorum_required(CONSISTENCY_QUORUM, op->base_count) &&
           target >= quorum_required(CONSISTENCY_QUORUM, op->target_count);
}

/* Counting is done and what a session wants is missing: asks whoever is left. */
static void get_search(struct quorum *quorum, instant now, struct quorum_op *op)
{
    bool is_open = false, is_everybody = true;

    op->search = QUORUM_SEARCHED;
    for (unsigned i = 0; i < op->part_count; i++) {
        if (op->parts[i].state == PART_IDLE)
            quorum_get_send(quorum, now, op, &op->parts[i]);
        is_open |= op->parts[i].state == PART_ASKED;
        is_everybody &= op->parts[i].state == PART_ANSWERED;
    }
    if (is_everybody)
        op->search = QUORUM_NOWHERE;
    if (is_everybody)
        get_finish(quorum, now, op, STATUS_OK);
    else if (!is_open)
        get_finish(quorum, now, op, STATUS_SESSION_BEHIND);
}

/* An owner with an outdated GC epoch may have purged the tombstone that it accepted for the value
 * in `merged`, under release 0.1.0. If it shows no version, its promise must not count.
 * Nor must that of an owner with a newer epoch and no version. It would reject the value, which may
 * be a deleted one, while outdated owners would store it as a new version that outlives a purge. */
static void get_discount_blank(struct quorum *quorum, struct quorum_op *op)
{
    array_each (struct quorum_part, part, op->parts, op->part_count) {
        if (part->state != PART_ANSWERED || !part->is_blank || part->gc == op->gc)
            continue;
        if (crdt_object_decode(blob_slice(op->merged), &quorum->a) != STATUS_OK)
            ensure_unreachable();
        if (crdt_object_is_dead(&quorum->a, 0) && !crdt_order_is_locked(&quorum->a))
            return;
        part->state = PART_FAILED;
        part->status = STATUS_LAYOUT;
    }
}

static void get_judge(struct quorum *quorum, instant now, struct quorum_op *op)
{
    if (op->ballot)
        get_discount_blank(quorum, op);
    if (quorum_op_suffices(op, 1u << PART_ANSWERED)) {
        if (op->is_covered)
            get_finish(quorum, now, op, STATUS_OK);
        else
            get_search(quorum, now, op);
        return;
    }
    quorum_ask(quorum, now, op);
    if (!quorum_op_suffices(op, 1u << PART_ANSWERED | 1u << PART_ASKED))
        get_finish(quorum, now, op, quorum_op_failure(op));
}

/* --- beginning */

/* Looks whether what was merged knows what is wanted. */
static void get_cover(struct quorum_op *op, const struct crdt_object *merged)
{
    struct slice wanted = blob_slice(op->wanted);
    struct dot dots[SESSION_ENTRIES_MAX];

    if (wanted.size > 0)
        memcpy(dots, wanted.data, wanted.size);
    op->is_covered = crdt_object_covers(merged, dots, (unsigned)(wanted.size / sizeof(struct dot)));
}

/* Reads the local copy. One that does not decode neither votes nor lends; the digest of nothing
 * then makes the others send theirs, and the repair mends ours. */
static enum status get_local(struct quorum *quorum, struct quorum_op *op,
                             const struct quorum_request *request)
{
    bool is_counted = request->is_local_counted;

    ensure(request->wanted_count <= SESSION_ENTRIES_MAX);
    if (request->wanted_count > 0) {
        op->wanted = blob_copy(
            slice_of((const uint8_t *)request->wanted, request->wanted_count * sizeof(struct dot)));
        if (!op->wanted)
            return STATUS_MEMORY;
    }
    if (crdt_object_decode(request->object, &quorum->a) != STATUS_OK) {
        is_counted = false;
    } else if (request->object.size > 0) {
        op->merged = blob_copy(request->object);
        if (!op->merged)
            return STATUS_MEMORY;
    }
    op->local_digest = op->merged_digest = crdt_object_digest(&quorum->a);
    get_cover(op, &quorum->a);
    array_each (struct quorum_part, part, op->parts, op->part_count) {
        if (!part->owner.is_self)
            continue;
        part->digest = op->local_digest;
        part->gc = request->gc;
        part->is_blank = op->ballot && get_is_blank(&quorum->a);
        part->state = is_counted ? PART_ANSWERED : PART_FAILED;
        part->status = is_counted ? STATUS_OK : STATUS_RECOVERING;
    }
    return STATUS_OK;
}

enum status quorum_get(struct quorum *quorum, instant now, const struct quorum_request *request)
{
    struct quorum_op *op;
    enum status status;

    if (request->deadline <= now)
        return STATUS_DEADLINE;
    if (!quorum_request_is_possible(request, request->is_local_counted))
        return STATUS_UNREACHABLE;
    op = quorum_op_take(quorum, QUORUM_GET, request->id, request->deadline);
    if (!op)
        return STATUS_OVERLOAD;
    quorum_op_fill(op, request);
    op->gc = request->gc;
    op->newest_gc = request->is_local_counted || request->object.size > 0 ? request->gc : 0;
    op->is_ordered = request->is_ordered;
    op->ballot = request->ballot;
    status = get_local(quorum, op, request);
    if (status != STATUS_OK) {
        quorum_op_unlink(quorum, op);
        quorum_op_free(quorum, op);
        return status;
    }
    get_judge(quorum, now, op);
    return STATUS_OK;
}

/* --- answers */

/* Joins one owner's state into what is read so far. OK; BAD, CORRUPT, TOO_LARGE, MEMORY: its answer
 * cannot be used, and nothing changed. The owner's state is left in quorum->b. */
static enum status get_merge(struct quorum *quorum, struct quorum_op *op, struct slice bytes,
                             struct hash16 *digest)
{
    enum status status = crdt_object_decode(bytes, &quorum->b);
    struct blob *merged;
    struct writer out;

    if (status != STATUS_OK)
        return status;
    *digest = crdt_object_digest(&quorum->b);
    if (digest_equal(digest, &op->merged_digest))
        return STATUS_OK;
    status = crdt_object_decode(blob_slice(op->merged), &quorum->a);
    ensure(status == STATUS_OK);
    status = crdt_object_merge(&quorum->a, &quorum->b);
    if (status != STATUS_OK)
        return status;
    merged = blob_new(crdt_object_size(&quorum->a));
    if (!merged)
        return STATUS_MEMORY;
    out = writer_over(merged->data, merged->size);
    status = crdt_object_encode(&quorum->a, &out);
    ensure(status == STATUS_OK);
    blob_drop(&op->merged);
    op->merged = merged;
    op->merged_digest = crdt_object_digest(&quorum->a);
    get_cover(op, &quorum->a);
    return STATUS_OK;
}

/* Returns the GC epoch of `merged` after a copy has been merged into it. In general that is the
 * older of the two epochs. A proposer writes only what it has merged, so if the result equals one
 * of the two inputs, that input's epoch applies. Otherwise one owner that cannot adopt the current
 * epoch would fail every Paxos round (docs/internals/deletion.md#gc-epochs). */
static uint32_t get_epoch(const struct quorum_op *op, const struct hash16 *before,
                          const struct hash16 *copy, uint32_t copy_gc)
{
    const struct hash16 *newer = copy_gc > op->gc ? copy : before;

    if (op->ballot && digest_equal(newer, &op->merged_digest))
        return copy_gc > op->gc ? copy_gc : op->gc;
    return copy_gc < op->gc ? copy_gc : op->gc;
}

/* Returns whether an answer and the copies merged so far have different GC epochs, and the older
 * side holds something that the newer one does not know. That may be a deleted value. */
static bool get_is_apart(struct quorum *quorum, const struct quorum_op *op,
                         const struct quorum_answer *answer)
{
    bool is_newer = answer->gc > op->newest_gc;

    if (answer->gc == op->newest_gc || op->is_ordered || op->ballot)
        return false;
    if (answer->status == STATUS_NOT_MODIFIED)
        return is_newer && !digest_equal(&op->local_digest, &op->merged_digest);
    if (crdt_object_decode(blob_slice(op->merged), &quorum->a) != STATUS_OK ||
        crdt_object_decode(answer->object, &quorum->b) != STATUS_OK)
        return false; /* get_merge reports it */
    return is_newer ? !crdt_object_dominates(&quorum->b, &quorum->a)
                    : !crdt_object_dominates(&quorum->a, &quorum->b);
}

void quorum_get_answer(struct quorum *quorum, instant now, uint64_t id,
                       const struct quorum_answer *answer)
{
    struct quorum_op *op = quorum_op_find(quorum, QUORUM_GET, id);
    struct quorum_part *part = op ? quorum_part_find(op, answer->from) : NULL;
    enum status status = answer->status;
    struct hash16 digest = {{0}};

    if (!part)
        return;
    if ((status == STATUS_OK || status == STATUS_NOT_MODIFIED || status == STATUS_MISSING) &&
        get_is_apart(quorum, op, answer))
        status = STATUS_LAYOUT;
    if (status == STATUS_OK) {
        struct hash16 before = op->merged_digest;

        status = get_merge(quorum, op, answer->object, &digest);
        op->gc = get_epoch(op, &before, &digest, answer->gc);
        part->gc = answer->gc;
        part->is_blank = op->ballot && status == STATUS_OK && get_is_blank(&quorum->b);
    } else if (status == STATUS_NOT_MODIFIED) {
        digest = op->local_digest;
        status = STATUS_OK;
    } else if (status == STATUS_MISSING) {
        status = STATUS_OK;
    }
    if (status == STATUS_OK && answer->gc > op->newest_gc)
        op->newest_gc = answer->gc;
    part->digest = digest;
    get_part_end(quorum, now, part, status);
    get_judge(quorum, now, op);
}

void quorum_get_lost(struct quorum *quorum, instant now, struct quorum_op *op, uint64_t id8)
{
    struct quorum_part *part = quorum_part_find(op, id8);

    if (!part)
        return;
    get_part_end(quorum, now, part, STATUS_CLOSED);
    get_judge(quorum, now, op);
}

void quorum_get_expire(struct quorum *quorum, instant now, struct quorum_op *op)
{
    if (instant_is_due(op->deadline, now)) {
        bool is_counted = quorum_op_suffices(op, 1u << PART_ANSWERED);

        get_finish(quorum, now, op, is_counted ? STATUS_SESSION_BEHIND : STATUS_DEADLINE);
        return;
    }
    if (!quorum_ask_slow(quorum, now, op))
        get_finish(quorum, now, op, STATUS_LAYOUT);
}
