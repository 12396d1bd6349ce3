"""Makes mistakes at three real peers, and rolls them back.

KEYS=N sets the number of keys that a FLUSHDB deletes.
"""
import contextlib
import datetime
import http.client
import json
import os
import random
import signal
import socket
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path
from typing import Any

from daemons import BUILD, daemon, free_port, wait_until

KEYS = int(os.environ.get("KEYS", "1200"))  # more than one page of a listing
LARGE = [random.Random(seed).randbytes((2 << 20) + seed) for seed in range(3)]
ADMIN = "0123456789abcdef0123456789abcdef"


def moment():
    """Returns a time that is after all earlier writes, and before all later ones."""
    now = datetime.datetime.now(datetime.UTC) + datetime.timedelta(milliseconds=2)
    wait_until("the clock has advanced", lambda: time.time() > now.timestamp() + 0.002)
    return now.isoformat(timespec="milliseconds")


def counts(job):
    return job["restored"], job["overwritten"], job["deleted"]


class Cluster:
    def __init__(self, stack, folder):
        self.peers: list[Any] = []
        self.resp, self.token = free_port(), folder / "token"
        self.token.touch(0o600)
        self.token.write_text(ADMIN)
        for i in range(3):
            more = [f"mesh.seeds=127.0.0.1:{self.peers[0].mesh}"] if i else [
                f"resp.listen=127.0.0.1:{self.resp}", "resp.namespace=redis",
                "resp.conflict=none"]
            self.peers.append(stack.enter_context(daemon(
                folder, f"peer-{i}", "cluster.partitions=1024", "files.grace=1s",
                f"http.admin_token_file={self.token}", *more)))
            wait_until("the peer is ready",
                       lambda: self.fetch("GET", "/readyz", peer=-1)[0] == 200)
        wait_until("the peers have joined", lambda: all(
            self.json("GET", "/v1/cluster", peer=i)["members"]["active"] == 3 for i in range(3)))

    def fetch(self, method, path, body=None, peer=1, token=ADMIN, **headers):
        fields = {name.replace("_", "-"): value for name, value in headers.items()}
        port = self.peers[peer].http
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as link:
            link.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                         {"Authorization": f"Bearer {token}", **fields})
            response = link.getresponse()
            return response.status, response.headers, response.read()

    def json(self, method, path, body=None, status=None, **more):
        got, _, reply = self.fetch(method, path, body, **more)
        assert got == status if status else got < 300, (path, got, reply)
        return json.loads(reply or "null")

    def read(self, path):
        status, headers, body = self.fetch("GET", path)
        assert status in (200, 404), (path, status, body)
        return status == 200 and (body, *map(headers.get, (
            "Content-Type", "Gossamer-Meta-Note", "Expires", "Gossamer-Expires")))

    def namespace(self, name, **settings):
        self.json("PUT", f"/v1/namespaces/{name}", {"history": "1h", **settings})
        wait_until("all peers have the history", lambda: all(
            self.fetch("GET", f"/v1/kv/{name}?at={moment()}".replace("+", "%2B"), peer=i)[0] == 200
            for i in range(3)))

    def tool(self, *words, code=0, token=None):
        """Returns the JSON output, or the messages if the command is expected to fail."""
        done = subprocess.run(
            [BUILD / "gossamer", "--addr", f"127.0.0.1:{self.peers[2].http}", "-o", "json",
             "--token-file", token or self.token, *words],
            check=False, capture_output=True, text=True, stdin=subprocess.DEVNULL)
        assert done.returncode == code, done
        return done.stderr if code else json.loads(done.stdout)

    def redis(self, commands, token=ADMIN):
        def reply(lines):
            line = lines.readline()
            assert line[:1] != b"-", line
            if line[:1] == b"*":
                return [reply(lines) for _ in range(int(line[1:]))]
            return lines.read(int(line[1:]) + 2) if line[:1] == b"$" and line[1:2] != b"-" else line

        commands, replies = [("AUTH", token), *commands], []
        with socket.create_connection(("127.0.0.1", self.resp)) as link:
            lines = link.makefile("rb")
            for start in range(0, len(commands), 500):
                batch = commands[start:start + 500]
                link.sendall("".join(
                    f"*{len(words)}\r\n" + "".join(f"${len(str(w))}\r\n{w}\r\n" for w in words)
                    for words in batch).encode())
                replies += [reply(lines) for _ in batch]
        return replies[1:]

    def cpu_s(self):
        fields = [Path(f"/proc/{p.process.pid}/stat").read_text().split() for p in self.peers]
        return sum(int(f[13]) + int(f[14]) for f in fields) / os.sysconf("SC_CLK_TCK")

    def undo(self, ns, look, mistake, expected):
        """Rolls a mistake back, again, and then the rollback, and then that."""
        before, good = look(), moment()
        mistake()
        after, bad = look(), moment()
        assert counts(self.tool("rollback", ns, "--to", good, "--dry-run")) == expected
        assert look() == after != before
        for to, state, changes in ((good, before, expected), (good, before, (0, 0, 0)),
                                   (bad, after, expected[::-1]), (good, before, expected)):
            job = self.tool("rollback", ns, "--to", to, "--yes")
            assert counts(job) == changes, (changes, job)
            assert (now := look()) == state, str(
                [p for p in zip(now, state, strict=False) if p[0] != p[1]])[:999]


def test_values(c):
    for conflict in ("siblings", "lww", "strong"):
        c.namespace(conflict, conflict=conflict)
        base = f"/v1/kv/{conflict}/"
        names = ("same", "rewritten", "changed", "deleted", "new", "type", "ttl", "brief", "%00%ff")

        def put(name, value, base=base, **headers):
            assert c.fetch("PUT", base + name, value, **headers)[0] < 300

        def mistake(base=base, put=put):
            for name in ("changed", "new", "brief", "%00%ff"):
                put(name, b"bad")
            put("rewritten", b"good")
            put("type", b"good", Content_Type="text/html")
            put("ttl", b"good")
            for name in ("deleted", "brief"):
                c.json("DELETE", base + name)

        for name in ("same", "rewritten", "changed", "type", "ttl?ttl=1h", "%00%ff"):
            put(name, b"good")
        put("deleted?ttl=2h", b"good", Content_Type="text/plain", Gossamer_Meta_Note="n")
        etag = c.fetch("GET", base + "same")[1]["ETag"]
        c.undo(conflict, lambda base=base, names=names: [c.read(base + name) for name in names],
               mistake, (1, 4, 1))
        assert c.fetch("GET", base + "same")[1]["ETag"] == etag


def test_types(c):
    c.namespace("types")
    names = ("count", "reset", "flag", "register", "mv", "hll", "set", "map", "lost", "new", "kind")

    def update(name, body):
        c.json("POST", f"/v1/crdt/types/{name}", body, peer=random.randrange(3))

    def look():
        replies = [c.fetch("GET", f"/v1/crdt/types/{name}?consistency=all") for name in names]
        return [status == 200 and json.loads(body)["value"] for status, _, body in replies]

    def mistake():
        update("count", {"counter": {"add": 100}})
        update("flag", {"flag": False})
        update("register", {"register": {"set": "bad"}})
        update("mv", {"mvregister": {"set": "bad"}})
        update("hll", {"hll": {"add": ["c", "d"]}})
        update("set", {"set": {"add": ["c"], "remove": ["a"]}})
        update("map", {"map": {"update": {"n": {"counter": {"add": 1}}}}})
        update("new", {"set": {"add": ["x", "y"]}})
        for name in ("reset", "lost", "kind"):
            c.json("DELETE", f"/v1/crdt/types/{name}")
        update("kind", {"set": {"add": ["x"]}})

    for name in ("count", "count", "count", "reset", "kind"):
        update(name, {"counter": {"add": 2}})
    c.json("DELETE", "/v1/crdt/types/reset")
    update("reset", {"counter": {"add": 7}})
    update("flag", {"flag": True})
    update("register", {"register": {"set": "good"}})
    update("mv", {"mvregister": {"set": "good"}})
    update("hll", {"hll": {"add": ["a", "b"]}})
    update("set", {"set": {"add": ["a", "b"]}})
    update("map", {"map": {"update": {"n": {"counter": {"add": 5}}}}})
    for start in (0, 600):  # more than one page of elements
        update("lost", {"set": {"add": [f"m{i}" for i in range(start, start + 600)]}})
    c.undo("types", look, mistake, (2, 8, 1))
    assert c.json("GET", "/v1/crdt/types/lost?member=m999")
    update("count", {"counter": {"add": 1}})
    assert look()[0] == 7


def test_tables_and_locks(c):
    c.namespace("tables", conflict="strong")

    def put(name, value):
        c.json("POST", "/v1/txn/tables/t", {"then": [{"put": name, "data": value}]})

    def look():
        return [(e["name"], e["data"]) for e in c.json("GET", "/v1/txn/tables/t")["entries"]]

    put("a", "good")
    c.undo("tables", look, lambda: (put("a", "bad"), put("b", "bad")), (0, 1, 0))
    table = c.json("GET", "/v1/txn/tables/t")
    assert table["entries"][0]["changed"] == table["revision"]
    old = c.json("POST", "/v1/locks/tables/old?ttl=5m")
    good = moment()
    c.json("DELETE", f"/v1/locks/tables/old?token={old['token']}")
    new = c.json("POST", "/v1/locks/tables/new?ttl=5m")
    c.fetch("PUT", "/v1/kv/tables/.cron/job", b"its last tick")
    job = c.tool("rollback", "tables", "--to", good, "--yes")
    assert (counts(job), job["skipped"]) == ((0, 0, 0), 3), job
    c.json("POST", "/v1/rollback/tables", {"to": good, "key": "new"}, 409)
    c.json("PUT", f"/v1/locks/tables/new?token={new['token']}")
    c.json("POST", "/v1/locks/tables/old")


def test_files(c):
    c.namespace("media", conflict="strong")
    names = ("same", "deleted", "changed", "shrunk", "grown", "new", "plain")

    def put(name, content):
        c.json("PUT", f"/v1/files/media/{name}", content, Content_Type=f"image/{len(content)}")

    def chunks():
        return len(c.json("GET", "/v1/kv/media?prefix=%00files/")["items"])

    def mistake():
        c.json("DELETE", "/v1/files/media/deleted")
        put("shrunk", b"small")
        for name in ("changed", "grown", "new", "plain"):
            put(name, LARGE[2])
        wait_until("the old chunks are collected", lambda: chunks() == 5 * 3)

    for name in ("same", "deleted", "changed", "shrunk"):
        put(name, LARGE[1])
    put("grown", b"small")
    c.fetch("PUT", "/v1/kv/media/plain?ttl=1h", b"plain")
    c.undo("media", lambda: [c.read(f"/v1/files/media/{name}") for name in names], mistake,
           (1, 4, 1))
    wait_until("no chunk is left over", lambda: chunks() == 4 * 3)
    assert c.read("/v1/files/media/deleted")[0] == LARGE[1]
    good = moment()
    put("grown", b"wrong")
    wrong = moment()
    c.json("POST", "/v1/rollback/media", {"to": good, "key": "grown"})
    [listed] = c.json("GET", "/v1/files/media?prefix=grown")["files"]
    assert listed["modified"][:23] >= wrong[:23], listed


def test_one_key(c):
    for ns, conflict in (("one", "siblings"), ("onestrong", "strong")):
        c.fetch("PUT", f"/v1/namespaces/{ns}", {"conflict": conflict})

        def is_written(ns=ns):
            return c.fetch("PUT", f"/v1/kv/{ns}/k", b"1")[0] < 300
        wait_until("the key is written", is_written)
        c.json("POST", f"/v1/rollback/{ns}", {"to": moment()}, 410)
        c.namespace(ns, conflict=conflict)
        for key in ("k", "k2"):
            c.fetch("PUT", f"/v1/kv/{ns}/{key}", b"2")
        good = moment()
        for key in ("k", "k2"):
            c.json("DELETE", f"/v1/kv/{ns}/{key}")
        ids = [version["version"] for version in c.json("GET", f"/v1/history/{ns}/k")["versions"]]
        for version, value in zip(ids[::-1], (b"1", b"2", False), strict=True):
            job = c.tool("rollback", "--key", f"{ns}/k", "--version", version, "--yes")
            assert job["done"] == 1, job
            found = c.read(f"/v1/kv/{ns}/k")
            assert (found and found[0]) == value, (found, value)
        assert counts(c.json("POST", f"/v1/rollback/{ns}", {"to": good, "key": "k"})) == (1, 0, 0)
        assert not c.read(f"/v1/kv/{ns}/k2")
        c.json("POST", f"/v1/rollback/{ns}", {"key": "k", "version": "0000000000000001-7"}, 404)
    c.tool("crdt", "sadd", "one/set", "a", "b")
    version = c.json("GET", "/v1/history/one/set")["versions"][0]["version"]
    refusal = c.json("POST", "/v1/rollback/one", {"key": "set", "version": version}, 409)
    assert "its elements" in refusal["detail"], refusal
    assert c.tool("crdt", "get", "one/set")["value"] == ["a", "b"]


def test_an_expired_version_is_refused(c):
    def check(conflict):
        ns = f"expired{conflict}"
        path = f"/v1/kv/{ns}/k"
        c.namespace(ns, conflict=conflict)
        c.fetch("PUT", f"{path}?ttl=1s", b"old")
        wait_until("the key has expired", lambda: not c.read(path))
        c.fetch("PUT", path, b"new")
        version = c.json("GET", f"/v1/history/{ns}/k")["versions"][-1]["version"]
        refusal = c.json("POST", f"/v1/rollback/{ns}", {"key": "k", "version": version}, 409)
        assert "has expired" in refusal["detail"], refusal
        assert c.read(path)[0] == b"new"

    check("strong")
    check("siblings")


def test_history_is_neither_free_nor_discarded_unasked(c):
    for conflict, other in (("strong", "siblings"), ("siblings", "strong")):
        ns = f"quota{conflict}"
        c.namespace(ns, conflict=conflict, quota_bytes=1_000_000)
        statuses = [c.fetch("PUT", f"/v1/kv/{ns}/k", bytes([i]) * 100_000)[0] for i in range(40)]
        assert statuses[0] < 300 and statuses[-1] == 507, statuses
        c.json("DELETE", f"/v1/kv/{ns}/k")
        assert "history" in c.json("DELETE", f"/v1/namespaces/{ns}", status=409)["detail"]
        c.json("PUT", f"/v1/namespaces/{ns}", {"conflict": other}, 409)
        c.json("PUT", f"/v1/namespaces/{ns}", {"conflict": other, "history": "off"})


def test_refusals(c):
    c.namespace("scoped")
    good = moment()
    for key in ("mine/a", "other"):
        c.fetch("PUT", f"/v1/kv/scoped/{key}", b"bad")
    for body in ({}, {"to": "yesterday"}, {"to": good, "key": ""}, {"to": good, "perfix": "a"},
                 {"to": good, "key": "a", "prefix": "a"}, {"to": good, "dry_run": "true"},
                 {"version": "0000000000000001-7"}, {"to": "2999-01-01T00:00:00Z"}):
        c.json("POST", "/v1/rollback/scoped", body, 400)
    c.json("POST", "/v1/rollback/scoped", {"to": "2001-01-01T00:00:00Z"}, 410)
    assert "--yes" in c.tool("rollback", "scoped", "--to", good, code=2)

    def token(*scopes):
        secret = c.json("POST", "/v1/tokens", {"name": "-".join(scopes), "scopes": scopes,
                                               "prefix": "scoped/mine/"}, peer=2)["token"]
        wait_until("the token has spread",
                   lambda: c.fetch("GET", "/v1/kv/scoped/other", token=secret)[0] == 403)
        return secret

    for scope in ("read", "write"):
        c.json("POST", "/v1/rollback/scoped", {"to": good, "key": "mine/a"}, 403,
               token=token(scope))
    secret = token("read", "write")
    bodies: list[dict[str, Any]] = [{}, {"prefix": "mine"}, {"key": "other"}, {"dry_run": True}]
    for body in bodies:
        c.json("POST", "/v1/rollback/scoped", {"to": good, **body}, 403, token=secret)
    (path := c.token.with_name("limited")).touch(0o600)
    path.write_text(secret)
    job = c.tool("rollback", "scoped/mine/", "--to", good, "--yes", token=path)
    assert counts(job) == (0, 0, 1), job
    assert c.read("/v1/kv/scoped/other")
    entries = c.json("GET", "/v1/audit", peer=2)["entries"]
    assert any(e["action"] == "prefix.rollback" and e["target"].startswith("scoped/mine/ to=")
               for e in entries), entries


def test_flushdb(c):
    kinds = [(("SET", "{}"), ("GET",))] * 6 + [
        (("RPUSH", "a", "{}"), ("LRANGE", 0, -1)), (("HSET", "f", "{}"), ("HGETALL",)),
        (("SADD", "{}"), ("SMEMBERS",)), (("ZADD", 1, "{}"), ("ZRANGE", 0, -1, "WITHSCORES"))]
    writes, reads = [], [("DBSIZE",), ("PEXPIRETIME", "k0"), ("LRANGE", "large", 0, -1)]
    for i in range(KEYS):
        write, read = kinds[i % len(kinds)]
        writes.append((write[0], f"k{i}", *(str(word).format(i) for word in write[1:])))
        reads.append((read[0], f"k{i}", *read[1:]))
    writes += [("RPUSH", "large", *(f"{i}-{k}" * 20 for k in range(500))) for i in range(8)]
    c.namespace("redis", conflict="strong")
    c.redis([*writes, ("EXPIRE", "k0", 9999)])
    before, good = c.redis(reads), moment()
    secret = c.json("POST", "/v1/tokens", {"name": "flusher", "scopes": ["read", "write", "admin"]},
                    peer=0)["token"]
    assert c.redis([("FLUSHDB",), ("SET", "late", 1), ("DBSIZE",)], secret)[2] == b":1\r\n"
    deletion = c.json("GET", "/v1/history/redis/k1", peer=0)["versions"][0]
    assert (deletion["deleted"], deletion["token"]) == (True, "flusher"), deletion
    began, cpu = time.monotonic(), c.cpu_s()
    job = c.tool("rollback", "redis", "--to", good, "--yes")
    print(f"rolled back {KEYS} keys in {time.monotonic() - began:.1f} s, "
          f"with {c.cpu_s() - cpu:.1f} CPU seconds at three peers")
    assert counts(job) == (KEYS + 1, 0, 1), job
    assert c.redis(reads) == before
    c.redis([("LSET", "large", 2000, "bad")])
    for changes in ((0, 1, 0), (0, 0, 0)):
        assert counts(c.tool("rollback", "--key", "redis/large", "--to", good, "--yes")) == changes
    assert c.redis(reads[:3]) == before[:3]


def test_interruptions(c):
    """With two peers stopped, a job cannot finish before the test interferes."""
    c.namespace("halt")
    good = moment()
    c.fetch("PUT", "/v1/kv/halt/k?consistency=all", b"bad")

    @contextlib.contextmanager
    def stalled_job():
        for peer in (c.peers[0], c.peers[2]):
            peer.process.send_signal(signal.SIGSTOP)
        try:
            yield "/v1/jobs/" + c.json("POST", "/v1/rollback/halt", {"to": good}, 202)["id"]
        finally:
            for peer in (c.peers[0], c.peers[2]):
                peer.process.send_signal(signal.SIGCONT)

    def ended(path):
        wait_until("the job has ended", lambda: c.json("GET", path)["state"] != "running")
        return c.json("GET", path)

    with stalled_job() as path:
        c.json("POST", "/v1/rollback/halt", {"to": good}, 202)
        c.json("POST", "/v1/rollback/halt", {"to": good, "prefix": "other"}, 409)
        c.json("DELETE", path)
    assert ended(path)["state"] == "cancelled" and c.read("/v1/kv/halt/k")
    wait_until("another peer shows the job", lambda: c.fetch("GET", path, peer=0)[0] == 200)
    with stalled_job() as path:
        c.fetch("PUT", "/v1/namespaces/halt", {"history": "off"})
    job = ended(path)
    assert job["state"] == "failed" and "history" in job["error"] and c.read("/v1/kv/halt/k"), job


def test_a_large_file_does_not_return_under_history_bytes(c):
    c.namespace("tight", conflict="strong")
    assert c.fetch("PUT", "/v1/files/tight/large", LARGE[0])[0] == 201
    c.fetch("PUT", "/v1/kv/tight/small", b"good")
    good = moment()
    c.json("DELETE", "/v1/files/tight/large")
    for key in "large", "small":
        c.fetch("PUT", f"/v1/kv/tight/{key}", b"new")
    wait_until("the chunks are deleted", lambda: c.fetch(
        "PATCH", "/v1/namespaces/tight", {"history_bytes": 1 << 30})[0] == 200)
    assert c.json("POST", "/v1/rollback/tight", {"to": good, "dry_run": True})["failed"] == 1
    assert "history_bytes" in c.tool("rollback", "tight", "--to", good, "--yes", code=8)
    assert [c.read(f"/v1/kv/tight/{key}")[0] for key in ("large", "small")] == [b"new", b"good"]


def main():
    tests = [test for name, test in globals().items()
             if name.startswith("test_") and all(word in name for word in sys.argv[1:])]
    failed = 0
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        cluster = Cluster(stack, Path(folder))
        for test in tests:
            try:
                test(cluster)
            except Exception:
                failed += 1
                print("FAIL", test.__name__, traceback.format_exc())
        for i, peer in enumerate(cluster.peers):
            if peer.process.poll() is not None:
                failed += 1
                print(f"FAIL peer-{i} has exited",
                      Path(folder, f"peer-{i}.log").read_text()[-3000:])
    print(f"{len(tests) - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
