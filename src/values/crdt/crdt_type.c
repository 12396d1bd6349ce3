/* crdt_type.c: CRDT types as readings of the set of values that every row is
 * (docs/internals/types.md#one-merge-function).
 *
 * The idea: a dotted version vector set already is a CRDT whose merge we have proved. A type only
 * chooses which of the values it sees a write replaces, and how the values that are left are read:
 *
 *   type         a write replaces                       what is read
 *   counter      this actor's own totals, tombstones    sum of all totals
 *   flag         all it sees, or the context            true if any live value says so
 *   register     all that is there                      the newest
 *   mvregister   all it sees, or the context            all of them
 *   hll          all that is there, joined into it      the maximum of all
 *   head, element   all that is there                   there is a live one
 *   removal      all it sees, or the context            nothing
 *   end          other ends                             when the rest is over (crdt_expire.c)
 *
 * Where we differ: the usual designs (Shapiro et al., "Conflict-free Replicated Data Types", 2011;
 * Riak's) give each type a state and a merge of its own and ship deltas between them. Here there is
 * one state, one merge and one set of laws; the price is that a counter carries a dot per actor. */
#include "crdt_room.h"
#include "ensure.h"

bool crdt_value_is_sound(const struct crdt_value *value, bool is_head)
{
    if (value->kind == CRDT_VALUE)
        return true;
    if (value->meta.size > (crdt_attempt_of(value).stamp ? CRDT_ATTEMPT_MARK_SIZE : 0) &&
        value->actor != CRDT_ORDER_ACTOR &&
        !(value->kind == CRDT_TOMBSTONE && value->actor == CRDT_SHOWN_ACTOR))
        return false;
    switch (value->kind) {
    case CRDT_VALUE:
    case CRDT_REGISTER:
    case CRDT_MVREGISTER:
    case CRDT_TABLE:
    case CRDT_REDIS:
        return true;
    case CRDT_TOMBSTONE:
        return value->body_size == 0 || value->expires == CRDT_REMOVAL_EXPIRES;
    case CRDT_SET:
    case CRDT_MAP:
    case CRDT_END:
        return value->body_size == 0;
    case CRDT_FLAG:
        return value->body_size == 1 && (is_head || value->body.data[0] <= 1);
    case CRDT_COUNTER:
        return is_head ? value->body_size >= 2 : crdt_counter_is_sound(value->body);
    case CRDT_HLL:
        return is_head ? value->body_size >= 1 : crdt_hll_is_sound(value->body);
    }
    return false; /* a number from outside that is no kind */
}

unsigned crdt_object_types(const struct crdt_object *object)
{
    unsigned types = 0;

    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].kind != CRDT_TOMBSTONE && object->values[i].kind != CRDT_END)
            types |= 1u << object->values[i].kind;
    return types;
}

static bool type_elements_are_sound(struct slice arg)
{
    struct reader in = reader_over(arg);

    while (reader_left(&in) > 0)
        (void)read_slice(&in, read_u16(&in));
    return !in.is_bad;
}

bool crdt_update_is_sound(enum crdt_kind type, struct slice arg)
{
    switch (type) {
    case CRDT_VALUE:
    case CRDT_TOMBSTONE:
    case CRDT_SET:
    case CRDT_MAP:
    case CRDT_END:
        return arg.size == 0;
    case CRDT_COUNTER:
        return arg.size == 8;
    case CRDT_FLAG:
        return arg.size == 1 && arg.data[0] <= 1;
    case CRDT_REGISTER:
    case CRDT_MVREGISTER:
        return arg.size <= VALUE_SIZE_MAX;
    case CRDT_HLL:
        return type_elements_are_sound(arg);
    case CRDT_TABLE: /* their changes are made in a round (node_strong_apply.c) */
    case CRDT_REDIS:
        break;
    }
    return false;
}

bool crdt_context_covers(const struct crdt_context *context, const struct crdt_value *value)
{
    if (!context)
        return true;
    for (unsigned i = 0; i < context->vector_count; i++)
        if (context->vector[i].actor == value->actor && context->vector[i].stamp >= value->stamp)
            return true;
    for (unsigned i = 0; i < context->dot_count; i++)
        if (context->dots[i].actor == value->actor && context->dots[i].stamp == value->stamp)
            return true;
    return false;
}

static void type_take(struct crdt_context *observed, const struct crdt_value *value)
{
    observed->dots[observed->dot_count++] = (struct dot){value->actor, value->stamp};
}

/* Narrows a context to dots that are there: what a token names beside them, other elements or
 * writes we have not seen, does not enter this row. Ends stay. Returns how many live values it
 * takes. */
static unsigned type_observed(const struct crdt_object *object, const struct crdt_context *context,
                              struct crdt_context *observed)
{
    unsigned live = 0;

    observed->vector_count = observed->dot_count = 0;
    array_each (const struct crdt_value, value, object->values, object->value_count) {
        if (value->kind == CRDT_END || !crdt_context_covers(context, value))
            continue;
        type_take(observed, value);
        live += value->kind != CRDT_TOMBSTONE;
    }
    return live;
}

/* A counter replaces what this actor said before and what is only a tombstone, nothing else. */
static void type_own(const struct crdt_object *object, uint64_t actor,
                     struct crdt_context *observed)
{
    observed->vector_count = observed->dot_count = 0;
    array_each (const struct crdt_value, value, object->values, object->value_count)
        if ((value->actor == actor && value->kind != CRDT_END) || value->kind == CRDT_TOMBSTONE)
            type_take(observed, value);
}

/* An end takes the place of others. */
static void type_ends(const struct crdt_object *object, struct crdt_context *observed)
{
    observed->vector_count = observed->dot_count = 0;
    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].kind == CRDT_END)
            type_take(observed, &object->values[i]);
}

/* When a write is over: with what is there already, or with what it goes on counting. */
static uint64_t type_expires(const struct crdt_object *object, enum crdt_kind type, uint64_t actor)
{
    const struct crdt_value *end = crdt_object_end(object);
    uint64_t last = 0;

    if (end)
        return end->expires;
    array_each (const struct crdt_value, value, object->values, object->value_count) {
        if (value->kind == CRDT_TOMBSTONE || (type == CRDT_COUNTER && value->actor != actor))
            continue;
        if (value->expires == 0)
            return 0;
        last = value->expires > last ? value->expires : last;
    }
    return last;
}

/* A write in the making. */
struct type_plan {
    const struct crdt_context *context; /* the client's, NULL: none */
    struct dot dot;
    struct crdt_context *observed; /* what is replaced: `kept`; NULL: all there is */
    struct writer body;            /* where it is not the argument */
    struct crdt_context kept;
};

/* A write among values that have a time: ends stay as long as anything is live, else a new life
 * begins. */
static void type_live(const struct crdt_object *object, struct type_plan *plan,
                      struct crdt_value *value)
{
    if (crdt_object_types(object) == 0) {
        plan->observed = NULL;
        return;
    }
    value->expires = type_expires(object, value->kind, plan->dot.actor);
    if (!plan->observed) {
        plan->observed = &plan->kept;
        (void)type_observed(object, NULL, plan->observed);
    }
}

static void type_hll(const struct crdt_object *object, const struct crdt_update *update,
                     struct writer *out)
{
    CRDT_SCRATCH struct crdt_hll hll;
    struct reader in = reader_over(update->arg);

    if (crdt_object_types(object) == 0)
        crdt_hll_make_portable(&hll);
    else
        crdt_hll_of_object(&hll, object);
    while (reader_left(&in) > 0)
        crdt_hll_add(&hll, update->seed, read_slice(&in, read_u16(&in)));
    crdt_hll_encode(&hll, out);
}

/* Fills what is written and what it replaces. */
static enum status type_plan(const struct crdt_object *object, const struct crdt_update *update,
                             struct type_plan *plan)
{
    const struct crdt_context *context = plan->context;
    struct writer *body = &plan->body;

    switch (update->type) {
    case CRDT_COUNTER:
        type_own(object, plan->dot.actor, plan->observed);
        return crdt_counter_add(object, plan->dot, (int64_t)bytes_load_u64(update->arg.data), body);
    case CRDT_HLL:
        type_hll(object, update, body);
        plan->observed = NULL;
        return STATUS_OK;
    case CRDT_REGISTER:
    case CRDT_VALUE:
    case CRDT_SET:
    case CRDT_MAP:
        plan->observed = NULL;
        return STATUS_OK;
    case CRDT_FLAG:
    case CRDT_MVREGISTER:
        (void)type_observed(object, context, plan->observed);
        return STATUS_OK;
    case CRDT_TOMBSTONE:
        return type_observed(object, context, plan->observed) > 0 ? STATUS_OK : STATUS_MISSING;
    case CRDT_END:
        type_ends(object, plan->observed);
        return crdt_object_types(object) ? STATUS_OK : STATUS_MISSING;
    case CRDT_TABLE:
    case CRDT_REDIS:
        break;
    }
    ensure_unreachable(); /* crdt_update_is_sound */
}

/* Tells whether values of an object have a time. */
static bool type_is_mortal(const struct crdt_object *object)
{
    for (unsigned i = 0; i < object->value_count; i++)
        if (object->values[i].expires > 0 || object->values[i].kind == CRDT_END)
            return true;
    return false;
}

/* Tells whether the live types of a key stand in the way of a change. */
static bool type_is_other(unsigned types, enum crdt_kind type)
{
    if (type == CRDT_END)
        return (types & (1u << CRDT_VALUE | CRDT_ROOT_TYPES)) != 0;
    return type != CRDT_TOMBSTONE && (types & ~(1u << type)) != 0;
}

/* The object is written as it is; `seen` is what the writer sees of it. */
enum status crdt_object_update(struct crdt_object *object, const struct crdt_context *context,
                               const struct dot *dot, const struct crdt_update *update,
                               uint8_t *room)
{
    CRDT_SCRATCH struct crdt_object passed;
    CRDT_SCRATCH struct type_plan plan;
    struct crdt_value value = {.kind = update->type, .body = update->arg};
    const struct crdt_object *seen = object;
    bool is_mortal = type_is_mortal(object);
    enum status status;

    ensure(crdt_update_is_sound(update->type, update->arg));
    plan.context = context;
    plan.dot = *dot;
    plan.observed = &plan.kept;
    plan.body = writer_over(room, CRDT_UPDATE_ROOM);
    if (is_mortal) {
        crdt_object_copy(&passed, object);
        (void)crdt_object_pass(&passed, update->wall_ms);
        seen = &passed;
    }
    if (type_is_other(crdt_object_types(seen), update->type))
        return STATUS_TYPE;
    status = type_plan(seen, update, &plan);
    if (status != STATUS_OK)
        return status;
    ensure(!plan.body.is_full);
    if (update->type == CRDT_COUNTER || update->type == CRDT_HLL)
        value.body = writer_done(&plan.body);
    if (update->type == CRDT_END)
        value.expires = update->expires;
    else if (update->removal.size > 0)
        value = crdt_value_of_removal(update->removal);
    else if (is_mortal && update->type != CRDT_TOMBSTONE)
        type_live(seen, &plan, &value);
    return crdt_object_write(object, plan.observed, dot->actor, dot->stamp, &value);
}

size_t crdt_path_conflict(struct slice a, struct slice b)
{
    size_t size = a.size < b.size ? a.size : b.size, at = 0;

    while (at < size && a.data[at] == b.data[at])
        at++;
    /* Names have no zero bytes, so only a type follows one. */
    return at > 0 && at < size && a.data[0] == CRDT_MAP && a.data[at - 1] == 0 ? at : 0;
}
