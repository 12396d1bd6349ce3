"""The peers of a soak test, in a network namespace where every port is free."""
import http.client
import json
import os
import random
import shutil
import signal
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

from redis.client import Redis
from redis.exceptions import RedisError

BUILD = Path(os.environ.get("BUILD", "build")).resolve()
OLD = Path(os.environ.get("OLD", BUILD)).resolve()
PORTS = {"mesh": 10000, "http": 11000, "resp": 12000, "consul": 13000, "proxy": 14000, "s3": 15000}
WEB_PORT = 16000
SETTINGS = ("mesh.profile=lan", "resp.namespace=queue", "cluster.forget_after=0",
            "storage.scrub_period=60s", "sync.interval=5s")
NEW_SETTINGS = ("files.grace=20s", "storage.memory=256MiB")


class UnavailableError(Exception):
    """A request has failed in a way that faults explain. A write may have been applied."""


class ViolationError(Exception):
    """The cluster has broken a promise."""


FAILURES = (UnavailableError, OSError, http.client.HTTPException, RedisError)


def retry(what: str, action: Callable[[], Any], seconds: float = 300) -> Any:
    """Returns the first true result of an action."""
    deadline, last = time.monotonic() + seconds, None
    while time.monotonic() < deadline:
        try:
            if result := action():
                return result
        except FAILURES as error:
            last = error
        time.sleep(0.3)
    raise ViolationError(f"{what}: no success within {seconds} s; last error: {last}")


def fetch(port: int, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
    link = http.client.HTTPConnection("127.0.0.1", port, timeout=70)
    try:
        link.request(method, path, body)
        reply = link.getresponse()
        status, data = reply.status, reply.read()
    finally:
        link.close()
    if status >= 500:
        raise UnavailableError(f"{method} {path}: {status} {data[:300]!r}")
    return status, data


class Peer:
    def __init__(self, folder: Path, number: int, build: Path) -> None:
        self.folder, self.build, self.name = folder, build, f"peer-{number}"
        self.port = {name: base + number for name, base in PORTS.items()}
        self.process: subprocess.Popen[bytes] | None = None  # None while it is meant to be down
        self.is_leaving = False

    def exit_code(self) -> int | None:
        """Returns None unless the peer has exited by itself."""
        process = self.process
        code = process.poll() if process else None
        return code if process is self.process else None

    def start(self, seeds: list["Peer"]) -> None:
        settings = [*SETTINGS, *(NEW_SETTINGS if self.build == BUILD else ()),
                    f"node.host={self.name}", f"mesh.secret_file={self.folder}/cluster.key",
                    f"services.dir={self.folder}/services.d"]
        settings += [f"{name}.listen=127.0.0.1:{port}" for name, port in self.port.items()
                     if name != "s3" or self.build == BUILD]
        if seeds:
            settings.append("mesh.seeds=" + ",".join(f"127.0.0.1:{p.port['mesh']}" for p in seeds))
        with (self.folder / f"{self.name}.log").open("ab") as log:
            self.process = subprocess.Popen(
                [self.build / "gossamerd", "--name", self.name, "--data", self.folder / self.name,
                 *(word for setting in settings for word in ("--set", setting))],
                stdout=log, stderr=log)

    def await_readiness(self) -> None:
        retry(f"{self.name} starts", lambda: fetch(self.port["http"], "GET", "/readyz")[0] == 200)

    def stop(self, how: int = signal.SIGKILL) -> None:
        process, self.process = self.process, None
        if process:
            process.send_signal(how)
            if process.wait(300) != 0 and how != signal.SIGKILL:
                raise ViolationError(f"{self.name} exited with {process.returncode} when stopped")

    def api(self, method: str, path: str, body: object = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        status, reply = fetch(self.port["http"], method, path, data)
        if status >= 300:
            raise UnavailableError(f"{method} {path}: {status} {reply[:300]!r}")
        return json.loads(reply or "null")

    def tool(self, *words: object) -> Any:
        done = subprocess.run(
            [str(BUILD / "gossamer"), "--addr", f"127.0.0.1:{self.port['http']}", "-o", "json",
             *map(str, words)], check=False, capture_output=True, stdin=subprocess.DEVNULL)
        if done.returncode < 0:
            raise ViolationError(f"gossamer {words} was ended by signal {-done.returncode}")
        if done.returncode != 0:
            raise UnavailableError(f"gossamer {words}: {done.returncode} {done.stderr[-300:]!r}")
        return json.loads(done.stdout.splitlines()[-1]) if done.stdout else True

    def redis(self, namespace: str) -> Any:
        """The library does not repeat a command unless it is asked to."""
        return Redis(port=self.port["resp"], db=namespace, socket_timeout=70)

    def usage(self) -> dict[str, int]:
        assert self.process
        proc = Path(f"/proc/{self.process.pid}")
        du = subprocess.run(["du", "-sk", self.folder / self.name], check=False,
                            capture_output=True)
        return {"memory_kib": int((proc / "statm").read_text().split()[1]) * 4,
                "descriptors": len(os.listdir(proc / "fd")), "disk_kib": int(du.stdout.split()[0])}


class Cluster:
    def __init__(self, folder: Path) -> None:
        self.folder, self.made = folder, 0
        self.peers: list[Peer] = []
        self.counts: Counter[str] = Counter()  # of what has been done and checked
        self.is_ending = threading.Event()
        (folder / "cluster.key").touch(0o600)
        (folder / "cluster.key").write_bytes(subprocess.check_output([OLD / "gossamerd", "keygen"]))
        (folder / "services.d").mkdir()
        (folder / "services.d/web.json").write_text(json.dumps(
            {"name": "web", "port": WEB_PORT, "checks": [{"http": "/health", "interval": "2s"}]}))

    def any(self) -> Peer:
        return random.choice(list(self.peers))

    def note(self, *words: object) -> None:
        with (self.folder / "clients.log").open("a") as log:
            print(time.strftime("%H:%M:%S"), *words, file=log)

    def start(self, *peers: Peer) -> None:
        for peer in peers:
            peer.start([other for other in self.peers if other not in peers])
            if peer not in self.peers:
                self.peers.append(peer)
        for peer in peers:
            peer.await_readiness()

    def add(self, build: Path = BUILD, count: int = 1) -> None:
        self.made += count
        self.start(*(Peer(self.folder, self.made - i, build) for i in range(count)))

    def remove(self, peer: Peer) -> None:
        self.peers.remove(peer)
        peer.stop()
        shutil.rmtree(self.folder / peer.name)

    def await_health(self) -> None:
        """Waits until all peers see each other and no data is moving."""
        def is_healthy(peer: Peer) -> bool:
            view = peer.api("GET", "/v1/cluster")
            if view["members"]["active"] == view["members"]["alive"] == len(self.peers) \
                    and view["partitions"]["moving"] == 0:
                return True
            raise UnavailableError(f"{peer.name}: {view}")

        retry("the cluster recovers", lambda: all(map(is_healthy, self.peers)), 600)
