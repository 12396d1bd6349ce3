/* etcd_route.c: which routes of etcd's JSON gateway there are. docs/reference/etcd.md tells which
 * software gets along with them. Each stands at /v3, /v3beta and /v3alpha: clients choose by the
 * version. */
#include "etcd_impl.h"

/* pattern, methods, scope, body, build, finish, reply */
#define ROUTE(pattern, methods, scope, body, build, finish, reply)                                 \
    {pattern, methods, scope, false, body, "", "", 0, build, finish, NULL, reply, NULL, NULL}
#define POST(pattern, scope, finish, reply)                                                        \
    ROUTE("/{api}/" pattern, EDGE_POST, scope, ETCD_BODY_MAX, etcd_begin, finish, reply)
#define TELL(pattern, reply)                                                                       \
    ROUTE(pattern, (unsigned)EDGE_GET | EDGE_HEAD, SCOPE_NONE, 0, etcd_local, NULL, reply)

static const struct edge_route routes[] = {
    TELL("/version", etcd_version_reply),
    ROUTE("/health", (unsigned)EDGE_GET | EDGE_HEAD, SCOPE_NONE, 0, etcd_health, NULL,
          etcd_health_reply),
    POST("kv/range", SCOPE_READ, etcd_range, etcd_range_reply),
    POST("kv/put", SCOPE_WRITE, etcd_put, etcd_change_reply),
    POST("kv/deleterange", SCOPE_WRITE, etcd_delete, etcd_change_reply),
    POST("kv/txn", SCOPE_WRITE, etcd_txn, etcd_txn_reply),
    POST("kv/compaction", SCOPE_WRITE, etcd_compact, etcd_compact_reply),
    POST("watch", SCOPE_READ, etcd_watch, etcd_watch_reply),
    POST("lease/grant", SCOPE_WRITE, etcd_grant, etcd_grant_reply),
    POST("lease/keepalive", SCOPE_WRITE, etcd_renew, etcd_renew_reply),
    POST("lease/revoke", SCOPE_WRITE, etcd_revoke, etcd_revoke_reply),
    POST("kv/lease/revoke", SCOPE_WRITE, etcd_revoke, etcd_revoke_reply),
    POST("lease/timetolive", SCOPE_READ, etcd_remaining, etcd_lease_reply),
    POST("kv/lease/timetolive", SCOPE_READ, etcd_remaining, etcd_lease_reply),
    POST("lease/leases", SCOPE_READ, etcd_lease, etcd_leases_reply),
    POST("kv/lease/leases", SCOPE_READ, etcd_lease, etcd_leases_reply),
    /* Clients ask for these two before they have a token. */
    ROUTE("/{api}/cluster/member/list", EDGE_POST, SCOPE_NONE, ETCD_BODY_MAX, etcd_members, NULL,
          etcd_members_reply),
    POST("auth/authenticate", SCOPE_NONE, etcd_login, etcd_login_reply),
    POST("maintenance/status", SCOPE_READ, etcd_self, etcd_self_reply),
};

const struct edge_routes etcd_routes = {.routes = routes,
                                        .count = sizeof routes / sizeof routes[0],
                                        .state_size = sizeof(struct etcd_peer),
                                        .page = "docs/reference/etcd.md",
                                        .put_fault = etcd_put_fault,
                                        .has_plain_token = true};
