"""Runs the commands that deal with the setting `placement` against real peers."""
import contextlib
import json
import os
import socket
import subprocess
import tempfile
from pathlib import Path

from daemons import BUILD, daemon, free_port, wait_until
from sites import fetch

ELEMENTS = 3000


class Peer:
    def __init__(self, stack, folder, *settings):
        self.folder, self.resp = folder, free_port()
        folder.mkdir()
        self.http = stack.enter_context(
            daemon(folder, "peer", f"resp.listen=127.0.0.1:{self.resp}",
                   "resp.namespace=redis", *settings)).http
        wait_until("the peer is ready", lambda: fetch(self.http, "localhost", "/readyz")[0] == 200)

    def run(self, *words, code=0):
        done = subprocess.run([BUILD / "gossamer", "--addr", f"127.0.0.1:{self.http}", *words],
                              check=False, text=True, capture_output=True, stdin=subprocess.DEVNULL)
        assert code is None or done.returncode == code, done
        return done

    def placement(self, name):
        return json.loads(self.run("namespaces", "show", name, "-o", "json").stdout)["placement"]

    def suggestions(self):
        return json.loads(self.run("doctor", "-o", "json", code=None).stdout)["suggestions"]

    def redis(self, *words):
        """Returns the first line of the reply."""
        with socket.create_connection(("127.0.0.1", self.resp)) as link:
            link.sendall((f"*{len(words)}\r\n" +
                          "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode())
            return link.makefile().readline().strip()

    def expect_data(self):
        assert self.redis("DBSIZE") == ":3"
        assert self.redis("LPOS", "list", f"{ELEMENTS - 1:050}") == f":{ELEMENTS - 1}"
        assert 9000 < int(self.redis("TTL", "brief")[1:]) <= 10000
        assert self.run("kv", "get", "redis/plain").stdout == "value"


def test_move(peer):
    peer.run("namespaces", "set", "eventual", "ttl=1h")
    for name, message in (("eventual", "not a strong namespace"), ("rdeis", "no strong namespace")):
        assert message in peer.run("namespaces", "move", name, "together", code=None).stderr
    peer.run("namespaces", "set", "redis", "conflict=strong")
    assert peer.redis("RPUSH", "list", *(f"{i:050}" for i in range(ELEMENTS))) == f":{ELEMENTS}"
    assert peer.redis("SET", "brief", "1", "EX", "10000") == "+OK"
    assert peer.redis("SET", "plain", "value") == "+OK"
    assert "namespaces move redis together" in peer.suggestions()[0]
    assert "namespaces move" in peer.run("namespaces", "set", "redis", "placement=together",
                                         code=None).stderr
    assert "--yes" in peer.run("namespaces", "move", "redis", "together", code=2).stderr
    for placement in ("together", "together", "spread", "together"):
        peer.run("namespaces", "move", "redis", placement, "--yes")
        assert peer.placement("redis") == placement
        peer.expect_data()
    assert not peer.suggestions()
    assert "redis move=spread" in peer.run("audit").stdout


def test_restore(peer, other):
    archive = str(peer.folder / "archive.gossamer")
    peer.run("backup", archive)
    other.run("restore", archive)
    assert other.placement("redis") == "together"
    other.expect_data()
    other.run("namespaces", "move", "redis", "spread", "--yes")
    assert other.redis("DEL", "list") == ":1"
    other.run("restore", archive, "--replace", "--yes")
    assert other.placement("redis") == "spread"
    other.expect_data()


def test_apply(peer):
    file = peer.folder / "cluster.yaml"
    for placement in ("together", "spread"):
        file.write_text(f"namespaces: {{jobs: {{placement: {placement}}}}}")
        peer.run("apply", str(file), "--yes")
        assert peer.placement("jobs") == placement
        assert peer.run("apply", str(file)).stdout == ""


def test_files(peer):
    content, copy = os.urandom(3 << 20), peer.folder / "copy"
    (peer.folder / "large").write_bytes(content)
    peer.run("namespaces", "set", "bucket", "placement=together")
    peer.run("file", "put", str(peer.folder / "large"), "bucket/large")
    peer.run("namespaces", "move", "bucket", "spread", "--yes")
    peer.run("file", "get", "bucket/large", str(copy))
    assert copy.read_bytes() == content


def test_default(peer):
    wait_until("the database exists", lambda: peer.redis("SET", "a", "1") == "+OK")
    for number in "12":
        assert peer.redis("SELECT", number) == "+OK"
        assert peer.placement("db" + number) == "together"
    assert "placement=spread" in peer.run("namespaces", "set", "db1", "conflict=lww").stderr
    assert "--yes" in peer.run("namespaces", "set", "db2", "replicas=5", code=4).stderr
    assert [peer.placement(name) for name in ("db1", "db2")] == ["spread", "together"]
    assert peer.placement("redis") == "together"


def main():
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        peer, other = (Peer(stack, Path(folder, name), "resp.conflict=none") for name in "ab")
        test_move(peer)
        test_restore(peer, other)
        test_apply(peer)
        test_files(peer)
        test_default(Peer(stack, Path(folder, "c")))
    print("5 passed")


if __name__ == "__main__":
    main()
