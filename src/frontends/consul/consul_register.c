/* consul_register.c: PUT /v1/agent/service/register: a service with its checks, as registrator,
 * Spring, Nomad and people send it. It becomes a record of the catalog (service_write). */
#include <stdlib.h>

#include "consul_entity.h"

#include "hash.h"

/* A list of a record while it is gathered: each as large as a whole record may be. */
struct lists {
    uint64_t home;
    struct writer tags, meta;
    struct consul_definitions checks;
};

enum edge_verdict consul_register(struct edge_call *call)
{
    if (!consul_ask_read(call))
        return VERDICT_FAULT;
    *call->op = (struct op){.kind = OP_SERVICE, .service.step = SERVICE_PUT};
    call->slot->kind = OP_SERVICE;
    call->slot->serves_apps = true; /* consul_edit checks each write */
    return VERDICT_OP;
}

static bool register_fail(struct edge_call *call, const char *what, const char *why)
{
    return edge_refuse(call->fault, PROBLEM_BAD_REQUEST, what, why);
}

/* A whole number up to `max`; absent leaves it alone. */
static bool register_number(struct edge_call *call, const json_t *json, const char *name,
                            uint16_t *number)
{
    const json_t *value = consul_field(json, name);
    json_int_t read = json_integer_value(value);

    if (!value)
        return true;
    if (!json_is_integer(value) || read < 0 || read > UINT16_MAX)
        return register_fail(call, name, " must be a number from 0 to 65535");
    *number = (uint16_t)read;
    return true;
}

static bool register_tags(struct edge_call *call, const json_t *json, struct writer *out)
{
    const json_t *tags = consul_field(json, "Tags"), *tag;
    size_t i;

    if (tags && !json_is_array(tags))
        return register_fail(call, "Tags", " must be a list of strings");
    json_array_foreach (tags, i, tag) {
        if (!json_is_string(tag) || json_string_length(tag) > UINT8_MAX)
            return register_fail(call, "Tags", " must be strings of at most 255 bytes");
        write_u8(out, (uint8_t)json_string_length(tag));
        write_bytes(out, json_string_value(tag), json_string_length(tag));
    }
    return true;
}

/* Fields that the catalog does not use but Consul's clients read back are stored as one JSON object
 * under the metadata key CONSUL_EXTRA, if any of them differs from its default. */
static bool register_extra(struct edge_call *call, const json_t *json, struct lists *lists)
{
    json_auto_t *extra = NULL;
    json_t *tagged = consul_field(json, "TaggedAddresses"), *value;
    const char *name;
    uint16_t warning = 1;
    char *text;

    if (!register_number(call, consul_field(json, "Weights"), "Warning", &warning))
        return false;
    if (tagged && !json_is_object(tagged))
        return register_fail(call, "TaggedAddresses", " is not an object");
    extra = json_object();
    if (warning != 1)
        edge_json_put(extra, "Warning", json_integer(warning));
    if (json_is_true(consul_field(json, "EnableTagOverride")))
        edge_json_put(extra, "EnableTagOverride", json_true());
    if (json_object_size(lists->checks.notes) > 0)
        edge_json_put(extra, "Notes", json_incref(lists->checks.notes));
    if (json_object_size(tagged) > 0)
        edge_json_put(extra, "TaggedAddresses", json_object());
    json_object_foreach (tagged, name, value) {
        const char *address = json_string_value(consul_field(value, "Address"));

        edge_json_put(json_object_get(extra, "TaggedAddresses"), name,
                      json_pack("{s:s,s:I}", "Address", address ? address : "", "Port",
                                json_integer_value(consul_field(value, "Port"))));
    }
    text = json_object_size(extra) > 0 ? json_dumps(extra, JSON_COMPACT) : NULL;
    if (text)
        service_meta_write(CONSUL_EXTRA, slice_text(text), &lists->meta);
    free(text);
    return true;
}

static bool register_meta(struct edge_call *call, const json_t *json, struct writer *out)
{
    json_t *meta = consul_field(json, "Meta"), *value;
    const char *name;

    if (meta && !json_is_object(meta))
        return register_fail(call, "Meta", " must be an object of strings");
    json_object_foreach (meta, name, value) {
        if (!json_is_string(value) || strlen(name) > UINT8_MAX ||
            json_string_length(value) > UINT16_MAX)
            return register_fail(call, "Meta",
                                 " must have names of at most 255 bytes and string values");
        if (strcmp(name, CONSUL_EXTRA) == 0)
            return register_fail(call, "the Meta key " CONSUL_EXTRA, " is reserved");
        service_meta_write(name, edge_json_slice(value), out);
    }
    return true;
}

/* Without ?replace-existing-checks, a registration keeps the earlier checks that it does not name.
 */
static bool register_keep_checks(struct edge_call *call, uint64_t home,
                                 struct consul_definitions *all)
{
    const struct catalog_instance *old = consul_live(call->edge, home, all->id);
    json_auto_t *extra = NULL;

    if (!old || consul_ask_of(call->slot)->replaces_checks)
        return true;
    extra = consul_extra(&old->service);
    all->count += consul_keep_checks(all, old->service.checks, extra, SLICE_NONE);
    return all->count <= SERVICE_CHECKS_MAX ||
           register_fail(call, "a service may have at most 16 checks",
                         "; add ?replace-existing-checks to drop its existing checks");
}

/* `Check` and all of `Checks`, as far as they say anything. */
static bool register_checks(struct edge_call *call, const json_t *json,
                            struct consul_definitions *all)
{
    const json_t *one = consul_field(json, "Check"), *many = consul_field(json, "Checks"), *check;
    bool has_one = json_is_object(one) && !consul_definition_is_empty(one);
    size_t i;

    /* An instance whose checks were skipped would always be healthy. */
    if (!json_is_object(one) && (json_array_size(one) > 0 || json_string_length(one) > 0))
        return register_fail(call, "Check", " must be an object; use Checks for a list");
    if (!json_is_array(many) && (json_object_size(many) > 0 || json_string_length(many) > 0))
        return register_fail(call, "Checks", " must be a list of objects");
    all->count = has_one;
    json_array_foreach (many, i, check)
        all->count += !consul_definition_is_empty(check);
    if (all->count > SERVICE_CHECKS_MAX)
        return register_fail(call, "a service", " may have at most 16 checks");
    if (has_one && !consul_definition(call, one, all))
        return false;
    json_array_foreach (many, i, check) {
        if (!consul_definition_is_empty(check) && !consul_definition(call, check, all))
            return false;
    }
    return true;
}

/* Refuses a Consul namespace or partition other than the only one there is. */
static bool register_scope(struct edge_call *call, const json_t *json, const char *name)
{
    const char *scope = json_string_value(consul_field(json, name));

    return !scope || !scope[0] || strcmp(scope, "default") == 0 ||
           register_fail(call, name, " must be empty or default");
}

bool consul_scope(struct edge_call *call, const json_t *json)
{
    return register_scope(call, json, "Namespace") && register_scope(call, json, "Partition");
}

/* Service, addresses, numbers: everything but the lists. */
static bool register_service(struct edge_call *call, const json_t *json, struct service *service,
                             struct slice *id)
{
    const json_t *weights = consul_field(json, "Weights");
    const json_t *connect = consul_field(json, "Connect");
    struct address address;
    struct slice kind;

    if (!consul_text(call, json, "Name", SERVICE_NAME_MAX, &service->name) ||
        !consul_text(call, json, "ID", SERVICE_ID_MAX, id) ||
        !consul_text(call, json, "Address", UINT8_MAX, &service->address) ||
        !consul_text(call, json, "Kind", UINT8_MAX, &kind) || !consul_scope(call, json) ||
        !register_number(call, json, "Port", &service->port) ||
        !register_number(call, weights, "Passing", &service->weight))
        return false;
    if (service->name.size == 0)
        return register_fail(call, "Missing service name", "");
    if (!service_name_is_good(service->name))
        return register_fail(call, "Name", " has spaces or control characters in it");
    if (address_parse_host(service->address, &address) && !address_is_host(&address))
        return register_fail(call, "Address", " must be the address of a single machine");
    if (json_string_length(consul_field(json, "SocketPath")) > 0)
        return register_fail(call, "SocketPath", " is not supported");
    if (kind.size > 0)
        return register_fail(call, "Kind", ": service mesh proxies are not supported");
    if (consul_field(connect, "SidecarService") || json_is_true(consul_field(connect, "Native")))
        return register_fail(call, "Connect", ": the service mesh is not supported");
    if (slice_equal(*id, slice_text(CATALOG_NODE_ID)))
        return register_fail(call, "this ID", " is reserved");
    if (id->size == 0)
        *id = service->name;
    return true;
}

/* Writes id and record behind each other into the slot, where they live until the answer. */
static bool register_write(struct edge_call *call, const json_t *json, struct lists *lists,
                           struct writer *out)
{
    struct service service = {.weight = 1};
    struct slice id;
    size_t size;

    if (!register_service(call, json, &service, &id))
        return false;
    lists->checks.service = service.name;
    lists->checks.id = id;
    if (!register_tags(call, json, &lists->tags) || !register_meta(call, json, &lists->meta) ||
        !register_checks(call, json, &lists->checks) ||
        !register_keep_checks(call, lists->home, &lists->checks) ||
        !register_extra(call, json, lists))
        return false;
    if (lists->tags.is_full || lists->meta.is_full || lists->checks.out.is_full)
        return register_fail(call, "the registration", " has more than 16384 bytes");
    service.tags = writer_done(&lists->tags);
    service.meta = writer_done(&lists->meta);
    service.checks = writer_done(&lists->checks.out);
    write_slice(out, id);
    size = out->size;
    service_write(&service, out);
    if (out->is_full || out->size - size > SERVICE_RECORD_MAX)
        return register_fail(call, "the registration", " has more than 16384 bytes");
    call->op->service.id = slice_of(out->data, size);
    call->op->service.record = slice_of(out->data + size, out->size - size);
    return true;
}

bool consul_record(struct edge_call *call, const json_t *json, uint64_t home)
{
    size_t part = SERVICE_RECORD_MAX, room = SERVICE_ID_MAX + part;
    uint8_t *at = buffer_reserve(&call->slot->base.body, room + 3 * part);
    struct writer out = writer_over(at, room);
    json_auto_t *notes = json_object();
    struct lists lists;

    if (!at)
        return edge_refuse(call->fault, PROBLEM_OVERLOADED, "out of memory");
    lists = (struct lists){.home = home,
                           .tags = writer_over(at + room, part),
                           .meta = writer_over(at + room + part, part),
                           .checks.notes = notes,
                           .checks.out = writer_over(at + room + 2 * part, part)};
    return register_write(call, json, &lists, &out);
}

static enum edge_verdict register_plan(struct edge_call *call, struct consul_edit *edit,
                                       const json_t *json)
{
    if (edit->step > 0)
        return VERDICT_LOCAL;
    if (!consul_record(call, json, call->edge->config.id8))
        return VERDICT_FAULT;
    consul_edit_guard(call, call->edge->config.id8);
    return VERDICT_OP;
}

enum edge_verdict consul_register_body(struct edge_call *call, struct slice body)
{
    return consul_edit(call, body, register_plan);
}

/* --- PUT /v1/agent/check/register and deregister */

/* Adds a check to a service of this peer, or to the peer itself. Any other check of this peer that
 * has the same id is then removed. */
static enum edge_verdict register_check_plan(struct edge_call *call, struct consul_edit *edit,
                                             const json_t *json)
{
    uint64_t home = call->edge->config.id8;
    const struct catalog_instance *old;
    SCRATCH struct consul_draft draft;
    struct slice service, id, owner;
    char name[SERVICE_ID_MAX + 1];
    json_auto_t *check = NULL;

    if (!consul_scope(call, json) || !consul_check_id(call, json, &id) ||
        !consul_text(call, json, "ServiceID", SERVICE_ID_MAX, &service))
        return VERDICT_FAULT;
    owner = service.size > 0 ? service : slice_text(CATALOG_NODE_ID);
    if (edit->step > 0)
        return consul_edit_drop(call, home, id, owner);
    if (json_string_length(consul_field(json, "Name")) == 0)
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "Missing check name");
    old = consul_live(call->edge, home, owner);
    if (old && !edge_sees_service(call->slot, old->service.name))
        old = NULL;
    if (!old && service.size > 0)
        return edge_call_fault(call, PROBLEM_NOT_FOUND, "ServiceID \"",
                               edge_text_copy(name, sizeof name, service),
                               "\" does not exist at this peer");
    check = json_pack("{s:o}", "CheckID", edge_json_text(id)); /* the first spelling counts */
    (void)json_object_update_missing(check, (json_t *)json);
    consul_draft_open(&draft, home, owner, old ? &old->service : NULL);
    return consul_draft_close(call, &draft, consul_definition(call, check, &draft.checks));
}

enum edge_verdict consul_check_register(struct edge_call *call, struct slice body)
{
    return consul_edit(call, body, register_check_plan);
}

static enum edge_verdict register_drop_plan(struct edge_call *call, struct consul_edit *edit,
                                            const json_t *json)
{
    enum edge_verdict verdict =
        consul_edit_drop(call, call->edge->config.id8, edit->ask.name, SLICE_NONE);
    char name[SERVICE_ID_MAX + 1];

    (void)json;
    if (verdict != VERDICT_LOCAL || edit->step > 0)
        return verdict;
    return edge_call_fault(call, PROBLEM_NOT_FOUND, "Unknown check ID \"",
                           edge_text_copy(name, sizeof name, edit->ask.name), "\" at this peer");
}

enum edge_verdict consul_check_deregister(struct edge_call *call)
{
    return consul_ask_read(call) ? consul_edit(call, SLICE_NONE, register_drop_plan)
                                 : VERDICT_FAULT;
}
