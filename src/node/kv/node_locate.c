/* node_locate.c: a key of another cell. One of its members names the owners, and one of those runs
 * the operation; a page of rows and a restored row are put to them from here, under their layout.
 *
 *   the contact nearest to the key --- LOCATE --> LOCATED: owners ----+--> OP to one of them
 *     | it is of another cell, too, or silent                         |
 *     '-> FIND_NODE ..., which ends among those of the cell -- LOCATE-'
 *
 * What was found is remembered for a minute. An owner that is none any more declines, and then it
 * is looked for again. */
#include "node_request_impl.h"

#define LOCATE_US INSTANT_MS(500) /* then the one that was asked is silent */
#define FOUND_US INSTANT_S(60)
#define NEAR_MAX 3u   /* contacts looked at before a lookup begins */
#define OTHERS_MAX 8u /* contacts that are asked beside the lookup */

enum { LOOKUP_NONE, LOOKUP_RUNNING, LOOKUP_DONE }; /* task->locates */

/* --- what was found */

/* Tells whether this peer puts the question to the owners itself. */
static bool locate_is_direct(const struct node_task *task)
{
    return task->kind == TASK_ROW || task->op.kind == OP_SCAN || task->coord.is_written;
}

/* Goes to one of the owners, the best first, but not to one that was tried. */
static bool locate_forward(struct node *node, struct node_task *task,
                           const struct place_owners *owners)
{
    uint64_t ids[SET_MAX] = {0};
    uint8_t order[SET_MAX], count = 0;
    enum quorum_why why = task->away.tries == 0 ? QUORUM_FIRST : QUORUM_RETRY;

    for (uint8_t i = 0; i < owners->base_count; i++)
        if (!node_forward_was_tried(task, owners->peers[i].id8))
            ids[count++] = owners->peers[i].id8;
    if (count == 0 || !node_may_ask(node, why, !node_op_is_write(&task->op)))
        return false;
    node_balance_rank(node, task, ids, count, order);
    for (uint8_t i = 0; i < count; i++)
        if (node_forward_to(node, task, ids[order[i]], owners->base_count == 1))
            return true;
    return false;
}

/* --- asking */

/* A key hash of the same cell as the task's prefix, which may begin with a class (prefix.h). */
static struct node_id locate_target(const struct node *node, const struct node_task *task)
{
    uint32_t partition = place_partition(node->place, task->hash_prefix);

    return id_from_prefix(place_partition_hash(node->place, partition));
}

static bool locate_ask(struct node *node, struct node_task *task, const struct contact *contact)
{
    struct frame head = {.priority = 1, .request = task->id};
    struct message locate = {.kind = MESSAGE_LOCATE, .locate = {.hash = task->hash_prefix}};

    if (!node_overlay_remember(node, contact) ||
        !node_send(node, id_prefix(&contact->id), &head, &locate))
        return false;
    heap_set(&node->timers, &task->timer.in_timers,
             instant_min(node->now + LOCATE_US, task->deadline));
    return true;
}

/* Asks the contact nearest to the key, but none that was silent as an owner. */
static bool locate_ask_near(struct node *node, struct node_task *task)
{
    struct node_id target = locate_target(node, task);
    struct contact nearest[NEAR_MAX];
    unsigned count = kad_nearest(node->kad, &target, nearest, NEAR_MAX);

    for (unsigned i = 0; i < count; i++)
        if (!node_forward_was_tried(task, id_prefix(&nearest[i].id)) &&
            locate_ask(node, task, &nearest[i]))
            return true;
    return false;
}

static void locate_look(struct node *node, struct node_task *task)
{
    struct kad_request request = {.lookup = task->id << 1, .target = locate_target(node, task)};

    task->locates = LOOKUP_RUNNING;
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    if (kad_lookup(node->kad, node->now, &request) != STATUS_OK)
        node_task_pause(node, task); /* too many at once, or nobody is known yet */
}

static void locate_begin(struct node *node, struct node_task *task)
{
    struct node_found *found =
        node_owners_found(node, place_partition(node->place, task->hash_prefix));

    if (task->kind != TASK_CLIENT && !locate_is_direct(task)) {
        node_task_fail(node, task, STATUS_NOT_OWNER); /* it was forwarded once already */
        return;
    }
    if (found && task->pauses == 0 && !locate_is_direct(task) &&
        locate_forward(node, task, &found->owners))
        return;
    if (found)
        found->until = 0;
    node_task_go(task, STEP_LOCATE);
    task->locates = LOOKUP_NONE;
    if (!locate_ask_near(node, task))
        locate_look(node, task);
}

/* Gives the owners of a task's key. False: they are in another cell, and the task is on its way. */
bool node_locate_is_over(struct node *node, struct node_task *task, struct place_owners *owners)
{
    uint32_t partition = place_partition(node->place, task->hash_prefix);
    uint64_t layout;

    if (node_owners_known(node, partition, owners, &layout) &&
        (task->coord.is_written || node_key_is_in_cell(node, task->hash_prefix)))
        return true;
    locate_begin(node, task);
    return false;
}

/* Continues after a contact has not named the owners. */
static void locate_missed(struct node *node, struct node_task *task)
{
    if (task->locates == LOOKUP_DONE)
        node_task_pause(node, task);
    else if (task->locates == LOOKUP_NONE)
        locate_look(node, task);
}

/* The contact was silent. The lookup will wait for it too, so other contacts are asked meanwhile.
 */
void node_locate_again(struct node *node, struct node_task *task)
{
    struct node_id target = locate_target(node, task);
    struct contact others[OTHERS_MAX];
    unsigned count =
        task->locates == LOOKUP_NONE ? kad_nearest(node->kad, &target, others, OTHERS_MAX) : 0;

    ensure(task->step == STEP_LOCATE);
    for (unsigned i = 1; i < count; i++)
        (void)locate_ask(node, task, &others[i]);
    locate_missed(node, task);
}

void node_locate_found(struct node *node, struct node_task *task, const struct kad_output *done)
{
    if (task->step != STEP_LOCATE)
        return;
    task->locates = LOOKUP_DONE;
    for (unsigned i = 0; i < done->count; i++)
        if (locate_ask(node, task, &done->contacts[(i + task->pauses) % done->count]))
            return;
    node_task_pause(node, task);
}

/* --- messages */

static void locate_asked(struct node *node, uint64_t peer, uint64_t request, uint64_t hash)
{
    struct place_owners owners = {0};
    struct writer out = writer_local(SET_MAX * WIRE_CONTACT_SIZE_MAX);
    struct message located = {.kind = MESSAGE_LOCATED, .located = {.hash = hash}};
    uint32_t partition;

    if (!node->place || node->phase != NODE_OPEN)
        return;
    partition = place_partition(node->place, hash);
    owners = place_owners(node->place, partition);
    for (uint8_t i = 0; i < owners.count; i++) {
        const struct swim_view *view = swim_find(node->swim, owners.peers[i].id8);
        struct contact contact;

        if (!view)
            return; /* we do not know our own cell yet: somebody else does */
        contact = (struct contact){.id = view->id, .address = view->address};
        memcpy(contact.public_key, view->record->public_key, PUBLIC_KEY_SIZE);
        wire_contact_write(&out, &contact);
        located.located.target |= (uint32_t)owners.peers[i].is_target << i;
    }
    located.located.owners = writer_done(&out);
    located.located.base = owners.base_count;
    located.located.layout = place_layout(node->place);
    if (owners.count > 0)
        located.located.last = node_gather_last(node, partition);
    node_send_reply(node, peer, request, &located);
}

/* Reads what a member of the cell says. False: it is none, or makes no sense. */
static bool locate_read(struct node *node, const struct message_located *located,
                        struct node_found *found)
{
    struct reader in = reader_over(located->owners);
    struct place_owners *owners = &found->owners;

    *found = (struct node_found){.first = place_partition(node->place, located->hash),
                                 .last = located->last,
                                 .layout = located->layout,
                                 .until = node->now + FOUND_US};
    while (owners->count < SET_MAX && reader_left(&in) > 0) {
        struct contact owner;

        wire_contact_read(&in, &owner);
        if (in.is_bad || !node_overlay_remember(node, &owner))
            return false;
        owners->peers[owners->count].id8 = id_prefix(&owner.id);
        owners->peers[owners->count].is_base = owners->count < located->base;
        owners->peers[owners->count].is_target = located->target >> owners->count & 1;
        owners->base_count = (uint8_t)(owners->base_count + owners->peers[owners->count].is_base);
        owners->target_count =
            (uint8_t)(owners->target_count + owners->peers[owners->count].is_target);
        owners->count++;
    }
    return owners->base_count > 0 && found->last >= found->first &&
           found->last < place_partition_max(node->place);
}

static void locate_answered(struct node *node, uint64_t request,
                            const struct message_located *located)
{
    struct node_task *task = node_task_find(node, request);
    struct node_found found;

    if (!task || task->step != STEP_LOCATE || task->hash_prefix != located->hash)
        return;
    if (!locate_read(node, located, &found)) {
        locate_missed(node, task);
        return;
    }
    *node_owners_slot(node) = found;
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    if (locate_is_direct(task))
        node_task_begin(node, task);
    else if (!locate_forward(node, task, &found.owners))
        node_task_fail(node, task, task->away.tries > 0 ? STATUS_DEADLINE : STATUS_UNREACHABLE);
}

void node_locate_message(struct node *node, uint64_t peer, const struct frame *frame,
                         const struct message *message)
{
    if (message->kind == MESSAGE_LOCATE)
        locate_asked(node, peer, frame->request, message->locate.hash);
    else
        locate_answered(node, frame->request, &message->located);
}

/* Returns whether the owners of a task's rows are known, even if they are in another cell. If not,
 * they are looked up and the task starts again. */
bool node_rows_located(struct node *node, struct node_task *task)
{
    struct place_owners owners;
    uint64_t layout;

    if (node_owners_known(node, place_partition(node->place, task->hash_prefix), &owners, &layout))
        return true;
    locate_begin(node, task);
    return false;
}
