"""Peers of a test for the page at /ui/: real ones, in memory, at free ports of this machine."""

import json
import os
import re
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))
DAEMON = Path(os.environ.get("BUILD", "build")) / "gossamerd"


def ask(
    url: str, method: str = "GET", body: bytes | None = None, fields: dict[str, str] | None = None
) -> tuple[int, dict[str, str], bytes]:
    """Status, fields in lower case, and body of an answer."""
    request = urllib.request.Request(url, body, fields or {}, method=method)
    try:
        with DIRECT.open(request, timeout=10) as reply:
            return reply.status, {k.lower(): v for k, v in reply.headers.items()}, reply.read()
    except urllib.error.HTTPError as error:
        return error.code, {k.lower(): v for k, v in error.headers.items()}, error.read()


def wait(claim: str, holds: Any, seconds: float = 30) -> None:
    """Until `holds()`; says what never came true."""
    end = time.monotonic() + seconds
    while not holds():
        assert time.monotonic() < end, f"never: {claim}"
        time.sleep(0.1)


class Peer:
    """One running gossamerd."""

    def __init__(self, home: Path, number: int, seed: Peer | None, extra: list[str]) -> None:
        self.name = f"peer-{number}"
        self.log = home / f"{self.name}.log"
        flags = ["--name", self.name, "--data", str(home / self.name), "--store", "memory"]
        flags += ["--http", "127.0.0.1:0", "--mesh", "127.0.0.1:0", "--set", "mesh.profile=local"]
        flags += ["--set", f"mesh.secret_file={home / 'cluster.key'}"]
        flags += ["--set", f"node.host={self.name}"]
        flags += ["--join", seed.mesh] if seed else []
        self.flags = flags + extra
        self.start()
        self.url = self._found(r"clients at (http://127\.0\.0\.1:\d+)")
        self.mesh: str = self._found(r"mesh at (127\.0\.0\.1:\d+)")

    def start(self) -> None:
        """Runs it, and waits until it listens."""
        with self.log.open("wb") as log:
            self.process = subprocess.Popen([DAEMON, *self.flags], stderr=log, stdout=log)
        wait(f"{self.name} listens", lambda: "clients at http" in self.said())

    def again(self) -> None:
        """Runs it again after its end, at the same ports."""
        http, mesh = (address.rpartition("/")[2] for address in (self.url, self.mesh))
        self.flags += ["--http", http, "--mesh", mesh]
        self.start()

    def _found(self, pattern: str) -> str:
        found = re.search(pattern, self.said())
        assert found, self.said()
        return found[1]

    def said(self) -> str:
        """Its log."""
        return self.log.read_text(errors="replace")

    def get(self, path: str) -> Any:
        """An answer in JSON."""
        return json.loads(ask(self.url + path)[2])

    def kill(self) -> None:
        """Ends it at once, as a power cut does."""
        self.process.kill()
        self.process.wait()


class Cluster:
    """Some that know each other."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.peers: list[Peer] = []
        key = subprocess.run([DAEMON, "keygen"], check=True, capture_output=True).stdout
        (home / "cluster.key").write_bytes(key)
        (home / "cluster.key").chmod(0o600)

    def grow(self, count: int) -> None:
        """Starts so many, one after the other, and waits until each has its share."""
        for _ in range(count):
            self.add()
        wait("all have their share", lambda: self.active() == count)

    def add(self, *settings: str, config: Path | None = None) -> Peer:
        """Starts one more peer. The first is ready on return; later ones may still be joining."""
        seed = self.peers[0] if self.peers else None
        flags = [part for setting in settings for part in ("--set", setting)]
        flags += ["--config", str(config)] if config else []
        self.peers.append(Peer(self.home, len(self.peers) + 1, seed, flags))
        if not seed:
            wait("the cluster is founded", lambda: ask(f"{self.peers[0].url}/readyz")[0] == 200)
        return self.peers[-1]

    def active(self) -> int:
        """The smallest number of peers with their share that anybody sees."""
        return min(int(peer.get("/v1/cluster")["members"]["active"]) for peer in self.peers)

    def is_connected(self, peer: Peer) -> bool:
        """Whether a peer counts exactly the peers of this cluster as alive, and suspects none."""
        members = peer.get("/v1/cluster").get("members", {})
        return (members.get("alive"), members.get("suspect")) == (len(self.peers), 0)

    def configure(self, ns: str, conflict: str) -> None:
        """Sets the conflict setting of a namespace, and waits until every peer uses it."""
        path = f"/v1/namespaces/{ns}"
        ask(self.peers[0].url + path, "PUT", json.dumps({"conflict": conflict}).encode())
        wait(
            f"{ns} is {conflict}",
            lambda: all(peer.get(path).get("conflict") == conflict for peer in self.peers),
        )

    def part(self, *sides: list[int]) -> None:
        """Cuts the network between sides; peers go by their places in the list."""
        for side in sides:
            others = [self.peers[i].name for end in sides if end is not side for i in end]
            for i in side:
                body = json.dumps({"peers": others}).encode()
                assert ask(f"{self.peers[i].url}/v1/self/block", "PUT", body)[0] == 204

    def heal(self) -> None:
        """Mends it."""
        for peer in self.peers:
            ask(f"{peer.url}/v1/self/block", "DELETE")

    def close(self) -> None:
        """Ends all."""
        for peer in self.peers:
            if peer.process.poll() is None:
                peer.process.kill()
            peer.process.wait()
