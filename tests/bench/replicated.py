#!/usr/bin/env python3
"""Commands of Redis whose writes are on a second machine when the client hears of them: three peers
in memory beside a redis-server with one replica and `WAIT 1 0` behind each write.

    tests/bench/replicated.py [BUILD]     a build directory with gossamerd and bench/load

    ROUNDS=3 SECONDS=2    each round measures both sides in the order A B B A
    CONNECTIONS=50        one request in flight on each, in turn to all peers; to the one master
    PARTS="GET growth"    these alone

Servers run on core 0, the load on core 1. Prints a table of what a second of the processor time of
all servers of a side together does: medians of the rounds, and the median of the ratio within each
round. Each client has a key of its own, then all draw theirs from 10,000. After that comes what it
costs the peers to add and take an element of 100,000, beside one of ten, on disk and in memory.
"""
import json
import os
import random
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from contextlib import closing

from cluster import port_range

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
ROUNDS, SECONDS = int(os.environ.get("ROUNDS", "3")), int(os.environ.get("SECONDS", "2"))
CONNECTIONS = os.environ.get("CONNECTIONS", "50")
KEYS = 10_000
LIMITER = ("local n = redis.call('INCR', KEYS[1]) if n == 1 then "
           "redis.call('PEXPIRE', KEYS[1], ARGV[1]) end return n")
ROWS: dict[str, list[list[str]]] = {  # commands that a client sends in turn
    "GET": [["GET", "key:%"]],
    "SET": [["SET", "key:%", "0123456789abcdef"]],
    "INCR": [["INCR", "count:%"]],
    "LPUSH/BRPOP": [["LPUSH", "list:%", "0123456789abcdef"], ["BRPOP", "list:%", "0"]],
    "ZADD": [["ZADD", "zset:%", "#", "member"]],
    "limiter": [["EVAL", LIMITER, "1", "limit:%", "60000"]],
}
PARTS = os.environ.get("PARTS", "").split() or [*ROWS, "growth"]


def pinned(core: int, *command: str) -> list[str]:
    return ["taskset", "-c", str(core), *command] if (os.cpu_count() or 1) > 1 else list(command)


def spell(*words: str) -> bytes:
    parts = [f"*{len(words)}\r\n".encode()]
    parts += [f"${len(word.encode())}\r\n{word}\r\n".encode() for word in words]
    return b"".join(parts)


class Side:
    """Servers of one kind, and what they have cost."""

    def __init__(self, work: str, commands: list[list[str]], ports: list[int], wait: str) -> None:
        self.ports, self.wait = ports, wait
        self.processes = []
        for number, command in enumerate(commands):
            with open(f"{work}/log.{ports[0]}.{number}", "wb") as log:
                self.processes.append(subprocess.Popen(pinned(0, *command), stdout=log, stderr=log))

    def ask(self, *words: str) -> bytes:
        with socket.create_connection(("127.0.0.1", self.ports[0]), 5) as sock:
            sock.sendall(spell(*words))
            return sock.recv(65536)

    def until(self, fits: bytes, *words: str) -> None:
        end = time.monotonic() + 60
        while time.monotonic() < end:
            try:
                if fits in self.ask(*words):
                    return
            except OSError:
                pass
            time.sleep(0.1)
        sys.exit(f"no server answers {words} with {fits!r}")

    def cpu(self) -> float:
        ticks = 0
        for process in self.processes:
            with open(f"/proc/{process.pid}/stat", encoding="ascii") as file:
                ticks += sum(map(int, file.read().rsplit(")", 1)[1].split()[11:13]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def close(self) -> None:
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            process.wait(30)


def load(side: Side, commands: list[list[str]], *options: str) -> float:
    """Requests per second of processor time."""
    wait = side.wait if commands[0][0] != "GET" else ""
    says = [word for command in commands for word in ("--say", "\t".join(command) + wait)]
    row = json.loads(subprocess.run(
        pinned(1, f"{BUILD}/bench/load", "--port", ",".join(map(str, side.ports)),
               "--pid", ",".join(str(process.pid) for process in side.processes),
               "--connections", CONNECTIONS, "--keys", str(KEYS), "--warm-ms", "500",
               "--seconds", str(SECONDS), *says, *options),
        check=True, capture_output=True).stdout)
    if row["failed"]:
        sys.exit(f"{commands}: {row['failed']} requests failed: {row['statuses']}")
    return float(row["ops_per_cpu_s"])


def compare(ours: Side, theirs: Side, commands: list[list[str]], *options: str) -> str:
    rounds = []
    for _ in range(ROUNDS):
        costs = [load(side, commands, *options) for side in (ours, theirs, theirs, ours)]
        rounds.append(((costs[0] + costs[3]) / 2, (costs[1] + costs[2]) / 2))
    return (f"{statistics.median(a for a, _ in rounds):,.0f} | "
            f"{statistics.median(b for _, b in rounds):,.0f} | "
            f"{statistics.median(a / b for a, b in rounds):.2f}")


def peers(work: str, store: str) -> Side:
    ports = port_range(9)
    work = tempfile.mkdtemp(dir=work)
    subprocess.run([f"{BUILD}/gossamerd", "keygen", f"{work}/key"], check=True, capture_output=True)
    commands = [[f"{BUILD}/gossamerd", "--name", f"peer-{i + 1}", "--data", f"{work}/peer-{i}",
                 "--store", store, "--http", f"127.0.0.1:{ports[i]}",
                 "--mesh", f"127.0.0.1:{ports[3 + i]}", "--set", "mesh.profile=local",
                 "--set", f"resp.listen=127.0.0.1:{ports[6 + i]}", "--set", "resp.namespace=app",
                 "--set", f"node.host=peer-{i + 1}", "--set", f"mesh.secret_file={work}/key",
                 *(["--join", f"127.0.0.1:{ports[3]}"] if i else [])] for i in range(3)]
    side = Side(work, commands, ports[6:], "")
    side.until(b"PONG", "PING")
    time.sleep(5)  # until all own their share
    subprocess.run([f"{BUILD}/gossamer", "--addr", f"http://127.0.0.1:{ports[0]}", "namespaces",
                    "set", "app", "conflict=strong", "placement=spread"],
                   check=True, capture_output=True)
    side.until(b":1", "LPUSH", "ready", "")
    return side


def redis(work: str) -> Side:
    ports = port_range(2)
    common = ["--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", work]
    side = Side(work, [["redis-server", "--port", str(ports[0]), *common],
                       ["redis-server", "--port", str(ports[1]), *common, "--replicaof",
                        "127.0.0.1", str(ports[0])]], ports[:1], "\nWAIT\t1\t0")
    side.until(b"state=online", "INFO", "replication")
    return side


def changes(name: str, size: int) -> list[list[str]]:
    """One more element, and one less."""
    if name == "RPUSH, LPOP":
        return [["RPUSH", f"many-list:{size}", "0123456789abcdef"], ["LPOP", f"many-list:{size}"]]
    rank = str(random.randrange(size))
    return [["ZADD", f"many-zset:{size}", rank, f"m{random.randrange(10**9)}"],
            ["ZREMRANGEBYRANK", f"many-zset:{size}", rank, rank]]


def fill(side: Side, size: int) -> None:
    for first in range(0, size, 1000):
        items = range(first, min(first + 1000, size))
        scored = [word for i in items for word in (str(i), f"m{i}")]
        for command in (["RPUSH", f"many-list:{size}", *(f"element-{i:08}" for i in items)],
                        ["ZADD", f"many-zset:{size}", *scored]):
            if not side.ask(*command).startswith(b":"):
                sys.exit(f"{command[:2]} is refused")


def cost(side: Side, name: str, size: int) -> tuple[float, float]:
    """Of one command, in us: processor time of all peers, and how long its client waits."""
    with socket.create_connection(("127.0.0.1", side.ports[0]), 10) as sock:
        before, begun, done = side.cpu(), time.monotonic(), 0
        while time.monotonic() < begun + SECONDS:
            for command in changes(name, size):
                sock.sendall(spell(*command))
                done += sock.recv(100)[:1] in (b":", b"$")
        return (side.cpu() - before) * 1e6 / done, (time.monotonic() - begun) * 1e6 / done


def growth(side: Side, store: str) -> None:
    few, many = 10, 100_000
    fill(side, few)
    fill(side, many)
    for name in ("RPUSH, LPOP", "ZADD, ZREMRANGEBYRANK"):
        rounds = [(cost(side, name, few), cost(side, name, many)) for _ in range(ROUNDS)]
        cells = [f"{statistics.median(a[i] for a, _ in rounds):,.0f} | "
                 f"{statistics.median(b[i] for _, b in rounds):,.0f} | "
                 f"{statistics.median(b[i] / a[i] for a, b in rounds):.2f}" for i in (0, 1)]
        print(f"| {name} | {store} | {' | '.join(cells)} |", flush=True)


def rates(ours: Side, theirs: Side) -> None:
    for side in (ours, theirs):
        load(side, [["SET", "key:%", "0123456789abcdef"]], "--count", str(20 * KEYS))
    print("| command | a key each | redis | ratio | any keys | redis | ratio |\n"
          "|---|--:|--:|--:|--:|--:|--:|")
    for name, commands in ROWS.items():
        if name in PARTS:
            print(f"| {name} | {compare(ours, theirs, commands, '--own-key')} | "
                  f"{compare(ours, theirs, commands)} |", flush=True)


def main() -> None:
    if not shutil.which("redis-server"):
        print("bench-replicated: no redis-server")
        return
    os.makedirs("run", exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="bench.", dir="run") as work:
        if any(name in PARTS for name in ROWS):
            with closing(peers(work, "memory")) as ours, closing(redis(work)) as theirs:
                rates(ours, theirs)
        if "growth" in PARTS:
            print("\n| commands | store | processor us at 10 | at 100,000 | ratio |"
                  " waiting us at 10 | at 100,000 | ratio |\n|---|---|--:|--:|--:|--:|--:|--:|")
            for store in ("rocksdb", "memory"):
                with closing(peers(work, store)) as ours:
                    growth(ours, store)


main()
