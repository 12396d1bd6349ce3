#!/usr/bin/env python3
"""Kills one of three peers again and again during large writes, while another is down.

After each restart, the cluster must serve without an operator, and must still have every
acknowledged write and its history. Run this in a network namespace: `make kills`.
The argument is the number of kills.
"""

import contextlib
import glob
import http.client
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import tempfile
import threading
import time

BASE = 17000  # the network namespace is private
ALIVE = (1, 2)
NAMESPACES = ("strong", "eventual")
LIMIT_S = 60
NOISE = random.Random(1).randbytes(1_000_000)
TORN = "removed an unfinished write"


def request(peer: int, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", BASE + peer, timeout=20)) as c:
        try:
            c.request(method, path, body)
            reply = c.getresponse()
            return reply.status, reply.read()
        except (OSError, http.client.HTTPException):
            return 0, b""


def served(peer: int, method: str, path: str, body: bytes | None = None) -> bytes:
    """Repeats a request while the cluster is unavailable. Any other failure ends the test."""
    until = time.monotonic() + LIMIT_S
    while True:
        status, reply = request(peer, method, path, body)
        if 200 <= status < 300:
            return reply
        if 0 < status < 500 or time.monotonic() > until:
            sys.exit(f"{method} {path} at peer {peer}: {status} {reply[:400]!r}")
        time.sleep(0.05)


def value_of(path: str) -> bytes:
    return path.encode() + NOISE


class Cluster:
    def __init__(self, run: str) -> None:
        self.run = run
        self.env = dict(os.environ, GOSSAMER_RUN=run, GOSSAMER_PORT_BASE=str(BASE))

    def call(self, *words: str) -> None:
        subprocess.run(words, env=self.env, check=True, stdout=subprocess.DEVNULL)

    def await_write(self, peer: int) -> None:
        """Returns during a write to the log, if it sees one. The kernel copies whole pages."""
        until = time.monotonic() + 0.5
        with contextlib.suppress(FileNotFoundError):
            path = max(glob.glob(f"{self.run}/peer-{peer}/data/db/*.log"))
            while time.monotonic() < until:
                size = os.stat(path).st_size
                if size > 0 and size % 4096 == 0:
                    return

    def kill(self, peer: int, is_aimed: bool) -> None:
        """Few kills at random times tear the log, so most are aimed at a write."""
        path = f"{self.run}/peer-{peer}/pid"
        with open(path) as file:
            process = int(file.read())
        if is_aimed:
            self.await_write(peer)
        os.kill(process, signal.SIGKILL)
        subprocess.run(["pidwait", "--pidfile", path], timeout=LIMIT_S, check=False)

    def start(self, peer: int) -> None:
        self.call("bash", "-c", '. cluster-scripts/common.sh; start_peer "$1"', "-", str(peer))

    def count(self, text: str) -> int:
        total = 0
        for peer in ALIVE:
            with open(f"{self.run}/peer-{peer}/log", errors="replace") as log:
                total += log.read().count(text)
        return total


def write_and_kill(cluster: Cluster, number: int, rng: random.Random) -> list[str]:
    """Returns the paths of the acknowledged writes."""
    acknowledged: list[str] = []
    has_begun, is_over = threading.Event(), threading.Event()

    def write(client: int) -> None:
        for i in itertools.count():
            path = f"/v1/kv/{NAMESPACES[client % 2]}/{number}-{client}-{i}"
            if 200 <= request(ALIVE[client // 2], "PUT", path, value_of(path))[0] < 300:
                acknowledged.append(path)
                has_begun.set()
            if is_over.is_set():
                return

    clients = [threading.Thread(target=write, args=(i,), daemon=True) for i in range(4)]
    for client in clients:
        client.start()
    if not has_begun.wait(LIMIT_S):
        sys.exit("no large write succeeds")
    time.sleep(rng.uniform(0, 0.05))
    victim = rng.choice(ALIVE)
    cluster.kill(victim, is_aimed=number % 4 != 0)
    is_over.set()
    cluster.start(victim)
    for client in clients:
        client.join()
    return acknowledged


def check_values(paths: list[str]) -> None:
    for i, path in enumerate(paths):
        if served(ALIVE[i % 2], "GET", path) != value_of(path):
            sys.exit(f"{path} has the wrong value")


def history_since() -> list[str]:
    return [
        json.loads(served(peer, "GET", f"/v1/namespaces/{ns}"))["history_since"]
        for peer in ALIVE
        for ns in NAMESPACES
    ]


def write_version(number: int) -> dict[str, bytes]:
    """Overwrites a key in each namespace, and returns the reads that must keep showing it."""
    reads = {}
    for peer, ns in zip(ALIVE, NAMESPACES, strict=True):
        path, value = f"/v1/kv/{ns}/versions", b"%d" % number
        served(peer, "PUT", path, value)
        newest = json.loads(served(peer, "GET", f"/v1/history/{ns}/versions"))["versions"][0]
        reads[f"{path}?at={newest['time']}"] = value
    return reads


def run(cluster: Cluster, kills: int) -> None:
    cluster.call("cluster-scripts/up", "3", "--", "--set", "cluster.partitions=1024")
    command = [os.environ.get("BUILD", "build") + "/gossamer", "--addr", str(BASE + 1)]
    cluster.call(*command, "namespaces", "set", "strong", "conflict=strong", "history=1d")
    cluster.call(*command, "namespaces", "set", "eventual", "conflict=lww", "history=1d")
    past, since = write_version(0), history_since()
    cluster.call("cluster-scripts/kill", "3")
    rng, paths, slowest = random.Random(1), [], 0.0
    for number in range(1, kills + 1):
        acknowledged = write_and_kill(cluster, number, rng)
        began = time.monotonic()
        past |= write_version(number)
        slowest = max(slowest, time.monotonic() - began)
        check_values(acknowledged)
        paths += acknowledged
        if history_since() != since:
            sys.exit(f"kill {number} has moved history_since from {since} to {history_since()}")
        if cluster.count("the store is incomplete") > 0:
            sys.exit(f"kill {number} has started a recovery")
        if number % 20 == 0:
            print(f"{number} kills, {cluster.count(TORN)} torn logs", flush=True)
    check_values(paths)
    for path, value in past.items():
        if served(1, "GET", path) != value:
            sys.exit(f"{path} no longer shows {value!r}")
    print(
        f"{kills} kills, of which {cluster.count(TORN)} tore the log; {len(paths)} acknowledged "
        f"writes of 1 MB and {len(past)} earlier versions are intact; the longest wait for a "
        f"write was {slowest:.1f} s"
    )


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory(prefix="gossamer-kills-") as directory:
        cluster = Cluster(directory)
        try:
            run(cluster, int(sys.argv[1]))
        except BaseException:
            subprocess.run(["tail", "-n", "30", *glob.glob(f"{directory}/peer-*/log")], check=False)
            raise
        finally:
            cluster.call("cluster-scripts/down")
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main()
