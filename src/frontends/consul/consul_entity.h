/* consul_entity.h: routes that register nodes, services and checks. A check is stored inside the
 * record of its service or node, so changing it is a read-modify-write. The write is conditional on
 * the record's timestamp, and is planned again if another request came first (consul_edit.c). */
#ifndef GOSSAMER_CONSUL_ENTITY_H
#define GOSSAMER_CONSUL_ENTITY_H

#include "consul_impl.h"

struct consul_edit;
/* Prepares the next write of a request in call->op, from its body and the current catalog. Returns
 * VERDICT_LOCAL if nothing is left to do. */
typedef enum edge_verdict consul_plan(struct edge_call *call, struct consul_edit *edit,
                                      const json_t *json);

/* A request in progress. It replaces the struct consul_ask in the slot. */
struct consul_edit {
    struct consul_ask ask;
    struct flow flow;
    struct edge *edge;
    consul_plan *plan;
    size_t step; /* counts successful writes; a plan may also advance it */
    bool has_fault;
    struct edge_fault fault;
    uint8_t id[SERVICE_ID_MAX], record[SERVICE_RECORD_MAX]; /* of the write in flight */
    size_t body_size;
    uint8_t body[];
};

/* A registration that is being changed. Its slices point into the catalog or the request. */
struct consul_draft {
    uint64_t home;
    struct slice id;
    struct service service;             /* `meta` and `extra` replace its metadata */
    json_t *meta, *extra;               /* owned; `extra` is stored under CONSUL_EXTRA */
    struct consul_definitions checks;   /* take precedence over those of `service` */
    struct slice removed;               /* the id of a check to leave out */
    uint8_t buffer[SERVICE_RECORD_MAX]; /* for `checks` */
};

/* --- consul_edit.c */
/* consul_edit runs a plan until it is finished. */
enum edge_verdict consul_edit(struct edge_call *call, struct slice body, consul_plan *plan);
/* consul_edit_reply renders the outcome; consul_edit_true does so with the body `true`. */
void consul_edit_reply(struct edge_answer *answer, const struct result *result);
void consul_edit_true(struct edge_answer *answer, const struct result *result);
/* consul_live returns a registration, or NULL if there is none or it was removed. */
const struct catalog_instance *consul_live(const struct edge *edge, uint64_t home, struct slice id);
/* consul_draft_open starts from `service`, or from an empty node record if that is NULL. */
void consul_draft_open(struct consul_draft *draft, uint64_t home, struct slice id,
                       const struct service *service);
/* consul_draft_close frees a draft. If `is_valid`, it first prepares the write. */
enum edge_verdict consul_draft_close(struct edge_call *call, struct consul_draft *draft,
                                     bool is_valid);
/* consul_keep_checks appends the `earlier` checks that are neither in `all` nor `removed`, with
 * their notes from `extra`. It returns their number. */
unsigned consul_keep_checks(struct consul_definitions *all, struct slice earlier,
                            const json_t *extra, struct slice removed);
/* consul_edit_remove prepares the removal of a registration. */
enum edge_verdict consul_edit_remove(struct edge_call *call, const struct catalog_instance *old);
/* consul_edit_drop prepares the removal of a check from a registration of `home` other than the one
 * with the id `except`. It returns VERDICT_LOCAL if none has the check. */
enum edge_verdict consul_edit_drop(struct edge_call *call, uint64_t home, struct slice check,
                                   struct slice except);
/* consul_edit_guard makes call->op conditional on the registration that it replaces. */
void consul_edit_guard(struct edge_call *call, uint64_t home);

/* --- consul_register.c */
/* consul_record prepares the registration of a service at `home`. False: call->fault. */
bool consul_record(struct edge_call *call, const json_t *json, uint64_t home);
/* consul_scope refuses Consul namespaces and partitions other than the default one. */
bool consul_scope(struct edge_call *call, const json_t *json);
enum edge_verdict consul_check_register(struct edge_call *call, struct slice body);
enum edge_verdict consul_check_deregister(struct edge_call *call);

/* --- consul_definition.c */
/* consul_static_check appends a check of an external node, which keeps the state that it is given.
 * False: call->fault. */
bool consul_static_check(struct edge_call *call, const json_t *json,
                         struct consul_definitions *all);
/* consul_check_id reads `CheckID`, `ID` or else `Name`, one of which is required. */
bool consul_check_id(struct edge_call *call, const json_t *json, struct slice *id);

/* --- consul_external.c */
enum edge_verdict consul_external_register(struct edge_call *call, struct slice body);
enum edge_verdict consul_external_deregister(struct edge_call *call, struct slice body);

/* --- consul_row.c */
/* consul_home_find returns the home of the peer or external node with this name or ID, or 0. */
uint64_t consul_home_find(const struct edge *edge, struct slice name);
/* consul_home_next iterates over peers and external nodes from `*at` = 0. It returns 0 at the end.
 * For hidden peers, see catalog_peer_is_hidden. */
uint64_t consul_home_next(const struct edge *edge, uint32_t *at, bool with_hidden);
/* consul_home_matches returns whether a node has the metadata that ?node-meta asks for. */
bool consul_home_matches(const struct edge_answer *answer, uint64_t home);

/* --- consul_agent.c, consul_catalog.c */
enum edge_verdict consul_own_one(struct edge_call *call);
void consul_own_one_reply(struct edge_answer *answer, const struct result *result);
void consul_node_services_reply(struct edge_answer *answer, const struct result *result);

#endif
