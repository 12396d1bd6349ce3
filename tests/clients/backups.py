"""Backs up a real peer to directories and to its own S3 listener, and restores into a second peer.

KEYS=N sets the number of keys with which the size of an incremental backup is measured.
"""
import contextlib
import ctypes
import fcntl
import http.client
import http.server
import json
import os
import random
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from datetime import datetime
from pathlib import Path
from typing import Any

from daemons import BUILD, daemon, free_port, wait_until
from damage import lose_chunk
from strict_s3 import Refusal, strict_s3

TOOL = Path(os.environ.get("TOOL", BUILD / "gossamer")).resolve()
KEYS = int(os.environ.get("KEYS", "2000"))
MIB = 1 << 20
SECRET = "0123456789abcdef"
RANDOM = random.Random(1)


def fetch(port, method, path, body=None, headers=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as link:
        link.request(method, path, body, headers or {})
        response = link.getresponse()
        return response.status, response.headers, response.read()


class Peer:
    def __init__(self, stack, folder, *settings):
        folder.mkdir()
        for key in list(folder.parent.glob("*/cluster.key"))[:1]:  # separate clusters with one key
            shutil.copy(key, folder)
        self.folder, self.s3, self.resp = folder, free_port(), free_port()
        self.daemon = stack.enter_context(daemon(
            folder, "peer", f"s3.listen=127.0.0.1:{self.s3}", f"resp.listen=127.0.0.1:{self.resp}",
            "resp.namespace=redis", "cluster.partitions=1024", "storage.engine=memory",
            "files.grace=1s", *settings))
        self.http = self.daemon.http
        wait_until("the peer is ready", lambda: fetch(self.http, "GET", "/readyz")[0] == 200)

    def api(self, method, path, body=None):
        status, _, reply = fetch(self.http, method, path, body)
        assert status < 300 or status == 404, (path, status, reply)
        return None if status == 404 else reply

    def redis(self, *words):
        """Returns the first line of the reply."""
        with socket.create_connection(("127.0.0.1", self.resp)) as link:
            parts = [f"*{len(words)}\r\n", *(f"${len(word)}\r\n{word}\r\n" for word in words)]
            link.sendall("".join(parts).encode())
            return link.makefile().readline().strip()

    def tool(self, *words, code=0, port=None, clock=None, **variables):
        """Returns the JSON output, or the messages if the command is expected to fail. `clock` is
        the error of the tool's clock, such as "+2h"."""
        program = ["faketime", "-f", clock, BUILD / "gossamer"] if clock else [TOOL]
        env = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        env |= {"AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.s3}", "AWS_ACCESS_KEY_ID": "all",
                "AWS_SECRET_ACCESS_KEY": SECRET} | variables
        done = subprocess.run(
            [*program, "--addr", f"127.0.0.1:{port or self.http}", "-o", "json", *words],
            check=False, capture_output=True, text=True, env=env, stdin=subprocess.DEVNULL)
        assert done.returncode == code, done
        assert SECRET not in done.stdout + done.stderr
        self.messages = done.stderr
        return done.stderr if code else json.loads(done.stdout or "null")

    def directory(self, name):
        (self.folder / name).mkdir()
        return self.folder / name

    def kinds(self, destination, *words):
        """Returns the number and the first letter of the kind of each backup, such as "1f 2i"."""
        return " ".join(f"{int(backup['name'][:6])}{backup['kind'][0]}"
                        for backup in self.tool("backup", destination, "--list", *words)["backups"])


@contextlib.contextmanager
def relay(port, before):
    """Yields a port that forwards to `port`, unless `before(method, path)` returns a status and
    the code of an S3 error, or a JSON problem as bytes."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def forward(self):
            body = self.rfile.read(int(self.headers["Content-Length"] or 0))
            if error := before(self.command, self.path):
                status, reply = error
                if isinstance(reply, str):
                    reply = f"<Error><Code>{reply}</Code></Error>".encode()
                headers = {"Content-Length": str(len(reply))}
            else:
                status, headers, reply = fetch(port, self.command, self.path, body, self.headers)
            self.send_response_only(status)
            for name, value in headers.items():
                self.send_header(name, value)
            with contextlib.suppress(ConnectionError):  # the client may have been interrupted
                self.end_headers()
                self.wfile.write(reply)
        do_GET = do_PUT = do_POST = do_DELETE = forward

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def test_an_incremental_backup_restores_what_a_full_one_would(a, b):
    folder, key = a.directory("exact"), a.folder / "exact.key"
    key.write_text(SECRET * 4 + "\n")
    backup = ("backup", folder, "--incremental", "--key-file", key)
    files: dict[str, bytes | None] = {
        name: RANDOM.randbytes(MIB + 9) for name in ("stays", "replaced", "deleted")}
    fields = {f"field{i}": RANDOM.randbytes(200).hex() for i in range(1000)}
    a.tool("namespaces", "set", "redis", "conflict=strong")
    a.tool("namespaces", "set", "app", "conflict=lww", "ttl=1h")
    assert a.redis("HSET", "hash", *(word for pair in fields.items() for word in pair)) == ":1000"
    for name, content in files.items():
        a.api("PUT", f"/v1/files/media/{name}", content)
        a.api("PUT", f"/v1/kv/app/{name}", b"old")
    full = a.tool(*backup)

    assert a.redis("HDEL", "hash", "field7") == ":1"
    a.api("DELETE", "/v1/kv/app/deleted")
    a.api("PUT", "/v1/kv/app/replaced", b"new")
    a.tool("namespaces", "set", "app", "ttl=2h")
    assert a.tool(*backup)["packed"] < 100_000  # the hash alone compresses to 200,000 bytes

    files |= {"replaced": RANDOM.randbytes(MIB + 1), "deleted": None}
    a.api("PUT", "/v1/files/media/replaced", files["replaced"])
    a.api("DELETE", "/v1/files/media/deleted")
    wait_until("the tombstone is collected", lambda: not a.api(
        "POST", "/v1/backup?ns=app&row=deleted"))
    last = a.tool(*backup)
    assert a.kinds(folder) == "1f 2i 3i"

    Path(full["file"]).rename(folder / "aside")
    assert a.kinds(folder) == "2b 3b"
    assert "needs its parent" in b.tool("restore", folder, "--key-file", key, code=1)
    assert "needs its parent" in a.tool(*backup, code=1)
    assert b.api("GET", "/v1/namespaces/media") is None
    (folder / "aside").rename(full["file"])

    assert "is encrypted" in b.tool("restore", folder, code=1)
    assert b.tool("restore", folder, "--key-file", key)["rows"] == last["rows"]
    assert {name: b.api("GET", f"/v1/files/media/{name}") for name in files} == files
    assert [b.api("GET", f"/v1/kv/app/{name}") for name in files] == [b"old", b"new", None]
    assert [b.redis("HEXISTS", "hash", name) for name in ("field6", "field7")] == [":1", ":0"]
    assert b.redis("HLEN", "hash") == ":999"
    assert b.tool("namespaces", "show", "app")["ttl"] == "2h"
    b.tool("restore", full["file"], "--key-file", key, "--key", "app/deleted")
    assert b.api("GET", "/v1/kv/app/deleted") == b"old"


def stored_rows(peer):
    return json.loads(peer.api("GET", "/v1/self"))["store"]["keys"]


def test_a_snapshot_has_the_collections_and_files_of_its_moment(a, b):
    content, archive = RANDOM.randbytes(2 * MIB), a.folder / "moment"
    fields = [word for i in range(500) for word in (f"field{i}", RANDOM.randbytes(200).hex())]
    a.tool("namespaces", "set", "redis", "conflict=strong")
    for name in ("changed", "deleted"):
        a.redis("HSET", name, *fields)
        a.api("PUT", f"/v1/files/moment/{name}", content)
    pending = [True]

    def chunks():
        return {item["key"] for item in json.loads(a.api("GET", "/v1/kv/moment"))["items"]}

    def change(_, path):
        if "snapshot=" in path and pending and pending.pop():
            old = chunks() - {"changed"}
            a.redis("HSET", "changed", "late", "1")
            a.redis("HSET", "late", *fields)
            a.redis("DEL", "deleted")
            a.api("PUT", "/v1/files/moment/changed", content[1:])
            a.api("DELETE", "/v1/files/moment/deleted")
            a.api("PUT", "/v1/kv/eventual/late", b"v")
            wait_until("the old chunks are deleted", lambda: not old & chunks())
    with relay(a.http, change) as port:
        moment = a.tool("backup", archive, port=port)["snapshot"]
    assert moment and a.tool("backup", archive, "--verify")["snapshot"] == moment
    for name in ("redis", "moment", "eventual"):
        b.tool("restore", archive, "--ns", name)
    assert [b.redis("HLEN", name) for name in ("changed", "deleted", "late")] == [
        ":500", ":500", ":0"]
    assert all(b.api("GET", f"/v1/files/moment/{name}") == content
               for name in ("changed", "deleted"))
    assert b.api("GET", "/v1/kv/eventual/late") == b"v"


def test_a_snapshot_ends_with_its_backup_and_frees_its_rows(a, _):
    with contextlib.ExitStack() as stack:
        peer = Peer(stack, a.folder.parent / "quiet")
        peer.tool("namespaces", "set", "app", "conflict=strong")
        peer.api("PUT", "/v1/kv/app/key", b"v")
        words = ["backup", peer.folder / "archive"]
        snapshots, on_page = [], list[Any]()

        def observe(method, path):
            if method == "PUT":
                snapshots.append(path)
            return on_page.pop()() if "snapshot=" in path and on_page else None

        def overwrite():
            before = stored_rows(peer)
            for _ in range(20):
                peer.api("PUT", "/v1/kv/app/key", b"w")
            assert stored_rows(peer) >= before + 20
            assert peer.api("POST", "/v1/backup?ns=app").count(b"key") == 1

        def interrupt():
            process.send_signal(signal.SIGINT)
            process.wait()
            return 503, "Interrupted"

        port = stack.enter_context(relay(peer.http, observe))
        on_page.append(overwrite)
        peer.tool(*words, port=port)
        wait_until("the retained rows are gone", lambda: stored_rows(peer) < 10)
        on_page.append(lambda: (403, "Refused"))
        peer.tool(*words, port=port, code=7)
        on_page.append(interrupt)
        process = subprocess.Popen(
            [TOOL, "--addr", f"127.0.0.1:{port}", *words], stdin=subprocess.DEVNULL,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
        assert process.wait() == -signal.SIGINT
        assert [fetch(peer.http, "POST", path)[0] for path in snapshots] == [409, 409, 409]
        on_page.append(lambda: peer.api("DELETE", snapshots[-1]))
        assert "snapshot of this backup has ended" in peer.tool(*words, port=port, code=4)


def test_only_strong_namespaces_need_a_snapshot_and_cells_have_none(a, _):
    a.tool("namespaces", "set", "redis", "conflict=strong")
    a.api("PUT", "/v1/kv/plain/key", b"v")
    for status, words in ((501, []), (None, ["--ns", "plain"])):
        with relay(a.http, lambda _, path, status=status: (
                "snapshot" in path and (status or 403, "Refused"))) as port:
            assert a.tool("backup", a.folder / "cells", *words, port=port)["snapshot"] is None
        assert ("is not a snapshot" in a.messages) == bool(status)


def test_a_backup_without_a_snapshot_because_of_a_clock_is_partial(a, _):
    folder, problem = a.directory("clock"), b'{"type": "/problems/future-time"}'
    a.tool("namespaces", "set", "redis", "conflict=strong")
    a.tool("backup", folder)
    with relay(a.http, lambda _, path: "snapshot" in path and (400, problem)) as port:
        assert "not from one moment" in a.tool("backup", folder, "--keep", "1", port=port, code=8)
    assert len(list(folder.iterdir())) == 2
    assert "takes one file" in a.tool("restore", *folder.iterdir(), code=2)
    assert "part of a transaction" in a.tool("backup", folder, "--verify", code=8)
    assert "--force" in a.tool("restore", folder, code=4)
    a.tool("restore", folder, "--force")
    a.tool("backup", file := folder / "file")
    with relay(a.http, lambda _, path: "snapshot" in path and (400, problem)) as port:
        a.tool("backup", file, port=port, code=8)
    assert a.tool("backup", file, "--verify") and len(list(folder.glob("file.*"))) == 1


def test_no_backup_is_deleted_after_rows_were_lost(a, _):
    folder, summary = a.directory("lost"), b'{"warnings": [{"code": "rows-lost"}]}'
    a.tool("backup", folder)
    with relay(a.http, lambda _, path: path == "/v1/cluster" and (200, summary)) as port:
        assert "lost rows" in a.tool("backup", folder, "--keep", "1", port=port, code=8)
    assert a.kinds(folder) == "1f 2f"


def test_a_wrong_clock_of_the_tool_changes_no_expiry(a, _):
    def expiry(namespace):
        status, headers, _ = fetch(a.http, "GET", f"/v1/kv/{namespace}/k")
        assert status == 200
        return datetime.fromisoformat(headers["Gossamer-Expires"]).timestamp()

    folder = a.directory("clocks")
    a.api("PUT", "/v1/kv/timed/k?ttl=1h", b"v")
    for target, clock in (("ahead", "+2h"), ("behind", "-2h")):
        a.tool("namespaces", "convert", "timed", target, clock=clock)
        assert abs(expiry(target) - expiry("timed")) < 60
    a.tool("backup", folder, "--ns", "timed", clock="+2h")
    a.api("DELETE", "/v1/kv/timed/k")
    a.tool("restore", folder, "--key", "timed/k", clock="+2h")
    assert a.api("GET", "/v1/kv/timed/k") == b"v"


def test_an_old_hyperloglog_is_reported_even_with_the_old_cluster_key(a, _):
    archive = Path(__file__).parents[1] / "promises/27d4c119/hll.gossamer"
    old_id = a.tool("backup", archive, "--verify")["cluster_id"]
    own = json.dumps(json.loads(a.api("GET", "/v1/self")) | {"cluster_id": old_id}).encode()
    with relay(a.http, lambda _, path: path == "/v1/self" and (200, own)) as port:
        a.tool("restore", archive, port=port)
    assert "counts twice" in a.messages
    assert "seen/visitors" in a.messages


def test_verify_selects_the_series_of_a_namespace(a, _):
    folder = a.directory("mixed")
    a.api("PUT", "/v1/kv/own/key", b"v")
    own = a.tool("backup", folder, "--ns", "own")
    a.tool("backup", folder)
    assert a.tool("backup", folder, "--verify", "--ns", "own")["file"] == own["file"]
    assert "no keys" in a.tool("backup", folder, "--verify", "--ns", "absent", code=3)


def test_history_settings_are_restored(a, b):
    archive, refusals = a.folder / "history", [(400, "UnknownField")]
    a.tool("namespaces", "set", "past", "history=7d", "history_bytes=5000000", "ttl=1h")
    a.api("PUT", "/v1/kv/past/key", b"v")
    a.tool("backup", archive, "--ns", "past")
    with relay(b.http, lambda method, _: method == "PUT" and refusals and refusals.pop()) as port:
        b.tool("restore", archive, port=port)
    assert "refused the history setting" in b.messages
    shown = b.tool("namespaces", "show", "past")
    assert (shown["ttl"], shown["history"]) == ("1h", "off")
    b.tool("restore", archive, "--replace")
    shown = b.tool("namespaces", "show", "past")
    assert (shown["ttl"], shown["history"], shown["history_bytes"]) == ("1h", "7d", 5000000)
    b.tool("namespaces", "set", "past", "history=30d", "ttl=2h")
    b.tool("restore", archive, "--replace")
    shown = b.tool("namespaces", "show", "past")
    assert (shown["ttl"], shown["history"]) == ("1h", "30d")


def test_settings_that_were_turned_off_do_not_return(a, _):
    archive = a.folder / "turned-off"
    a.tool("namespaces", "set", "former-cache", "eviction=allkeys-lru", "quota_bytes=100000")
    a.tool("namespaces", "set", "_default", "ttl=30d", "--yes")
    a.api("PUT", "/v1/kv/former-cache/key", b"v")
    a.tool("backup", archive)
    a.tool("namespaces", "set", "former-cache", "eviction=default", "quota_bytes=default")
    a.tool("namespaces", "set", "_default", "ttl=default")
    for words in [], ["--key", "former-cache/key"], ["--ns", "former-cache", "--replace"]:
        a.tool("restore", archive, *words)
        assert "kept the current settings of former-cache" in a.messages, a.messages
        assert [a.tool("namespaces", "show", name)["set"]
                for name in ("former-cache", "_default")] == [[], []]


def test_replace_brings_back_a_larger_cache(a, _):
    archive = a.folder / "cache"
    a.tool("namespaces", "set", "cache", "eviction=allkeys-lru", "quota_bytes=100000")
    a.api("PUT", "/v1/kv/cache/key", b"v")
    a.tool("backup", archive, "--ns", "cache")
    for current, restored in (50000, 100000), (200000, 200000):
        a.tool("namespaces", "set", "cache", f"quota_bytes={current}")
        a.tool("restore", archive, "--replace")
        assert a.tool("namespaces", "show", "cache")["quota_bytes"] == restored
        assert "does not fit" not in a.messages
    a.tool("namespaces", "set", "cache", "quota_bytes=50000")
    a.tool("restore", archive)
    assert "evicts keys if the backup does not fit" in a.messages


def test_replace_warns_of_settings_that_the_backup_lacks(a, _):
    archive = a.folder / "unset"
    a.api("PUT", "/v1/kv/unset/key", b"v")
    a.tool("backup", archive, "--ns", "unset")
    for name in "unset", "unrelated":
        a.tool("namespaces", "set", name, "ttl=1h")
    a.tool("restore", archive, "--replace")
    assert "no settings for unset" in a.messages and "unrelated" not in a.messages, a.messages


def test_changing_1_percent_of_the_keys_costs_at_most_3_percent(a, _):
    for conflict in ("lww", "strong"):
        folder, source = a.directory(conflict), a.folder / f"{conflict}.csv"
        a.tool("namespaces", "set", conflict, f"conflict={conflict}")
        source.write_text("key,value\n" + "".join(
            f"key{i},{RANDOM.randbytes(50).hex()}\n" for i in range(KEYS)))
        a.tool("import", source, "--ns", conflict, "--key", "key", "--value", "value")
        backup = ("backup", folder, "--ns", conflict, "--incremental")
        full = a.tool(*backup)
        for i in RANDOM.sample(range(KEYS), KEYS // 100):
            a.api("PUT", f"/v1/kv/{conflict}/key{i}", RANDOM.randbytes(50).hex())
        sizes = [Path(done["file"]).stat().st_size for done in (a.tool(*backup), full)]
        print(f"{KEYS} {conflict} keys: {sizes[0]} of {sizes[1]} bytes, {sizes[0] / sizes[1]:.2%}")
        assert full["rows"] == KEYS and 0.01 <= sizes[0] / sizes[1] <= 0.03


def test_retention_deletes_only_what_no_kept_backup_needs(a, b):
    folder = a.directory("kept")
    for peer in (a, b):
        peer.api("PUT", "/v1/kv/kept/k", b"v")
    a.api("PUT", "/v1/kv/kept_2/k", b"v")
    others = [Path(b.tool("backup", folder, "--ns", "kept")["file"]), folder / "monday.gossamer",
              Path(a.tool("backup", folder, "--ns", "kept_2")["file"])]
    others[1].touch()
    backup = ("backup", folder, "--ns", "kept", "--incremental", "--full-every", "3", "--keep", "2")
    first = Path(a.tool(*backup)["file"])
    first = first.rename(folder / f"{first.name[:7]}2999{first.name[11:]}")  # a wrong clock
    others += [folder / f"{first.name}.copy", folder / f"000009{first.name[6:]}.partial"]
    others[-2].touch()
    (folder / f"000008{first.name[6:]}.partial").touch()  # of a backup that was killed
    with others[-1].open("w") as running:
        fcntl.flock(running, fcntl.LOCK_EX)
        for expected in ([1, 2], [1, 2, 3], [1, 2, 3, 4], [4, 5]):
            a.tool(*backup)
            assert sorted(int(p.name[:6]) for p in {*folder.iterdir()} - {*others}) == expected
    assert all(path.exists() for path in others)
    assert "several clusters" in a.tool("restore", folder, code=2)
    assert a.tool("backup", folder, "--verify", "--ns", "kept_2")["file"] == str(others[2])

    before = a.kinds(folder)
    with relay(a.http, lambda method, _: method == "POST" and (403, "Refused")) as port:
        a.tool("backup", folder, "--ns", "kept", "--keep", "1", port=port, code=7)
    assert a.kinds(folder) == before


def test_a_backup_with_an_incomplete_file_deletes_nothing(a, _):
    folder = a.directory("holed")
    a.api("PUT", "/v1/files/holed/f", bytes(MIB + 1))
    a.tool("backup", folder, "--ns", "holed")
    chunk = json.loads(a.api("GET", "/v1/kv/holed"))["items"][0]["key"]
    lose_chunk(a.http, "holed", chunk)
    a.tool("backup", folder, "--ns", "holed", "--keep", "1", code=8)
    assert a.kinds(folder) == "1f 2f"


def test_two_backups_at_once_leave_no_broken_one(a, _):
    folder = a.directory("race")
    a.api("PUT", "/v1/kv/race/k", b"v")
    backup = ("backup", folder, "--ns", "race", "--keep", "1")

    def interrupted(*words, code=0):
        """Runs a whole backup while another one has begun."""
        pending = [backup]

        def before(_, path):
            if path.startswith("/v1/namespaces") and pending:
                a.tool(*pending.pop())
        with relay(a.http, before) as port:
            return a.tool(*backup, *words, port=port, code=code)

    interrupted()
    assert a.kinds(folder) == "1f 1f"
    assert "was deleted meanwhile" in interrupted("--incremental", code=1)
    assert a.kinds(folder) == "2f"


def test_s3_holds_a_series_among_other_objects(a, b):
    url, endpoint = "s3://store/a b+c", f"http://127.0.0.1:{a.s3}"
    for i in range(1000):  # the backups are on the second page of the listing
        a.api("PUT", f"/v1/files/store/a%20b%2Bc/-%02{i}", b"x")
    assert "holds no backup" in a.tool("restore", url, code=3)
    for i in range(4):
        a.api("PUT", f"/v1/kv/series/{i}", b"v")
        a.tool("backup", url, "--ns", "series", "--incremental", "--full-every", "2", "--keep", "1")
    assert a.kinds(url + "/") == "3f 4i"
    assert b.tool("restore", url, AWS_ENDPOINT_URL=endpoint)["written"] == 4
    assert "SignatureDoesNot" in a.tool("backup", url, code=1, AWS_SECRET_ACCESS_KEY=SECRET * 2)
    assert "NoSuchBucket" in a.tool("backup", "s3://missing", code=1)
    for name, value in (("AWS_ENDPOINT_URL", ""), ("AWS_ACCESS_KEY_ID", ""),
                        ("AWS_ENDPOINT_URL", endpoint.replace("//", f"//all:{SECRET}@")),
                        ("AWS_SESSION_TOKEN", SECRET + "\r")):
        assert name in a.tool("backup", url, code=1, **{name: value})


def test_a_multipart_upload_is_retried_or_aborted(a, b):
    content, requests = RANDOM.randbytes(17 * MIB), []
    a.api("PUT", "/v1/files/large/f", content)
    a.api("PUT", "/v1/files/parts/other", b"x")
    backup = ("backup", "s3://parts", "--ns", "large")

    def refuse(method, path):
        requests.append(f"{method} {path}")
        return "partNumber=2" in path and (403, "AccessDenied")
    with relay(a.s3, refuse) as port:
        error = a.tool(*backup, code=1, AWS_ENDPOINT_URL=f"http://127.0.0.1:{port}")
    assert "AccessDenied" in error
    assert requests[-1].startswith("DELETE") and "uploadId=" in requests[-1]
    assert a.kinds("s3://parts") == ""

    errors = {"partNumber=2": (503, "SlowDown"), "?uploadId": (200, "InternalError")}
    with relay(a.s3, lambda _, path: next(
            (errors.pop(text) for text in errors if text in path), None)) as port:
        done = a.tool(*backup, AWS_ENDPOINT_URL=f"http://127.0.0.1:{port}")
    assert not errors
    b.tool("restore", done["file"], AWS_ENDPOINT_URL=f"http://127.0.0.1:{a.s3}")
    assert b.api("GET", "/v1/files/large/f") == content


def test_s3_accepts_any_prefix_and_a_wrong_clock(a, _):
    a.api("PUT", "/v1/kv/strict/k", b"v")
    with strict_s3(SECRET) as s3:
        for prefix in "", "a+b c/", "x/../y/./", "größe/日本//", "%2B%41&=?#*~/":
            url = f"s3://bucket/{prefix}"
            for _ in range(3):
                done = a.tool("backup", url, "--ns", "strict", "--keep", "2", **s3.variables)
            assert a.tool("backup", url, "--verify", **s3.variables)["file"] == done["file"]
            assert [key[:len(prefix) + 6] for key in s3.objects] == [
                f"{prefix}000002", f"{prefix}000003"]
            s3.objects.clear()
        a.tool("backup", "s3://bucket", "--ns", "strict", clock="+2h", **s3.variables)


def refuse_with(*errors, when=lambda *_: True):
    """Returns a hook for strict_s3 that answers matching requests with each error in turn."""
    def hook(method, query):
        if hook.left and when(method, query):
            raise Refusal(*hook.left.pop(0))
    hook.left = [*errors]
    return hook


def test_s3_errors_are_retried_as_long_as_they_may_pass(a, _):
    a.api("PUT", "/v1/kv/retried/k", b"v")
    listing = ("backup", "s3://bucket", "--list")
    with strict_s3(SECRET) as s3:
        s3.before = refuse_with(*[(503, "SlowDown"), (200, "SlowDown"), (400, "RequestTimeout"),
                                  (502, "")] * 3)
        a.tool(*listing, clock="+0 x200", **s3.variables)
        assert not s3.before.left and "trying again in" in a.messages
        for error, attempts in ((503, "SlowDown"), "2"), ((403, "AccessDenied"), ""):
            s3.before = refuse_with(*[error] * 3)
            assert error[1] in a.tool(*listing, code=1, AWS_MAX_ATTEMPTS=attempts, **s3.variables)
            assert len(s3.before.left) == 3 - int(attempts or 1)

        s3.before, start = refuse_with((429, "", {"Retry-After": "1"})), time.monotonic()
        a.tool(*listing, **s3.variables)
        assert time.monotonic() - start >= 1

        s3.before = refuse_with((200, "InternalError"), when=lambda method, _: method == "PUT")
        a.tool("backup", "s3://bucket", "--ns", "retried", **s3.variables)
        s3.before = refuse_with((200, "InternalError"), when=lambda _, query: not query)
        a.tool("backup", "s3://bucket", "--verify", **s3.variables)
        assert not s3.before.left


def test_s3_parts_are_equal_and_a_lost_completion_is_no_failure(a, _):
    a.api("PUT", "/v1/files/equal/f", RANDOM.randbytes(33 * MIB))
    parts = []
    with strict_s3(SECRET) as s3:
        s3.before = lambda _, query: parts.append(query.get("partNumber"))
        s3.after = refuse_with((200, "SlowDown"), when=lambda _, query: [*query] == ["uploadId"])
        a.tool("backup", "s3://bucket", "--ns", "equal", **s3.variables)
        assert not s3.after.left and [*filter(None, parts)] == ["1", "2", "3"]
        a.tool("backup", "s3://bucket", "--verify", **s3.variables)
    a.api("DELETE", "/v1/files/equal/f")


def test_a_series_that_cannot_be_read_is_not_continued_without_a_key(a, _):
    key, folder = a.folder / "cold.key", a.directory("cold")
    key.write_text(SECRET * 4)
    a.api("PUT", "/v1/kv/cold/k", b"v")
    options = ("--ns", "cold", "--keep", "1")
    with strict_s3(SECRET) as s3:
        a.tool("backup", "s3://bucket", *options, "--key-file", key, **s3.variables)
        s3.before = refuse_with((403, "InvalidObjectState"), when=lambda _, query: not query)
        assert "cannot tell whether" in a.tool("backup", "s3://bucket", *options, code=1,
                                               **s3.variables)
        assert [name[:6] for name in s3.objects] == ["000001"]
    Path(a.tool("backup", folder, *options, "--key-file", key)["file"]).write_bytes(b"")
    assert "--no-encryption" in a.tool("backup", folder, *options, code=1)
    a.tool("backup", folder, *options, "--no-encryption")
    assert a.kinds(folder) == "2f"


def test_a_misnamed_archive_is_no_parent(a, _):
    folder = a.directory("misnamed")
    a.api("PUT", "/v1/kv/misnamed/k", b"v")
    backup = ("backup", folder, "--ns", "misnamed")
    paths = [Path(a.tool(*backup, *more)["file"]) for more in ((), ("--incremental",), ())]
    paths[2].write_bytes(paths[1].read_bytes())
    a.tool(*backup, "--incremental", "--keep", "1")
    assert a.kinds(folder) == "4f"
    a.tool(*backup, "--verify")


def test_backups_from_before_a_loss_are_kept(a, _):
    folder, summary = a.directory("spared"), {"warnings": [], "last_loss": None}
    a.api("PUT", "/v1/kv/spared/k", b"v")
    backup = ("backup", folder, "--ns", "spared")
    keep, later = (*backup, "--keep", "1"), []

    def answer(_, path):
        if path != "/v1/cluster":
            return None
        body = json.dumps(summary).encode()
        summary.update(later.pop() if later else {})
        return 200, body

    with relay(a.http, answer) as port:
        a.tool(*backup, port=port)
        a.tool(*backup, port=port)
        summary["last_loss"] = "1970-01-01T00:01:00Z"  # the dates of losses are all wrong
        a.tool(*backup, port=port)
        a.tool(*backup, "--incremental", port=port)
        assert "2 older ones were not" in a.tool(*keep, port=port, code=8)
        assert a.kinds(folder) == "1f 2f 5f"
        later.append({"last_loss": "2999-01-01T00:00:00Z"})  # another loss, during the backup
        a.tool(*keep, port=port, code=8)
        assert f"restore {folder}/0" in a.tool(*keep, port=port, code=8)
        a.tool("restore", folder, "--yes")
        assert f"to get them back, restore {folder}/0" in a.messages
        assert "belongs to a series" in a.tool("backup", min(folder.iterdir()), code=2)
        assert a.kinds(folder) == "1f 2f 5f 6f 7f"
        a.tool(*keep, "--force", port=port)
        a.tool(*keep, port=port)
        summary.clear()
        a.tool(*keep, port=port, code=1)
    assert a.kinds(folder) == "9f 10f"


def test_restored_keys_are_where_their_listener_looks(a, _):
    def start(name, *settings):
        port = free_port()
        peer = Peer(stack, a.folder.parent / name, f"consul.listen=127.0.0.1:{port}", *settings)
        return peer, lambda key: fetch(port, "GET", f"/v1/kv/{key}?raw")[::2], port

    old, archive = Path(__file__).parents[1] / "promises/27d4c119/archive.gossamer", a.folder / "kv"
    with contextlib.ExitStack() as stack:
        new, read, port = start("consul")
        new.api("PUT", "/v1/kv/default/unrelated", b"v")
        new.tool("restore", old, "--ns", "default")
        keys = [item["key"] for item in json.loads(new.api("GET", "/v1/kv/consul-kv"))["items"]]
        assert keys and "unrelated" not in keys
        assert all(read(key) == (200, new.api("GET", f"/v1/kv/default/{key}")) for key in keys)
        first = read(keys[0])
        fetch(port, "PUT", f"/v1/kv/{keys[0]}?flags=7", b"newer")
        new.tool("restore", old, "--ns", "default")
        assert read(keys[0]) == (200, b"newer") and "left 1 of Consul's keys" in new.messages
        new.tool("backup", archive, "--ns", "consul-kv")
        new.tool("restore", old, "--key", f"default/{keys[0]}", "--replace")
        assert read(keys[0]) == first

        other, read, port = start("renamed", "consul.namespace=own", "resp.namespace=cache")
        other.tool("restore", archive)
        assert json.loads(fetch(port, "GET", f"/v1/kv/{keys[0]}")[2])[0]["Flags"] == 7

        a.api("PUT", "/v1/kv/own/eventual", b"v")  # as in 0.1.0 with that consul.namespace
        older = json.loads(a.api("GET", "/v1/self"))
        del older["listeners"]
        with relay(a.http, lambda _, path: path == "/v1/self" and (
                200, json.dumps(older).encode())) as port:
            a.tool("backup", archive, "--ns", "own", "--yes", port=port)
        assert other.tool("restore", archive)["written"] > 0 and read("eventual") == (200, b"v")

        a.redis("SET", "key", "v")
        a.tool("backup", archive, "--ns", "redis")
        other.tool("restore", archive)
        assert "set `resp.namespace: redis`" in other.messages


def test_mistakes_in_options_and_key_files_write_nothing(a, _):
    folder, key = a.directory("mistakes"), a.folder / "mistakes.key"
    for words in (["--keep", "0"], ["--full-every", "2"], ["--incremental", "--full-every", "33"],
                  ["--verify", "--keep", "1"], ["--ns", "a/b"], ["--key-file", SECRET * 4]):
        a.tool("backup", folder, *words, code=2)
    a.tool("backup", folder / "file", "--incremental", code=2)
    for text in ("", SECRET * 3, SECRET * 5, SECRET * 3 + "g" * 16):
        key.write_text(text)
        assert "64 hexadecimal digits" in a.tool("backup", folder, "--key-file", key, code=2)
    assert not [*folder.iterdir()]
    a.api("PUT", "/v1/kv/mistakes/k", b"v")
    key.write_text(SECRET * 4)
    a.tool("backup", folder / "file", "--ns", "mistakes", "--key-file", key)
    series = ("backup", a.directory("encrypted"), "--ns", "mistakes", "--keep", "1")
    older = Path(a.tool(*series, "--key-file", key)["file"]).read_bytes()
    Path(a.tool(*series, "--key-file", key)["file"]).write_bytes(older)
    assert "replaced" in a.tool("restore", series[1], "--key-file", key, code=1)
    assert "are encrypted" in a.tool(*series, code=2)
    for encoding in ("utf-8-sig", "utf-16"):
        key.write_text(SECRET.upper() * 4 + "\r\n", encoding)
        a.tool("backup", folder / "file", "--verify", "--key-file", key)


def readable_text(archive):
    """Returns all blocks of an archive that is not encrypted."""
    zstd, data, text = ctypes.CDLL("libzstd.so.1"), archive.read_bytes()[32:], b""
    while data:
        size, packed = struct.unpack(">II", data[4:12])
        block = ctypes.create_string_buffer(size)
        assert zstd.ZSTD_decompress(block, ctypes.c_size_t(size), data[28:28 + packed],
                                    ctypes.c_size_t(packed)) == size
        text, data = text + block.raw, data[28 + packed:]
    return text.decode("latin-1")


def routes(peer):
    return {route["host"]: route for route in peer.tool("routes")["routes"]}


def test_routes_are_restored_after_those_that_they_inherit_from(a, _):
    folder = a.directory("inherited")
    with contextlib.ExitStack() as stack:
        old, new = (Peer(stack, folder / name) for name in ("old", "new"))
        for name, route in {"any": {"host": "*", "service": "a", "allow": ["10.0.0.0/8"]},
                            "root": {"host": "x.example", "service": "z"},
                            "open": {"host": "x.example", "path": "/api", "service": "b"},
                            "heir": {"host": "y.example", "path": "/api", "service": "b"}}.items():
            old.api("PUT", f"/v1/routes/{name}", json.dumps(route))
        old.tool("backup", archive := folder / "plain")
        new.tool("restore", archive)
        assert new.tool("routes") == old.tool("routes")
        assert routes(new)["y.example"]["inherited"] == {"allow": "any"}


def test_an_archive_without_a_key_has_no_secrets(a, _):
    folder = a.directory("secrets")
    (site := a.directory("site") / "index.html").write_text("private")
    with contextlib.ExitStack() as stack:
        old, new = (Peer(stack, folder / name) for name in ("old", "new"))
        old.api("PUT", "/v1/s3/keys/all", json.dumps({"name": "own", "secret_access_key": SECRET}))
        old.tool("backups", "set", "s3://b/p", "--no-wait", "--save", folder / "key",
                 AWS_ACCESS_KEY_ID="other", AWS_SECRET_ACCESS_KEY="of-the-plan")
        old.api("PUT", "/v1/routes/r", json.dumps({
            "host": "r.example", "service": "r", "request_headers": {"X-Key": "of-the-route"},
            "response_headers": {"X-Frame-Options": "DENY"}}))
        old.tool("site", "deploy", site.parent, "s.example", "--basic-auth", "ada:password",
                 "--set-header", "X-Key:of-the-site")
        salt, digest = routes(old)["s.example"]["basic_auth"]["ada"].split("$")[-2:]
        old.tool("backup", archive := folder / "plain")
        assert "S3 keys: own" in old.messages and archive.stat().st_mode & 0o777 == 0o600
        text = readable_text(archive)
        assert "private" in text
        for secret in SECRET, "of-the-", salt, digest, (folder / "key").read_text().strip():
            assert secret not in text, secret
        new.tool("restore", archive)
        assert "S3 keys: own" in new.messages and "site-s.example" in new.messages, new.messages
        assert routes(new)["r.example"]["response_headers"] == {"X-Frame-Options": "DENY"}
        assert routes(new)["s.example"]["basic_auth"]["ada"].endswith("$" + "A" * 43)
        new.tool("site", "deploy", site.parent, "s.example", "--basic-auth", "ada:another")
        before = routes(new)["s.example"]
        new.tool("restore", archive, "--replace")
        assert routes(new)["s.example"] == before


def test_a_readable_archive_never_replaces_an_encrypted_one(a, _):
    folder, key = a.directory("sealed"), a.folder / "sealed.key"
    a.tool("backups", "keygen", "--save", key)
    a.api("PUT", "/v1/kv/sealed/k", "v")
    backup = ("backup", "--ns", "sealed")
    a.tool(*backup, folder / "file", "--key-file", key)
    for words in (), ("--no-encryption", "--yes"):
        assert "not overwritten" in a.tool(*backup, folder / "file", *words, code=2)
    a.tool(*backup, folder / "file", "--verify", "--key-file", key)
    a.tool(*backup, folder, "--key-file", key)
    for _ in range(2):
        a.tool(*backup, folder, "--no-encryption", "--keep", "1")
    assert a.kinds(folder) == "1f 3f"


def test_a_script_overwrites_only_an_archive_that_the_new_one_supersedes(a, b):
    archive = a.folder / "nightly"
    for peer in a, b:
        peer.api("PUT", "/v1/kv/night/k", "v")
    for _ in range(2):
        a.tool("backup", archive, "--ns", "night")
    assert "another cluster" in b.tool("backup", archive, "--ns", "night", code=4)
    b.tool("backup", archive, "--ns", "night", "--yes")


def write_every_kind(peer, text):
    """Writes the same keys in each cluster."""
    peer.api("PUT", "/v1/namespaces/lww", '{"conflict": "lww"}')
    for ns in "plain", "lww":
        peer.api("PUT", f"/v1/kv/{ns}/k", text)
        peer.api("PUT", f"/v1/kv/{ns}/gone", text)
        peer.api("PUT", f"/v1/kv/{ns}/{text}", text)
    for words in (("incr", "plain/count", str(len(text))), ("sadd", "plain/set", text),
                  ("hset", "plain/map", text, "v"), ("hset", "plain/map", "field", text),
                  ("set", "plain/register", text), ("sadd", f"plain/set-{text}", "a", "b")):
        peer.tool("crdt", *words)
    (file := peer.folder / "file").write_bytes(text.encode() * MIB)
    peer.tool("file", "put", file, "media/large")
    for words in (("SET", "k", text), ("SET", "gone", text), ("SET", "changed", text),
                  ("RPUSH", "large", *[text * 2000] * 50)):
        assert peer.redis(*words)[0] in "+:"


def read_every_kind(peer):
    paths = [f"kv/{ns}/{key}" for ns in ("plain", "lww") for key in ("k", "gone")]
    paths += [f"crdt/plain/{key}" for key in ("count", "set", "map", "register")]
    found = [peer.api("GET", f"/v1/{path}") for path in paths]
    found = [json.loads(body)["value"] if body and body[:1] == b"{" else body for body in found]
    return [*found, peer.api("GET", "/v1/files/media/large"), peer.redis("STRLEN", "k"),
            peer.redis("STRLEN", "gone"), peer.redis("LINDEX", "large", "7"),
            peer.redis("TYPE", "changed")]


def test_a_plain_restore_keeps_what_another_cluster_has_written(a, _):
    folder = a.directory("foreign")
    with contextlib.ExitStack() as stack:
        ours, theirs = (Peer(stack, folder / name) for name in ("ours", "theirs"))
        write_every_kind(ours, "ours")
        write_every_kind(theirs, "theirs")  # later, so their timestamps are higher
        for ns in "plain", "lww":
            theirs.api("DELETE", f"/v1/kv/{ns}/gone")
        for words in ("DEL", "gone", "changed"), ("SADD", "changed", "x"):
            theirs.redis(*words)
        theirs.tool("backup", archive := folder / "archive")
        before = read_every_kind(ours)
        assert ours.tool("restore", archive)["deleted"] == 0
        assert read_every_kind(ours) == before
        assert ours.api("GET", "/v1/kv/lww/theirs") == b"theirs"
        ours.tool("crdt", "srem", "plain/set-theirs", "b")
        ours.tool("restore", archive)  # a set that came from the archive is completed
        assert json.loads(ours.api("GET", "/v1/crdt/plain/set-theirs"))["value"] == ["a", "b"]
        ours.tool("restore", archive, "--replace")
        assert ours.api("GET", "/v1/kv/plain/k") == b"theirs"


def test_a_plain_restore_does_not_undo_a_revocation(a, _):
    folder = a.directory("revoked")
    (key := folder / "key").write_text(SECRET * 4)
    with contextlib.ExitStack() as stack:
        old, new = (Peer(stack, folder / name) for name in ("old", "new"))
        old.api("PUT", "/v1/s3/keys/all", json.dumps({"name": "own", "secret_access_key": SECRET}))
        old.api("PUT", "/v1/routes/r", '{"host": "r.example", "service": "r"}')
        old.tool("backup", archive := folder / "archive", "--key-file", key)
        new.tool("restore", archive, "--key-file", key)
        assert routes(new) and new.tool("s3", "key", "list")["keys"]
        new.api("DELETE", "/v1/s3/keys/all")
        new.api("DELETE", "/v1/routes/r")
        wait_until("the log has the revocation", lambda: b"remove" in new.api("GET", "/v1/audit"))
        new.tool("restore", archive, "--key-file", key)
        assert "S3 keys: own" in new.messages
        assert not routes(new) and not new.tool("s3", "key", "list")["keys"]
        new.tool("restore", archive, "--key-file", key, "--replace")
        assert routes(new) and new.tool("s3", "key", "list")["keys"]


def main():
    tests = [test for name, test in globals().items()
             if name.startswith("test_") and all(word in name for word in sys.argv[1:])]
    failed = 0
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        a, b = (Peer(stack, Path(folder, name)) for name in "ab")
        a.api("PUT", "/v1/s3/keys/all", json.dumps({"name": "all", "secret_access_key": SECRET}))
        for test in tests:
            try:
                test(a, b)
            except Exception:
                failed += 1
                print("FAIL", test.__name__, traceback.format_exc())
    print(f"{len(tests) - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
