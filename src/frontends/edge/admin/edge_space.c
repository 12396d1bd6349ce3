/* edge_space.c: settings of namespaces (docs/reference/namespaces.md): GET, PUT and DELETE of one,
 * and the list. A PUT names all that shall differ from the defaults; what it leaves out or gives as
 * null is a default again, but for the replicas: they say where keys lie, and stay until they are
 * named. A PATCH also keeps all other settings that it leaves out. Only what this version acts on
 * is taken: a setting without effect would be a promise. */
#include "edge_admin.h"

#include <stdio.h>

#define SPACE_DEFAULT "_default"

/* The namespace of the path, or "_default". */
enum edge_verdict edge_space_name(struct edge_call *call)
{
    if (!slice_equal(call->parts[0], slice_text(SPACE_DEFAULT)))
        return edge_call_ns(call) ? VERDICT_OP : VERDICT_FAULT;
    call->op->ns = call->slot->ns = slice_text(SPACE_DEFAULT);
    return VERDICT_OP;
}

enum edge_verdict edge_space_list(struct edge_call *call)
{
    bool is_valid = edge_query_bool(call, "sizes", &call->slot->is_verbose);
    int consistency = edge_query_choice(call, "consistency", "one quorum");

    call->op->space.with_sizes = call->slot->is_verbose;
    call->op->consistency = consistency == 1 ? CONSISTENCY_QUORUM : CONSISTENCY_DEFAULT;
    return !is_valid || consistency == -2 ? VERDICT_FAULT : VERDICT_OP;
}

enum edge_verdict edge_space_put(struct edge_call *call)
{
    struct op_space *space = &call->op->space;

    if (!edge_query_bool(call, "move", &space->settings.is_moving) ||
        !edge_query_bool(call, "dry_run", &space->is_dry_run) ||
        !edge_query_bool(call, "force", &space->is_forced))
        return VERDICT_FAULT;
    call->slot->is_dry_run = space->is_dry_run;
    space->is_patch = call->head->method == EDGE_PATCH;
    return edge_space_name(call);
}

/* --- the body of a PUT */

/* The place of a word in a list that ends with NULL, from 1; 0: it is none of them. */
static uint8_t space_word(const json_t *value, const char *const *words)
{
    const char *text = json_string_value(value);

    for (uint8_t i = 0; text && words[i]; i++)
        if (strcmp(text, words[i]) == 0)
            return (uint8_t)(i + 1);
    return 0;
}

static const struct {
    uint8_t bit;
    const char *name;
} space_bits[] = {{SPACE_REPLICAS, "replicas"}, {SPACE_CONSISTENCY, "consistency"},
                  {SPACE_CONFLICT, "conflict"}, {SPACE_TTL, "ttl"},
                  {SPACE_BALANCE, "balance"},   {SPACE_SLOPPY, "sloppy"}};
static const char *const space_consistencies[] = {"one", "quorum", "all", NULL};
static const char *const space_conflicts[] = {"siblings", "lww", "strong", NULL};
static const char *const space_placements[] = {"spread", "together", NULL};
static const char *const space_evictions[] = {EVICTION_NAMES, NULL};
static const char *const space_policies[] = {
#define BALANCE(NAME, name, meaning) #name,
#include "balance.def"
#undef BALANCE
    NULL};

static const char space_policy_wanted[] = "one of:"
#define BALANCE(NAME, name, meaning) " " #name
#include "balance.def"
#undef BALANCE
    ;

uint8_t edge_space_policy(struct slice name)
{
    for (uint8_t i = 0; space_policies[i]; i++)
        if (slice_equal(name, slice_text(space_policies[i])))
            return (uint8_t)(i + 1);
    return BALANCE_DEFAULT;
}

static bool space_ttl(const json_t *value, uint64_t *ms)
{
    const char *text = json_string_value(value);

    *ms = 0;
    if (text && strcmp(text, "none") == 0)
        return true;
    return text && edge_duration_ms(slice_text(text), ms) && *ms >= TTL_MIN_MS && *ms <= TTL_MAX_MS;
}

/* One setting; NULL, or what it would have to be. */
static const char *space_set(struct space_settings *own, const char *name, const json_t *value)
{
    if (strcmp(name, "replicas") == 0) {
        json_int_t number = json_is_integer(value) ? json_integer_value(value) : 0;

        own->set |= SPACE_REPLICAS;
        own->replicas = (uint8_t)(number >= 1 && number <= REPLICAS_MAX ? number : 0);
        return own->replicas ? NULL : "a number from 1 to 7";
    }
    if (strcmp(name, "consistency") == 0) {
        own->set |= SPACE_CONSISTENCY;
        own->consistency = space_word(value, space_consistencies);
        return own->consistency ? NULL : "\"one\", \"quorum\" or \"all\"";
    }
    if (strcmp(name, "conflict") == 0) {
        own->set |= SPACE_CONFLICT;
        own->conflict = space_word(value, space_conflicts);
        return own->conflict ? NULL : "\"siblings\", \"lww\" or \"strong\"";
    }
    if (strcmp(name, "placement") == 0) {
        uint8_t word = space_word(value, space_placements);

        own->placement = word == 2 ? PLACEMENT_TOGETHER : PLACEMENT_SPREAD;
        return word > 0 ? NULL : "\"spread\" or \"together\"";
    }
    if (strcmp(name, "bucket") == 0) {
        own->bucket = json_is_true(value)    ? BUCKET_YES
                      : json_is_false(value) ? BUCKET_NO
                                             : BUCKET_AUTO;
        return json_is_boolean(value) || slice_equal(edge_json_slice(value), slice_text("auto"))
                   ? NULL
                   : "true, false or \"auto\"";
    }
    if (strcmp(name, "balance") == 0) {
        own->set |= SPACE_BALANCE;
        own->balance = space_word(value, space_policies);
        return own->balance ? NULL : space_policy_wanted;
    }
    if (strcmp(name, "sloppy") == 0) {
        own->set |= SPACE_SLOPPY;
        own->sloppy = json_is_true(value) ? SLOPPY_YES : SLOPPY_NO;
        return json_is_boolean(value) ? NULL : "true or false";
    }
    if (strcmp(name, "quota_bytes") == 0) {
        own->quota = json_integer_value(value) > 0 ? (uint64_t)json_integer_value(value) : 0;
        own->set |= own->quota ? SPACE_QUOTA : 0; /* 0: none, as where nothing is said */
        return json_is_integer(value) && json_integer_value(value) >= 0
                   ? NULL
                   : "a whole number of bytes, or 0 for none";
    }
    if (strcmp(name, "eviction") == 0) {
        uint8_t word = space_word(value, space_evictions);

        own->eviction = word > 0 ? word - 1 : EVICTION_NONE;
        own->set |= own->eviction != EVICTION_NONE ? SPACE_QUOTA : 0;
        return word > 0 ? NULL
                        : "noeviction, allkeys-lru, volatile-lru, allkeys-lfu, volatile-lfu, "
                          "allkeys-random, volatile-random or volatile-ttl";
    }
    own->set |= SPACE_TTL;
    return space_ttl(value, &own->ttl_ms) ? NULL : "a duration from 1s to 3650d, or \"none\"";
}

/* Reads `history` or `history_bytes`. Returns NULL, or what it would have to be. */
static const char *space_set_history(struct op_space *space, const char *name, const json_t *value)
{
    const char *text = json_is_string(value) ? json_string_value(value) : "";

    if (strcmp(name, "history_bytes") == 0) {
        space->has_history_bytes = true;
        space->history_bytes = (uint64_t)json_integer_value(value);
        return json_is_integer(value) && json_integer_value(value) >= 0
                   ? NULL
                   : "a whole number of bytes, or 0 for no limit";
    }
    space->has_history = true;
    space->history_ms = strcmp(text, "forever") == 0 ? HISTORY_FOREVER_MS : 0;
    return space->history_ms > 0 || strcmp(text, "off") == 0 ||
                   (space_ttl(value, &space->history_ms) && space->history_ms > 0)
               ? NULL
               : "a duration from 1s to 3650d, \"forever\" or \"off\"";
}

static bool space_is_history(const char *name)
{
    return strcmp(name, "history") == 0 || strcmp(name, "history_bytes") == 0;
}

/* Returns whether a setting exists, and records that a PATCH names it. */
static bool space_mark(struct op_space *space, const char *name)
{
    bool is_quota = strcmp(name, "quota_bytes") == 0, is_eviction = strcmp(name, "eviction") == 0;
    bool is_placement = strcmp(name, "placement") == 0;
    uint8_t bit = 0;

    for (size_t i = 0; i < sizeof space_bits / sizeof space_bits[0]; i++)
        if (strcmp(name, space_bits[i].name) == 0)
            bit = space_bits[i].bit;
    if (space->is_patch) {
        space->changes |= bit;
        space->settings.placement = is_placement ? PLACEMENT_SPREAD : space->settings.placement;
        space->changes_quota |= is_quota;
        space->changes_eviction |= is_eviction;
        space->has_history |= strcmp(name, "history") == 0;
        space->has_history_bytes |= strcmp(name, "history_bytes") == 0;
    }
    return bit || is_placement || is_quota || is_eviction || space_is_history(name) ||
           strcmp(name, "bucket") == 0;
}

bool edge_space_field(struct edge_call *call, const char *name, const json_t *value)
{
    const struct space_settings *own = &call->op->space.settings;
    bool is_default = slice_equal(call->slot->ns, slice_text(SPACE_DEFAULT));
    const char *wanted;
    char text[40];

    edge_text_copy(text, sizeof text, slice_text(name));
    if (!space_mark(&call->op->space, name)) {
        (void)edge_call_fault(call, PROBLEM_UNKNOWN_PARAMETER, "unknown field \"", text, "\"");
        edge_fault_hint(call->fault,
                        "the valid settings are replicas, consistency, conflict, placement, "
                        "bucket, ttl, balance, "
                        "sloppy, quota_bytes, eviction, history, history_bytes",
                        NULL);
        return false;
    }
    if (json_is_null(value) && strcmp(name, "bucket") == 0)
        value = json_false();
    if (json_is_null(value))
        return true;
    wanted = space_is_history(name) ? space_set_history(&call->op->space, name, value)
                                    : space_set(&call->op->space.settings, name, value);
    if (own->eviction && own->quota >> SPACE_QUOTA_BITS != 0)
        wanted = "combined only with a quota below 64 PiB";
    if ((own->set & SPACE_QUOTA || call->op->space.history_ms || own->bucket > BUCKET_NO) &&
        is_default)
        wanted = "set for one namespace at a time, not for _default";
    if (own->conflict == CONFLICT_STRONG && is_default)
        wanted = "set to \"strong\" for one namespace at a time, not for _default";
    if (space_is_together(own) && is_default)
        wanted = "set to \"together\" for one namespace at a time, not for _default";
    return !wanted || edge_refuse(call->fault, PROBLEM_BAD_REQUEST, "the setting \"", text,
                                  "\" must be ", wanted);
}

enum edge_verdict edge_space_body(struct edge_call *call, struct slice body)
{
    json_auto_t *json = edge_json_read(call, body);
    struct space_settings *own = &call->op->space.settings;
    const char *name;
    json_t *value;

    *own = (struct space_settings){.is_moving = own->is_moving};
    json_object_foreach (json, name, value) {
        if (!edge_space_field(call, name, value))
            return VERDICT_FAULT;
    }
    if (own->bucket == BUCKET_YES && own->set & SPACE_CONFLICT && own->conflict != CONFLICT_STRONG)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "a bucket needs `conflict=strong`");
    if (own->bucket == BUCKET_YES) {
        own->set |= SPACE_CONFLICT;
        own->conflict = CONFLICT_STRONG;
        call->op->space.changes |= call->op->space.is_patch ? SPACE_CONFLICT : 0;
    }
    call->slot->is_past = call->op->space.history_ms > 0;
    return json ? VERDICT_OP : VERDICT_FAULT;
}

/* --- answers */

static void space_put_history(json_t *object, const struct result_space *space)
{
    char text[EDGE_NUMBER_TEXT];

    edge_json_put(object, "history", json_string(edge_history_text(text, space->history_ms)));
    edge_json_put(object, "history_bytes",
                  space->history_bytes ? edge_json_number(space->history_bytes) : json_null());
    if (space->history_ms == 0)
        return;
    edge_json_put(object, "history_since", edge_json_time_or_null(space->since_ms));
    edge_json_put(object, "history_used_bytes", edge_json_number(space->history_used));
    if (space->history_ms > HISTORY_FOREVER_MS) /* see space_keep_ms in node_settings.c */
        edge_json_put(object, "history_by_operator", json_true());
    if (space->has_object_lock)
        edge_json_put(object, "object_lock", json_true());
}

json_t *edge_space_json(const struct edge *edge, const struct result_space *space, bool is_sized)
{
    const struct space_settings *full = &space->full;
    json_t *object = json_object(), *own = json_array();
    char ttl[EDGE_NUMBER_TEXT];

    edge_json_put(object, "namespace", edge_json_text(space->name));
    edge_json_put(object, "replicas", json_integer(full->replicas));
    if (space->replicas_next)
        edge_json_put(object, "replicas_next", json_integer(space->replicas_next));
    edge_json_put(object, "consistency", json_string(space_consistencies[full->consistency - 1]));
    edge_json_put(object, "conflict", json_string(space_conflicts[full->conflict - 1]));
    edge_json_put(object, "placement", json_string(space_placements[space_is_together(full)]));
    if (full->is_moving)
        edge_json_put(object, "moving", json_true());
    edge_json_put(object, "ttl",
                  full->ttl_ms ? json_string(edge_duration_text(ttl, full->ttl_ms)) : json_null());
    edge_json_put(object, "balance", json_string(space_policies[full->balance - 1]));
    edge_json_put(object, "sloppy", json_boolean(full->sloppy == SLOPPY_YES));
    edge_json_put(object, "quota_bytes",
                  full->quota ? json_integer((json_int_t)full->quota) : json_null());
    if (full->quota)
        edge_json_put(object, "used_bytes", json_integer((json_int_t)space->used));
    if (space->is_counting)
        edge_json_put(object, "counting", json_true());
    edge_json_put(object, "eviction", json_string(space_evictions[full->eviction]));
    for (size_t i = 0; i < sizeof space_bits / sizeof space_bits[0]; i++)
        if (space->own.set & space_bits[i].bit)
            edge_json_add(own, json_string(space_bits[i].name));
    if (space->own.placement == PLACEMENT_TOGETHER)
        edge_json_add(own, json_string("placement"));
    if (space->own.quota)
        edge_json_add(own, json_string("quota_bytes"));
    if (space->own.eviction != EVICTION_NONE)
        edge_json_add(own, json_string("eviction"));
    space_put_history(object, space);
    if (full->conflict == CONFLICT_STRONG)
        edge_json_put(object, "bucket",
                      json_boolean(full->bucket == BUCKET_UNSET ? edge_is_bucket(edge, space->name)
                                                                : full->bucket == BUCKET_YES));
    if (full->conflict == CONFLICT_STRONG && full->bucket == BUCKET_UNSET)
        edge_json_put(object, "bucket_auto", json_true());
    edge_json_put(object, "set", own);
    if (is_sized) {
        edge_json_put(object, "keys", edge_json_number(space->keys));
        edge_json_put(object, "bytes", edge_json_number(space->bytes));
    }
    return object;
}

/* Names the other namespaces that a change of `replicas` would affect, as far as they fit. */
static void space_refuse_shared(struct edge_fault *fault, const struct result *result)
{
    char names[EDGE_DETAIL_MAX / 2 + NS_SIZE_MAX + 8] = "";
    bool has_default = false;
    int size = 0;

    for (uint32_t i = 0; i < result->spaces.count; i++) {
        struct slice name = result->spaces.items[i].name;

        if (slice_equal(name, slice_text(SPACE_DEFAULT))) {
            has_default = true;
        } else if ((size_t)size + name.size > EDGE_DETAIL_MAX / 2) {
            (void)snprintf(names + size, sizeof names - (size_t)size, " and others");
            break;
        } else {
            size += snprintf(names + size, sizeof names - (size_t)size, "%s%.*s", size ? ", " : "",
                             (int)name.size, (const char *)name.data);
        }
    }
    edge_fault_set(fault, PROBLEM_CONFLICT, "this also changes the number of replicas of ", names,
                   has_default && size > 0 ? ", and of " : "",
                   has_default ? "every namespace that does not set `replicas`" : "",
                   ", because they are stored in the same partitions", NULL);
    edge_fault_hint(fault, "repeat the request with `?force=true` to change them all", NULL);
}

/* Explains why history cannot be turned on, or returns false if the result has another cause. */
static bool space_refuse_history(struct edge_answer *answer, const struct result *result)
{
    bool turns_on = answer->slot->is_past;
    struct edge_fault fault;

    if (result->status == STATUS_NO_HISTORY) {
        edge_fault_set(&fault, PROBLEM_BAD_REQUEST, "`history_bytes` needs `history`, which is off",
                       NULL);
    } else if (result->status == STATUS_BAD && result->kind == OP_SPACE_PUT) {
        edge_fault_set(&fault, PROBLEM_CONFLICT,
                       "`eviction` cannot be combined with `history`, which would keep the "
                       "evicted values",
                       NULL);
    } else if (turns_on && result->status == STATUS_UNSUPPORTED) {
        edge_fault_set(&fault, PROBLEM_NOT_IMPLEMENTED,
                       "this cluster has split into cells, which do not support history, or has no "
                       "separate partitions left for the requested `replicas`",
                       NULL);
    } else {
        return false;
    }
    edge_answer_fault(answer, &fault, result);
    return true;
}

static const struct edge_refusal space_refusals[] = {
    {STATUS_RECOVERING, PROBLEM_CONFLICT,
     "the keys cannot move while a peer is down or has a full disk",
     "start that peer or free its disk, or run `gossamer forget` if it is gone for good"},
    {STATUS_NOT_OWNER, PROBLEM_NOT_IMPLEMENTED,
     "`placement=together` needs a cluster that has not split into cells, and "
     "that has 8 to 32,768 partitions",
     NULL},
    {STATUS_ONE_ORDER, PROBLEM_CONFLICT, "`placement=together` needs `conflict=strong`",
     "specify `placement=spread` with the other `conflict`"},
    {STATUS_MISSING, PROBLEM_NOT_FOUND, "the namespace has no settings of its own",
     "it uses the settings at /v1/namespaces/_default"},
    {STATUS_UNSUPPORTED, PROBLEM_NOT_IMPLEMENTED,
     "this cluster has split into cells, or has no separate partitions left for "
     "the namespace",
     "use the number of replicas that `_default` has, or change that one"},
    {STATUS_TYPE, PROBLEM_CONFLICT,
     "`replicas` and `conflict=strong` cannot be reset; specify a value", NULL},
    {STATUS_BUSY, PROBLEM_CONFLICT,
     "the number of replicas or the placement is already changing, or this peer "
     "is rebalancing",
     "wait for the job or cancel it; `GET /v1/jobs` shows its progress"},
    {STATUS_PERMISSION, PROBLEM_CONFLICT,
     "too many peers are down, recovering or have a full disk: some keys could "
     "have no quorum with that number of replicas",
     "start those peers or free their disks, or run `gossamer forget` for peers "
     "that are gone for good"},
    {STATUS_FULL, PROBLEM_CONFLICT, EDGE_TOO_MANY_SPACES, NULL},
    {0}};

bool edge_space_refuse(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;

    if (result->status == STATUS_OK)
        return false;

    if (result->status == STATUS_CONFLICT && result->since_ms != 0) {
        edge_fault_set(&fault, PROBLEM_CONFLICT, "this change needs a namespace without history",
                       NULL);
        edge_fault_hint(&fault,
                        "the setting `history=off` discards the history. Except for a move, the "
                        "namespace must also have no keys",
                        NULL);
    } else if (result->status == STATUS_CONFLICT) {
        edge_fault_set(&fault, PROBLEM_CONFLICT,
                       "there are keys in the namespace; open uploads count, and so do deleted "
                       "files until `files.grace` has passed",
                       NULL);
        edge_fault_hint(&fault,
                        result->kind == OP_SPACE_PUT
                            ? "to change the `placement` of a strong namespace, use `gossamer "
                              "namespaces move`. `conflict=strong` can change only while a "
                              "namespace is empty: use a new one, or back up and delete the keys"
                            : "a PUT with the body `{}` resets the namespace's other settings and "
                              "keeps its keys and replicas",
                        NULL);
    } else if (result->status == STATUS_MISMATCH) {
        space_refuse_shared(&fault, result);
    } else if (!edge_fault_lookup(&fault, space_refusals, result->status)) {
        edge_fault_of_result(&fault, result);
    }
    edge_answer_fault(answer, &fault, result);
    return true;
}

void edge_space_reply(struct edge_answer *answer, const struct result *result)
{
    bool is_new = result->is_created && result->kind == OP_SPACE_PUT;

    if (space_refuse_history(answer, result) || edge_space_refuse(answer, result))
        return;
    if (answer->slot->is_dry_run)
        edge_answer_no_content(answer, NULL);
    else if (result->spaces.count == 0)
        edge_answer_refuse(answer, result);
    else
        edge_json_reply(answer, is_new ? 201 : 200, result,
                        edge_space_json(answer->edge, result->spaces.items, false));
}

void edge_space_list_reply(struct edge_answer *answer, const struct result *result)
{
    bool is_sized = answer->slot->is_verbose;
    json_t *body = json_object(), *rows = json_array();

    array_each (const struct result_space, space, result->spaces.items, result->spaces.count)
        edge_json_add(rows, edge_space_json(answer->edge, space, is_sized));
    edge_json_put(body, "namespaces", rows);
    if (is_sized) {
        edge_json_put(body, "counting", json_boolean(result->spaces.is_counting));
        edge_json_put(body, "peers_silent", json_integer(result->silent_count));
        edge_json_put(body, "truncated", json_boolean(result->spaces.is_partial));
    }
    edge_json_reply(answer, 200, result, body);
}
