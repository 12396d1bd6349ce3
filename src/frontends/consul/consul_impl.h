/* consul_impl.h: what the files of consul share. A route reads its query (consul_query.c), waits in
 * the core until there is news (SERVICE_WAIT), and shows the catalog as it is then: rows are made
 * as JSON (consul_row.c), and filters look at them (consul_filter.c). */
#ifndef GOSSAMER_CONSUL_IMPL_H
#define GOSSAMER_CONSUL_IMPL_H

#include "catalog.h"
#include "consul_keys.h"
#include "http/edge_http.h"

#define CONSUL_TAGS_MAX 8u /* ?tag= of one request */

/* What a request says in its path and query; slices are in the slot's text. */
struct consul_ask {
    struct slice name; /* of a service, node, state or key: the path ends with it */
    struct slice near, filter, separator, reason, note, format, datacenter, hash;
    struct slice flags, acquire, release;
    struct slice tags[CONSUL_TAGS_MAX];
    struct slice node_metas[CONSUL_TAGS_MAX];
    unsigned tag_count, node_meta_count;
    bool is_passing, is_enabled, is_recursive, is_raw, is_keys, is_stale, replaces_checks;
    bool is_consistent;
    bool is_of_one; /* `name` is the service that is looked up */
    bool has_enable, has_cas, has_acquire, has_release; /* given at all */
    uint64_t index, cas;
    uint32_t wait_ms;
    struct consul_keys keys;
};

/* --- consul_query.c */
/* consul_ask_read reads path and query into the slot. NULL: call->fault. */
struct consul_ask *consul_ask_read(struct edge_call *call);
/* consul_ask_of returns what was read. */
static inline struct consul_ask *consul_ask_of(const struct http_slot *slot)
{
    return slot->route_data;
}
/* consul_wait reads a request for what the catalog says of the service in the path, or of all. With
 * an index it is held until there is news. `fields` are those a filter may name. */
enum edge_verdict consul_wait(struct edge_call *call, bool is_of_one, const char *fields);

/* --- consul_duration.c */
/* consul_duration reads a duration as Go writes it: "1m30s", "1.5s", "300ms"; below a millisecond
 * it counts as one. False: it is none, or longer than 49 days. */
bool consul_duration(struct slice text, uint32_t *ms);

/* --- consul_filter.c */
/* consul_filter_check refuses a filter that cannot be evaluated. `fields` are words such as
 * "Name:s": s text, n number or truth, l list, m map. */
bool consul_filter_check(struct edge_fault *fault, struct slice filter, const char *fields);
/* consul_filter_fits evaluates one that was checked; an empty one fits all rows. */
bool consul_filter_fits(struct slice filter, const json_t *row);

/* --- consul_row.c */
/* consul_health is what a client is to think of an instance: what drains is as bad as what does not
 * answer. */
enum health consul_health(const struct edge *edge, const struct catalog_instance *instance);
/* consul_node_name names a peer; consul_node_find returns the one of this name or ID, NULL: none.
 */
json_t *consul_node_name(const struct edge *edge, uint64_t id8);
const struct catalog_peer *consul_node_find(const struct edge *edge, struct slice name);
/* consul_extra returns the fields that are stored under CONSUL_EXTRA; NULL if there are none. */
json_t *consul_extra(const struct service *service);
/* consul_node_id makes the ID of a peer, as a UUID. */
json_t *consul_node_id(uint64_t id8);
/* consul_node makes a peer, consul_service an instance, consul_flat both in one object. */
json_t *consul_node(const struct edge *edge, uint64_t id8);
json_t *consul_service(const struct edge *edge, const struct catalog_instance *instance);
json_t *consul_flat(const struct edge *edge, const struct catalog_instance *instance);

/* --- consul_check.c */
/* consul_checks appends the checks of an instance, consul_node_check that of its peer. */
void consul_checks(const struct edge *edge, const struct catalog_instance *instance, json_t *into);
void consul_node_check(const struct edge *edge, uint64_t id8, enum health health, json_t *into);

/* --- consul_reply.c */
/* consul_reply_head writes the status line and the headers that blocking queries need. */
void consul_reply_head(struct edge_answer *answer, unsigned status, uint64_t index);
/* consul_reply is a whole answer with an index; it takes over `body`. */
void consul_reply(struct edge_answer *answer, uint64_t index, json_t *body);
/* consul_show does so with the index of what a catalog query has waited for. */
void consul_show(struct edge_answer *answer, json_t *body);
/* consul_reply_text is the same with a document that is ready. */
void consul_reply_text(struct edge_answer *answer, uint64_t index, struct slice body);
/* consul_reply_done answers a change: 200, or what was wrong with it. */
void consul_reply_done(struct edge_answer *answer, const struct result *result);
/* consul_has_failed answers a request that the core could not do; false: it could. */
bool consul_has_failed(struct edge_answer *answer, const struct result *result);
/* consul_takes tells whether an instance is asked for by its tags, its health and its node. */
bool consul_takes(const struct edge_answer *answer, const struct catalog_instance *instance);
/* consul_keep appends a row if the filter fits it; it takes over the row. */
void consul_keep(const struct edge_answer *answer, json_t *into, json_t *row);
/* consul_rows makes the list of the instances of the service that is asked for, the nearest first
 * if that is wanted. */
typedef json_t *consul_make(const struct edge *edge, const struct catalog_instance *instance);
json_t *consul_rows(const struct edge_answer *answer, consul_make *make);
/* consul_nodes makes the list of nodes, sorted by distance if that is requested, then by name. */
json_t *consul_nodes(const struct edge_answer *answer);
/* consul_services_of makes an object of the instances registered at a peer, by their IDs. */
json_t *consul_services_of(const struct edge_answer *answer, uint64_t id8);
/* consul_index tells the last change of a service, of a name that is empty: of any. */
static inline uint64_t consul_index(const struct edge_answer *answer, struct slice name)
{
    return catalog_changed(answer->edge->config.catalog, name.size > 0 ? name : answer->slot->app);
}

/* --- consul_catalog.c, consul_health.c, consul_agent.c: routes */
enum edge_verdict consul_catalog_all(struct edge_call *call);
enum edge_verdict consul_catalog_one(struct edge_call *call);
enum edge_verdict consul_nodes_all(struct edge_call *call);
enum edge_verdict consul_node_one(struct edge_call *call);
void consul_services_reply(struct edge_answer *answer, const struct result *result);
void consul_service_reply(struct edge_answer *answer, const struct result *result);
void consul_nodes_reply(struct edge_answer *answer, const struct result *result);
void consul_node_reply(struct edge_answer *answer, const struct result *result);
void consul_datacenters_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict consul_health_one(struct edge_call *call);
enum edge_verdict consul_checks_one(struct edge_call *call);
enum edge_verdict consul_checks_all(struct edge_call *call);
void consul_health_reply(struct edge_answer *answer, const struct result *result);
void consul_checks_reply(struct edge_answer *answer, const struct result *result);
void consul_state_reply(struct edge_answer *answer, const struct result *result);
void consul_node_checks_reply(struct edge_answer *answer, const struct result *result);
enum edge_verdict consul_local(struct edge_call *call);
enum edge_verdict consul_members(struct edge_call *call);
void consul_self_reply(struct edge_answer *answer, const struct result *result);
void consul_members_reply(struct edge_answer *answer, const struct result *result);
void consul_leader_reply(struct edge_answer *answer, const struct result *result);
void consul_peers_reply(struct edge_answer *answer, const struct result *result);
void consul_own_reply(struct edge_answer *answer, const struct result *result);
void consul_own_checks_reply(struct edge_answer *answer, const struct result *result);
void consul_worst_reply(struct edge_answer *answer, const struct result *result);
void consul_one_reply(struct edge_answer *answer, const struct result *result);

/* --- consul_register.c, consul_definition.c, consul_change.c */
enum edge_verdict consul_register(struct edge_call *call);
enum edge_verdict consul_register_body(struct edge_call *call, struct slice body);
/* consul_field returns a field of a definition, whatever its case and underscores; NULL: it has
 * none, or null. */
json_t *consul_field(const json_t *object, const char *name);
/* consul_text reads a field that is a text of at most `max` bytes, empty without one; false:
 * call->fault. */
bool consul_text(struct edge_call *call, const json_t *object, const char *name, size_t max,
                 struct slice *text);
/* consul_definition appends a check as Consul describes it, if it is one at all. */
struct consul_definitions {
    struct writer out; /* service_check_write */
    json_t *notes;     /* the field Notes of each check that has one, by check id */
    struct slice service, id;
    unsigned count, at; /* checks there are; those that were read */
};
bool consul_definition(struct edge_call *call, const json_t *json, struct consul_definitions *all);
/* consul_definition_is_empty tells whether it says nothing, as clients send it for none. */
bool consul_definition_is_empty(const json_t *json);
enum edge_verdict consul_deregister(struct edge_call *call);
enum edge_verdict consul_maintenance(struct edge_call *call);
enum edge_verdict consul_beat(struct edge_call *call);
enum edge_verdict consul_beat_body(struct edge_call *call, struct slice body);

/* consul_keys_of returns the state of the request that runs a flow. */
static inline struct consul_keys *consul_keys_of(const struct flow *flow)
{
    return &consul_ask_of(flow->context)->keys;
}

#endif
