"""Who may use each route. credentials.py compares these entries with the product's tables.

An entry is `METHODS PATTERN[?QUERY] [BODY]`, under the right that it needs. <ns>, <key> and
<service> stand for what the request tries to reach. The rights are:

  open                 needs no credential
  any                  needs a valid credential of any scope
  either               needs the scope read or write
  read, write, ...     needs the scope, and a credential that is not limited to keys
  read keys, ...       a limited credential may use it for its own keys
  read service, ...    an application may use it for its own service or namespace
  read application     an application may use it, and sees only what is its own
  read list            a limited credential may use it, and sees only what is its own
"""
import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FRONTENDS = ROOT / "src/frontends"

HTTP = {
    "open": """
        GET /livez; GET /readyz; GET /version; GET /; GET /ui{file...}; GET /problems
        GET /problems/{slug}; GET /openapi.json""",
    "metrics": "GET /metrics",
    "read keys": """
        GET /v1/kv/{ns}/{key...}; GET /v1/crdt/{ns}/{key...}
        GET /v1/kv/{ns}?prefix=<key>&values=true
        GET /v1/redis/{ns}/{key...}?do=[["GET"]]; GET /v1/history/{ns}/{key...}
        GET /v1/files/{bucket}/{path...}; GET /v1/files/{bucket}?prefix=<key>
        GET /v1/watch/{ns}?prefix=<key>; GET /v1/watch/{ns}/{table...}; GET /v1/txn/{ns}/{table...}
        GET /v1/locks/{ns}/{name...}; GET /v1/ring/lookup?ns=<ns>&key=<key>
        GET /v1/overlay/lookup?ns=<ns>&key=<key>
        POST /v1/batch {"ops":[{"op":"get","ns":"<ns>","key":"<key>"}]}
        POST /v1/sql {"sql":"SELECT * FROM \\"<ns>\\""}""",
    "write keys": """
        PUT,DELETE /v1/kv/{ns}/{key...}; POST /v1/crdt/{ns}/{key...}?add=1
        DELETE /v1/crdt/{ns}/{key...}; POST /v1/redis/{ns}/{key...} {"do":[["DEL"]]}
        DELETE /v1/kv/{ns}?prefix=<key>&confirm=<ns>; PUT,DELETE /v1/files/{bucket}/{path...}
        POST /v1/locks/{ns}/{name...}; PUT,DELETE /v1/locks/{ns}/{name...}?token=1
        POST /v1/txn/{ns}/{table...} {"then":[{"delete":"a"}]}""",
    "read write keys": """
        POST /v1/rollback/{ns} {"prefix":"<key>","to":"2020-01-01T00:00:00Z","dry_run":true}""",
    "write namespace": 'POST /v1/kv/{ns}; POST /v1/txn/{ns} {"then":[{"delete":"<key>"}]}',
    "read namespace": "GET /v1/namespaces/{ns}",
    "read list": "GET /v1/jobs/{id}",
    "read": """
        GET /v1/indexes; GET /v1/self; GET /v1/members; GET /v1/members/{peer}; GET /v1/rtt
        GET /v1/jobs; GET /v1/mesh; GET /v1/cluster; GET /v1/events; GET /v1/ring
        GET /v1/ring/preview?add=1; GET /v1/namespaces; GET /v1/routes; GET /v1/routes/{id}
        GET /v1/certificates""",
    "write": 'PUT,PATCH /v1/routes/{id} {"host":"a.example","service":"a"}; DELETE /v1/routes/{id}',
    "read service": "GET /v1/services; GET /v1/services/{name}; GET /v1/services/{name}/load",
    "write service": """
        PUT,PATCH /v1/services/{name}/{id} {"weight":2}; DELETE /v1/services/{name}/{id}
        POST,DELETE /v1/services/{name}/{id}/drain; POST,DELETE /v1/services/{name}/{id}/maintenance
        PUT /v1/services/{name}/{id}/health; PUT /v1/services/{name}/{id}/load?load=1""",
    "admin": """
        DELETE /v1/history/{ns}/{key...}; PUT,DELETE /v1/indexes/{ns}/{field}
        PUT,DELETE /v1/self/block; POST,DELETE /v1/self/drain; POST /v1/self/rejoin
        POST /v1/cluster/leave; POST /v1/cluster/join; POST /v1/cluster/invite
        GET,POST /v1/cluster/keys; PUT /v1/cluster/keys/{id}/use; DELETE /v1/cluster/keys/{id}
        GET /v1/apps; GET,POST,DELETE /v1/apps/{name}; POST /v1/apps/{name}/rotate
        GET,POST,DELETE /v1/tokens; DELETE /v1/tokens/{id}; GET /v1/audit; GET /v1/s3/keys
        PUT,DELETE /v1/s3/keys/{id}; GET,PUT,DELETE /v1/s3/buckets/{ns}/policy
        PUT /v1/s3/buckets/{ns}/lock; DELETE /v1/members/{peer}; PUT /v1/members/{peer}/weight
        DELETE,PATCH /v1/jobs/{id}; PUT,POST,DELETE /v1/snapshots/{id}; POST /v1/backup
        POST /v1/restore; GET /v1/backups; PUT,DELETE /v1/backups/{record}; GET /v1/config
        POST /v1/config/reload; PUT /v1/config/log_level; GET /v1/debug/hotkeys
        GET /v1/debug/connections; GET /v1/debug/conflicts; GET /v1/debug/traces
        GET /v1/debug/gossip; PUT,PATCH,DELETE /v1/namespaces/{ns}; POST /v1/certificates
        DELETE /v1/certificates/{name}; GET /v1/certificates?secrets=true""",
}

CONSUL = {
    "read keys": "GET /v1/kv/{key...}",
    "write keys": """
        PUT,DELETE /v1/kv/{key...}; PUT /v1/txn [{"KV":{"Verb":"delete","Key":"<key>"}}]""",
    "read application": """
        GET /v1/session/info/{id...}; GET /v1/session/node/{name}; GET /v1/session/list
        GET /v1/agent/self; GET /v1/agent/services; GET /v1/agent/checks
        GET /v1/catalog/datacenters; GET /v1/catalog/services; GET /v1/health/state/{state}
        GET /v1/status/leader; GET /v1/status/peers; GET /v1/agent/members; GET /v1/catalog/nodes
        GET /v1/catalog/node/{name}; GET /v1/catalog/node-services/{name}
        GET /v1/health/node/{name}""",
    "write application": """
        PUT /v1/session/create {}; PUT /v1/session/destroy/{id...}
        PUT /v1/session/renew/{id...}; PUT /v1/catalog/deregister {"Node":"<service>"}""",
    "read service": """
        GET /v1/agent/health/service/name/{name}; GET /v1/agent/health/service/id/{id...}
        GET /v1/agent/service/{id...}; GET /v1/catalog/service/{name}
        GET /v1/health/service/{name}; GET /v1/health/checks/{name}""",
    "write service": """
        PUT /v1/agent/service/register {"Name":"<service>","ID":"<service>-1"}
        PUT /v1/agent/check/register {"Name":"c","TTL":"9s","ServiceID":"<service>-1"}
        PUT /v1/agent/service/maintenance/{id...}?enable=false; PUT /v1/agent/check/{step}/{id...}
        PUT /v1/agent/check/deregister/{id...}; PUT /v1/agent/service/deregister/{id...}""",
    "write": 'PUT /v1/catalog/register {"Node":"<service>","Address":"127.0.0.1"}',
}

ETCD = {
    "open": """
        GET /version; GET /health; POST /{api}/cluster/member/list {}
        POST /{api}/auth/authenticate {}""",
    "read": """
        POST /{api}/kv/range {"key":"aw=="}; POST /{api}/watch {"create_request":{"key":"aw=="}}
        POST /{api}/lease/timetolive {"ID":1}; POST /{api}/kv/lease/timetolive {"ID":1}
        POST /{api}/lease/leases {}; POST /{api}/kv/lease/leases {}
        POST /{api}/maintenance/status {}""",
    "write": """
        POST /{api}/kv/put {"key":"aw=="}; POST /{api}/kv/deleterange {"key":"aw=="}
        POST /{api}/kv/txn {}; POST /{api}/kv/compaction {"revision":1}
        POST /{api}/lease/grant {"TTL":9}; POST /{api}/lease/keepalive {"ID":1}
        POST /{api}/lease/revoke {"ID":1}; POST /{api}/kv/lease/revoke {"ID":1}""",
}

S3_SETTINGS = ("cors", "tagging", "encryption", "policy", "lifecycle", "publicAccessBlock",
               "versioning", "object-lock", "acl")
S3 = {
    "open": "OPTIONS /{bucket}; OPTIONS /{bucket}/{key...}",
    "read list": "GET /",
    "write": "DELETE /{bucket}",
    "read keys": """
        GET,HEAD /{bucket}; GET /{bucket}?location; GET /{bucket}?policyStatus
        GET /{bucket}?uploads; GET /{bucket}?versions; GET /{bucket}?list-type=2
        GET /{bucket}/{key...}; GET /{bucket}/{key...}?tagging; GET /{bucket}/{key...}?acl
        GET /{bucket}/{key...}?retention; GET /{bucket}/{key...}?legal-hold
        GET /{bucket}/{key...}?attributes; GET /{bucket}/{key...}?uploadId=1
    """ + "; ".join(f"GET /{{bucket}}?{name}" for name in S3_SETTINGS),
    "write keys": """
        PUT /{bucket}; POST /{bucket}?delete; PUT,DELETE /{bucket}/{key...}
        PUT,DELETE /{bucket}/{key...}?tagging; PUT /{bucket}/{key...}?acl
        PUT /{bucket}/{key...}?retention; PUT /{bucket}/{key...}?legal-hold
        POST /{bucket}/{key...}?uploads; PUT /{bucket}/{key...}?uploadId=1&partNumber=1
        POST,DELETE /{bucket}/{key...}?uploadId=1; POST /{bucket}
    """ + "; ".join([f"PUT /{{bucket}}?{name}" for name in S3_SETTINGS] +
                    [f"DELETE /{{bucket}}?{name}" for name in S3_SETTINGS[:6]]),
}

REDIS = {
    "open": "auth echo hello ping quit reset role sentinel",
    "any": """acl asking client cluster command discard exec function multi punsubscribe readonly
        readwrite select sunsubscribe time unsubscribe unwatch""",
    "admin": "monitor slowlog",
    "either": "script",
    "read": """bitcount bitfield_ro bitpos config dbsize dump eval_ro evalsha_ro exists expiretime
        fcall_ro geodist geohash geopos georadius_ro georadiusbymember_ro geosearch get getbit
        getrange hexists hexpiretime hget hgetall hkeys hlen hmget hpexpiretime hpttl hrandfield
        hscan hstrlen httl hvals info keys latency lcs lindex llen lpos lrange memory mget object
        pexpiretime pfcount psubscribe pttl pubsub randomkey scan scard sdiff sinter sintercard
        sismember smembers smismember sort_ro srandmember sscan ssubscribe strlen subscribe substr
        sunion touch ttl type watch xinfo xlen xpending xrange xread xrevrange zcard zcount zdiff
        zinter zintercard zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank
        zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion""",
    "write": """append bitfield bitop blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin
        copy decr decrby del delifeq eval evalsha expire expireat fcall flushall flushdb geoadd
        georadius georadiusbymember geosearchstore getdel getex getset hdel hexpire hexpireat
        hgetdel hgetex hincrby hincrbyfloat hmset hpersist hpexpire hpexpireat hset hsetex hsetnx
        incr incrby incrbyfloat linsert lmove lmpop lpop lpush lpushx lrem lset ltrim move mset
        msetex msetnx persist pexpire pexpireat pfadd pfmerge psetex publish rename renamenx restore
        rpop rpoplpush rpush rpushx sadd sdiffstore set setbit setex setnx setrange sinterstore
        smove sort spop spublish srem sunionstore swapdb unlink wait waitaof xack xadd xautoclaim
        xclaim xdel xgroup xreadgroup xsetid xtrim zadd zdiffstore zincrby zinterstore zmpop zpopmax
        zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore zunionstore""",
}


def entries(table):
    """Yields the right, the method, the target and the body of each entry."""
    for right, text in table.items():
        for line in filter(str.strip, re.split(r"\n|; ", text)):
            methods, target, *body = line.strip().split(" ", 2)
            for method in methods.split(","):
                yield right, method, target, "".join(body)


def table_rows(path, name):
    """Returns the rows of an array in a C file, with the file's macros expanded."""
    source = re.sub(r"(?m)^#include.*", "", (FRONTENDS / path).read_text())
    text = subprocess.run(["cc", "-E", "-P", "-"], input=source, capture_output=True, text=True,
                          check=True).stdout
    array = re.search(rf"(?s)\b{name}\[\] = \{{(.*?)\n\}};", text)[1]
    rows = re.findall(r'\{((?:"(?:\\.|[^"\\])*"|[^{}"])*)\}', array)
    return [re.sub(r'"\s+"', "", row) for row in rows]


def row_methods(text):
    """HEAD has the row of GET, unless it has one of its own."""
    methods = set(re.findall(r"EDGE_([A-Z]+)", text))
    return methods - {"HEAD"} if "GET" in methods else methods


def product_routes():
    """Returns the names of all routes that the product has, by listener."""
    routes = {"redis": set(re.findall(r'(?m)^(?!INTERNAL)[A-Z_]+\("?([\w-]+)',
                                      (ROOT / "proto/redis_commands.def").read_text())),
              "s3": set()}
    for listener, path, name in (("http", "api/edge_route.c", "EDGE_ROUTES"),
                                 ("consul", "consul/consul_route.c", "routes"),
                                 ("etcd", "etcd/etcd_route.c", "routes")):
        rows = [row.split(",") for row in table_rows(path, name) if "edge_page_reserved" not in row]
        routes[listener] = {f"{method} {row[0].strip()[1:-1]}"
                            for row in rows for method in row_methods(row[1])}
    targets = {"SERVICE": "/", "BUCKET": "/{bucket}", "OBJECT": "/{bucket}/{key...}"}
    for row in table_rows("s3/s3_route.c", "OPERATIONS"):
        target, methods, selector = (field.strip() for field in row.split(",")[:3])
        name = f"{targets[target.removeprefix('TARGET_')]}?{selector[1:-1]}".rstrip("?")
        routes["s3"] |= {f"{method} {name}" for method in row_methods(methods)}
    return routes


def listed_routes():
    routes = {"redis": {name for names in REDIS.values() for name in names.split()},
              "s3": {f"{method} {target.split('=')[0]}" for _, method, target, _ in entries(S3)}}
    for listener, table in ("http", HTTP), ("consul", CONSUL), ("etcd", ETCD):
        routes[listener] = {f"{method} {target.split('?')[0]}"
                            for _, method, target, _ in entries(table)}
    return routes


def product_listeners():
    table = (ROOT / "proto/listeners.def").read_text()
    rows = re.findall(r'(?m)^\w*LISTENER\(\w+, "(\w+)"(.*)', table)
    return {name.replace("resp", "redis") for name, rest in rows if "is_internal" not in rest}
