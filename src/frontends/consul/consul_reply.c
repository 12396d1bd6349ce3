/* consul_reply.c: how answers look, and which instances are in them. */
#include <stdlib.h>

#include "consul_entity.h"

static bool reply_is_isolated(const struct edge *edge)
{
    return edge->config.isolated && edge->config.isolated(edge->config.context);
}

void consul_reply_head(struct edge_answer *answer, unsigned status, uint64_t index)
{
    edge_answer_head(answer, status);
    edge_answer_no_store(answer);
    edge_put_number_header(&answer->out, "X-Consul-Index: ", index > 0 ? index : 1);
    edge_put_texts(&answer->out,
                   "X-Consul-KnownLeader: ", reply_is_isolated(answer->edge) ? "false" : "true",
                   "\r\nX-Consul-LastContact: 0\r\n", NULL);
}

void consul_reply(struct edge_answer *answer, uint64_t index, json_t *body)
{
    answer->slot->wants_msgpack = false;
    consul_reply_head(answer, 200, index);
    edge_answer_json(answer, body);
}

void consul_show(struct edge_answer *answer, json_t *body)
{
    const struct consul_ask *ask = consul_ask_of(answer->slot);

    consul_reply(answer, consul_index(answer, ask->is_of_one ? ask->name : SLICE_NONE), body);
}

void consul_reply_text(struct edge_answer *answer, uint64_t index, struct slice body)
{
    consul_reply_head(answer, 200, index);
    EDGE_PUT(&answer->out, "Content-Type: application/json\r\n");
    edge_answer_document(answer, body);
}

/* Without a cell, the known instances of one service are still useful. Clients take any other
 * listing for complete, so it needs `stale`, as it does in Consul when there is no leader. */
static bool reply_needs_all_cells(const struct edge_answer *answer, const struct result *result)
{
    const struct consul_ask *ask = consul_ask_of(answer->slot);

    return result->lacks_cell && (ask->is_consistent || !(ask->is_of_one || ask->is_stale));
}

bool consul_has_failed(struct edge_answer *answer, const struct result *result)
{
    struct edge_fault fault;
    char most[EDGE_NUMBER_TEXT];

    if (result->status != STATUS_OK || reply_needs_all_cells(answer, result))
        edge_fault_of_result(&fault, result);
    else if (result->kind == OP_SERVICE && consul_ask_of(answer->slot)->is_consistent &&
             reply_is_isolated(answer->edge))
        edge_fault_set(&fault, PROBLEM_QUORUM_UNREACHABLE,
                       "`consistent` needs a majority of the peers, which this peer cannot reach",
                       NULL);
    else
        return false;
    if (result->status == STATUS_OVERLOAD && answer->slot->is_stream)
        edge_fault_set(
            &fault, PROBLEM_OVERLOADED,
            "this peer is overloaded, or has too many blocking queries: it holds at most ",
            edge_text_number(most, NODE_WAITS_MAX), NULL);
    edge_answer_fault(answer, &fault, result);
    return true;
}

void consul_reply_done(struct edge_answer *answer, const struct result *result)
{
    const struct consul_ask *ask = consul_ask_of(answer->slot);
    struct edge_fault fault;
    char name[SERVICE_ID_MAX + 1];

    if (result->status == STATUS_OK) {
        edge_answer_text(answer, 200, "application/json", SLICE_NONE);
    } else if (result->status == STATUS_MISSING) {
        edge_fault_set(&fault, PROBLEM_NOT_FOUND, "Unknown service or check ID \"",
                       edge_text_copy(name, sizeof name, ask->name), "\"", NULL);
        edge_fault_hint(&fault, "use the service's ID, not its name", NULL);
        edge_answer_fault(answer, &fault, result);
    } else if (result->status == STATUS_FULL) {
        edge_answer_problem(answer, result, PROBLEM_OVERLOADED,
                            "the catalog is full: it holds 4096 instances", NULL);
    } else {
        (void)consul_has_failed(answer, result);
    }
}

bool consul_takes(const struct edge_answer *answer, const struct catalog_instance *instance)
{
    const struct consul_ask *ask = consul_ask_of(answer->slot);

    for (unsigned i = 0; i < ask->tag_count; i++)
        if (!service_has_tag(&instance->service, ask->tags[i]))
            return false;
    return consul_home_matches(answer, instance->home) &&
           (!ask->is_passing || consul_health(answer->edge, instance) == HEALTH_PASSING);
}

void consul_keep(const struct edge_answer *answer, json_t *into, json_t *row)
{
    if (consul_filter_fits(consul_ask_of(answer->slot)->filter, row))
        edge_json_add(into, row);
    else
        json_decref(row);
}

/* Whom a client wants to be near to; 0: it does not care, or nobody knows that peer. */
static uint64_t near_id(const struct edge_answer *answer, struct slice near)
{
    const struct catalog_peer *peer;

    if (near.size == 0 || slice_equal(near, slice_text("_agent")))
        return near.size > 0 ? answer->edge->config.id8 : 0;
    peer = consul_node_find(answer->edge, near);
    return peer ? peer->id8 : 0;
}

/* How far two peers are from each other. Between others nobody here knows it. */
static uint32_t near_distance(const struct edge_config *own, uint64_t from, uint64_t to)
{
    if (from == 0 || from == to)
        return 0;
    return from == own->id8 && own->distance ? own->distance(own->context, to) : 1;
}

struct row {
    uint32_t distance, at; /* at: of equal ones the first comes first */
    const struct catalog_instance *instance;
};

static int row_compare(const void *a, const void *b)
{
    const struct row *one = a, *other = b;

    return one->distance != other->distance ? (one->distance > other->distance ? 1 : -1)
                                            : (one->at > other->at ? 1 : -1);
}

json_t *consul_rows(const struct edge_answer *answer, consul_make *make)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    const struct consul_ask *ask = consul_ask_of(answer->slot);
    uint32_t first = catalog_first(catalog, ask->name), count = 0;
    uint64_t near = near_id(answer, ask->near);
    struct row *found = calloc(catalog_count(catalog) - first + 1, sizeof *found);
    json_t *rows = found ? json_array() : NULL; /* without memory the connection is cut */

    for (uint32_t i = first; found && i < catalog_count(catalog); i++) {
        const struct catalog_instance *instance = catalog_at(catalog, i);

        if (service_name_compare(instance->service.name, ask->name) != 0)
            break;
        if (consul_takes(answer, instance))
            found[count++] = (struct row){
                near_distance(&answer->edge->config, near, instance->home), i, instance};
    }
    if (count > 1 && near != 0)
        qsort(found, count, sizeof *found, row_compare);
    for (uint32_t i = 0; i < count; i++)
        consul_keep(answer, rows, make(answer->edge, found[i].instance));
    free(found);
    return rows;
}

struct node_row {
    uint32_t distance;
    json_t *node;
};

static int node_row_compare(const void *a, const void *b)
{
    const struct node_row *one = a, *other = b;
    const char *name = json_string_value(json_object_get(one->node, "Node"));
    const char *other_name = json_string_value(json_object_get(other->node, "Node"));

    if (one->distance != other->distance)
        return one->distance > other->distance ? 1 : -1;
    return strcmp(name ? name : "", other_name ? other_name : "");
}

json_t *consul_nodes(const struct edge_answer *answer)
{
    uint64_t home, near = near_id(answer, consul_ask_of(answer->slot)->near);
    uint32_t at = 0, count = 0;
    struct node_row *found;
    json_t *rows;

    while (consul_home_next(answer->edge, &at, false))
        count++;
    found = calloc(count + 1, sizeof *found);
    rows = found ? json_array() : NULL; /* without memory the connection is closed */
    at = count = 0;
    while (found && (home = consul_home_next(answer->edge, &at, false)))
        if (consul_home_matches(answer, home))
            found[count++] = (struct node_row){near_distance(&answer->edge->config, near, home),
                                               consul_node(answer->edge, home)};
    if (count > 1)
        qsort(found, count, sizeof *found, node_row_compare);
    for (uint32_t i = 0; i < count; i++)
        consul_keep(answer, rows, found[i].node);
    free(found);
    return rows;
}

json_t *consul_services_of(const struct edge_answer *answer, uint64_t id8)
{
    const struct catalog *catalog = answer->edge->config.catalog;
    json_t *services = json_object();

    catalog_each (instance, catalog) {
        json_auto_t *row =
            instance->home == id8 && edge_sees_service(answer->slot, instance->service.name)
                ? consul_service(answer->edge, instance)
                : NULL;

        if (row && consul_filter_fits(consul_ask_of(answer->slot)->filter, row))
            (void)json_object_setn(services, (const char *)instance->id.data, instance->id.size,
                                   row);
    }
    return services;
}
