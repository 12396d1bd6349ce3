/* sim_rollback.c: the profile `rollback`. A strong and an eventual namespace pass through a few
 * known states. Under faults, a client then rolls them back and forth through random peers, so
 * rollbacks overlap, fail and are cut short by crashes. After the heal phase:
 *
 *   U10  a rollback gives exactly the state of its time, and a repetition changes nothing
 *   U11  no rollback has changed what a read of an earlier time returns */
#include <stdio.h>
#include <stdlib.h>

#include "redis_program.h"
#include "sim.h"

#define STATES 3u
#define VALUES 6u /* keys; a counter and a set follow */
#define COUNTER VALUES
#define SET (VALUES + 1)
#define ABSENT (-1)

static const char *const SPACES[] = {"undo-eventual", "undo-strong"};

struct undo {
    struct prng rng;
    uint64_t times[STATES];
    bool is_final;
    /* The request that the checks wait for, and its result. */
    ticket ticket;
    enum status status;
    int64_t number;
};

static unsigned undo_keys(unsigned space)
{
    return space == 0 ? SET + 1 : COUNTER + 1;
}

/* Returns the value of a key in a state: a digit, a sum or a number of members. */
static int64_t undo_model(unsigned key, unsigned state)
{
    if (key >= COUNTER)
        return state + 1;
    return key == 0 ? 0 : (key + state) % 3 == 0 ? ABSENT : (int64_t)state;
}

static void undo_reply(struct sim *sim, const struct sim_node *peer, ticket asked,
                       const struct result *result)
{
    struct undo *undo = sim->state;

    (void)peer;
    if (!undo || asked != undo->ticket)
        return;
    undo->ticket = 0;
    undo->status = result->status == STATUS_MISSING ? STATUS_OK : result->status;
    if (result->status != STATUS_OK)
        undo->number = ABSENT;
    else if (result->kind == OP_ROLLBACK)
        undo->number = (int64_t)result->jobs.items[0].done;
    else if (result->types == 1u << TYPE_VALUE && result->value_count > 0)
        undo->number = result->values[0].body.data[0] - '0';
    else
        undo->number = result->types == 1u << TYPE_SET ? result->element_count : result->number;
}

static void undo_send(struct sim *sim, const struct op *op, ticket id)
{
    struct undo *undo = sim->state;
    struct sim_node *peer = sim_awake_peer(sim, &undo->rng);

    if (peer)
        sim_step(sim, peer,
                 &(struct event){.kind = EVENT_REQUEST, .request = {.ticket = id, .op = *op}});
}

/* Runs a request while there are no faults, and returns the number in its result. */
static int64_t undo_do(struct sim *sim, const struct op *op)
{
    struct undo *undo = sim->state;
    instant end = sim->now + INSTANT_S(90);

    do {
        undo->status = STATUS_DEADLINE;
        undo_send(sim, op, undo->ticket = ++sim->tickets);
        while (undo->ticket != 0 && sim->now < end && !sim->failure[0])
            sim_run(sim, sim->now + INSTANT_MS(5));
        if (undo->status != STATUS_OK)
            sim_run(sim, sim->now + INSTANT_S(1));
    } while (undo->status != STATUS_OK && op->kind != OP_UPDATE && sim->now < end &&
             !sim->failure[0]);
    if (undo->status != STATUS_OK)
        sim_fail(sim, "U10: op %d fails with %s", (int)op->kind, status_text(undo->status));
    return undo->number;
}

static struct op undo_op(enum op_kind kind, unsigned space, unsigned key)
{
    static const char names[] = "abcdefgh";

    return (struct op){.kind = kind,
                       .timeout_ms = 10000,
                       .ns = slice_text(SPACES[space]),
                       .key = slice_of(names + key, key <= SET)};
}

static void undo_write(struct sim *sim, unsigned space, unsigned key, unsigned state)
{
    uint8_t member[] = {0, 2, TYPE_SET, (uint8_t)('0' + state), TYPE_VALUE, 0, 0, 0, 0};
    int64_t value = undo_model(key, state);
    struct op op = undo_op(key >= COUNTER    ? OP_UPDATE
                           : value == ABSENT ? OP_DELETE
                                             : OP_PUT,
                           space, key);

    op.consistency = space == 0 ? CONSISTENCY_ALL : CONSISTENCY_QUORUM;
    op.kv.update = key == COUNTER ? UPDATE_COUNTER : 0;
    op.kv.is_multi_row = key == SET;
    if (op.kind != OP_DELETE)
        op.kv.body = key == COUNTER ? slice_of("\0\0\0\0\0\0\0\1", 8)
                     : key == SET   ? slice_of(member, sizeof(member))
                                    : slice_of(&"012"[value], 1);
    (void)undo_do(sim, &op);
}

static struct op undo_rollback(const struct undo *undo, unsigned space, unsigned state)
{
    struct op op = undo_op(OP_ROLLBACK, space, SET + 1);

    op.at = undo->times[state];
    op.awaits_job = true;
    return op;
}

static void undo_act(struct sim *sim, const struct sim_event *event)
{
    struct undo *undo = sim->state;
    unsigned space = (unsigned)prng_below(&undo->rng, 2);
    struct op op = undo_rollback(undo, space, (unsigned)prng_below(&undo->rng, STATES));

    (void)event;
    if (undo->is_final)
        return;
    if (sim->are_clients_on)
        undo_send(sim, &op, ++sim->tickets);
    (void)sim_after(sim, prng_between(&undo->rng, 1000, INSTANT_MS(600)), SIM_PROFILE, SLICE_NONE);
}

static void undo_start(struct sim *sim)
{
    struct undo *undo = sim->state = calloc(1, sizeof(*undo));

    ensure(undo);
    prng_init(&undo->rng, sim->seed ^ 0x4011bac4ull);
    for (unsigned space = 0; space < 2; space++) {
        struct op op = undo_op(OP_SPACE_PUT, space, SET + 1);

        op.space = (struct op_space){.has_history = true, .history_ms = HISTORY_FOREVER_MS};
        if (space == 1)
            op.space.settings =
                (struct space_settings){.set = SPACE_CONFLICT, .conflict = CONFLICT_STRONG};
        (void)undo_do(sim, &op);
    }
    sim_run(sim, sim->now + INSTANT_S(12)); /* clocks are ahead after a start */
    for (unsigned state = 0; state < STATES; state++) {
        for (unsigned space = 0; space < 2; space++)
            for (unsigned key = 0; key < undo_keys(space); key++)
                undo_write(sim, space, key, state);
        sim_run(sim, sim->now + INSTANT_S(1));
        undo->times[state] = op_time_of(sim_wall_ms(sim, &sim->nodes[0]));
        sim_run(sim, sim->now + INSTANT_S(1));
    }
    (void)sim_after(sim, 1, SIM_PROFILE, SLICE_NONE);
}

static void undo_check(struct sim *sim, unsigned space, unsigned state, uint64_t at)
{
    for (unsigned key = 0; key < undo_keys(space); key++) {
        struct op op = undo_op(key == SET ? OP_COLLECTION : OP_GET, space, key);
        int64_t number;

        op.at = at;
        number = undo_do(sim, &op);
        if (number != undo_model(key, state))
            sim_fail(sim, "%s: key %u of %s is %lld in state %u", at ? "U11" : "U10", key,
                     SPACES[space], (long long)number, state);
    }
}

/* A Redis command in a `together` namespace gets its row later. A rollback must still see it, even
 * if an earlier listing has already waited for the rows of the same time. */
static void undo_check_recent_write(struct sim *sim)
{
    struct op list = undo_op(OP_LIST, 1, SET + 1), set = undo_op(OP_UPDATE, 1, SET + 1);
    struct op rollback = undo_rollback(sim->state, 1, 0);
    const struct slice words[] = {slice_text("SET"), slice_text("a"), slice_text("9")};
    buffer_auto text = {.max = 1024};

    ensure(program_put_head(
               &text, &(struct program_head){.deletes_max = UINT32_MAX, .trace_us = UINT32_MAX}) &&
           program_put_command(&text, PROGRAM_CALL, 0, words, 3));
    set.kv.update = UPDATE_PROGRAM;
    set.kv.is_multi_row = set.kv.returns_value = true;
    set.kv.body = buffer_slice(&text);
    (void)undo_do(sim, &rollback);
    sim_run(sim, sim->now + INSTANT_S(1));
    list.at = rollback.at = op_time_of(sim_wall_ms(sim, &sim->nodes[0]));
    sim_run(sim, sim->now + INSTANT_S(1));
    (void)undo_do(sim, &list);
    (void)undo_do(sim, &set);
    (void)undo_do(sim, &rollback);
    undo_check(sim, 1, 0, 0);
}

static void undo_final(struct sim *sim)
{
    struct undo *undo = sim->state;

    undo->is_final = true;
    sim_run(sim, sim->now + INSTANT_S(15)); /* the earlier jobs end */
    for (unsigned i = 0; i < 2 * STATES; i++) {
        unsigned space = i / STATES, state = (unsigned)((i + sim->seed) % STATES);
        struct op op = undo_rollback(undo, space, state);

        (void)undo_do(sim, &op);
        undo_check(sim, space, state, 0);
        if (undo_do(sim, &op) != 0)
            sim_fail(sim, "U10: a repeated rollback of %s changes keys", SPACES[space]);
        undo_check(sim, space, STATES - 1, undo->times[STATES - 1]);
    }
    if (sim->plan.is_together)
        undo_check_recent_write(sim);
}

static void undo_draw(uint64_t seed, struct sim_plan *plan)
{
    (void)seed;
    plan->has_rollbacks = plan->keeps_disks = plan->has_equal_clocks = true;
    plan->skew = plan->churn = plan->late = 0;
    plan->clients = 1;
    plan->safety_s = 15;
}

static void undo_close(struct sim *sim)
{
    free(sim->state);
    sim->state = NULL;
}

const struct sim_profile SIM_ROLLBACK = {.name = "rollback",
                                         .draw = undo_draw,
                                         .start = undo_start,
                                         .act = undo_act,
                                         .reply = undo_reply,
                                         .final = undo_final,
                                         .close = undo_close};
