"""The peers of a soak test, in a network namespace where every port is free."""
import json
import os
import random
import secrets
import shutil
import signal
import subprocess
import threading
import time
from collections import Counter
from pathlib import Path
from typing import Any, NamedTuple

from redis.client import Redis
from redis.connection import ConnectionPool, SSLConnection
from soak_disk import Disk
from soak_net import (
    PATIENCE_S,
    TIMEOUT_S,
    Authority,
    Endpoint,
    UnavailableError,
    ViolationError,
    retry,
)

BUILD = Path(os.environ.get("BUILD", "build")).resolve()
SHIM = Path(os.environ.get("CRASH_SHIM", BUILD / "crash_shim.so")).resolve()
PORTS = {"mesh": 10000, "http": 11000, "resp": 12000, "consul": 13000, "proxy": 14000, "s3": 15000,
         "challenge": 16000}
WEB_PORT, ACME_PORT = 17000, 17001
PAUSE_MAX_S = 20  # of a peer that is stopped with SIGSTOP
DAY_S = 60  # in lifecycle rules
# Backups, listings and joins cost a round trip for each partition, so few of them save CPU time.
SETTINGS = ("mesh.profile=lan", "resp.namespace=queue", "resp.tls=true", "cluster.forget_after=0",
            "storage.scrub_period=5m", "sync.interval=15s", "cluster.partitions=1024",
            "files.grace=20s", "storage.memory=128MiB", f"files.lifecycle_day={DAY_S}s")
LISTENERS = {"mesh.listen": "mesh", "http.listen": "http", "resp.listen": "resp",
             "consul.listen": "consul", "proxy.tls_listen": "proxy", "proxy.listen": "challenge",
             "s3.listen": "s3"}


class Peer:
    def __init__(self, cluster: Cluster, number: int) -> None:
        self.cluster, self.name = cluster, f"peer-{number}"
        self.data = cluster.folder / self.name / "data"
        self.data.mkdir(0o700, parents=True)
        self.log = cluster.folder / f"{self.name}.log"
        self.port = {name: base + number for name, base in PORTS.items()}
        self.endpoints = {name: Endpoint(port, cluster.authority.trust)
                          for name, port in self.port.items()}
        self.links: dict[object, Any] = {}  # the clients of libraries, with their connections
        self.process: subprocess.Popen[bytes] | None = None  # None while it is meant to be down
        self.disk: Disk | None = None
        self.is_leaving = False

    def exit_code(self) -> int | None:
        """Returns None unless the peer has exited by itself."""
        process = self.process
        code = process.poll() if process else None
        return code if process is self.process else None

    def settings(self) -> list[str]:
        folder = self.cluster.folder
        settings = [*SETTINGS, f"node.host={self.name}", f"mesh.secret_file={folder}/cluster.key",
                    f"services.dir={folder}/services.d",
                    f"http.admin_token_file={folder}/admin.token",
                    f"http.tls.cert_file={folder}/peer.crt", f"http.tls.key_file={folder}/peer.key",
                    f"proxy.certificates={folder}/peer.crt",
                    *(f"{name}=127.0.0.1:{self.port[port]}" for name, port in LISTENERS.items())]
        if self in self.cluster.peers:
            settings += [f"acme.directory=https://127.0.0.1:{ACME_PORT}/dir",
                         f"acme.ca_file={folder}/ca.crt", "acme.challenge=http-01"]
        return settings

    def start(self, seeds: list[Peer]) -> None:
        settings = self.settings()
        if seeds:
            settings.append("mesh.seeds=" + ",".join(f"127.0.0.1:{p.port['mesh']}" for p in seeds))
        if self.disk:
            self.disk.close()
        self.disk = Disk(self.data, SHIM)
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [BUILD / "gossamerd", "--name", self.name, "--data", self.data,
                 *(word for setting in settings for word in ("--set", setting))],
                stdout=log, stderr=log, env=os.environ | self.disk.environment)

    def is_ready(self) -> bool:
        return self.fetch("http", "GET", "/readyz")[0] == 200

    def await_readiness(self) -> None:
        retry(f"{self.name} starts", self.is_ready)

    def stop(self, how: int = signal.SIGKILL) -> None:
        process, self.process = self.process, None
        if process:
            process.send_signal(how)
            code = process.wait(PATIENCE_S)
            if code != (-how if how == signal.SIGKILL else 0) and not self.is_leaving:
                raise ViolationError(f"{self.name} exited with {code} when stopped")

    def destroy(self) -> None:
        self.stop()
        if self.disk:
            self.disk.close()
        shutil.rmtree(self.data.parent)

    def fetch(self, listener: str, method: str, path: str, body: bytes | None = None,
              token: str | None = None) -> tuple[int, bytes]:
        return self.endpoints[listener].fetch(method, path, body,
                                              self.cluster.token if token is None else token)

    def api(self, method: str, path: str, body: object = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        status, reply = self.fetch("http", method, path, data, self.cluster.admin_token)
        if status >= 300:
            raise UnavailableError(f"{method} {path}: {status} {reply[:300]!r}")
        return json.loads(reply or "null")

    def metric(self, name: str) -> float:
        text = self.fetch("http", "GET", "/metrics", token=self.cluster.admin_token)[1].decode()
        return float(text.split(f"\n{name} ")[1].split()[0])

    def run(self, *words: object) -> str:
        """Runs the command `gossamer` as the operator, and returns its output."""
        done = subprocess.run(
            [BUILD / "gossamer", "--addr", f"https://127.0.0.1:{self.port['http']}", "--ca-file",
             self.cluster.authority.file, "--token-file", self.cluster.folder / "admin.token",
             *map(str, words)], check=False, capture_output=True, text=True,
            stdin=subprocess.DEVNULL, timeout=PATIENCE_S)
        if done.returncode < 0:
            raise ViolationError(f"gossamer {words} was ended by signal {-done.returncode}")
        if done.returncode != 0:
            raise UnavailableError(f"gossamer {words}: {done.returncode} {done.stderr[-300:]!r}")
        return done.stdout

    def tool(self, *words: object) -> Any:
        output = self.run("-o", "json", *words)
        return json.loads(output.splitlines()[-1]) if output else True

    def redis(self, database: str | int, token: str = "") -> Any:
        """With a pool of our own, the library does not repeat commands."""
        key = database, token or self.cluster.token
        if key not in self.links:
            self.links[key] = Redis(connection_pool=ConnectionPool(
                SSLConnection, host="127.0.0.1", port=self.port["resp"], db=database,
                password=key[1], socket_timeout=TIMEOUT_S))
        return self.links[key]

    def usage(self) -> dict[str, int]:
        assert self.process
        proc = Path(f"/proc/{self.process.pid}")
        du = subprocess.run(["du", "-sk", self.data], check=False, capture_output=True)
        return {"memory_kib": int((proc / "statm").read_text().split()[1]) * 4,
                "descriptors": len(os.listdir(proc / "fd")), "disk_kib": int(du.stdout.split()[0])}


class Audited(NamedTuple):
    """An acknowledged operation that belongs in the audit log, and the process that served it."""

    action: str
    target: str
    peer: Peer
    process: object


class Cluster:
    def __init__(self, folder: Path) -> None:
        if not SHIM.exists():
            raise SystemExit(f"{SHIM} is missing; `make soak-real` builds it")
        self.folder, self.made = folder, 0
        self.peers: list[Peer] = []
        self.helpers: list[subprocess.Popen[bytes]] = []  # killed at the end
        self.counts: Counter[str] = Counter()  # of what has been done and checked
        self.audited: list[Audited] = []
        self.is_ending, self.is_rushing = threading.Event(), threading.Event()
        self.authority = Authority(folder)
        self.authority.issue("peer", "IP:127.0.0.1")
        os.environ["SSL_CERT_FILE"] = str(self.authority.file)  # for libraries and programs
        self.token = self.admin_token = secrets.token_hex(24)
        key = subprocess.check_output([BUILD / "gossamerd", "keygen"], text=True)
        for name, secret in ("cluster.key", key), ("admin.token", self.admin_token):
            (folder / name).touch(0o600)
            (folder / name).write_text(secret)
        (folder / "services.d").mkdir()
        (folder / "services.d/web.json").write_text(json.dumps(
            {"name": "web", "port": WEB_PORT, "checks": [{"http": "/health", "interval": "5s"}]}))

    def any(self) -> Peer:
        return random.choice(list(self.peers))

    def note(self, *words: object) -> None:
        with (self.folder / "clients.log").open("a") as log:
            print(time.strftime("%H:%M:%S"), *words, file=log)

    def configure(self, *words: object) -> Any:
        return retry(str(words), lambda: self.any().tool(*words))

    def administer(self, action: str, target: str, *words: object) -> str:
        """Repeats a command until it succeeds, and expects it in the audit log."""
        def attempt() -> list[str]:
            peer = self.any()
            operation = Audited(action, target, peer, peer.process)
            try:
                output = peer.run(*words)
            except UnavailableError:
                time.sleep(PAUSE_MAX_S + 10)  # a paused peer must not run it after the next attempt
                raise
            self.audited.append(operation)
            return [output]

        return str(retry(str(words), attempt)[0])

    def start(self, *peers: Peer) -> None:
        for peer in peers:
            if peer not in self.peers:
                self.peers.append(peer)
            peer.start([other for other in self.peers if other not in peers])
        for peer in peers:
            peer.await_readiness()

    def add(self, count: int = 1) -> None:
        self.made += count
        self.start(*(Peer(self, self.made - i) for i in range(count)))

    def remove(self, peer: Peer) -> None:
        self.peers.remove(peer)
        peer.destroy()

    def await_health(self) -> None:
        """Waits until all peers see each other and no data is moving."""
        def is_healthy(peer: Peer) -> bool:
            view = peer.api("GET", "/v1/cluster")
            if view["members"]["active"] == view["members"]["alive"] == len(self.peers) \
                    and view["partitions"]["moving"] == 0:
                return True
            raise UnavailableError(f"{peer.name}: {view}")

        retry("the cluster recovers", lambda: all(map(is_healthy, self.peers)))


class Client:
    """The test calls `step` again and again during the faults, and `finish` once after them."""

    pause_s = 0.0  # between two steps; 0 stands for SOAK_PAUSE
    rushes = False  # whether it makes no pauses just before a power cut

    def __init__(self, cluster: Cluster, name: str, *checks: str) -> None:
        """The run fails unless the client has counted each of `checks` at least once."""
        self.cluster, self.name, self.checks = cluster, name, checks

    def count(self, check: str) -> None:
        self.cluster.counts[f"{self.name}: {check}"] += 1

    def step(self) -> None:
        raise NotImplementedError

    def finish(self) -> None:
        raise NotImplementedError
