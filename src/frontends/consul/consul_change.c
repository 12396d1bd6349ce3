/* consul_change.c: heartbeats, maintenance and deregistration. In Consul an id belongs to one
 * agent, and many machines may use the same id. A request therefore reaches an instance of another
 * peer only if nothing suggests that the client means one of its own (docs/reference/consul.md). */
#include "consul_entity.h"

#include "hash.h"

/* --- finding the instance */

/* Returns true for ids such as "web" and "web-8080", which every machine of a service may use. */
static bool instance_has_default_id(const struct catalog_instance *instance)
{
    struct slice id = instance->id, name = instance->service.name;
    char port[EDGE_NUMBER_TEXT];

    if (id.size < name.size || service_name_compare(slice_of(id.data, name.size), name) != 0)
        return false;
    return id.size == name.size ||
           slice_equal(slice_of(id.data + name.size + 1, id.size - name.size - 1),
                       slice_text(edge_text_number(port, instance->service.port)));
}

/* Returns whether a different machine has recently deregistered the id of an instance. */
static bool instance_has_namesake(const struct catalog *catalog,
                                  const struct catalog_instance *live)
{
    for (uint32_t i = 0; i < catalog_all(catalog); i++) {
        const struct catalog_instance *other = catalog_any(catalog, i);

        if (other->flags & SERVICE_GONE && other->home != ROUTE_HOME &&
            slice_equal(other->id, live->id) && !edge_instance_has_moved(other, live))
            return true;
    }
    return false;
}

/* Returns whether the client uses the agent on its own machine, as is usual with Consul, and an
 * instance was registered on a different machine. */
static bool instance_is_of_other_agent(const struct edge_call *call,
                                       const struct catalog_instance *instance)
{
    const struct edge_config *own = &call->edge->config;
    const struct catalog_peer *home = catalog_peer(own->catalog, instance->home);
    const struct catalog_peer *self = catalog_peer(own->catalog, own->id8);

    return call->is_local && home && self && !address_is_loopback(&home->address) &&
           memcmp(home->address.ip, self->address.ip, sizeof(home->address.ip)) != 0;
}

/* Returns the instance that has the id, or the check with the id; NULL if there is none. Sets
 * `is_doubtful` if it is at another peer, and a third peer has the id too or this peer had it. As
 * in Consul, a check id that this peer has twice belongs to the later registration. */
static const struct catalog_instance *change_find(const struct edge_call *call, struct slice id,
                                                  bool is_check, bool *is_doubtful)
{
    const struct edge_config *own = &call->edge->config;
    const struct catalog_instance *found = NULL, *local = NULL, *removed = NULL;
    bool has_several = false;

    *is_doubtful = false;
    if (!own->catalog)
        return NULL;
    if (is_check && slice_has_prefix(id, slice_text("service:"))) { /* avoids the scan */
        const struct catalog_instance *usual =
            catalog_find(own->catalog, own->id8, slice_of(id.data + 8, id.size - 8));

        if (usual && !(usual->flags & SERVICE_GONE) &&
            service_has_check(usual->service.checks, id) &&
            edge_sees_service(call->slot, usual->service.name))
            return usual;
    }
    for (uint32_t i = 0; i < catalog_all(own->catalog); i++) {
        const struct catalog_instance *instance = catalog_any(own->catalog, i);
        bool is_own = instance->home == own->id8, is_gone = instance->flags & SERVICE_GONE;

        if (instance->home == ROUTE_HOME || (is_gone && !is_own) ||
            !edge_sees_service(call->slot, instance->service.name) ||
            !(is_check ? service_has_check(instance->service.checks, id)
                       : slice_equal(instance->id, id)))
            continue;
        if (!is_own && (instance == catalog_node(own->catalog, instance->home) ||
                        catalog_external(own->catalog, instance->home)))
            continue; /* the checks of another machine, or a node without an agent */
        if (is_gone) {
            removed = instance;
            continue;
        }
        if (is_own) {
            local = local && local->stamp > instance->stamp ? local : instance;
            continue;
        }
        has_several = found;
        found = instance;
    }
    *is_doubtful =
        !local && found && (has_several || (removed && !edge_instance_has_moved(removed, found)));
    return local ? local : found;
}

/* --- deregistration and maintenance */

/* Makes the op for the instance the path names. */
static enum edge_verdict change_begin(struct edge_call *call, enum service_step step)
{
    const struct consul_ask *ask = consul_ask_read(call);

    if (!ask)
        return VERDICT_FAULT;
    *call->op = (struct op){.kind = OP_SERVICE, .service.step = step, .service.id = ask->name};
    call->slot->kind = OP_SERVICE;
    call->slot->serves_apps = true; /* see change_find */
    return VERDICT_OP;
}

/* Unlike a heartbeat, these requests may come before the client has ever registered, for example
 * as a cleanup at startup. This peer then has no tombstone, so a default id is refused too. */
static enum edge_verdict change_instance(struct edge_call *call, enum service_step step)
{
    const struct edge_config *own = &call->edge->config;
    const struct catalog_instance *found;
    bool is_doubtful;

    if (change_begin(call, step) != VERDICT_OP)
        return VERDICT_FAULT;
    found = change_find(call, call->op->service.id, false, &is_doubtful);
    if (!found && call->slot->app.size > 0) { /* the core would also find other services */
        char id[SERVICE_ID_MAX + 1];

        return edge_call_fault(call, PROBLEM_NOT_FOUND, "Unknown service ID \"",
                               edge_text_copy(id, sizeof id, call->op->service.id), "\"");
    }
    if (!found || found->home == own->id8) {
        edge_call_home(call, own->id8);
    } else if (is_doubtful || instance_has_default_id(found) ||
               instance_has_namesake(own->catalog, found) ||
               instance_is_of_other_agent(call, found)) {
        edge_instance_missing(call, "service", call->op->service.id, found);
        return VERDICT_FAULT;
    } else {
        call->op->service.home = found->home;
    }
    return VERDICT_OP;
}

enum edge_verdict consul_deregister(struct edge_call *call)
{
    return change_instance(call, SERVICE_REMOVE);
}

enum edge_verdict consul_maintenance(struct edge_call *call)
{
    enum edge_verdict verdict = change_instance(call, SERVICE_HOLD);
    const struct consul_ask *ask = consul_ask_of(call->slot);

    if (verdict != VERDICT_OP)
        return verdict;
    if (!ask->has_enable)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "Missing value for enable");
    call->op->service.is_enabled = ask->is_enabled;
    call->op->service.reason = ask->reason;
    if (call->op->service.reason.size > SERVICE_REASON_MAX)
        call->op->service.reason.size = SERVICE_REASON_MAX;
    return VERDICT_OP;
}

/* --- heartbeats */

static enum edge_verdict beat_lost(struct edge_call *call)
{
    char name[SERVICE_ID_MAX + 1];

    edge_text_copy(name, sizeof name, consul_ask_of(call->slot)->name);
    (void)edge_call_fault(call, PROBLEM_NOT_FOUND, "Unknown check ID \"", name, "\"");
    edge_fault_hint(call->fault, "the default ID of a service's check is `service:ID`", NULL);
    return VERDICT_FAULT;
}

static void beat_note(struct op *op, struct slice note)
{
    op->service.output =
        slice_of(note.data, note.size < SERVICE_OUTPUT_MAX ? note.size : SERVICE_OUTPUT_MAX);
}

/* /v1/agent/check/{step}/{id} */
enum edge_verdict consul_beat(struct edge_call *call)
{
    static const struct {
        const char *step;
        enum health health;
    } steps[] = {{"pass", HEALTH_PASSING},
                 {"warn", HEALTH_WARNING},
                 {"fail", HEALTH_CRITICAL},
                 {"update", HEALTH_PASSING}};
    struct slice step = call->parts[0];
    const struct catalog_instance *found;
    bool is_doubtful;
    size_t i = 0;

    while (i < 4 && !slice_equal(step, slice_text(steps[i].step)))
        i++;
    if (i == 4)
        return edge_call_fault(
            call, PROBLEM_NOT_FOUND,
            "the operations on a check are `pass`, `warn`, `fail`, `update` and `deregister`");
    call->parts[0] = call->parts[1];
    if (change_begin(call, SERVICE_BEAT) != VERDICT_OP)
        return VERDICT_FAULT;
    found = change_find(call, call->op->service.id, true, &is_doubtful);
    if (!found)
        return beat_lost(call);
    if (is_doubtful) {
        edge_instance_missing(call, "check", call->op->service.id, found);
        return VERDICT_FAULT;
    }
    call->op->service.check = call->op->service.id;
    call->op->service.id = edge_call_copy(call, found->id);
    edge_call_home(call, found->home);
    call->op->service.home = found->home;
    call->op->service.health = (uint8_t)steps[i].health;
    call->slot->wanted = i == 3; /* the body says it */
    beat_note(call->op, consul_ask_of(call->slot)->note);
    return VERDICT_OP;
}

/* {"Status": "passing", "Output": "..."} */
enum edge_verdict consul_beat_body(struct edge_call *call, struct slice body)
{
    json_auto_t *json = call->slot->wanted ? edge_json_read(call, body) : NULL;
    struct buffer *kept = &call->slot->base.body;
    struct slice status, output;
    enum health health;

    if (!call->slot->wanted)
        return VERDICT_OP;
    if (!json || !consul_text(call, json, "Status", 16, &status) ||
        !consul_text(call, json, "Output", EDGE_JSON_SIZE_MAX, &output))
        return VERDICT_FAULT;
    if (!health_read(status, &health))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST,
                               "Status must be passing, warning or critical");
    if (!buffer_append(kept, output.data, output.size))
        return edge_call_fault(call, PROBLEM_OVERLOADED, "out of memory");
    call->op->service.health = (uint8_t)health;
    beat_note(call->op, slice_of(kept->data, kept->size));
    return VERDICT_OP;
}
