"""Runs `gossamer apply` against a real peer."""
import base64
import contextlib
import json
import os
import pty
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path

from daemons import BUILD, daemon, free_port, wait_until
from sites import LARGE, fetch

EXAMPLE = """\
namespaces:
  sessions:
    ttl: 24h
    quota_bytes: 10MB
    history: 720h
  config: {conflict: strong}
routes:
  - &shop
    host: Shop.Example
    service: shop
    rate: 120/m
    sticky: yes
  - <<: *shop
    path: /api
    service: 123
    cache_bytes: 64MiB
  - {id: db, tcp: "5432", service: postgres}
sites:
  - host: www.example
    folder: public
    rate: 1000/s
"""


class Peer:
    def __init__(self, stack, folder):
        self.folder, self.port = folder, free_port()
        self.daemon = stack.enter_context(
            daemon(folder, "peer", f"proxy.listen=127.0.0.1:{self.port}"))
        self.tool = [str(BUILD / "gossamer"), "--addr", f"127.0.0.1:{self.daemon.http}"]
        wait_until("the peer is ready", lambda: self.api("/readyz")[0] == 200)
        (folder / "public").mkdir()
        (folder / "public/index.html").write_text("one")

    def api(self, path, method="GET", body=None):
        return fetch(self.daemon.http, "localhost", path, method, body)[::2]

    def routes(self):
        return {route["id"]: route for route in json.loads(self.api("/v1/routes")[1])["routes"]}

    def state(self):
        audit = json.loads(self.api("/v1/audit?limit=1000")[1])["entries"]
        return self.routes(), sum(entry["count"] for entry in audit)

    def run(self, text, *flags, **streams):
        (self.folder / "cluster.yaml").write_bytes(text.encode() if isinstance(text, str) else text)
        return subprocess.run([*self.tool, "apply", f"{self.folder}/cluster.yaml", *flags],
                              check=False, text=True, **(streams or {
                                  "stdin": subprocess.DEVNULL, "capture_output": True}))

    def apply(self, text, *flags):
        """Returns the names of the changes, and checks that a second run has none."""
        done = self.run(text, "--yes", "-o", "json", *flags)
        assert done.returncode == 0, done.stderr
        before, again = self.state(), self.run(text, *flags)
        assert (again.returncode, again.stdout) == (0, "") and self.state() == before, again
        return {change["name"] for change in json.loads(done.stdout)["changes"]}


def test_a_file_is_shown_and_applied(p):
    before = p.state()
    shown = p.run(EXAMPLE, "--dry-run")
    assert shown.returncode == 0 and "+ route shop.example-api\n" in shown.stdout, shown
    assert "    ttl: (not set) -> 24h\n" in shown.stdout and "    + index.html\n" in shown.stdout
    assert p.run(EXAMPLE).returncode == 2 and p.state() == before  # there is no terminal
    assert p.apply(EXAMPLE) == {
        "sessions", "config", "shop.example", "shop.example-api", "db", "www.example"}
    routes = p.routes()
    assert routes["shop.example-api"] | {
        "service": "123", "cache_bytes": 64 << 20, "rate": "2/s", "sticky": True
    } == routes["shop.example-api"]
    assert routes["db"]["tcp"] == 5432 and routes["site-www.example"]["rate"] == "1000/s"
    assert fetch(p.port, "www.example", "/")[2] == b"one"
    assert p.apply(EXAMPLE.replace("\n", "\r\n").encode("utf-16")) == set()
    assert p.apply(json.dumps({"routes": list(routes.values())}, indent="\t")) == set()


def test_a_namespace_keeps_the_settings_that_are_not_named(p):
    def settings():
        shown = json.loads(p.api("/v1/namespaces/kept")[1])
        return [shown[name] for name in ("ttl", "conflict", "history", "history_bytes")]

    p.apply("namespaces: {kept: {ttl: 1h, conflict: lww, history: 1d, history_bytes: 1MB}}")
    p.apply("namespaces: {kept: {ttl: none, sloppy: false, quota_bytes: 0}}", "--prune")
    assert settings() == [None, "lww", "1d", 1000000]
    p.apply("namespaces: {kept: {conflict: default, history: off}}")
    assert settings() == [None, "siblings", "off", None]
    p.apply("namespaces: {_default: {consistency: quorum}, kept: {replicas: 3}}")


def test_replicas_that_other_namespaces_share_are_refused_before_any_change(p):
    p.apply("namespaces: {left: {replicas: 5}, right: {replicas: 5}, single: {replicas: 2}}")
    for name in ("plain", "left", "single"):
        assert p.api(f"/v1/kv/{name}/k", "PUT", b"v")[0] == 201
    before = p.state()
    for name in ("plain", "left", "_default"):
        for flag in ("--dry-run", "--yes"):
            done = p.run(f"namespaces:\n  first: {{ttl: 1h}}\n  {name}: {{replicas: 4}}", flag)
            assert done.returncode == 2 and "cluster.yaml:3: " in done.stderr, done
            assert f"namespaces set {name} replicas=4" in done.stderr, done
    assert p.state() == before
    for entries in ("plain: {replicas: 3}", "right: {replicas: 4}", "single: {replicas: 4}",
                    "right: {replicas: 3}, left: {replicas: 4}"):
        done = p.run(f"namespaces: {{{entries}}}", "--dry-run")
        assert done.returncode == 0, done
    p.apply("namespaces: {right: {replicas: 3}, left: {replicas: 4}}")


def test_the_dry_run_of_a_namespace_checks_the_cluster_and_stores_nothing(p):
    wait_until("no job runs", lambda: not json.loads(p.api("/v1/jobs")[1])["jobs"])
    p.apply("namespaces: {past: {history: 1h}}")
    assert p.api("/v1/kv/filled/k", "PUT", b"v")[0] == 201
    before = p.state(), p.api("/v1/namespaces")
    for name, body, status in (
            ("filled", {"replicas": 4}, 409), ("filled", {"conflict": "strong"}, 409),
            ("past", {"conflict": "strong"}, 409), ("past", {"eviction": "allkeys-lru"}, 409),
            ("past", {"history": "off", "conflict": "strong"}, 204), ("new", {"ttl": "1h"}, 204),
            ("new", {"history_bytes": 5}, 400), ("new", {"history": "1h", "replicas": 6}, 204),
            ("_default", {"replicas": 4}, 409)):
        reply = p.api(f"/v1/namespaces/{name}?dry_run=true", "PUT", json.dumps(body).encode())
        assert reply[0] == status, (name, body, reply)
    forced = p.api("/v1/namespaces/filled?dry_run=true&force=true", "PUT", b'{"replicas":4}')
    assert forced[0] == 204, forced
    done = p.run("namespaces: {first: {ttl: 1h}, past: {conflict: strong}}", "--yes")
    assert done.returncode == 2 and "history" in done.stderr, done
    assert (p.state(), p.api("/v1/namespaces")) == before
    p.apply("namespaces: {past: {history: default, eviction: allkeys-lru}}")


def test_a_site_is_deployed_only_if_its_files_differ(p):
    folder, text = p.folder / "docs", "sites: [{host: docs.example, folder: docs%s}]"

    def deploys(options=""):
        before = p.routes().get("site-docs.example", {}).get("deployment")
        p.apply(text % options)
        return p.routes()["site-docs.example"]["deployment"] != before

    folder.mkdir()
    (folder / "index.html").write_text("one")
    (folder / "large").write_bytes(LARGE)
    assert deploys()
    (folder / "large").unlink()
    assert deploys()
    (folder / ".hidden").write_text("not published")
    assert not deploys(", rate: 900/s") and p.routes()["site-docs.example"]["rate"] == "900/s"
    (folder / "index.html").write_text("two")
    assert deploys() and "rate" not in p.routes()["site-docs.example"]
    assert fetch(p.port, "docs.example", "/")[2] == b"two"


def test_options_and_passwords(p):
    def status(password):
        login = base64.b64encode(f"ann:{password}".encode()).decode()
        return fetch(p.port, "team.example", "/", Authorization=f"Basic {login}")[0]

    text = """
        sites:
          - host: team.example
            folder: public
            basic_auth: {ann: %s}
            allow: [127.0.0.0/8]
            response_headers: {X-Version: 1.10, Server: ""}"""
    shown = p.run(text % "007", "--dry-run").stdout
    assert "basic_auth: + ann\n" in shown and "argon2" not in shown, shown
    p.apply(text % "007")
    assert (status("007"), status("7")) == (200, 401)
    assert p.apply(text % "other") == {"team.example"}
    assert (status("007"), status("other")) == (401, 200)
    route = p.routes()["site-team.example"]
    assert route["response_headers"]["X-Version"] == "1.10"
    assert p.apply(text % json.dumps(route["basic_auth"]["ann"])) == set()


def test_a_file_opens_a_path_only_with_public(p):
    text = """
        routes:
          - {host: in.example, path: /a, service: a}
          - {host: in.example, path: /b, service: a, public: true}
          - {host: in.example, service: a, allow: [10.0.0.0/8]}"""
    assert len(p.apply(text)) == 3 and p.apply(text) == set()
    assert [fetch(p.port, "in.example", path)[0] for path in ("/a", "/b")] == [403, 503]
    p.apply("routes: [{host: last.example, service: a}]", "--prune")
    assert set(p.routes()) == {"last.example"}


def test_only_prune_removes_and_it_keeps_data(p):
    p.apply(EXAMPLE)
    assert p.api("/v1/kv/sessions/key", "PUT", "value")[0] < 300
    routes, text = p.routes(), "routes: [{host: a.example, service: a}]"
    assert p.apply(text) == {"a.example"} and set(p.routes()) == {*routes, "a.example"}
    p.apply(text, "--prune")
    assert set(p.routes()) == {"a.example"} and p.api("/v1/kv/sessions/key") == (200, b"value")
    assert json.loads(p.api("/v1/namespaces/sessions")[1])["ttl"] == "1d"
    deployment = routes["site-www.example"]["deployment"]
    assert p.api(f"/v1/files/sites/www.example/{deployment}/files/index.html") == (200, b"one")


def test_routes_can_swap_hosts_and_become_sites(p):
    text = "routes: [{id: a, host: %s.example, service: a}, {id: b, host: %s.example, service: b}]"
    p.apply(text % ("x", "y"), "--prune")
    assert p.apply(text % ("y", "x")) == {"a", "b"}
    assert p.apply("routes: [{host: x.example, service: c}]") == {"b"}
    site = "sites: [{host: x.example, folder: public}]"
    assert "route b already serves x.example/" in p.run(site, "--yes").stderr
    p.apply(site, "--prune")
    assert set(p.routes()) == {"site-x.example"}
    p.apply("routes: [{host: x.example, service: c}]", "--prune")
    assert set(p.routes()) == {"x.example"}


def test_an_error_names_its_line_and_nothing_changes(p):
    assert p.api("/v1/kv/used/key", "PUT", "value")[0] < 300
    before, good = p.state(), "routes:\n  - host: new.example\n    service: new\n"
    for rest, line, cause in (
            ("    polcy: 1\n", 4, 'unknown key "polcy"'),
            ("    basic_auth: {ann: $2y$05$abc}\n", 4, "Argon2id"),
            ("    basic_auth: {ann: (hidden)}\n", 4, "read-only token"),
            ("    basic_auth: {ann: }\n", 4, "password"),
            ("    basic_auth: [ann]\n", 4, "basic_auth"),
            ("    policy: best\n", 4, "round_robin"),
            ("    max_requests: 0\n", 4, "65535"),
            ("    rate:\n", 4, "has no value"),
            ("    service: again\n", 4, "duplicate"),
            ("\trate: 1/s\n", 4, "YAML"),
            ("    key: !env KEY\n", 4, "tags"),
            ("    key: \xff\n", 4, "UTF-8"),
            ("\0sites: []\n", 4, "UTF-8"),
            ("    key: &a [*a]\n", 4, "nested"),
            ("  - host: *.example\n", 4, "quotes"),
            ("  - host: b.example\n", 4, "needs a service"),
            ("  - just text\n", 4, "expected the fields"),
            ("  - {host: NEW.example, path: //, service: b}\n", 4, "line 2 already serves"),
            ("  - {id: x, tcp: 1, service: b}\n  - {id: x, tcp: 2, service: b}\n", 5, "the id x"),
            ("---\nroutes: []\n", 4, "second YAML document"),
            ("site: []\n", 4, 'unknown key "site"'),
            ("sites:\n  - host: s.example\n    folder: absent\n", 6, "absent"),
            ("sites:\n  - host: s.example\n", 5, "needs a `folder`"),
            ("sites:\n  - host: s.example\n    folder: public\n    rat: 1/s\n", 7, "rat"),
            ("namespaces:\n  a:\n    ttl: 1h\n    replica: 3\n", 7, "replica"),
            ("namespaces:\n  a:\n    ttl: soon\n", 6, "duration"),
            ("namespaces:\n  a b: {ttl: 1h}\n", 5, "namespace"),
            ("namespaces:\n  a: {history: 1d, eviction: allkeys-lru}\n", 5, "combined"),
            ("namespaces:\n  used:\n    conflict: strong\n", 5, "there are keys")):
        done = p.run((good + rest).encode("latin-1"), "--yes", "--prune")
        assert done.returncode == 2 and f"cluster.yaml:{line}: " in done.stderr, (rest, done.stderr)
        assert cause in done.stderr, (rest, done.stderr)
    for empty in ("", "# nothing\n", "{}"):
        assert p.run(empty, "--yes", "--prune").returncode == 2
    assert p.state() == before


def test_it_asks_at_a_terminal(p):
    for answer in ("n", "y"):
        keyboard, terminal = pty.openpty()
        os.write(keyboard, answer.encode() + b"\n")
        p.run("routes: [{host: asked.example, service: a}]", stdin=terminal, stdout=terminal,
              stderr=terminal)
        os.close(keyboard)
        os.close(terminal)
        assert ("asked.example" in p.routes()) == (answer == "y")


def main():
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    failed = 0
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        peer = Peer(stack, Path(folder))
        for test in tests:
            try:
                test(peer)
            except Exception:
                failed += 1
                print("FAIL", test.__name__, traceback.format_exc())
    print(f"{len(tests) - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
