"""A cluster as `gossamer init` sets it up, with tokens and TLS: applications, `together` databases
with history, functions, volumes and S3 buckets. Its peers are killed while a log's tail holds an
acknowledged write."""

import copy
import json
import os
import shutil
import signal
import subprocess
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import buckets_data
from promises import PEERS, Peer, await_full, facts, hash_of, keep, kept, missing, pack

ADMIN = "an-admin-token-for-a-cluster-that-exists-only-here"
FAR = 2_100_000_000  # an expiry time in 2036
LARGE = 3000  # elements, which take several chunks
LIBRARY = "#!lua name=lib\nredis.register_function('owner', function() return '%s' end)"
DATABASES = {"cluster": "redis", "shop": "shop_db0", "blog": "blog_db0"}
READS = [
    "GET string", "GET count", "EXISTS deleted", "EXPIRETIME expiring", "MGET paid owed",
    "GET volume", "GET chunks", "BITCOUNT bits", "PFCOUNT hll", "FCALL owner 0",
    "LRANGE list 0 -1", "SORT set ALPHA", "HMGET hash 0 1 2 1500 2999", "HLEN hash",
    "ZRANGE zset 0 -1 WITHSCORES", "XRANGE stream - +", "XPENDING stream workers",
    "HEXPIRETIME hash FIELDS 4 0 2 3 2999", "HEXPIRETIME fields FIELDS 3 far never past",
    "HMGET fields far never past",
]
HISTORIES = ["string", "count", "deleted", "paid", "volume", "list", "hash", "zset", "fields"]


class Redis:
    """A connection that sends one command at a time, and fails on an error."""

    def __init__(self, peer: Peer) -> None:
        self.link = peer.connect(peer.resp)
        self.replies = self.link.makefile("rb")
        self("AUTH", peer.token)

    def __call__(self, *words: object) -> object:
        items = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        self.link.sendall(b"*%d\r\n" % len(items) +
                          b"".join(b"$%d\r\n%s\r\n" % (len(item), item) for item in items))
        return self.read()

    def read(self) -> object:
        line = self.replies.readline()[:-2]
        assert line and line[:1] != b"-", line
        if line[:1] == b"*":
            return [self.read() for _ in range(int(line[1:]))]
        if line[:1] == b"$":
            return None if line == b"$-1" else self.replies.read(int(line[1:]) + 2)[:-2]
        return int(line[1:]) if line[:1] == b":" else line[1:]


def as_user(peer: Peer, token: str) -> Peer:
    user = copy.copy(peer)
    user.token = token
    return user


def start(build: Path, folder: Path, peers: list[Peer], ca: Path | None = None) -> None:
    """Starts three peers. Clients trust `ca`, or else the CA that the first peer writes."""
    (folder / "token").touch(0o600)
    (folder / "token").write_text(ADMIN)
    is_new = not (folder / "peer-1").exists()
    if is_new:
        subprocess.run([build / "gossamerd", "keygen", folder / "cluster.key"], check=True)
    peers[:] = [Peer(build, folder / f"peer-{i}", i) for i in range(1, PEERS + 1)]
    for peer in peers:
        tls = folder / f"tls-{peer.number}"
        tls.mkdir(exist_ok=True)
        peer.token, peer.ca = ADMIN, ca or folder / "tls-1/ca.crt"
        peer.settings = [f"http.admin_token_file={folder}/token", "http.tls.managed=true",
                         f"http.tls.cert_file={tls}/peer.pem", "resp.tls=true",
                         "resp.namespace=redis", "resp.conflict=strong",
                         f"s3.listen=127.0.0.1:{peer.s3}"]
        if is_new:
            peer.start(peers[:1] if peer.number > 1 else [], folder / "cluster.key")
        else:
            peer.start([other for other in peers if other is not peer])
    await_full(peers)


# --- writing


def write_database(redis: Redis, owner: str, count: int) -> None:
    redis("FUNCTION", "LOAD", LIBRARY % owner)
    for i in range(3):
        redis("SET", "string", f"version {i} of {owner}")
        redis("INCRBY", "count", 14)
        redis("SET", "volume", f"{owner} {i} " * 8000)
    for command in ("SET deleted x", "DEL deleted", f"SET expiring x EXAT {FAR}", "PFADD hll a b c",
                    "SETBIT bits 100000 1", "MULTI", "SET paid 30", "SET owed 70", "EXEC",
                    "HSET fields far 1 never 2 past 3", f"HEXPIREAT fields {FAR} FIELDS 1 far",
                    "HPEXPIRE fields 1 FIELDS 1 past"):
        redis(*command.split())
    redis("SET", "chunks", bytes(range(251)) * 2 * count)
    for first in range(0, count, 1000):
        numbers = range(first, min(first + 1000, count))
        items = [f"element-{i:032}" for i in numbers]
        pairs = [word for pair in zip(numbers, items, strict=True) for word in pair]
        redis("RPUSH", "list", *items)
        redis("SADD", "set", *items)
        redis("HSET", "hash", *pairs)
        redis("ZADD", "zset", *pairs)
        redis("EVAL", "for i, item in ipairs(ARGV) do redis.call('XADD', KEYS[1], "
              f"({first} + i) .. '-0', 'item', item) end", 1, "stream", *items)
    for command in ("LPOP list", "HDEL hash 1", "ZINCRBY zset 0.5 element-" + "0" * 32,
                    f"HEXPIREAT hash {FAR} FIELDS 2 2 2999", "XGROUP CREATE stream workers 0",
                    "XREADGROUP GROUP workers ann COUNT 2 STREAMS stream >"):
        redis(*command.split())
    if owner != "cluster":
        redis("SELECT", 3)
        redis("SET", "string", f"database 3 of {owner}")


def write_application(peer: Peer, name: str, *options: str) -> dict[str, str]:
    lines = peer.tool("app", "add", name, *options).splitlines()
    given = dict(line.split("=", 1) for line in lines)
    user = as_user(peer, given["GOSSAMER_TOKEN"])
    write_database(Redis(user), name, LARGE if name == "shop" else 5)
    for i in range(3):
        status = user.ask("PUT", f"/v1/kv/{name}_kv/item-{i}", json.dumps({"price": 10 * i}),
                          {"Content-Type": "application/json"})[0]
        assert status == 201, status
    secrets = {"token": user.token, "id": given["AWS_ACCESS_KEY_ID"],
               "secret": given["AWS_SECRET_ACCESS_KEY"]}
    buckets_data.client(peer, secrets).put_object(Bucket=name, Key="logo", Body=name * 20_000)
    return secrets


def write_all(peers: list[Peer]) -> dict[str, dict[str, str]]:
    """Returns the credentials, by name."""
    first, second, third = peers
    Redis(first)("SET", "string", "before the history")
    first.tool("namespaces", "set", "redis", "history=forever")
    write_database(Redis(second), "cluster", LARGE)
    users = {"cluster": {"token": ADMIN},
             "shop": write_application(second, "shop", "--history", "3650d", "--quota", "10GB",
                                       "--host", "shop.example"),
             "blog": write_application(third, "blog")}
    for name, words in (("reader", ("read", "@shop")), ("revoked", ("read,write",))):
        users[name] = {"token": first.tool("token", "add", name, *words).strip()}
    first.tool("token", "revoke", "revoked")
    first.tool("index", "add", "shop_kv", "price")
    return users | buckets_data.write(first)


def kill_with_tail(build: Path, folder: Path, peers: list[Peer]) -> str:
    """Kills all peers just after a write, until that write is stored only in the log's tail. A
    replica that has installed it has written it three times: in two tails and in its row."""
    for attempt in range(50):
        value = f"acknowledged, and only in the tail ({attempt})"
        Redis(peers[0])("SET", "tail", value)
        for peer in peers:
            assert peer.process
            os.kill(peer.process.pid, signal.SIGKILL)
        for peer in peers:
            peer.stop()
        copies = sorted(sum(file.read_bytes().count(value.encode())
                            for file in peer.directory.glob("db/*.log")) for peer in peers)
        if copies[1:] == [1, 1]:
            return value
        start(build, folder, peers)
    raise AssertionError("every write was installed before its peers were killed")


def write_apps(build: Path, out: Path) -> None:
    shutil.rmtree(out, ignore_errors=True)
    (out / "series").mkdir(parents=True)
    peers: list[Peer] = []
    with tempfile.TemporaryDirectory(prefix="gossamer-promises-") as name:
        folder = Path(name)
        try:
            start(build, folder, peers)
            users = write_all(peers)
            series = ("backup", out / "series", "--incremental", "--key-file", key_file(folder))
            peers[0].tool(*series)
            Redis(peers[1])("SET", "string", "only in the incremental backup")
            peers[0].tool(*series)
            peers[0].tool("backup", out / "archive.gossamer")
            keep(out / "present.txt", set(read_present(peers[2], users)))
            keep(out / "past.txt", set(read_past(peers[2], users)))
            shutil.copy(folder / "tls-1/ca.crt", out)
            (out / "users.json").write_text(json.dumps(users, indent=1) + "\n")
            keep(out / "tail.txt", {kill_with_tail(build, folder, peers)})
        finally:
            for peer in peers:
                peer.stop()
        pack(peers, out / "peers.tar.xz")


def key_file(folder: Path) -> Path:
    (folder / "backup.key").touch(0o600)
    (folder / "backup.key").write_text("0123456789abcdef" * 4 + "\n")
    return folder / "backup.key"


# --- reading


def short(value: object) -> str:
    return repr(value) if len(repr(value)) < 100 else hash_of(repr(value).encode())


def read_present(peer: Peer, users: dict[str, dict[str, str]]) -> Iterator[str]:
    """Reads what a backup contains too, with each application's own credentials."""
    for owner, ns in DATABASES.items():
        user = as_user(peer, users[owner]["token"])
        redis = Redis(user)
        yield from (f"{owner} {command} = {short(redis(*command.split()))}" for command in READS)
        settings = peer.json(f"/v1/namespaces/{ns}")
        yield from facts(ns, {name: settings.get(name) for name in (
            "conflict", "placement", "history", "history_bytes", "quota_bytes")})
        if owner != "cluster":
            redis("SELECT", 3)
            yield f"{owner} database 3 = {redis('GET', 'string')!r}"
            yield f"{owner} item = {user.json(f'/v1/kv/{owner}_kv/item-2')}"
            logo = buckets_data.client(peer, users[owner]).get_object(Bucket=owner, Key="logo")
            yield f"{owner} logo = {hash_of(logo['Body'].read())}"
    for name in ("shop", "blog", "reader", "revoked"):
        user = as_user(peer, users[name]["token"])
        yield f"{name} reads shop: {user.ask('GET', '/v1/kv/shop_kv/item-1')[0]}"
    query = "SELECT key FROM shop_kv WHERE price >= 10 ORDER BY price"
    yield f"query = {peer.tool('sql', query, '-o', 'csv').split()}"
    for route in peer.json("/v1/routes")["routes"]:
        yield f"route {route['host']} = {route['service']}"
    yield from buckets_data.read_present(peer, users)


def read_past(peer: Peer, users: dict[str, dict[str, str]]) -> Iterator[str]:
    """Reads the history and the versions, which only the data directories have."""
    for ns in ("redis", "shop_db0"):
        for key in HISTORIES:
            for version in peer.json(f"/v1/history/{ns}/{key}")["versions"]:
                what = f"{ns}/{key} {version['version']}"
                yield from facts(what, {name: version.get(name) for name in (
                    "time", "current", "deleted", "type", "token")})
                if version.get("type") == "value" and version["time"]:
                    for query in (f"version={version['version']}", f"at={quote(version['time'])}"):
                        status, _, body = peer.ask("GET", f"/v1/kv/{ns}/{key}?{query}")
                        yield f"{what} {query} = {status} {short(body)}"
    yield from buckets_data.read_past(peer, users)


# --- checking


def check_writes(peer: Peer, users: dict[str, dict[str, str]]) -> None:
    redis = Redis(as_user(peer, users["shop"]["token"]))
    assert redis("INCR", "count") == 43
    assert redis("RPUSH", "list", "more") == LARGE
    assert redis("HSET", "hash", "1", "again") == 1
    buckets_data.check_writes(peer, users)


def check_rollback(peer: Peer) -> None:
    """Large collections can be read in the past only by rolling them back."""
    redis = Redis(peer)
    for key, length in (("list", "LLEN"), ("hash", "HLEN"), ("zset", "ZCARD")):
        oldest = peer.json(f"/v1/history/redis/{key}")["versions"][-1]
        peer.tool("rollback", "--key", f"redis/{key}", "--version", oldest["version"], "--yes")
        assert redis(length, key) == 1000, key


def check_apps(then: Path, build: Path, folder: Path, peers: list[Peer]) -> int:
    users = json.loads((then / "users.json").read_text())
    with tarfile.open(then / "peers.tar.xz") as packed:
        packed.extractall(folder)
    start(build, folder, peers, then / "ca.crt")
    tail = Redis(peers[1])("GET", "tail")
    assert isinstance(tail, bytes) and {tail.decode()} == kept(then, "tail"), tail
    bad = sum(missing(kept(then, "present"), set(read_present(peer, users)), peer.directory.name)
              for peer in peers)
    bad += missing(kept(then, "past"), set(read_past(peers[0], users)), "the past")
    check_writes(peers[2], users)
    check_rollback(peers[1])
    return bad


def check_restore(then: Path, peers: list[Peer], *words: str | Path) -> int:
    users = json.loads((then / "users.json").read_text())
    peers[0].tool("restore", *words, "--replace", "--yes")
    bad = missing(kept(then, "present"), set(read_present(peers[0], users)), str(words[0]))
    check_writes(peers[0], users)
    return bad


def check_apps_archive(then: Path, build: Path, folder: Path, peers: list[Peer]) -> int:
    start(build, folder, peers)
    return check_restore(then, peers, then / "archive.gossamer")


def check_apps_series(then: Path, build: Path, folder: Path, peers: list[Peer]) -> int:
    """An encrypted backup also brings back the CA, so clients trust both."""
    start(build, folder, peers)
    both = folder / "both.crt"
    both.write_text((folder / "tls-1/ca.crt").read_text() + (then / "ca.crt").read_text())
    peers[0].ca = both
    return check_restore(then, peers, then / "series", "--key-file", key_file(folder))
