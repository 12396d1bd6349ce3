/* node_verify.c: a lookup that asks every owner which version it holds, so that a person can see
 * whether they agree. Rows wait in the task's object until all have answered or time is up. Of a
 * key in another cell one of its owners does this, and its answer is shown. */
#include "node_request_impl.h"
#include "hint/node_hint.h"

void node_query_owners(struct node *node, const struct op *op, struct result *result)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct slice row_key = node_row_key(node, op->ns, op->key, room);
    struct place_owners owners;
    struct result_owner *rows;

    result->lookup.partition = place_partition(node->place, node_key_prefix(node, op->ns, op->key));
    result->lookup.layout = place_layout(node->place);
    owners = place_owners(node->place, result->lookup.partition);
    rows = effects_alloc(node->fx, owners.count * sizeof(*rows) + 1);
    for (uint8_t i = 0; i < owners.count; i++) {
        uint64_t id8 = owners.peers[i].id8;
        const struct place_record *record = place_find(node->place, id8);
        int rank = id8 == node->self ? RANK_ALIVE : node_rank(node, id8);

        rows[i] = (struct result_owner){.id = record->id,
                                        .name = node_peer_name(node, id8),
                                        .rank = rank < 0 ? RANK_DEAD : (enum member_rank)rank,
                                        .is_base = owners.peers[i].is_base,
                                        .is_target = owners.peers[i].is_target,
                                        .hints = node_hint_is_kept(node, id8, row_key),
                                        .answer = STATUS_OK};
    }
    result->lookup.owners = rows;
    result->lookup.owner_count = owners.count;
}

static struct result_owner *verify_rows(const struct node_task *task, uint32_t *count)
{
    ensure(task->op.kind == OP_LOOKUP && task->object);
    *count = (uint32_t)(task->object->size / sizeof(struct result_owner));
    return (struct result_owner *)(void *)task->object->data;
}

/* Spells what another cell is told: layout u64 | n x (id 32 | size u8 | name | rank u8 | sets u8 |
 * answer u8 | etag u64 | hints u32). */
static struct slice verify_pack(struct node *node, const struct result *result)
{
    size_t size = 8 + result->lookup.owner_count * (NODE_ID_SIZE + NAME_SIZE_MAX + 16u);
    struct writer out = effects_writer(node->fx, size);

    write_u64(&out, result->lookup.layout);
    array_each (const struct result_owner, owner, result->lookup.owners,
                result->lookup.owner_count) {
        write_bytes(&out, owner->id.bytes, NODE_ID_SIZE);
        write_u8(&out, owner->name.size);
        write_bytes(&out, owner->name.text, owner->name.size);
        write_u8(&out, (uint8_t)owner->rank);
        write_u8(&out, (uint8_t)(owner->is_base | owner->is_target << 1));
        write_u8(&out, (uint8_t)owner->answer);
        write_u64(&out, owner->etag);
        write_u32(&out, owner->hints);
    }
    return writer_done(&out);
}

static bool verify_read(struct reader *in, struct result_owner *owner)
{
    uint8_t size, rank, sets;

    *owner = (struct result_owner){0};
    read_bytes(in, owner->id.bytes, NODE_ID_SIZE);
    size = read_u8(in);
    if (size > NAME_SIZE_MAX)
        return false;
    owner->name.size = size;
    read_bytes(in, owner->name.text, size);
    rank = read_u8(in);
    sets = read_u8(in);
    owner->rank = rank > RANK_LEFT ? RANK_DEAD : (enum member_rank)rank;
    owner->is_base = sets & 1;
    owner->is_target = sets >> 1 & 1;
    owner->answer = status_from_wire(read_u8(in));
    owner->etag = read_u64(in);
    owner->hints = read_u32(in);
    return !in->is_bad;
}

/* Shows what an owner in another cell said. */
void node_verify_show(struct node *node, const struct node_task *task, struct slice packed,
                      struct result *result)
{
    struct result_owner *owners = effects_alloc(node->fx, SET_MAX * sizeof(*owners));
    struct reader in = reader_over(packed);

    result->lookup.partition = place_partition(node->place, task->hash_prefix);
    result->lookup.layout = read_u64(&in);
    while (result->lookup.owner_count < SET_MAX && reader_left(&in) > 0 &&
           verify_read(&in, &owners[result->lookup.owner_count]))
        result->lookup.owner_count++;
    result->lookup.owners = owners;
}

/* Shows what came and ends the task. */
static void node_verify_finish(struct node *node, struct node_task *task)
{
    struct node_outcome outcome = {.status = STATUS_OK};
    struct result far = {.kind = OP_LOOKUP};
    struct result *result =
        task->kind == TASK_OP ? &far : node_reply_client(node, &task->op, task->ticket, &outcome);
    uint32_t count;

    node_query_owners(node, &task->op, result);
    (void)verify_rows(task, &count);
    if (result->lookup.owner_count == count)
        result->lookup.owners = (const struct result_owner *)(const void *)effects_copy(
                                    node->fx, blob_slice(task->object))
                                    .data;
    if (task->kind == TASK_OP) {
        outcome.object = verify_pack(node, result);
        node_finish(node, task, &outcome);
    } else {
        node_task_end(node, task);
    }
}

static void verify_ask(struct node *node, const struct node_task *task, uint64_t id8)
{
    struct frame head = {.priority = 1, .request = task->id};
    struct message get = {
        .kind = MESSAGE_GET_OBJ,
        .get_obj = {.layout = place_layout(node->place), .ns = task->op.ns, .key = task->op.key}};

    if (id8 == node->self)
        node_replica_asked(node, id8, &head, &get);
    else
        (void)node_send(node, id8, &head, &get); /* silence shows as DEADLINE */
}

static void node_lag_ask(struct node *node, const struct node_task *task, uint64_t to)
{
    SCRATCH uint8_t room[STORE_KEY_SIZE_MAX];
    struct frame head = {.priority = 1, .request = task->id};
    struct message ask = {.kind = MESSAGE_HINT_ASK};

    ask.hint_ask.row_key = node_row_key(node, task->op.ns, task->op.key, room);
    if (to == node->self)
        node_lag_asked(node, to, &head, &ask.hint_ask);
    else
        (void)node_send(node, to, &head, &ask);
}

void node_verify_begin(struct node *node, struct node_task *task)
{
    static const struct task_handlers handlers = {.expired = node_verify_finish};
    struct result asked = {.kind = OP_LOOKUP};
    struct result_owner *rows;
    uint64_t id = task->id;
    uint32_t count;

    node_query_owners(node, &task->op, &asked);
    node_task_go(task, STEP_LIST);
    task->object =
        blob_copy(slice_of(asked.lookup.owners, asked.lookup.owner_count * sizeof(*rows)));
    if (!task->object) {
        node_task_fail(node, task, STATUS_MEMORY);
        return;
    }
    rows = verify_rows(task, &count);
    for (uint32_t i = 0; i < count; i++) {
        rows[i].answer = task->op.kv.is_verify ? STATUS_DEADLINE : STATUS_OK;
        rows[i].hints = 0; /* this peer's own are told like those of others */
    }
    if (!task->op.kv.is_verify) {
        node_verify_finish(node, task);
        return;
    }
    task->handlers = &handlers;
    heap_set(&node->timers, &task->timer.in_timers, task->deadline);
    for (uint32_t i = 0; i < asked.lookup.owner_count; i++)
        node_lag_ask(node, task, id_prefix(&asked.lookup.owners[i].id));
    for (uint32_t i = 0; i < asked.lookup.owner_count && node_task_find(node, id); i++)
        verify_ask(node, task, id_prefix(&asked.lookup.owners[i].id));
}

/* One owner's copy. False: this is no lookup's answer. */
bool node_verify_answered(struct node *node, uint64_t request, const struct quorum_answer *answer)
{
    struct node_task *task = node_task_find(node, request);
    struct crdt_object *object = &node->object_b;
    struct result_owner *rows;
    uint32_t count, open = 0;
    uint16_t index;

    if (!task || task->op.kind != OP_LOOKUP || task->step != STEP_LIST)
        return false;
    rows = verify_rows(task, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (id_prefix(&rows[i].id) == answer->from && rows[i].answer == STATUS_DEADLINE) {
            rows[i].answer =
                answer->status == STATUS_NOT_MODIFIED ? STATUS_MISSING : answer->status;
            if (answer->status == STATUS_OK &&
                crdt_object_decode(answer->object, object) == STATUS_OK &&
                crdt_object_winner(object, &index))
                rows[i].etag = crdt_etag(object->values[index].actor, object->values[index].stamp);
        }
        open += rows[i].answer == STATUS_DEADLINE;
    }
    if (open == 0)
        node_verify_finish(node, task);
    return true;
}

void node_lag_asked(struct node *node, uint64_t peer, const struct frame *frame,
                    const struct message_hint_ask *ask)
{
    struct writer out = writer_local(HINT_OWNERS_MAX * 8);
    struct message kept = {.kind = MESSAGE_HINT_KEPT};

    node_hint_owners(node, ask->row_key, &out);
    kept.hint_kept.owners = writer_done(&out);
    if (peer == node->self)
        node_lag_answered(node, frame->request, &kept.hint_kept);
    else
        node_send_reply(node, peer, frame->request, &kept);
}

void node_lag_answered(struct node *node, uint64_t request, const struct message_hint_kept *kept)
{
    struct node_task *task = node_task_find(node, request);
    struct reader in = reader_over(kept->owners);
    struct result_owner *rows;
    uint32_t count;

    if (!task || task->op.kind != OP_LOOKUP || task->step != STEP_LIST || !task->object)
        return;
    rows = verify_rows(task, &count);
    while (reader_left(&in) > 0) {
        uint64_t id8 = read_u64(&in);

        for (uint32_t i = 0; i < count; i++)
            rows[i].hints += id_prefix(&rows[i].id) == id8;
    }
}
