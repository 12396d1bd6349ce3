/* consul_route.c: which routes of Consul's HTTP API there are. docs/reference/consul.md tells which
 * software gets along with them. */
#include "consul_entity.h"

#define READ ((unsigned)EDGE_GET | EDGE_HEAD)
#define WRITE ((unsigned)EDGE_PUT)

/* pattern, methods, scope, body, build, finish, reply */
#define ROUTE(pattern, methods, scope, body, build, finish, reply)                                 \
    {pattern, methods, scope, false, body, "", "", 0, build, finish, NULL, reply, NULL, NULL}
#define ASK(pattern, build, reply)                                                                 \
    {pattern, READ, SCOPE_READ,        false, 0,    "",  "", 0,                                    \
     build,   NULL, consul_has_failed, reply, NULL, NULL}
#define CHANGE(pattern, build, finish)                                                             \
    ROUTE(pattern, WRITE, SCOPE_WRITE, EDGE_JSON_SIZE_MAX, build, finish, consul_reply_done)
#define EDIT(pattern, build, finish, reply)                                                        \
    ROUTE(pattern, WRITE, SCOPE_WRITE, EDGE_JSON_SIZE_MAX, build, finish, reply)
#define SESSION(path, methods, scope, finish)                                                      \
    ROUTE("/v1/session/" path, methods, scope, EDGE_JSON_SIZE_MAX, consul_session, finish,         \
          consul_session_reply)

static const struct edge_route routes[] = {
    ASK("/v1/agent/self", consul_local, consul_self_reply),
    ASK("/v1/agent/members", consul_members, consul_members_reply),
    ASK("/v1/agent/services", consul_local, consul_own_reply),
    ASK("/v1/agent/checks", consul_local, consul_own_checks_reply),
    ASK("/v1/agent/health/service/name/{name}", consul_local, consul_worst_reply),
    ASK("/v1/agent/health/service/id/{id...}", consul_local, consul_one_reply),
    EDIT("/v1/agent/service/register", consul_register, consul_register_body, consul_edit_reply),
    CHANGE("/v1/agent/service/deregister/{id...}", consul_deregister, NULL),
    CHANGE("/v1/agent/service/maintenance/{id...}", consul_maintenance, NULL),
    ASK("/v1/agent/service/{id...}", consul_own_one, consul_own_one_reply),
    EDIT("/v1/agent/check/register", consul_register, consul_check_register, consul_edit_reply),
    EDIT("/v1/agent/check/deregister/{id...}", consul_check_deregister, NULL, consul_edit_reply),
    CHANGE("/v1/agent/check/{step}/{id...}", consul_beat, consul_beat_body),
    ASK("/v1/catalog/datacenters", consul_local, consul_datacenters_reply),
    ASK("/v1/catalog/services", consul_catalog_all, consul_services_reply),
    ASK("/v1/catalog/service/{name}", consul_catalog_one, consul_service_reply),
    ASK("/v1/catalog/nodes", consul_nodes_all, consul_nodes_reply),
    ASK("/v1/catalog/node/{name}", consul_node_one, consul_node_reply),
    ASK("/v1/catalog/node-services/{name}", consul_node_one, consul_node_services_reply),
    EDIT("/v1/catalog/register", consul_register, consul_external_register, consul_edit_true),
    EDIT("/v1/catalog/deregister", consul_register, consul_external_deregister, consul_edit_true),
    ASK("/v1/health/service/{name}", consul_health_one, consul_health_reply),
    ASK("/v1/health/checks/{name}", consul_checks_one, consul_checks_reply),
    ASK("/v1/health/state/{state}", consul_checks_all, consul_state_reply),
    ASK("/v1/health/node/{name}", consul_checks_all, consul_node_checks_reply),
    ASK("/v1/status/leader", consul_local, consul_leader_reply),
    ASK("/v1/status/peers", consul_members, consul_peers_reply),
    ROUTE("/v1/kv/{key...}", READ, SCOPE_READ, 0, consul_kv_get, NULL, consul_kv_read),
    ROUTE("/v1/kv/{key...}", WRITE, SCOPE_WRITE, 0, consul_kv_put, consul_kv_body,
          consul_kv_written),
    ROUTE("/v1/kv/{key...}", EDGE_DELETE, SCOPE_WRITE, 0, consul_kv_delete, NULL,
          consul_kv_written),
    ROUTE("/v1/txn", WRITE, SCOPE_WRITE, 0, consul_txn, consul_txn_body, consul_txn_reply),
    SESSION("create", WRITE, SCOPE_WRITE, consul_session_create),
    SESSION("destroy/{id...}", WRITE, SCOPE_WRITE, consul_session_destroy),
    SESSION("renew/{id...}", WRITE, SCOPE_WRITE, consul_session_renew),
    SESSION("info/{id...}", READ, SCOPE_READ, consul_session_info),
    SESSION("node/{name}", READ, SCOPE_READ, consul_session_list),
    SESSION("list", READ, SCOPE_READ, consul_session_list),
};

const struct edge_routes consul_routes = {.routes = routes,
                                          .count = sizeof routes / sizeof routes[0],
                                          .state_size = sizeof(struct consul_memory),
                                          .page = "docs/reference/consul.md"};
