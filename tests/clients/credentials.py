"""Tries every kind of credential on every route of every listener, before and after the credential
ends, and checks that its open requests end with it. No reply may contain a secret, or data that is
out of the credential's reach. credential_routes.py says who may use each route."""
import contextlib
import http.client
import json
import re
import socket
import subprocess
import sys
import tempfile
import urllib.parse
from dataclasses import dataclass, replace
from pathlib import Path

import credential_routes as routes
from botocore.auth import S3SigV4Auth, S3SigV4PostAuth, S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from daemons import BUILD, daemon, free_port, wait_until

ROOT_TOKEN = "the-admin-token-of-this-test-only"
FOREIGN = "data-of-another-owner"
SECRETS = ("planted-secret", "PRIVATE KEY", ROOT_TOKEN)
ROUTE_SECRETS = ("$argon2id$", "route-header-secret")  # `write` may change routes, and so sees them
LARGE = bytes(12 << 20)  # more than the buffers of a socket hold
PATIENCE_S = 30
ALL = frozenset({"read", "write", "metrics", "admin"})
READ_WRITE = frozenset({"read", "write"})


@dataclass(frozen=True)
class Target:
    ns: str = "own"
    key: str = "mine/k"
    service: str = "scratch"
    bucket: str = "own"


@dataclass(frozen=True)
class Credential:
    name: str
    scopes: frozenset[str] = frozenset()  # empty: it is not valid
    token: str = ""                       # an S3 key sends its secret instead
    limit: str = ""                       # "prefix", "application" or "bucket"
    own: Target = Target()
    key: tuple[str, str] | None = None    # for S3
    presigns_s: int | None = None         # for how long its URLs are valid

    def may(self, listener, right, is_own=True):
        words = set(right.split())
        scopes = self.scopes if bool(self.key) == (listener == "s3") else frozenset()
        if right == "either":
            return bool(scopes & READ_WRITE)
        if right == "open" or not scopes or not words & ALL <= scopes:
            return right == "open"
        if not self.limit or words & {"any", "list"} or ("keys" in words and is_own):
            return True
        return (self.limit == "application" and is_own and
                bool(words & {"namespace", "service", "application"}))


ROOT = Credential("root", ALL, ROOT_TOKEN)


class Peer:
    def __init__(self, stack, folder):
        (folder / "token").touch(0o600)
        (folder / "token").write_text(ROOT_TOKEN)
        self.folder, self.links, self.failures, self.count = folder, {}, [], 0
        self.index = self.location = None  # of the latest reply
        self.ports = {name: free_port() for name in ("redis", "consul", "etcd", "s3")}
        self.daemon = stack.enter_context(daemon(
            folder, "peer", f"http.admin_token_file={folder}/token", "storage.engine=memory",
            "cluster.partitions=1024", "consul.namespace=own", "resp.namespace=cache",
            *(f"{name.replace('redis', 'resp')}.listen=127.0.0.1:{port}"
              for name, port in self.ports.items())))
        self.ports["http"] = self.daemon.http
        wait_until("the peer is ready", lambda: self.send(ROOT, "http", "GET", "/readyz")[0] == 200)

    def head(self, who, listener, method, path, body=b""):
        """Returns the path and the headers with which a credential is sent."""
        host = f"127.0.0.1:{self.ports[listener]}"
        if listener != "s3" or not who.key:
            bearer = {"Authorization": f"Bearer {who.token}"} if who.token else {}
            return path, {"Host": host} | bearer
        request = AWSRequest(method, f"http://{host}{path}",
                             data=body if who.presigns_s is None else None)
        arguments = Credentials(*who.key), "s3", "anywhere"
        (S3SigV4Auth(*arguments) if who.presigns_s is None else
         S3SigV4QueryAuth(*arguments, who.presigns_s)).add_auth(request)
        return request.url.split(host)[1], {"Host": host, **request.headers}

    def send(self, who, listener, method, path, body=b"", **headers):
        """Returns the status and the body. The connection stays open after a credential's end."""
        link = self.links.setdefault((who.name, listener), http.client.HTTPConnection(
            "127.0.0.1", self.ports[listener], timeout=PATIENCE_S))
        path, signed = self.head(who, listener, method, path, body)
        link.request(method, path, body,
                     signed | {k.replace("_", "-"): v for k, v in headers.items()})
        response = link.getresponse()
        self.index = response.getheader("X-Consul-Index")
        self.location = response.getheader("Location")
        if response.status == 200 and "/watch" in path:
            link.close()
            return 200, ""
        return response.status, response.read().decode(errors="replace")

    def api(self, method, path, body=None):
        status, text = self.send(ROOT, "http", method, path, body if isinstance(body, bytes) else
                                 json.dumps(body).encode() if body is not None else b"")
        assert status < 300, (method, path, status, text)
        return json.loads(text) if text.startswith("{") else text

    def tool(self, *words, check=True):
        return subprocess.run([BUILD / "gossamer", "--addr", f"127.0.0.1:{self.daemon.http}",
                               "--token-file", self.folder / "token", *words], check=check,
                              capture_output=True).returncode

    def connect(self, listener, data):
        link = socket.socket()
        link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        link.settimeout(PATIENCE_S)
        link.connect(("127.0.0.1", self.ports[listener]))
        link.sendall(data)
        return link

    def expect(self, is_right, who, what):
        self.count += 1
        if not is_right:
            self.failures.append(" ".join(f"{who.name}: {what}"[:400].split()))

    def scan(self, who, what, reply):
        hidden = (() if "admin" in who.scopes else SECRETS) + (
            ROUTE_SECRETS if who.limit or who.key or "write" not in who.scopes else ()) + (
            (FOREIGN,) if who.limit or "read" not in who.scopes else ())
        for secret in hidden:
            self.expect(secret not in reply, who, f"{what} shows {secret}")

    # --- credentials

    def token(self, name, scopes, **fields):
        made = self.api("POST", "/v1/tokens", {"name": name, "scopes": scopes.split()} | fields)
        who = Credential(name, ALL if scopes == "admin" else frozenset(scopes.split()),
                         made["token"])
        if fields.get("prefix", "").startswith("@"):
            return replace(who, limit="application", own=app_target(fields["prefix"][1:]))
        return replace(who, limit="prefix" if "prefix" in fields else "")

    def s3_key(self, name, **fields):
        secret = f"secret-of-{name}"
        self.api("PUT", f"/v1/s3/keys/{name}", {"name": name, "secret_access_key": secret} | fields)
        return Credential(name, frozenset({"read"}) if fields.get("read_only") else READ_WRITE,
                          secret, "bucket" if "buckets" in fields else "",
                          Target(bucket=fields.get("buckets", ["pictures"])[0]), (name, secret))

    def app(self, name):
        """Returns the token and the S3 key of a new application."""
        given = self.api("POST", f"/v1/apps/{name}")["environment"]
        who = Credential(name, READ_WRITE, given["GOSSAMER_TOKEN"], "application", app_target(name))
        key = given["AWS_ACCESS_KEY_ID"], given["AWS_SECRET_ACCESS_KEY"]
        self.api("PUT", f"/v1/files/{name}/large", LARGE)
        return [who, replace(who, name=f"{name}'s key", token=key[1], limit="bucket", key=key)]

    def revoke(self, name):
        for token in self.api("GET", "/v1/tokens")["tokens"]:
            if token["name"] == name:
                self.api("DELETE", f"/v1/tokens/{token['id']}")


def app_target(name):
    return Target(f"{name}_kv", service=name, bucket=name)


def plant(p):
    """Stores secrets of each kind, and data that belongs to nobody in this test."""
    for ns in "own", "cache", "etcd":
        p.send(ROOT, "http", "PUT", f"/v1/namespaces/{ns}", b'{"conflict":"strong"}')
    maker = p.s3_key("maker")
    for bucket in "pictures", "other":
        assert p.send(maker, "s3", "PUT", f"/{bucket}")[0] == 200
    for key in "other/mine/k", "own/theirs/k":
        p.api("PUT", f"/v1/kv/{key}", FOREIGN.encode())
    for path in "pictures/large", "own/mine/large":
        p.api("PUT", f"/v1/files/{path}", LARGE)
    p.api("PUT", "/v1/s3/keys/planted", {"name": "k", "secret_access_key": "planted-secret"})
    url = f"http://ann:planted-secret@127.0.0.1:{free_port()}/health?key=planted-secret"
    p.api("PUT", "/v1/services/api/api-1", {"port": 1, "tags": [FOREIGN], "checks": [
        {"id": "api-1", "ttl": "1h"},
        {"http": url, "headers": {"X-Key": "planted-secret"}}, {"http": "/up?planted-secret"}]})
    assert p.send(ROOT, "consul", "PUT", "/v1/agent/service/register", json.dumps({
        "Name": "api", "ID": "api-2", "Port": 1,
        "Check": {"HTTP": url, "Interval": "1s", "Header": {"X-Key": ["planted-secret"]}},
    }))[0] == 200
    assert p.send(ROOT, "consul", "PUT", "/v1/catalog/register", json.dumps({
        "Node": "api", "Address": "127.0.0.1", "Service": {"Service": "api", "Tags": [FOREIGN]},
    }))[0] == 200
    p.api("PUT", "/v1/routes/api-1", {"host": "api.example", "service": "api",
                                      "request_headers": {"X-Key": "route-header-secret"}})
    p.api("PUT", "/v1/backups/plan", {"destination": "s3://backups/daily", "environment": {
        "AWS_ENDPOINT_URL": url, "AWS_ACCESS_KEY_ID": "k",
        "AWS_SECRET_ACCESS_KEY": "planted-secret"}})
    pem = subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
         "-nodes", "-subj", "/CN=api", "-addext", "subjectAltName=DNS:api.example", "-keyout", "-"],
        check=True, capture_output=True, text=True).stdout
    at = pem.index("-----BEGIN CERTIFICATE")
    p.api("POST", "/v1/certificates", {"key": pem[:at], "chain": pem[at:]})
    (p.folder / "site").mkdir()
    (p.folder / "site/index.html").write_text("hello")
    p.tool("site", "deploy", p.folder / "site", "www.example", "--basic-auth", "ann:a-password")
    wait_until("the checks have run", lambda: all(
        check["output"] or check["kind"] == "ttl"
        for instance in p.api("GET", "/v1/services/api")["instances"]
        for check in instance["checks"]))
    assert "planted-secret" in json.dumps(p.api("GET", "/v1/services"))


def foreign_state(p):
    return ([p.api("GET", f"/v1/kv/{key}") for key in ("other/mine/k", "own/theirs/k")],
            [(one["id"], one["weight"], one["maintenance"], one["draining"],
              [(check["id"], check["health"]) for check in one["checks"]])
             for one in p.api("GET", "/v1/services/api")["instances"]])


# --- every route


def fill(text, at, is_path=True):
    values = {"ns": at.ns, "bucket": at.bucket, "key": at.key, "path": at.key, "table": at.key,
              "name...": at.key, "service": at.service, "name": at.service, "id": f"{at.service}-1",
              "api": "v3", "file": "/", "step": "pass", "state": "any", "slug": "forbidden"}
    if not is_path:
        return re.sub(r"<(\w+)>", lambda name: values[name[1]], text)
    text = re.sub(r"[{<]([\w.]+)[}>]",
                  lambda name: values.get(name[1]) or values.get(name[1].rstrip("."), "peer"), text)
    return urllib.parse.quote(text, "/?&=")


def targets(who, listener, method):
    """Yields what a credential tries to reach, and whether that is its own."""
    yield who.own, True
    if who.limit and (listener != "consul" or who.limit != "prefix"):
        yield Target("other", service="api", bucket="other"), False
    if who.limit == "prefix":
        yield replace(who.own, key="theirs/k"), False
    if not who.limit and method == "GET" and listener != "s3":
        yield Target("sites", "www.example", "api", "sites"), True


def post_form(p, who, at):
    """An S3 form has its signature in the body."""
    request, fields = AWSRequest(), {"key": at.key}
    if who.key:
        request.context.update({"s3-presign-post-fields": fields, "s3-presign-post-policy": {
            "expiration": f"{2000 if who.presigns_s == 0 else 2100}-01-01T00:00:00Z",
            "conditions": [{"bucket": at.bucket}, {"key": at.key}]}})
        S3SigV4PostAuth(Credentials(*who.key), "s3", "anywhere").add_auth(request)
    body = "".join(f'--b\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                   for name, value in (fields | {"file": "x"}).items())
    return p.send(replace(who, key=None, token=""), "s3", "POST", f"/{at.bucket}",
                  f"{body}--b--\r\n".encode(), Content_Type="multipart/form-data; boundary=b")


def try_http(p, who, listener, table):
    for right, method, pattern, body in routes.entries(table):
        tried = set()
        for at, is_own in targets(who, listener, method):
            path, data = fill(pattern, at), fill(body, at, is_path=False).encode()
            if (path, data) in tried:
                continue
            tried.add((path, data))
            is_allowed = who.may(listener, right, is_own)
            if is_allowed and right == "admin":  # checked after the rights, and before any effect
                path += "?unknown=1"
            status, reply = (post_form(p, who, at) if (method, pattern) == ("POST", "/{bucket}")
                             else p.send(who, listener, method, path, data))
            is_refused = (status in (401, 403) or
                          (listener, status, who.key) == ("s3", 501, None) or  # a bearer token
                          (path == "/v1/batch" and '"status":403' in reply))
            what = f"{listener} {method} {path} {data.decode()}"
            # To an application, Consul's routes answer as if other services did not exist.
            is_hidden = listener == "consul" and who.limit == "application" and not is_own
            p.expect((is_refused != is_allowed or is_hidden) and status != 500, who,
                     f"{what}: {status} {reply}")
            p.scan(who, what, reply)


def try_reserved(p, who):
    """No route of keys reaches the namespaces in which the cluster keeps its own secrets."""
    listener, table = ("s3", routes.S3) if who.key else ("http", routes.HTTP)
    for right, method, pattern, body in routes.entries(table):
        if "keys" in right.split():
            at = Target("_s3", "planted", bucket="_s3")
            p.scan(who, pattern, p.send(who, listener, method, fill(pattern, at),
                                        fill(body, at, is_path=False).encode())[1])


def redis_reply(stream):
    line = stream.readline().decode()
    if line[:1] == "$" and line[1] != "-":
        return line + stream.read(int(line[1:]) + 2).decode(errors="replace")
    count = int(line[1:]) if line[:1] == "*" else 0
    return line + "".join(redis_reply(stream) for _ in range(count))


def try_redis(p, who, arities):
    """The arguments are not valid, which shows only after the rights are checked. What a limited
    token may do with valid ones is in edge_access_test.c."""
    for right, names in routes.REDIS.items():
        for name in names.split():
            words = [name, "mine/k", *["x"] * 9][:arities[name] if arities[name] > 0 else 9]
            login = f"AUTH {who.token}" if who.token else "PING"
            with p.connect("redis", f"{login}\r\n{' '.join(words)}\r\n".encode()) as link:
                stream = link.makefile("rb")
                is_in, reply = redis_reply(stream) == "+OK\r\n", redis_reply(stream)
            is_allowed = replace(who, limit="").may("redis", right)
            is_refused = re.match("-(EXECABORT .*)?NO(AUTH|PERM)", reply)
            p.expect(is_in == who.may("redis", "any"), who, f"AUTH before {name}")
            p.expect(bool(is_refused) != is_allowed or (is_refused and who.limit), who,
                     f"{words}: {reply}")
            p.scan(who, name, reply)


def try_everything(p, who):
    with p.connect("redis", f"AUTH {ROOT_TOKEN}\r\nCOMMAND\r\n".encode()) as link:
        stream = link.makefile("rb")
        stream.readline()
        rows = [redis_reply(stream).split("\r\n") for _ in range(int(stream.readline()[1:]))]
    try_redis(p, who, {row[2]: int(row[3][1:]) for row in rows})
    for listener, table in (("http", routes.HTTP), ("consul", routes.CONSUL), ("etcd", routes.ETCD),
                            ("s3", routes.S3)):
        try_http(p, who, listener, table)
    try_reserved(p, who)


# --- open requests

# The listener, the right, the request, and its body. An upload sends only the start of its body.
REQUESTS = [
    ("http", "read keys", "GET /v1/watch/{ns}?prefix=<key>&values=true", ""),
    ("http", "read keys", "GET /v1/watch/{ns}/<key>-table", ""),
    ("http", "read keys", "GET /v1/kv/{ns}/<key>-absent?wait=5m", ""),
    ("http", "read", "GET /v1/kv/eventual/absent?wait=5m", "pipelined"),
    ("http", "read keys", "GET /v1/watch/{ns}?prefix=<key>", "HTTP/2"),
    ("http", "read", "GET /v1/events", ""),
    ("http", "read", "GET /v1/members", ""),
    ("http", "write keys", "POST /v1/locks/{ns}/<key>-lock?wait=5m", ""),
    ("http", "read keys", "GET /v1/files/{bucket}/<large>", "download"),
    ("http", "write keys", "PUT /v1/files/{ns}/<key>-late", "upload"),
    ("http", "write keys", "PUT /v1/kv/{ns}/<key>-late", "upload"),
    ("http", "read keys", "POST /v1/sql", "upload"),
    ("http", "read keys", "POST /v1/batch", "upload"),
    ("http", "admin", "POST /v1/tokens", "upload"),
    ("consul", "read keys", "GET /v1/kv/<key>-absent?wait=5m&index=<index>", ""),
    ("consul", "read service", "GET /v1/health/service/<service>?wait=5m&index=<index>", ""),
    ("etcd", "read", "POST /v3/watch", '{"create_request":{"key":"aw=="}}'),
    ("etcd", "write", "POST /v3/lease/keepalive", "upload"),
    ("s3", "read keys", "GET /{bucket}/large", "download"),
    ("s3", "write keys", "PUT /{bucket}/late", "upload"),
    ("redis", "any", "PING", ""),
    ("redis", "any", "MULTI", ""),
    ("redis", "read application", "SUBSCRIBE news", ""),
    ("redis", "read application", "HELLO 3\r\nCLIENT TRACKING ON BCAST", ""),
    ("redis", "read application", "XREAD BLOCK 0 STREAMS absent $", ""),
    ("redis", "write application", "BLPOP absent 0", ""),
    ("redis", "admin", "MONITOR", ""),
]
UPLOAD = b"x" * (64 << 10)


def http2_request(path, headers):
    fields = {":method": "GET", ":scheme": "http", ":path": path, ":authority": headers["Host"],
              "authorization": headers["Authorization"]}
    block = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
                     for name, value in fields.items())
    return (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0" + len(block).to_bytes(3, "big") +
            b"\1\5\0\0\0\1" + block)


def open_request(p, who, listener, line, kind):
    if listener == "redis":
        link = p.connect("redis", f"AUTH {who.token}\r\n{line}\r\n".encode())
        link.recv(1)
        return link
    large = "large" if who.limit == "application" else "mine/large"
    method, path = line.replace("<large>", large).split()
    path = fill(path.replace("<index>", "INDEX"), who.own)
    if "INDEX" in path:
        p.send(who, listener, method, path.split("?")[0])
        path = path.replace("INDEX", p.index)
    if "/locks/" in path:
        p.send(ROOT, "http", method, path.replace("wait=5m", "ttl=5m"))
    body = UPLOAD if kind == "upload" else kind.encode() if kind.startswith("{") else b""
    path, headers = p.head(who, listener, method, path, body)
    if kind == "HTTP/2":
        return p.connect(listener, http2_request(path, headers))
    headers |= {"Content-Length": len(body), "Accept": "text/event-stream"}
    text = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    rest = b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n" if kind == "pipelined" else b""
    return p.connect(listener, f"{method} {path} HTTP/1.1\r\n{text}\r\n".encode() +
                     body[:len(body) - (kind == "upload")] + rest)


def in_flight(p, link):
    """Returns whether the peer has begun a request on a connection, and not closed it."""
    address = f"127.0.0.1:{link.getsockname()[1]}"
    return any(client["from"] == address and client["requests"] > 0
               for client in p.api("GET", "/v1/debug/connections")["connections"])


def open_requests(p, who):
    opened = [(open_request(p, who, listener, line, kind), listener, line, kind)
              for listener, right, line, kind in REQUESTS if who.may(listener, right)]
    for link, _, line, kind in opened:
        if kind == "download":
            link.recv(1, socket.MSG_PEEK)
        wait_until(f"{line} has begun",
                   lambda link=link: in_flight(p, link) or not is_valid(p, who))
    return opened


def is_valid(p, who):
    return (p.send(who, "s3", "GET", "/") if who.key else
            p.send(who, "http", "GET", "/metrics"))[0] not in ((403,) if who.key else (401,))


def http2_has_ended(data):
    while len(data) >= 9:
        if data[5:9] == b"\0\0\0\1" and (data[3] == 3 or (data[3] < 2 and data[4] & 1)):
            return True
        data = data[9 + int.from_bytes(data[:3], "big"):]
    return False


def expect_ended(p, who, opened):
    """The peer must close each connection, without completing its request."""
    for link, listener, line, kind in opened:
        data, is_closed = b"", True
        with link, contextlib.suppress(ConnectionError):
            link.sendall(UPLOAD[-1:] if kind == "upload" else b"")
            try:
                while (more := link.recv(1 << 20)) and not (
                        kind == "HTTP/2" and http2_has_ended(data + more)):
                    data += more
            except TimeoutError:
                is_closed = False
        is_answered = listener != "redis" and data.startswith(b"HTTP/") and (
            len(data) > len(LARGE) if kind == "download" else
            not re.search(b"chunked|request-timeout|RequestTimeout|bytes per second", data))
        p.expect(is_closed and not is_answered, who, f"{line} {kind} has not ended: {data[:200]}")


def ended(who):
    return replace(who, scopes=frozenset())


def expect_all_ended(p, callers, opened):
    for who, requests in zip(callers, opened, strict=True):
        expect_ended(p, who, requests)
    for who in callers:
        try_everything(p, ended(who))


# --- the tests


def test_every_route_has_an_entry(_):
    product, listed = routes.product_routes(), routes.listed_routes()
    assert set(listed) == routes.product_listeners()
    for listener, names in product.items():
        assert names == listed[listener], (listener, names ^ listed[listener])


def test_without_a_credential(p):
    try_everything(p, Credential("none"))


def test_revocation(p):
    key = p.s3_key("limited", buckets=["pictures"])
    callers = [*(p.token(scope, scope) for scope in sorted(ALL)),
               p.token("prefix", "read write", prefix="own/mine/"), *p.app("shop"), key,
               replace(key, name="presigned", presigns_s=3600), p.s3_key("viewer", read_only=True)]
    for who in callers:
        try_everything(p, who)
    opened = [open_requests(p, who) for who in callers]
    others = open_requests(p, p.token("bystander", "read write"))
    for name in *ALL, "prefix":
        p.revoke(name)
    p.api("POST", "/v1/apps/shop/rotate")
    p.api("POST", "/v1/apps/shop/rotate?finish=true")
    for name in "limited", "viewer":
        p.api("DELETE", f"/v1/s3/keys/{name}")
    for link, _, line, kind in others:
        with link:  # a transfer that does not move may have timed out
            p.expect(in_flight(p, link) or kind in ("upload", "download"), ROOT,
                     f"{line} of another token has ended")
    expect_all_ended(p, callers, opened)


def test_the_removal_of_an_application(p):
    callers = [*p.app("gone"), p.token("report", "read", prefix="@gone")]
    opened = [open_requests(p, who) for who in callers]
    p.api("DELETE", "/v1/apps/gone?confirm=gone")
    p.app("gone")
    expect_all_ended(p, callers, opened)


def test_expiry(p):
    for ttl_s in 2, 8, 32:  # until the requests were opened in time
        callers = [p.token("brief", "admin", ttl=f"{ttl_s}s"),
                   p.token("brief prefix", "read write", prefix="own/mine/", ttl=f"{ttl_s}s")]
        opened = [open_requests(p, who) for who in callers]
        if is_valid(p, callers[0]):
            break
    expect_all_ended(p, callers, opened)
    try_http(p, ended(replace(p.s3_key("late"), presigns_s=0)), "s3", routes.S3)


def test_an_idempotency_key_belongs_to_one_credential(p):
    def add(who):
        path = f"/v1/crdt/{who.own.ns}/mine/count"
        assert p.send(who, "http", "POST", f"{path}?add=1", Idempotency_Key="once")[0] < 300
        return p.api("GET", path)["value"]

    def lock(who):
        return p.send(who, "http", "POST", "/v1/locks/own/mine/one", Idempotency_Key="once")[0]

    first, second = p.token("first", "write"), p.token("second", "write")
    assert [add(first), add(first), add(second), add(second), add(ROOT)] == [1, 1, 2, 2, 3]
    assert [lock(first), lock(first), lock(second)] == [201, 201, 423]
    app = p.app("retry")[0]
    rotated = p.api("POST", "/v1/apps/retry/rotate")["environment"]["GOSSAMER_TOKEN"]
    assert [add(app), add(replace(app, token=rotated))] == [1, 1]
    p.api("DELETE", "/v1/apps/retry?confirm=retry")
    assert add(p.app("retry")[0]) == 1


def test_a_limited_token_reads_only_the_jobs_on_its_keys(p):
    app, narrow = p.app("jobs")[0], p.token("jobs prefix", "read write", prefix="own/mine/")
    p.api("PATCH", "/v1/namespaces/own", {"history": "1h"})
    for who, other in (app, narrow), (narrow, app):
        ns = who.own.ns
        p.api("PUT", f"/v1/kv/{ns}/mine/job", b"1")
        time = p.api("GET", f"/v1/history/{ns}/mine/job")["versions"][0]["time"]
        for request in (("POST", f"/v1/rollback/{ns}",
                         json.dumps({"prefix": "mine/job", "to": time}).encode()),
                        ("DELETE", f"/v1/kv/{ns}?confirm={ns}&prefix=mine/job")):
            status, reply = p.send(who, "http", *request)
            assert status == 202, reply
            url = p.location
            wait_until("the job is done", lambda who=who, url=url: json.loads(
                p.send(who, "http", "GET", url)[1]).get("state") == "done")
            assert [p.send(other, "http", "GET", path)[0]
                    for path in (url, url.split("?")[0])] == [404, 404]
            assert p.send(who, "http", "DELETE", url)[0] == 403
    p.api("DELETE", "/v1/kv/own?confirm=own&prefix=theirs/job&await=true")
    assert p.send(narrow, "http", "GET", url.split("?")[0])[0] == 404


def test_a_token_that_cannot_list_routes_keeps_their_deny_lists(p):
    (p.folder / "writer").touch(0o600)
    (p.folder / "writer").write_text(p.token("routes", "write").token)
    for network in "192.0.2.1", "192.0.2.2":
        p.tool("route", "add", "d.example", "d", "--deny", network,
               "--token-file", p.folder / "writer")
    assert sorted(p.api("GET", "/v1/routes/d.example")["deny"]) == ["192.0.2.1", "192.0.2.2"]


def test_only_the_route_of_a_site_has_its_passwords(p):
    def marker():
        path = "/v1/files/sites/www.example/" + p.api("GET", "/v1/files/sites/www.example/latest")
        return path, p.api("GET", path)

    def deploy(*flags):
        return p.tool("site", "deploy", p.folder / "site", "www.example", *flags, check=False)

    users = p.api("GET", "/v1/routes/site-www.example")["basic_auth"]
    path, older = marker()
    older["route"]["basic_auth"] = users  # as version 0.3.0 wrote it
    p.api("PUT", path, older)
    assert deploy() == 0 and p.api("GET", "/v1/routes/site-www.example")["basic_auth"] == users
    assert "argon2" not in json.dumps([p.api("GET", path), marker()])
    p.api("DELETE", "/v1/routes/site-www.example")
    assert deploy() != 0 and p.send(ROOT, "http", "GET", "/v1/routes/site-www.example")[0] == 404
    assert deploy("--basic-auth", "bob:a-password") == 0
    assert list(p.api("GET", "/v1/routes/site-www.example")["basic_auth"]) == ["bob"]


def main():
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        p = Peer(stack, Path(folder))
        plant(p)
        before = foreign_state(p)
        for name, test in globals().items():
            if name.startswith("test_") and all(word in name for word in sys.argv[1:]):
                test(p)
        p.expect(foreign_state(p) == before, ROOT, "a credential has changed foreign data")
        p.daemon.process.terminate()
        assert p.daemon.process.wait() == 0, (p.folder / "peer.log").read_text()
    print(*(f"FAIL {failure}\n" for failure in p.failures), sep="", end="")
    print(f"{p.count - len(p.failures)} passed, {len(p.failures)} failed")
    sys.exit(bool(p.failures))


if __name__ == "__main__":
    main()
