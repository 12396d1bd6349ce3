"""Applications, managed certificates, daily backups and drains, at three peers with TLS."""
import contextlib
import http.client
import itertools
import json
import os
import re
import socket
import ssl
import subprocess
import tempfile
import threading
import urllib.parse
from pathlib import Path

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError
from daemons import BUILD, daemon, free_port, wait_until
from sites import fetch

ADMIN = "an-admin-token-of-more-than-32-characters"
HIDDEN = b"hidden"  # in the values and the second key of the application `blog`
LIBRARY = "#!lua name=lib\nredis.register_function('k', function() return '%s' end)"
LISTENERS = ("resp", "s3", "consul", "etcd", "proxy")


class Cluster:
    def __init__(self, stack, folder, size):
        self.folder, self.peers, self.ports = folder, [], []
        folder.mkdir()
        (folder / "token").touch(0o600)
        (folder / "token").write_text(ADMIN)
        for i in range(size):
            (folder / f"tls{i}").mkdir()
            self.ports.append({name: free_port() for name in LISTENERS})
            self.peers.append(stack.enter_context(daemon(
                folder, f"p{i}", f"http.admin_token_file={folder}/token", "http.tls.managed=true",
                f"http.tls.cert_file={folder}/tls{i}/peer.pem", "http.tls.lifetime=9s",
                "resp.tls=true", "resp.namespace=redis", "resp.conflict=strong",
                *(f"{name}.listen=127.0.0.1:{port}" for name, port in self.ports[i].items()),
                *([f"mesh.seeds=127.0.0.1:{self.peers[0].mesh}"] if i else []))))
            wait_until("the peer has the CA", (folder / f"tls{i}/ca.crt").exists)
        self.ca = folder / "tls0/ca.crt"
        wait_until("all peers are active", lambda: f'"active":{size}' in self.run(
            "status", "-o", "json", code=None).stdout)

    def command(self, *words, peer=0):
        return [BUILD / "gossamer", "--addr", f"https://127.0.0.1:{self.peers[peer].http}",
                "--ca-file", self.ca, "--token-file", self.folder / "token", *words]

    def run(self, *words, code=0, peer=0):
        done = subprocess.run(self.command(*words, peer=peer), check=False, text=True,
                              capture_output=True, stdin=subprocess.DEVNULL)
        assert code is None or done.returncode == code, done
        return done

    def app(self, *words):
        return App(self, dict(line.split("=", 1)
                              for line in self.run("app", *words).stdout.splitlines()))

    def connect(self, port):
        return ssl.create_default_context(cafile=self.ca).wrap_socket(
            socket.create_connection(("127.0.0.1", port), 20), server_hostname="127.0.0.1")


class Redis:
    def __init__(self, link):
        self.link, self.replies = link, link.makefile("rb")

    def __call__(self, *words):
        self.link.sendall((f"*{len(words)}\r\n" +
                           "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode())
        return self.read()

    def read(self):
        line = self.replies.readline()[:-2]
        if line[:1] == b"$":
            return None if line == b"$-1" else self.replies.read(int(line[1:]) + 2)[:-2]
        return [self.read() for _ in range(int(line[1:]))] if line[:1] == b"*" else line


class App:
    """Uses the ports of its cluster, which may be a later one than the environment names."""

    def __init__(self, cluster, env):
        self.cluster, self.env, self.token = cluster, env, env["GOSSAMER_TOKEN"]

    def redis(self, peer=0):
        redis = Redis(self.cluster.connect(self.cluster.ports[peer]["resp"]))
        url = urllib.parse.urlsplit(self.env["REDIS_URL"])
        assert redis("AUTH", url.username, url.password) == b"+OK"
        return redis

    def s3(self, endpoint=None):
        return boto3.client(
            "s3", self.env["AWS_REGION"], verify=str(self.cluster.ca),
            endpoint_url=endpoint or f"https://127.0.0.1:{self.cluster.ports[0]['s3']}",
            aws_access_key_id=self.env["AWS_ACCESS_KEY_ID"],
            aws_secret_access_key=self.env["AWS_SECRET_ACCESS_KEY"],
            config=Config(proxies={}, signature_version="s3v4", retries={"max_attempts": 0}))

    def http(self, method, target, body=None, listener=None):
        port = self.cluster.ports[0][listener] if listener else self.cluster.peers[0].http
        connection = http.client.HTTPConnection("127.0.0.1", port)
        connection.sock = self.cluster.connect(port)
        with contextlib.closing(connection):
            connection.request(method, target, json.dumps(body) if isinstance(body, dict) else body,
                               {"Authorization": f"Bearer {self.token}"})
            response = connection.getresponse()
            return response.status, response.read()


def fill(blog):
    redis = blog.redis(1)
    for database, key in itertools.product("10", ("k", "hidden")):
        assert redis("SELECT", database) == redis("SET", key, "hidden") == b"+OK"
        assert blog.http("PUT", f"/v1/kv/blog_kv/{key}", '"hidden"')[0] < 300
        blog.s3().put_object(Bucket="blog", Key=key, Body=HIDDEN)
    assert redis("FUNCTION", "LOAD", LIBRARY % "hidden") == b"lib"
    assert redis("HSETEX", "fields", "EXAT", "4000000000", "FIELDS", "1", "f", "hidden") == b":1"
    assert blog.http("PUT", "/v1/services/blog/k", {
        "port": 1, "tags": ["hidden"], "checks": [{"id": "beat", "ttl": "1h"}]})[0] == 201
    assert blog.http("PUT", "/v1/services/blog/k/health?state=passing")[0] == 200


def state(blog):
    redis = blog.redis()
    return ([(redis("SELECT", n), redis("MGET", "k", "hidden"), redis("DBSIZE")) for n in "01"],
            blog.http("GET", "/v1/kv/k?raw", listener="consul"),
            blog.s3().get_object(Bucket="blog", Key="k")["Body"].read(),
            blog.s3().list_objects_v2(Bucket="blog")["KeyCount"],
            redis("FCALL", "k", "0"),
            redis("SELECT", "0") and redis("HEXPIRETIME", "fields", "FIELDS", "1", "f"))


def try_routes(shop):
    allowed = {"/", "/livez", "/readyz", "/version", "/problems", "/openapi.json", "/v1/services"}
    paths = json.loads(shop.http("GET", "/openapi.json")[1])["paths"]
    for (path, item), ns in itertools.product(paths.items(), ("blog", "blog_kv", "blog_db0")):
        target = re.sub(r"\{\w+\}", "k", path.replace("{ns}", ns).replace("{bucket}", ns)
                        .replace("s/{name}", "s/blog"))
        for method in set(item) & {"get", "put", "post", "delete", "patch"}:
            confirm = f"?confirm={ns}" if '"confirm"' in json.dumps(item[method]) else ""
            sent = "{}" if "p" in method else None
            status, body = shop.http(method.upper(), target + confirm, sent)
            assert status >= 400 or path in allowed or "/ui" in path, (method, target, body)
            assert HIDDEN not in body or path == "/openapi.json" or "/ui" in path, (target, body)
    assert HIDDEN not in shop.http(
        "POST", "/v1/batch", {"ops": [{"op": "get", "ns": "blog_kv", "key": "k"}]})[1]
    assert shop.http("PUT", "/v1/routes/r", {"host": "a.example", "service": "shop"})[0] == 403
    for sql in ("SELECT * FROM blog_kv", "SELECT (SELECT max(key) FROM blog_db0)",
                "SELECT * FROM shop_kv, blog", "EXPLAIN SELECT * FROM blog_kv"):
        assert shop.http("POST", "/v1/sql", {"sql": sql})[0] == 403, sql
    assert shop.http("POST", "/v1/sql", {"sql": "SELECT * FROM shop_kv"})[0] == 200
    for target in ("kv/?recurse", "kv/k", "catalog/services", "catalog/service/blog",
                   "health/service/blog", "agent/services", "health/state/any", "catalog/node/p0"):
        assert HIDDEN not in shop.http("GET", "/v1/" + target, listener="consul")[1], target
    for request in ("DELETE /v1/kv/?recurse", "PUT /v1/agent/service/deregister/k"):
        shop.http(*request.split(), listener="consul")
    check = {"Name": "shop", "Check": {"CheckID": "beat", "TTL": "1h"}}
    assert shop.http("PUT", "/v1/agent/service/register", check, "consul")[0] == 409
    assert shop.http("POST", "/v3/kv/range", {"key": "AA=="}, "etcd")[0] == 403


def try_commands(shop):
    """Sends every command with arguments of the usual shapes. Those that wait are left out."""
    waits = re.compile(rb"b[lrz]|.?(un)?subscribe|quit|reset|hello|monitor|wait|multi|client$")
    shapes = ([], ["k"], ["*"], ["0"], ["k", "1"], ["1", "k"], ["k", "k"], ["0", "1"],
              ["k", "0", "-1"], ["k", "a", "b"], ["k", "to", "DB", "1"], ["blog_db0"],
              ["return redis.call('KEYS', '*')", "0"], ["CHANNELS"], ["keyspace"],
              ["k", "0"], ["LIST", "WITHCODE"], ["FLUSH"])
    redis = shop.redis(2)
    names = [name for name in redis("COMMAND", "LIST") if not waits.match(name)]
    assert len(names) > 200
    for name, shape in itertools.product(names, shapes):
        reply = repr(redis(*name.decode().split("|"), *shape)) if b"reply" not in name else ""
        assert "hidden" not in reply, (name, shape, reply)
    assert redis("SELECT", "0") == redis("SET", "k", "own") == b"+OK"


def try_s3(shop):
    s3 = shop.s3()
    assert [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]] == ["shop"]
    calls = [(s3.copy_object, {"Bucket": "shop", "Key": "k", "CopySource": "blog/k"})]
    for name, operation in s3.meta.method_to_api_mapping.items():
        needed = s3.meta.service_model.operation_model(operation).input_shape
        if needed and {"Bucket"} <= set(needed.required_members) <= {"Bucket", "Key"}:
            calls += [(getattr(s3, name), {"Bucket": bucket, "Key": "k"}
                       if "Key" in needed.required_members else {"Bucket": bucket})
                      for bucket in ("blog", "blog_kv")]
    for call, arguments in calls:
        with contextlib.suppress(ClientError):
            raise AssertionError(call, call(**arguments))


def test_an_application_reaches_nothing_of_another(c, shop, blog):
    fill(blog)
    before, own, other = state(blog), blog.redis(1), shop.redis(2)
    assert before[1] == (200, b'"hidden"') and before[4:] == (HIDDEN, [b":4000000000"])
    assert other("FUNCTION", "LOAD", LIBRARY % "own") == b"lib"
    assert other("FCALL", "k", "0") == b"own" and other("MONITOR").startswith(b"-NOPERM")
    own("CLIENT", "SETNAME", "hidden")
    own("SUBSCRIBE", "hidden")
    other("PSUBSCRIBE", "*")
    for attempt in (try_routes, try_commands, try_s3):
        attempt(shop)
    assert state(blog) == before
    assert json.loads(c.run("app", "show", "blog", "-o", "json").stdout)["instances"] == 1
    other = shop.redis(2)
    other("PSUBSCRIBE", "*")
    for app in (shop, blog, shop):
        app.redis()("PUBLISH", "hidden", app.env["AWS_BUCKET"])
    assert own.read() == [b"message", b"hidden", b"blog"]
    assert other.read() == other.read() == [b"pmessage", b"*", b"hidden", b"shop"]
    assert c.run("file", "ls").stdout.split() == ["blog/", "shop/"]


def test_credentials_overlap_until_the_rotation_is_finished(c, *_):
    old = c.app("add", "brief", "--host", "brief.example", "--quota", "10MB")
    new = c.app("rotate", "brief")
    for app in (old, new):
        app.s3().put_object(Bucket="brief", Key=app.token, Body=bytes(2 << 20))
        assert app.redis()("SELECT", "3") == b"+OK"
    assert "leads to" in c.run("app", "add", "other", "--host", "brief.example", code=4).stderr
    c.run("app", "rotate", "brief", "--finish")
    assert [app.http("GET", "/v1/kv/brief_kv/k")[0] for app in (old, new)] == [401, 404]
    assert new.redis()("FUNCTION", "LOAD", LIBRARY % "hidden") == b"lib"
    c.run("index", "add", "brief_kv", "n")
    assert new.http("PUT", "/v1/session/create", {}, "consul")[0] == 200
    watch = c.connect(c.peers[0].http)
    watch.sendall(f"GET /v1/watch/brief_kv?values=true HTTP/1.1\r\nHost: localhost\r\n"
                  f"Authorization: Bearer {new.token}\r\n\r\n".encode())
    assert b" 200 " in watch.recv(4096)
    c.run("app", "rm", "brief", code=2)
    c.run("app", "rm", "brief", "--yes")
    assert "brief" not in c.run("namespaces", "ls").stdout + c.run("routes").stdout
    assert "brief" not in c.run("index", "ls").stdout
    successor = c.app("add", "brief")
    assert successor.redis()("FCALL", "k", "0") == b"-ERR Function not found"
    assert successor.s3().list_objects_v2(Bucket="brief")["KeyCount"] == 0
    assert json.loads(successor.http("GET", "/v1/session/list", listener="consul")[1]) == []
    assert successor.http("PUT", "/v1/kv/brief_kv/k", "hidden")[0] == 201
    assert HIDDEN not in watch.makefile("rb").read()


def test_a_rotation_keeps_the_address_in_the_file(c, *_):
    file = c.folder / "far.env"
    for address in "localhost", "::1":
        file.unlink(missing_ok=True)
        c.run("app", "rotate", "shop", "--address", address, "--save", file)
        before = dict(line.split("=", 1) for line in file.read_text().splitlines())
        c.run("app", "rotate", "shop", "--save", file)
        after = dict(line.split("=", 1) for line in file.read_text().splitlines())
        assert address in after["GOSSAMER_ADDR"] and after.keys() == before.keys()
        assert after["GOSSAMER_TOKEN"] != before["GOSSAMER_TOKEN"]
        assert after["GOSSAMER_TOKEN"] in after["REDIS_URL"]


def test_many_applications_get_their_own_keyspace_events(c, shop, blog):
    admin = Redis(c.connect(c.ports[0]["resp"]))
    assert admin("AUTH", ADMIN) == admin("CONFIG", "SET", "notify-keyspace-events", "E$") == b"+OK"
    apps = [shop, blog, c.app("add", "third")]
    listeners = [app.redis() for app in apps]
    for redis in listeners:
        assert redis("PSUBSCRIBE", "__keyevent@*__:set")[0] == b"psubscribe"
    for app in apps:
        assert app.redis()("SET", app.env["AWS_BUCKET"], "1") == b"+OK"
    assert [redis.read()[3] for redis in listeners] == [b"shop", b"blog", b"third"]
    tracking = shop.redis()
    assert tracking("CLIENT", "TRACKING", "ON") == b"+OK"
    assert b"cannot change its application" in tracking("AUTH", blog.token)


def test_a_host_with_a_certificate_needs_no_acme(c, *_):
    def is_warned(host):
        said = c.run("route", "add", host, "web", "--https", "--id", "secure").stderr
        c.run("route", "rm", "secure")
        return "orders no certificate" in said

    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=a.test", "-addext",
                    "subjectAltName=DNS:a.test,DNS:*.b.test", "-keyout", c.folder / "web.key",
                    "-out", c.folder / "web.crt"], check=True, capture_output=True)
    c.run("cert", "add", c.folder / "web.crt", c.folder / "web.key")
    assert not is_warned("a.test") and not is_warned("www.b.test")
    assert is_warned("b.test") and is_warned("www.a.test")
    c.run("cert", "rm", "a.test")
    c.run("cert", "rm", "*.b.test")


def test_the_environment_keeps_the_trust_in_other_servers(c, shop, _):
    def trusted(path):
        return set(ssl.create_default_context(cafile=path).get_ca_certs(binary_form=True))

    system, bundle = Path(os.environ["SSL_CERT_FILE"]), Path(shop.env["SSL_CERT_FILE"])
    assert shop.env["AWS_CA_BUNDLE"] == str(bundle) and "AWS_ENDPOINT_URL" not in shop.env
    assert shop.env["AWS_ENDPOINT_URL_S3"] == f"https://127.0.0.1:{c.ports[0]['s3']}"
    assert trusted(bundle) == trusted(system) | trusted(c.ca)
    replace_system_ca(system)
    wait_until("the bundle follows", lambda: trusted(bundle) == trusted(system) | trusted(c.ca))
    assert bundle.stat().st_mode & 0o777 == 0o644


def test_celery_gets_a_hint(c, *_):
    assert "ssl_cert_reqs=required" in c.run("app", "add", "tasks").stderr
    c.run("app", "rm", "tasks", "--yes")


def test_a_route_leads_to_s3(c, _, blog):
    c.run("route", "add", "files.example", "_s3", "--cache", "8MB")
    link = urllib.parse.urlsplit(blog.s3("http://files.example").generate_presigned_url(
        "get_object", {"Bucket": "blog", "Key": "k"}))
    response = fetch(c.ports[0]["proxy"], "files.example", f"{link.path}?{link.query}")
    assert (response[0], response[2]) == (200, HIDDEN), response
    assert fetch(c.ports[0]["proxy"], "files.example", link.path)[0] == 403
    blog.s3().put_object(Bucket="blog", Key="cached", Body=b"x", CacheControl="public, max-age=60")
    query = urllib.parse.urlsplit(blog.s3("http://files.example").generate_presigned_url(
        "get_object", {"Bucket": "blog", "Key": "cached"})).query

    def get(query=""):
        status, headers, _ = fetch(c.ports[0]["proxy"], "files.example", f"/blog/cached{query}")
        return status, "hit" in headers["Cache-Status"]

    assert [get(f"?{query}"), get(f"?{query}"), get()] == [(200, False), (200, False), (403, False)]
    c.run("s3", "public", "add", "blog/cached")
    assert [get(), get()] == [(200, False), (200, True)]


def test_a_drain_ends_with_undrain_and_spares_the_last_instance(c, shop, _):
    def draining():
        services = json.loads(c.run("services", "-o", "json").stdout)["services"]
        return [(one["service"], one["peer"]) for service in services
                for one in service["instances"] if one["draining"]]

    for peer in (0, 1):
        c.run("service", "add", "shop", "--port", str(free_port()), peer=peer)
    wait_until("the peer has both", lambda: c.run("services", "shop").stdout.count("passing") == 2)
    assert "no other machine has a healthy instance of blog" in c.run("drain").stderr
    assert draining() == [("shop", "p0")]
    assert shop.redis()("SET", "k", "drained") == b"+OK"
    assert "draining too" in c.run("drain", "--wait", "1s", peer=1, code=8).stderr
    c.run("undrain", peer=1)
    c.run("undrain")
    wait_until("the instance resumes", lambda: not draining())


def test_a_backup_brings_the_service_back(c, _, blog):
    c.run("index", "add", "blog_kv", "title")
    c.run("route", "add", "old.example", "--redirect", "https://blog.example")
    c.run("route", "add", "blog.example", "blog", "--basic-auth", "ada:secret", "--rate", "9/s")
    (c.folder / "site").mkdir()
    (c.folder / "site/index.html").write_text("welcome")
    c.run("site", "deploy", c.folder / "site", "www.example")
    c.run("s3", "key", "add", "own")
    with subprocess.Popen(c.command("backups", "run"), stderr=subprocess.DEVNULL) as agent:
        try:
            assert "cannot read" in c.run("backups", "set", "/dev/null/b", code=1).stderr
            (key := c.folder / "key").write_text(c.run("backups", "set", c.folder / "b").stdout)
            assert "still go to" in c.run("backups", "set", "/dev/null/b", code=1).stderr
            c.run("backups", "now")
        finally:
            agent.kill()
    assert "the last verified one is 0 h" in c.run("status").stdout
    before = state(blog)
    with contextlib.ExitStack() as stack:
        new = Cluster(stack, c.folder / "new", 1)
        new.run("restore", c.folder / "b", "--key-file", key)
        assert new.ca.read_text() == c.ca.read_text()
        assert state(App(new, blog.env)) == before
        assert fetch(new.ports[0]["proxy"], "www.example", "/")[2] == b"welcome"
        for words in (["routes", "-o", "json"], ["token", "list"]):
            assert new.run(*words).stdout == c.run(*words).stdout
        assert "title" in new.run("index", "ls").stdout
        assert "own" in new.run("s3", "key", "list").stdout
        again = new.run("restore", c.folder / "b", "--key-file", key).stderr
        assert not re.search("restored (?!indexes)", again), again


def test_force_completes_an_add_that_was_interrupted_before_its_token(c, *_):
    for name in "half", "half_db0", "half_kv":
        c.run("namespaces", "set", name, "conflict=strong")
    assert "--force" in c.run("app", "add", "half", code=None).stderr
    assert c.app("add", "half", "--force").http("PUT", "/v1/kv/half_kv/k", "v")[0] < 300
    assert "app rotate" in c.run("app", "add", "half", "--force", code=None).stderr
    c.run("app", "rm", "half", "--yes")


def test_a_peer_that_has_lost_its_disk_does_not_found_a_second_cluster(c, *_):
    for _attempt in range(2):
        done = subprocess.run(
            [BUILD / "gossamerd", "--data", c.folder / "empty", "--http", "127.0.0.1:0", "--mesh",
             "127.0.0.1:0", "--set", "http.tls.managed=true", "--set",
             f"http.tls.cert_file={c.folder}/tls0/peer.pem"],
            check=False, capture_output=True, text=True, timeout=60)
        assert done.returncode == 78 and "gossamer join" in done.stderr, done


def replace_system_ca(path):
    """The peers take the file in SSL_CERT_FILE for the system's list of CAs."""
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=public", "-keyout",
                    f"{path}.key", "-out", f"{path}.new"], check=True, capture_output=True)
    os.replace(f"{path}.new", path)
    os.environ["SSL_CERT_FILE"] = str(path)


def shake_hands(c, serials, stop):
    """Runs beside all tests, during which each peer renews its certificate every three seconds."""
    try:
        while not stop.wait(0.01):
            with c.connect(c.ports[1]["resp"]) as link:
                serials.add(link.getpeercert()["serialNumber"])
    except OSError as error:
        serials.add(error)


def main():
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        replace_system_ca(Path(folder) / "system.crt")
        c = Cluster(stack, Path(folder) / "old", 3)
        serials, stop = set(), threading.Event()
        stack.callback(stop.set)
        threading.Thread(target=shake_hands, args=(c, serials, stop)).start()
        apps = c.app("add", "shop"), c.app("add", "blog")
        for test in tests:
            test(c, *apps)
            print("ok", test.__name__, flush=True)
        wait_until("the certificate was renewed twice", lambda: len(serials) > 2)
        assert all(isinstance(serial, str) for serial in serials), serials
    print(f"{len(tests) + 1} passed, 0 failed")


if __name__ == "__main__":
    main()
