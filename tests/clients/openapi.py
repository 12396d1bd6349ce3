"""Calls every route of a real cluster and validates the responses against /openapi.json.

The validation is stricter than JSON Schema: a field, status or media type that the document does
not declare is an error. So is a declared operation, status or field that no response contained,
unless it is listed in RARE.
"""
import contextlib
import http.client
import json
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

from daemons import Daemon, daemon, wait_until

Json = Any
LINES, EVENTS = "application/x-ndjson", "text/event-stream"
TYPES: dict[str, tuple[type, ...]] = {
    "string": (str,), "integer": (int,), "number": (int, float), "boolean": (bool,),
    "null": (type(None),), "array": (list,), "object": (dict,),
}
# These are validated if they appear, but most depend on timing, a network partition or a cluster
# with several cells. A name includes everything below it.
RARE = [
    "delete_kv_ns_key.202", "delete_crdt_ns_key.202", "post_services_name_id_drain.202",
    "get_crdt_ns_key.300", "MixedTypes", "Cell", "Members.cell", "Cluster.forgetting",
    "Cluster.outages", "Job.partitions", "Job.error",
    "Mesh.flows", "MeshSamples", "SettingsChanged.problem",
    "Jobs.one_cell", "Mesh.one_cell", "Service.partial", "Services.partial",
    "EntryName.name_b64", "Entry.name_b64", "TableChange.name_b64",
    "post_backup.200.application/octet-stream", "get_readyz.503",
]


class Mismatch(Exception):
    pass


class Checker:
    def __init__(self, peer: Daemon) -> None:
        self.peer = peer
        self.headers = {"Connection": "close"}
        self.document: Json = json.load(self.send(peer, "GET", "/openapi.json", None, {}))
        self.schemas: Json = self.document["components"]["schemas"]
        self.seen: set[object] = set()
        self.errors: set[str] = set()

    def send(self, peer: Daemon, method: str, target: str, body: Json,
             headers: dict[str, str]) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection("127.0.0.1", peer.http, timeout=30)
        data = json.dumps(body) if isinstance(body, dict) else body
        connection.request(method, target, data, self.headers | headers)
        return connection.getresponse()

    def validate(self, value: Json, schema: Json, where: str) -> set[object]:
        """Returns the fields that `value` contains. Included copies of a field count as one."""
        if "$ref" in schema:
            return self.validate(value, self.schemas[schema["$ref"].split("/")[-1]], where)
        if "anyOf" in schema:
            reasons = []
            for choice in schema["anyOf"]:
                try:
                    return self.validate(value, choice, where)
                except Mismatch as reason:
                    reasons.append(str(reason))
            raise Mismatch(", or ".join(reasons))
        if "type" not in schema:
            return set()
        if type(value) not in TYPES[schema["type"]]:
            raise Mismatch(f"{where} must be {schema['type']}, but is {value!r}")
        if schema.get("format") == "date-time":
            datetime.fromisoformat(value)
        found: set[object] = set()
        if isinstance(value, list):
            for item in value:
                found |= self.validate(item, schema["items"], where + "[]")
        if isinstance(value, dict):
            if missing := set(schema.get("required", [])) - set(value):
                raise Mismatch(f"{where} lacks {sorted(missing)}")
            for name, item in value.items():
                field = schema.get("properties", {}).get(name, schema.get("additionalProperties"))
                if field is None:
                    raise Mismatch(f"{where}.{name} is not declared in edge_schema.def")
                found |= self.validate(item, field, f"{where}.{name}")
                found.add((name, field.get("description")))
        return found

    def check(self, method: str, target: str, response: http.client.HTTPResponse,
              values: list[Json]) -> None:
        """Validates the status and media type of a response, and the JSON values in its body."""
        path = next(path for path, item in self.document["paths"].items()
                    if method.lower() in item and re.fullmatch(
                        re.sub(r"\{\w+\}", "[^/]+", path.replace("{file}", ".*")),
                        target.partition("?")[0]))
        operation = self.document["paths"][path][method.lower()]
        status = "default" if response.status >= 400 else str(response.status)
        where = f"{operation['operationId']}.{status}"
        try:
            if status not in operation["responses"]:
                raise Mismatch(f"{where} is not declared in edge_openapi.def")
            content = operation["responses"][status].get("content", {})
            media = response.headers.get_content_type()
            if not content and (response.headers["Content-Length"] or "0") != "0":
                raise Mismatch(f"{where} has a body")
            if content and media not in content:
                raise Mismatch(f"{where} has the undeclared media type {media}")
            self.seen.add(f"{where}.{media}" if content else where)
            for value in values:
                schema = content[media].get("x-itemSchema", content[media]["schema"])
                self.seen |= self.validate(value, schema, where)
        except Mismatch as error:
            self.errors.add(str(error))

    def __call__(self, request: str, body: Json = None, peer: Daemon | None = None,
                 fails: bool = False, **headers: str) -> Json:
        """Sends "METHOD TARGET", checks the response and returns its JSON or else its bytes."""
        method, target = request.split()
        fields = {name.replace("_", "-"): value for name, value in headers.items()}
        response = self.send(peer or self.peer, method, target, body, fields)
        data, media = response.read(), response.headers.get_content_type()
        assert (response.status >= 400) == fails, f"{request}: {response.status} {data!r}"
        self.last = response.headers
        texts = data.splitlines() if media == LINES else [data] if "json" in media else []
        values = [json.loads(text) for text in texts]
        self.check(method, target, response, values)
        return values[0] if len(values) == 1 else data

    @contextlib.contextmanager
    def stream(self, target: str, media: str, until: str) -> Iterator[None]:
        """Runs the block after the first event, then checks all up to one that contains `until`."""
        response = self.send(self.peer, "GET", target, None, {"Accept": media})
        assert response.status == 200, f"{target}: {response.read()!r}"
        lines = (line.decode().removeprefix("data: ") for line in response)
        events = (line for line in lines if line.startswith("{"))
        received = [next(events)]
        yield
        while until not in received[-1]:
            received.append(next(events))
        self.check("GET", target, response, [json.loads(event) for event in received])
        response.close()

    def fields(self, schema: Json, where: str) -> Iterator[tuple[str, object]]:
        for inner in (schema.get("items"), schema.get("additionalProperties"),
                      *schema.get("anyOf", [])):
            yield from self.fields(inner, where) if inner else ()
        for name, field in schema.get("properties", {}).items():
            yield f"{where}.{name}", (name, field["description"])
            yield from self.fields(field, f"{where}.{name}")

    def unseen(self) -> Iterator[str]:
        """Yields the declared responses and response fields that never appeared."""
        operations = [one for item in self.document["paths"].values() for one in item.values()]
        for operation in operations:
            for status, response in operation["responses"].items():
                where = f"{operation['operationId']}.{status}"
                names = [f"{where}.{media}" for media in response.get("content", [])] or [where]
                yield from (name for name in names if status != "default" and name not in self.seen)
        requests = json.dumps([operation.get("requestBody") for operation in operations])
        for name, schema in self.schemas.items():
            if f'/{name}"' not in requests:
                yield from (at for at, field in self.fields(schema, name) if field not in self.seen)


def keys(call: Checker) -> None:
    call("PUT /v1/kv/app/k?ttl=1h", "one")
    context = call.last["Gossamer-Context"]
    call("PUT /v1/kv/app/k?ttl=1h", b"\xff", Gossamer_Context=context, Gossamer_Meta_Color="red")
    call("PUT /v1/kv/app/k?ttl=1h&return=body", "two", Gossamer_Context=context)
    call("DELETE /v1/kv/app/k", Gossamer_Context=context)
    call("GET /v1/kv/app/k?siblings=all")
    call("GET /v1/kv/app/k")
    call("GET /v1/kv/app/k", If_None_Match=call.last["ETag"])
    call("GET /v1/kv/app/k", Range="bytes=0-0")
    call("POST /v1/kv/app?return=body", "generated")
    for key in ("%FF", "%FF:a", "dir:a"):
        call(f"PUT /v1/kv/app/{key}", "text", Content_Type="text/plain")
    for media in ("application/json", LINES):
        call("GET /v1/kv/app?values=true&delimiter=:", Accept=media)
    call("GET /v1/kv/app?limit=1")
    updates = {"counter": {"add": 1}, "flag": True, "register": {"set": "v"},
               "mvregister": {"set": "v"}, "set": {"add": ["a"]}, "hll": {"add": ["a"]},
               "map": {"update": {"f": {"counter": {"add": 1}}}}}
    for kind, update in updates.items():
        call(f"POST /v1/crdt/app/{kind}", {kind: update})
        call(f"POST /v1/crdt/app/{kind}?return=body", {kind: update})
        call(f"GET /v1/crdt/app/{kind}")
    call("POST /v1/crdt/app/brief?set=v&ttl=1h&return=body")
    call("GET /v1/crdt/app/set?member=a")
    call("GET /v1/crdt/app/map?field=f")
    nested = {"map": {"update": {"b64": {"flag": True}}}}
    call("POST /v1/crdt/app/map", {"map": {"update": {"nested": nested}}})
    call("GET /v1/crdt/app/map")
    call("POST /v1/crdt/app/wide", {"map": {"update": {"f": {"set": {"add": ["a", "b", "c"]}}}}})
    call("GET /v1/crdt/app/wide?limit=2")
    call("DELETE /v1/crdt/app/flag")
    call("PUT /v1/kv/app/set", "wrong type", fails=True)
    call("GET /v1/kv/app/k?consistancy=one", fails=True)
    ops: list[Json] = [
        {"op": "put", "key": "b", "data": "1", "ttl": "1h"}, {"op": "get", "key": "k"},
        {"op": "get", "key": "absent"}, {"op": "delete", "key": "b"}, {"op": "wrong"},
        {"op": "put", "key": "set", "data": "1"},
        {"op": "crdt", "key": "counter", "update": {"counter": {"add": 1}}}]
    call("POST /v1/batch", {"ops": [{"ns": "app", **op} for op in ops]})
    for media in (EVENTS, LINES):
        with call.stream("/v1/watch/app?values=true", media, until='"w"'):
            call("PUT /v1/kv/app/w?ttl=1h", "v", Content_Type="text/plain")
        with call.stream("/v1/watch/app", media, until='"delete"'):
            call("DELETE /v1/kv/app/w")
    foreign = call("GET /v1/kv/other")["cursor"]
    with call.stream(f"/v1/watch/app?since={foreign}", LINES, until='"reset"'):
        pass


def strong(call: Checker) -> None:
    call("PUT /v1/namespaces/strong", {"conflict": "strong"})
    call("PUT /v1/namespaces/brief", {"ttl": "1h"})
    call("PUT /v1/namespaces/brief", {"quota_bytes": 1 << 30})
    for target in ("", "?sizes=true", "/brief"):
        call("GET /v1/namespaces" + target)
    call("PUT /v1/namespaces/brief?dry_run=true", {"ttl": "2h"})
    call("PATCH /v1/namespaces/brief?dry_run=true", {"ttl": "2h"})
    assert call("PATCH /v1/namespaces/brief", {"ttl": "2h"})["set"] == ["ttl", "quota_bytes"]
    assert call("PATCH /v1/namespaces/brief", {"quota_bytes": None})["set"] == ["ttl"]
    call("DELETE /v1/namespaces/brief")
    call("PATCH /v1/namespaces/brief", {"replicas": 3})
    assert call("PATCH /v1/namespaces/brief", {"sloppy": True})["set"] == ["replicas", "sloppy"]
    call("PUT /v1/namespaces/moved", {"conflict": "strong"})
    call("PATCH /v1/namespaces/moved?move=true", {"placement": "together"})
    while call("GET /v1/namespaces/moved").get("moving"):
        time.sleep(0.05)
    call("PUT /v1/namespaces/kept", {"history": "1h", "history_bytes": 1 << 30})
    call("PUT /v1/kv/kept/k?ttl=1h", "v", Content_Type="text/plain")
    call("DELETE /v1/kv/kept/k")
    call("GET /v1/history/kept/k")
    call("DELETE /v1/history/kept/k")
    since = call("GET /v1/namespaces/kept")["history_since"]
    call("PUT /v1/kv/kept/%ff", "v")
    call("POST /v1/rollback/kept", {"to": since, "dry_run": True})
    rollback = "/v1/jobs/" + call("POST /v1/rollback/kept", {"to": since})["id"]
    wait_until("the rollback has ended", lambda: call(f"GET {rollback}")["state"] != "running")
    call("PUT /v1/namespaces/kept", {"history": "forever"})
    call("PUT /v1/namespaces/kept", {"history": "off"})
    call("PUT /v1/namespaces/grown", {"replicas": 2})
    call("PUT /v1/kv/grown/k", "v")
    call("PUT /v1/namespaces/grown", {"replicas": 3})
    wait_until("the number of replicas has changed",
               lambda: call("GET /v1/namespaces/grown")["replicas"] == 3)
    token = call("POST /v1/locks/strong/lock?ttl=1m", "note")["token"]
    call(f"PUT /v1/locks/strong/lock?token={token}")
    call("GET /v1/locks/strong/lock")
    call("GET /v1/locks/strong/lock", If_None_Match=call.last["ETag"])
    call(f"DELETE /v1/locks/strong/lock?token={token}")
    call("GET /v1/locks/strong/lock")
    table = {"then": [{"grant": "1m"}, {"put": "e", "data": "v", "lease": "new"}, {"get": "e"}]}
    several = {"then": [{"put": "a", "data": "v"}, {"put": "b", "data_b64": "/w=="}, {"get": "a"},
                        {"get": "b"}, {"delete": "b"}, {"table": "t", "get": "e"}]}
    for _ in range(2):  # the second time, the responses have "repeated"
        call("POST /v1/txn/strong/t", table, Idempotency_Key="table")
        call("POST /v1/txn/strong", several, Idempotency_Key="several")
        call("POST /v1/redis/strong/list", {"do": [["RPUSH", "a"]]}, Idempotency_Key="redis")
    call("GET /v1/redis/strong/list?do=%5B%5B%22LLEN%22%5D%5D")
    call("GET /v1/crdt/strong/list")
    call("GET /v1/txn/strong/t")
    for media in (EVENTS, LINES):
        with call.stream("/v1/watch/strong/t", media, until='"last"'):
            call("POST /v1/txn/strong/t", {"then": [{"delete": "last"}]})
            call("POST /v1/txn/strong/t", {"then": [{"put": "last", "data": "v"}]})
        call("POST /v1/txn/strong/t", {"then": [{"delete": "last"}]})


def queries(call: Checker) -> None:
    call("PUT /v1/kv/documents/a", {"n": 1})
    call("PUT /v1/indexes/documents/n")
    call("GET /v1/indexes")
    call("POST /v1/sql", {"sql": "SELECT key, n FROM documents"})
    call("POST /v1/sql", {"sql": "SELECT key, n FROM documents"}, Accept=LINES)
    endless = "WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x FROM c) SELECT max(x) FROM c"
    call("POST /v1/sql?timeout=2s", {"sql": endless}, Accept=LINES)  # progress, then an error
    call("DELETE /v1/indexes/documents/n")


def certificates(call: Checker) -> str:
    """Adds and deletes a certificate, and returns it."""
    pem = subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-subj", "/CN=own", "-addext", "subjectAltName=DNS:own.example", "-keyout", "-"],
        check=True, capture_output=True, text=True).stdout
    key, chain = pem[:(at := pem.index("-----BEGIN CERTIFICATE"))], pem[at:]
    call("POST /v1/certificates", {"chain": chain, "key": key})
    call("GET /v1/certificates?secrets=true")
    call("DELETE /v1/certificates/own.example")
    return chain


def services(call: Checker) -> None:
    instance = "/v1/services/shop/one"
    for _ in range(2):
        call(f"PUT {instance}", {"port": call.peer.http, "tags": ["v2"], "meta": {"a": "b"},
                                 "checks": [{"name": "heartbeat", "ttl": "30s"}]})
        call("PUT /v1/routes/shop", {
            "service": "shop", "host": "shop.example", "policy": "key", "key": "X-User",
            "reads": "v2", "writes": "v2", "max_requests": 9, "rate": "9/s",
            "cache_bytes": 1 << 20, "hedge": True})
    call("PUT /v1/routes/tcp", {"service": "shop", "tcp": call.peer.http, "proxy_protocol": 2})
    call("PUT /v1/routes/site", {"host": "site.example", "deployment": "0123456789abcdef"})
    call("PUT /v1/routes/options", {
        "service": "shop", "host": "secure.example", "path": "/api", "https": True,
        "https_port": 8443, "strip_prefix": True, "compress": True, "max_body_bytes": 1000,
        "request_headers": {"A": "b"}, "response_headers": {"C": "d"}, "allow": ["10.0.0.0/8"],
        "deny": ["10.1.0.0/16"], "response_timeout_ms": 5000, "connect_timeout_ms": 500,
        "basic_auth": {"ann": f"$argon2id$v=19$m=19456,t=2,p=1${'A' * 22}${'A' * 43}"},
        "backend_tls": True, "backend_http2": True, "backend_name": "shop.internal",
        "backend_ca": certificates(call)})
    call("PUT /v1/routes/heir", {"service": "shop", "host": "secure.example", "path": "/api/a"})
    call("PUT /v1/routes/public", {"service": "shop", "host": "secure.example", "path": "/api/b",
                                   "public": True})
    call("PUT /v1/routes/moved", {"host": "old.example", "redirect": "https://new.example",
                                  "redirect_status": 301})
    for _ in range(2):
        call("PATCH /v1/routes/patched", {"service": "shop", "host": "patched.example"})
        call("PATCH /v1/services/patched/patched-1", {"weight": 2})
    call(f"PUT {instance}/health?state=passing")
    call(f"PUT {instance}/load", {"load": 75})
    for method in ("POST", "DELETE"):
        call(f"{method} {instance}/drain")
        call(f"{method} {instance}/maintenance")
    for target in ("services", "services/shop", "services/shop/load", "routes", "routes/shop"):
        call("GET /v1/" + target)
    call("DELETE /v1/routes/shop")
    call(f"DELETE {instance}")


def administration(call: Checker) -> None:
    snapshot = "/v1/snapshots/00000000000000ff"
    backup = call("POST /v1/backup?ns=app&snapshot=" + call(f"PUT {snapshot}")["snapshot"])
    call(f"POST {snapshot}")
    call(f"DELETE {snapshot}")
    call("PUT /v1/kv/app/dir:a", "changed after the backup")
    call("POST /v1/restore", backup)
    for batch in range(8):  # enough keys for the job to last three seconds
        call("POST /v1/batch", {"ops": [{"op": "put", "ns": "many", "key": f"k{batch}-{i}",
                                         "data": ""} for i in range(1000)]})
    job = "/v1/jobs/" + call("DELETE /v1/kv/many?prefix=k&confirm=many")["id"]
    call(f"PATCH {job}", {"state": "paused"})
    call("GET /v1/jobs")
    call(f"GET {job}")
    call(f"DELETE {job}")
    call("POST /v1/config/reload")
    call("PUT /v1/config/log_level?level=info")
    call("POST /v1/cluster/invite", {"ttl": "1h"})
    old = call("GET /v1/cluster/keys")["keys"][0]["id"]
    new = call("POST /v1/cluster/keys")["changed"]
    for request in (f"PUT /v1/cluster/keys/{new}/use", f"DELETE /v1/cluster/keys/{old}"):
        wait_until("all peers have the keys", lambda: call("GET /v1/cluster/keys")["complete"])
        call(request)
    call("GET /v1/kv/app/k?timing=true", traceparent=f"00-{'1' * 32}-{'2' * 16}-01")

    def has_hot_keys() -> Json:
        for _ in range(50):
            call("GET /v1/kv/app/k")
        return call("GET /v1/debug/hotkeys")["keys"]

    wait_until("a key is hot", has_hot_keys)


def status(call: Checker) -> None:
    for target in (
        "/livez", "/readyz", "/metrics", "/version", "/", "/problems", "/problems/not-found",
        "/openapi.json", "/v1/self", "/v1/members", "/v1/members/b", "/v1/rtt", "/v1/mesh",
        "/v1/mesh?since=0", "/v1/cluster", "/v1/events", "/v1/ring",
        "/v1/ring/lookup?ns=app&key=k&verify=true", "/v1/ring/preview?add=1",
        "/v1/overlay/lookup?ns=app&key=k", "/v1/config", "/v1/debug/connections",
        "/v1/debug/conflicts", "/v1/debug/traces", "/v1/debug/gossip", "/ui/",
    ):
        call("GET " + target)
    call("GET /ui/", If_None_Match=call.last["ETag"])
    call("GET /v1/ring", Accept=LINES)


def membership(call: Checker, second: Daemon, third: Daemon) -> None:
    for method in ("POST", "DELETE"):
        call(f"{method} /v1/self/drain")
    call("PUT /v1/self/block", {"peers": []})
    call("DELETE /v1/self/block")
    call("POST /v1/cluster/join", {"seeds": [f"127.0.0.1:{second.mesh}"]})
    with call.stream("/v1/events", EVENTS, until="dead"), \
            call.stream("/v1/members", EVENTS, until='"state":"dead"'):
        third.process.kill()
    call("GET /v1/kv/app/k?consistency=all", fails=True)
    call("PUT /v1/kv/app/all?consistency=all&timeout=200ms", "v", fails=True)
    call("PUT /v1/namespaces/app", {"consistency": "all"})
    for target in ("cluster", "mesh?since=0", "ring/lookup?ns=app&key=k&verify=true"):
        call("GET /v1/" + target)
    call("PUT /v1/members/b/weight", {"weight": 1.5})
    dead = call("GET /v1/members/c")["id"]
    call(f"DELETE /v1/members/{dead}?confirm={dead}")
    call("GET /v1/jobs")
    call("POST /v1/cluster/leave")
    call("POST /v1/self/rejoin", peer=second)


def files(call: Checker) -> None:
    for path in ("a", "a", "folder%2Fb"):
        call(f"PUT /v1/files/bucket/{path}", "content")
    call("GET /v1/files/bucket/a")
    call("GET /v1/files/bucket/a", If_None_Match=call.last["ETag"])
    call("GET /v1/files/bucket/a", Range="bytes=0-0")
    call("GET /v1/files/bucket?delimiter=/")
    call("DELETE /v1/files/bucket/a")
    call("PUT /v1/s3/keys/KEY", {"name": "app", "secret_access_key": "12345678", "buckets": ["a"]})
    call("GET /v1/s3/keys")
    call("GET /v1/s3/keys?secrets=true")
    call("DELETE /v1/s3/keys/KEY")
    call("PUT /v1/namespaces/public", {"conflict": "strong", "bucket": "auto"})
    call("PUT /v1/s3/buckets/public/policy", {"Statement": {
        "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
        "Resource": "arn:aws:s3:::public/*"}})
    call("GET /v1/s3/buckets/public/policy")
    call("DELETE /v1/s3/buckets/public/policy")
    call("PUT /v1/s3/buckets/public/lock")
    call("GET /v1/namespaces/public")


def tokens(call: Checker) -> None:
    admin = call("POST /v1/tokens", {"name": "admin", "scopes": ["admin"]})
    call.headers["Authorization"] = "Bearer " + admin["token"]
    other = call("POST /v1/tokens", {"name": "app", "scopes": ["read"], "ttl": "1h"})
    call("GET /v1/tokens")
    call("POST /v1/apps/store", {"quota_bytes": 1 << 30})
    call("POST /v1/apps/store/rotate")
    call("GET /v1/tokens?secrets=true")
    call("PUT /v1/routes/store", {"host": "store.example", "service": "store"})
    for request in ("POST /v1/apps/store/rotate", "POST /v1/apps/store/rotate?finish=true",
                    "GET /v1/apps", "GET /v1/apps/store", "DELETE /v1/apps/store?confirm=store"):
        call(request)
    call("PUT /v1/backups/plan", {"destination": "/b", "key": "0" * 64, "environment": {}})
    call("PUT /v1/backups/verified", {"time": "2026-01-01T00:00:00Z"})
    call("GET /v1/backups?secrets=true")
    call("DELETE /v1/backups/plan")
    call("DELETE /v1/tokens/" + other["id"])
    call("PUT /v1/namespaces/signed", {"conflict": "strong", "history": "1h"})
    call("POST /v1/crdt/signed/n", {"counter": {"add": 1}})
    call("GET /v1/history/signed/n")
    call("GET /v1/audit?limit=1")
    call("DELETE /v1/tokens?confirm=off")
    del call.headers["Authorization"]


def main() -> int:
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        first = stack.enter_context(daemon(folder, "a"))
        second, third = (
            stack.enter_context(daemon(folder, name, f"mesh.seeds=127.0.0.1:{first.mesh}"))
            for name in "bc")
        call = Checker(first)
        wait_until("three peers are active",
                   lambda: call("GET /v1/cluster")["members"]["active"] == 3)
        wait_until("a peer reports its CPU use",
                   lambda: any("cpu_percent" in peer for peer in call("GET /v1/mesh")["peers"]))
        for part in (keys, strong, queries, services, administration, status):
            part(call)
        membership(call, second, third)
        call.peer = stack.enter_context(daemon(folder, "alone"))
        wait_until("the peer is ready", lambda: call("GET /v1/self")["state"] == "ready")
        files(call)
        tokens(call)
    errors = sorted(call.errors) + [
        f"{name} is declared, but no response contained it" for name in call.unseen()
        if not any(f"{name}.".startswith(f"{rare}.") for rare in RARE)]
    print(*errors, f"{int(not errors)} passed, {len(errors)} failed", sep="\n")
    return bool(errors)


sys.exit(main())
