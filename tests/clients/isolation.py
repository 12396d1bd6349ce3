"""What an application can reach, and what is left of it after a removal, at three peers."""
import contextlib
import http.server
import json
import signal
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import boto3
from botocore.config import Config
from daemons import BUILD, daemon, free_port, wait_until
from files import SECRET, fetch, refused
from sites import fetch as visit

ADMIN = "an-admin-token-of-more-than-32-characters"
LISTENERS = ("s3", "consul", "proxy", "dns")


class Cluster:
    """Its peers can be stopped, and started again on the same ports."""

    def __init__(self, stack, folder, size):
        self.folder, self.peers = folder, {}
        self.ports = [{name: free_port() for name in ("http", "mesh", *LISTENERS)}
                      for _ in range(size)]
        self.running = [stack.enter_context(contextlib.ExitStack()) for _ in range(size)]
        folder.mkdir()
        (folder / "token").touch(0o600)
        (folder / "token").write_text(ADMIN)
        self.start(*range(size))
        wait_until("all peers are active", lambda: all(
            self.api("GET", "/v1/cluster", peer=i)[1].get("members", {}).get("active") == size
            for i in range(size)))

    def start(self, *peers):
        for i in peers:
            ports = self.ports[i]
            self.peers[i] = self.running[i].enter_context(daemon(
                self.folder, f"p{i}", f"http.admin_token_file={self.folder}/token",
                *(f"{name}.listen=127.0.0.1:{ports[name]}" for name in LISTENERS),
                *([f"mesh.seeds=127.0.0.1:{self.ports[0]['mesh']}"] if i else []),
                ports=(ports["http"], ports["mesh"])))
        for i in peers:
            wait_until("the peer has a quorum",
                       lambda i=i: self.api("GET", "/v1/apps", peer=i)[0] == 200)

    def stop(self, *peers):
        for i in peers:
            self.running[i].close()

    def api(self, method, path, body=None, token=ADMIN, peer=0, listener="http"):
        status, headers, answer = fetch(
            f"http://127.0.0.1:{self.ports[peer][listener]}{path}", method,
            None if body is None else json.dumps(body).encode(), Authorization=f"Bearer {token}")
        return status, json.loads(answer) if answer and "json" in headers["Content-Type"] else {}

    def run(self, *words):
        done = subprocess.run([BUILD / "gossamer", "--addr", f"127.0.0.1:{self.ports[0]['http']}",
                               "--token-file", self.folder / "token", *words],
                              check=False, text=True, capture_output=True)
        assert done.returncode == 0, done
        return done

    def add(self, name, **body):
        status, app = self.api("POST", f"/v1/apps/{name}", body)
        assert status == 201, app
        return app["environment"]["GOSSAMER_TOKEN"]

    def remove(self, name):
        assert (done := self.api("DELETE", f"/v1/apps/{name}?confirm={name}"))[0] == 204, done

    def token(self, prefix, peer=0):
        body = {"name": "reports", "scopes": ["read"], "prefix": prefix}
        return self.api("POST", "/v1/tokens", body, peer=peer)[1]["token"]

    def s3(self, key, *buckets, peer=0):
        if buckets:
            assert self.api("PUT", f"/v1/s3/keys/{key}", {
                "name": key, "secret_access_key": SECRET, "buckets": buckets})[0] == 201
        return boto3.client(
            "s3", "us-east-1", endpoint_url=f"http://127.0.0.1:{self.ports[peer]['s3']}",
            aws_access_key_id=key, aws_secret_access_key=SECRET,
            config=Config(proxies={}, retries={"max_attempts": 0}))


# --- the record


def test_a_removal_ends_the_credentials_for_its_data(c):
    ended = [c.add("shop"), *map(c.token, ("@shop", "shop", "shop_db0", "shop_kv/orders/"))]
    other = c.token("shop-2_kv")
    only, both = c.s3("only", "shop", peer=1), c.s3("both", "shop", "media", peer=1)
    both.create_bucket(Bucket="media")
    for s3 in only, both:
        s3.put_object(Bucket="shop", Key="k")
    created = c.api("GET", "/v1/s3/keys")[1]["keys"][0]["created"]
    c.remove("shop")
    assert c.api("GET", "/v1/apps/shop")[0] == c.api("POST", "/v1/apps/shop/rotate")[0] == 404
    assert [(key["name"], key["buckets"], key["created"])
            for key in c.api("GET", "/v1/s3/keys")[1]["keys"]] == [("both", ["media"], created)]
    assert c.api("PUT", "/v1/files/shop/k", "new", c.add("shop"))[0] == 201
    assert {c.api("GET", "/v1/files/shop/k", token=token)[0] for token in ended} == {401}
    assert c.api("GET", "/v1/kv/shop-2_kv/k", token=other)[0] == 404
    refused("InvalidAccessKeyId", only.get_object, Bucket="shop", Key="k")
    refused("AccessDenied", both.get_object, Bucket="shop", Key="k")
    both.put_object(Bucket="media", Key="k")


def test_a_new_application_inherits_credentials_only_on_request(c):
    token = c.token("early_kv")
    c.s3("early", "earlier")
    for name, cause in ("early", "the token reports"), ("earlier", "the S3 key early"):
        status, problem = c.api("POST", f"/v1/apps/{name}")
        assert status == 409 and cause in problem["detail"], problem
    c.run("namespaces", "set", "early", "conflict=strong")
    c.add("early", adopt=True)
    assert c.api("GET", "/v1/kv/early_kv/k", token=token)[0] == 404
    assert c.api("GET", "/v1/namespaces/early")[1]["bucket"]


def test_concurrent_additions_leave_one_token(c):
    for name, adopt in ("race", False), ("forced", True):
        with ThreadPoolExecutor(6) as pool:
            answers = list(pool.map(lambda i, name=name, adopt=adopt: c.api(
                "POST", f"/v1/apps/{name}", {"adopt": adopt}, peer=i % 3), range(6)))
        assert sorted(status for status, _ in answers) == [201] + [409] * 5, answers
        token = min(answers, key=lambda answer: answer[0])[1]["environment"]["GOSSAMER_TOKEN"]
        for peer in range(3):
            wait_until("one token is left", lambda name=name, peer=peer: len(
                c.api("GET", f"/v1/apps/{name}", peer=peer)[1]["tokens"]) == 1)
            assert c.api("GET", f"/v1/kv/{name}_kv/k", token=token, peer=peer)[0] == 404


def test_an_application_outlives_its_tokens(c):
    c.add("bare")
    app = c.api("GET", "/v1/apps/bare")[1]
    assert c.api("DELETE", f"/v1/tokens/{app['tokens'][0]['id']}")[0] == 204
    assert c.api("POST", "/v1/apps/bare", {"adopt": True})[0] == 409
    assert c.api("POST", "/v1/apps/bare/rotate")[0] == 201
    assert c.api("GET", "/v1/apps/bare")[1]["created"] == app["created"]


def test_a_restore_brings_the_record_and_spares_a_namesake(c):
    kept, old = c.add("kept"), c.add("twin")
    c.s3("twins", "twin", "kept")
    (key := c.folder / "key").touch(0o600)
    key.write_text("0123456789abcdef" * 4)
    c.run("backup", c.folder / "archive", "--key-file", key)
    with contextlib.ExitStack() as stack:
        new = Cluster(stack, c.folder / "new", 1)
        own = new.add("twin")
        new.run("restore", c.folder / "archive", "--key-file", key, "--replace", "--yes")
        assert len({(app["state"], app["created"]) for app in (
            one.api("GET", "/v1/apps/kept")[1] for one in (c, new))}) == 1
        assert new.api("POST", "/v1/apps/kept/rotate")[0] == 201
        assert [new.api("GET", f"/v1/kv/{ns}_kv/k", token=token)[0] for ns, token in (
            ("kept", kept), ("twin", own), ("twin", old))] == [404, 404, 401]
        new.s3("twins").list_objects_v2(Bucket="kept")
        refused("AccessDenied", new.s3("twins").list_objects_v2, Bucket="twin")


# --- ports


@contextlib.contextmanager
def server(text, redirect=None):
    """Yields the port of a web server that keeps its connections open."""

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self):
            self.send_response(302 if redirect else 200)
            self.send_header("Location", redirect or "/")
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text.encode())

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as running:
        threading.Thread(target=running.serve_forever, args=(0.01,), daemon=True).start()
        yield running.server_address[1]
        running.shutdown()


def outputs(c, service):
    return [check["output"] for instance in c.api("GET", f"/v1/services/{service}")[1]["instances"]
            for check in instance["checks"]]


def test_an_application_cannot_register_a_foreign_port(c):
    blog, wages = c.add("blog"), c.add("wages")
    port = free_port()
    assert c.api("PUT", "/v1/services/wages/w", {"port": port}, wages)[0] == 201
    for address in "127.0.0.1", "127.1", "localhost", "::ffff:127.0.0.1":
        assert c.api("PUT", "/v1/services/blog/b", {"port": port, "address": address},
                     blog)[0] == 409, address
    for taken in port, c.ports[1]["http"], c.ports[1]["mesh"], *c.ports[0].values():
        assert c.api("PUT", "/v1/agent/service/register", {"Name": "BLOG", "Port": taken}, blog,
                     listener="consul")[0] == 409, taken
    assert c.api("PUT", "/v1/services/wages/w2", {"port": port}, wages)[0] == 201


def test_checks_reach_no_foreign_port(c):
    token = c.add("probe")
    with server("payroll") as port, server("own") as own, server(
            "", f"http://127.0.0.1:{port}/") as detour:
        assert c.api("PUT", "/v1/services/payroll/p", {
            "port": port, "checks": [{"http": "/"}]})[0] == 201
        checks = [{"HTTP": f"http://{host}:{port}/"} for host in ("localhost", "0x7f.1")] + [
            {"TCP": f"127.0.0.1:{port}"}, {"GRPC": f"127.0.0.1:{port}"},
            {"HTTP": f"http://127.0.0.1:{detour}/"},
            {"HTTP": f"http://127.0.0.1:{c.ports[0]['http']}/version"},
            {"HTTP": f"http://127.0.0.1:{own}/"}]
        assert c.api("PUT", "/v1/agent/service/register", {
            "Name": "probe", "Checks": [check | {"Interval": "1s"} for check in checks]}, token,
            listener="consul")[0] == 200
        wait_until("all checks have run", lambda: all(outputs(c, "probe") + outputs(c, "payroll")))
        *foreign, listener, allowed = outputs(c, "probe")
        assert all("another service has registered" in output for output in foreign), foreign
        assert "a peer listens" in listener and "own" in allowed
        assert "payroll" in outputs(c, "payroll")[0]


def test_the_output_of_a_check_hides_its_query(c):
    with server("cannot GET /health?token=secret here") as port:
        assert c.api("PUT", "/v1/services/echo/e", {
            "port": port, "checks": [{"http": "/health?token=secret"}]})[0] == 201
        wait_until("the check has run", lambda: "here" in outputs(c, "echo")[0])
        assert "secret" not in outputs(c, "echo")[0]


def test_a_later_registration_ends_checks_and_routes(c):
    token = c.add("first")
    c.run("route", "add", "first.example", "first")
    with server("figures") as port:
        for name, checks in ("checked", [{"http": "/", "interval": "1s"}]), ("routed", []):
            assert c.api("PUT", f"/v1/services/first/{name}", {"port": port, "checks": checks},
                         token)[0] == 201
        wait_until("the check has run", lambda: "figures" in outputs(c, "first")[0])
        for _ in range(2):  # each instance keeps a connection
            assert visit(c.ports[0]["proxy"], "first.example", "/")[2] == b"figures"
        assert c.api("PUT", "/v1/services/second/s", {
            "port": port, "address": "localhost"})[0] == 201
        assert visit(c.ports[0]["proxy"], "first.example", "/")[0] == 502
        wait_until("the check fails", lambda: "another service" in outputs(c, "first")[0])


def test_a_host_name_takes_no_port_from_another_application(c):
    owner, thief = c.add("owner"), c.add("thief")
    c.run("route", "add", "owner.example", "owner")
    with server("pages") as port:
        assert c.api("PUT", "/v1/services/owner/o", {"port": port}, owner)[0] == 201
        assert c.api("PUT", "/v1/services/thief/t", {
            "port": port, "address": "thief.localhost",
            "checks": [{"http": f"http://127.0.0.1:{port}/", "interval": "1s"}]}, thief)[0] == 201
        wait_until("the check fails", lambda: "another service" in outputs(c, "thief")[0])
        assert visit(c.ports[0]["proxy"], "owner.example", "/")[2] == b"pages"
        assert c.api("PUT", "/v1/services/owner/o", {"port": port}, owner)[0] == 200


def test_a_name_is_not_reused_while_a_peer_may_accept_its_old_token(c):
    c.add("again")
    c.peers[2].process.send_signal(signal.SIGSTOP)
    try:
        wait_until("the removal succeeds",
                   lambda: c.api("DELETE", "/v1/apps/again?confirm=again")[0] in (204, 404))
        status, problem = c.api("POST", "/v1/apps/again", {})
        assert status == 409 and "does not answer" in problem["detail"], problem
    finally:
        c.peers[2].process.send_signal(signal.SIGCONT)
    wait_until("the name is free", lambda: c.api("POST", "/v1/apps/again", {})[0] == 201)


def test_a_token_that_only_a_stopped_peer_knows_ends_too(c):
    c.add("late")
    c.stop(0, 1)
    tokens = [c.token(prefix, peer=2) for prefix in ("@late", "late_kv")]
    c.stop(2)
    c.start(0, 1)
    c.remove("late")
    assert c.api("PUT", "/v1/kv/late_kv/k", "new", c.add("late"))[0] == 201
    c.start(2)
    for peer in 2, 0, 1:
        assert {c.api("GET", "/v1/kv/late_kv/k", token=token, peer=peer)[0]
                for token in tokens} == {401}


def main():
    tests = [test for name, test in globals().items()
             if name.startswith("test_") and all(word in name for word in sys.argv[1:])]
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        c = Cluster(stack, Path(folder) / "cluster", 3)
        for test in tests:
            test(c)
            print("ok", test.__name__, flush=True)
    print(f"{len(tests)} passed, 0 failed")


if __name__ == "__main__":
    main()
