#!/usr/bin/env python3
"""Loads gigabytes into each server and runs the YCSB mixes, for Gossamer, etcd and redis-server.

    tests/bench/ycsb.py [BUILD]      a build directory with gossamerd and bench/load

    SIZES="1 5"                      GB of values per server; each system grows through all of them
    SYSTEMS="eventual strong etcd redis"    also old-eventual and old-strong, which run $OLD
    OLD=                             the gossamerd of another version, up to 1 GB; adds old-eventual
    ETCD_SIZE=1                      GB at which the loading of etcd stops, to shorten a run
    MIXES="A B C"                    50 %, 5 % and no updates; W: only updates
    KEYS="uniform zipf"
    PARTS="latency restart join"     what else to measure; the last two apply to Gossamer
    MEMORY=                          storage.memory of each peer, not passed to $OLD; with several
                                     values, the peers restart with each and repeat the last mixes
    SERVERS=3 VALUE=1000 CONNECTIONS=64 ROUNDS=3 SECONDS=5 LATENCY_SECONDS=30
    BENCH_DIR=run                    where the data goes: a real disk, about 60 GB by default
    KEEP=                            1: leave the data there, and continue with what a run has left

Servers run on core 0 and the load generator on core 1. The systems take turns in each round. Values
are incompressible. Rates are per second of CPU time of all servers, and include the compactions
that continue after the load. "PUT" is the last quarter of loading, or a tenth more if the data was
kept; the mixes are medians of the rounds. The p99 latency is measured in an open loop at 70 % of
the rate that the closed loop reached. etcd is used through its JSON gateway and up to 1 GB,
redis-server (appendfsync always, WAIT 1) while it fits into half of the memory.
"""
import itertools
import json
import os
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import cluster

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
OLD, MEMORY = os.environ.get("OLD", ""), os.environ.get("MEMORY", "").split()
SIZES = sorted(float(size) for size in os.environ.get("SIZES", "1 5").split())
SYSTEMS = os.environ.get(
    "SYSTEMS", f"eventual {'old-eventual' if OLD else ''} strong etcd redis").split()
MIXES = os.environ.get("MIXES", "A B C").split()
KEYS = os.environ.get("KEYS", "uniform zipf").split()
PARTS = os.environ.get("PARTS", "latency restart join").split()
SERVERS, VALUE = int(os.environ.get("SERVERS", "3")), int(os.environ.get("VALUE", "1000"))
CONNECTIONS, ROUNDS = int(os.environ.get("CONNECTIONS", "64")), int(os.environ.get("ROUNDS", "3"))
SECONDS = int(os.environ.get("SECONDS", "5"))
LATENCY_SECONDS = int(os.environ.get("LATENCY_SECONDS", "30"))
ETCD_SIZE = float(os.environ.get("ETCD_SIZE", "1"))
KEEP = os.environ.get("KEEP") == "1"
UPDATES = {"A": 50, "B": 5, "C": 0, "W": 100}
PORTS = 2 * SERVERS + 2  # of one system, with those of a peer that joins
# For the part of the loading whose rate is not measured. A busy peer may reject requests beyond 64.
FILL_CONNECTIONS = 64 * SERVERS
READ_BACK = 20000  # keys that are sampled after the loading
KEY_SIZE, MB, GB = 14, 10**6, 10**9
Row = dict[str, Any]


def until(what: str, is_done: Callable[[], bool], seconds: float = 60) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        try:
            if is_done():
                return
        except OSError:
            pass
        time.sleep(0.05 if seconds <= 60 else 1)
    sys.exit(f"ycsb: timed out waiting for {what}")


def ask(port: str, path: str, body: Row | None = None) -> bytes:
    request = urllib.request.Request(f"http://127.0.0.1:{port}{path}",
                                     method="PUT" if body else "GET",
                                     data=json.dumps(body).encode() if body else None,
                                     headers={"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=10) as reply:
        return bytes(reply.read())


class System:
    """The servers of one system, each with a directory of its own."""

    size_max = float("inf")  # GB per server
    options: tuple[str, ...] = ()  # of the load generator

    def __init__(self, name: str, work: str, taken: list[str]) -> None:
        self.name, self.work, self.keys, self.rounds = name, work, 0, 0
        self.notes: list[str] = []
        self.free: list[str] = [port for port in cluster.free_ports(BUILD, PORTS + len(taken))
                                if port not in taken][:PORTS]
        self.state = Path(work, "state.json")
        if self.state.exists():
            self.free, self.keys, self.rounds = json.loads(self.state.read_text())
        self.ports = self.free[:SERVERS]  # for clients
        self.processes: list[subprocess.Popen[bytes]] = []

    def command(self, number: int) -> list[str]:
        raise NotImplementedError

    def is_ready(self) -> bool:
        raise NotImplementedError

    def start(self, number: int) -> subprocess.Popen[bytes]:
        os.makedirs(f"{self.work}/{number}", mode=0o700, exist_ok=True)
        with open(f"{self.work}/{number}.log", "ab") as log:
            return subprocess.Popen(cluster.pinned(0, self.command(number)), stdout=log, stderr=log)

    def open(self) -> None:
        for number in range(SERVERS):
            self.processes.append(self.start(number))
            time.sleep(0.2)
        until(self.name, self.is_ready, 300)

    def close(self) -> None:
        for process in self.processes:
            process.send_signal(signal.SIGTERM if KEEP else signal.SIGKILL)
        for process in self.processes:
            process.wait()
        if KEEP:
            self.state.write_text(json.dumps([self.free, self.keys, self.rounds]))
        else:
            shutil.rmtree(self.work)

    def proc(self, file: str, field: str) -> list[int]:
        """One number from /proc/PID/FILE for each server."""
        texts = [Path(f"/proc/{process.pid}/{file}").read_text() for process in self.processes]
        return [int(text.split(f"\n{field}:")[1].split()[0]) for text in texts]

    def cpu(self) -> float:
        """Seconds of all servers, including children that have exited."""
        stats = [Path(f"/proc/{process.pid}/stat").read_text() for process in self.processes]
        ticks = sum(int(field) for stat in stats for field in stat.rsplit(")", 1)[1].split()[11:15])
        return ticks / os.sysconf("SC_CLK_TCK")

    def loaded_size(self, size: float) -> float:
        """GB that this system holds in the step in which the others hold `size`."""
        return size

    def note(self, size: float, fact: str) -> None:
        self.notes.append(f"- {self.name}, {self.loaded_size(size):g} GB: {fact}")

    def written(self) -> float:
        """Bytes per server."""
        return statistics.mean(self.proc("io", "write_bytes"))

    def disk(self) -> float:
        """Bytes per server, of the first SERVERS."""
        sizes = subprocess.run(["du", "-sB1", *(f"{self.work}/{i}" for i in range(SERVERS))],
                               check=False, capture_output=True, text=True).stdout
        return statistics.mean(int(line.split()[0]) for line in sizes.splitlines())

    def resources(self) -> str:
        files = max(len(os.listdir(f"/proc/{process.pid}/fd")) for process in self.processes)
        return (f"after the mixes {self.disk() / GB:.2f} GB on disk, {files} descriptors, "
                f"at most {max(self.proc('status', 'VmHWM')) >> 10:,} MiB resident")

    def rest(self) -> None:
        """Waits until background work has ended."""
        def is_idle() -> bool:
            before = self.cpu()
            time.sleep(1)
            return self.cpu() - before < 0.02 * len(self.processes) + 0.015
        until("background work", is_idle, 3600)

    def load(self, *options: str | int) -> Row:
        self.rounds += 1
        words = ["--port", ",".join(self.ports), "--random", "--size", VALUE, "--keys", self.keys,
                 "--connections", CONNECTIONS, "--round", self.rounds, "--warm-ms", 0,
                 *self.options, *options]
        before = self.cpu()
        row: Row = json.loads(subprocess.run(
            cluster.pinned(1, [f"{BUILD}/bench/load", *map(str, words)]),
            check=True, stdout=subprocess.PIPE).stdout)
        if row["failed"]:
            print(f"ycsb: {self.name}: replies by status: {row['statuses']}", file=sys.stderr)
        self.rest()
        row["ops_per_cpu_s"] = row["ops"] / (self.cpu() - before)
        return row

    def fill(self, keys: int, *options: str | int) -> Row:
        first, self.keys = self.keys, max(keys, self.keys + 1)
        return self.load("--verb", "fill", "--first", first, *options)


class Gossamer(System):
    program, budgets = f"{BUILD}/gossamerd", MEMORY

    def __init__(self, name: str, work: str, taken: list[str]) -> None:
        super().__init__(name, work, taken)
        if not self.state.exists():
            subprocess.run([self.program, "keygen", f"{work}/key"], check=True, capture_output=True)

    def command(self, number: int) -> list[str]:
        mesh = self.free[SERVERS + 1:]
        return [self.program, "--data", f"{self.work}/{number}", "--name", f"peer-{number + 1}",
                "--http", f"127.0.0.1:{self.free[number]}", "--mesh", f"127.0.0.1:{mesh[number]}",
                "--set", f"node.host=host-{number + 1}", "--set", "rebalance.rate_max=1GiB/s",
                "--set", f"mesh.secret_file={self.work}/key",
                *(["--set", f"storage.memory={self.budgets[0]}"] if self.budgets else []),
                *(["--join", f"127.0.0.1:{mesh[0]}"] if number else [])]

    def is_ready(self) -> bool:
        views = [json.loads(ask(port, "/v1/cluster")) for port in self.free[:len(self.processes)]]
        return all(view["members"]["active"] == len(views) and not view["partitions"]["moving"]
                   for view in views)

    def open(self) -> None:
        super().open()
        if self.name.endswith("strong"):
            ask(self.ports[0], "/v1/namespaces/bench", {"conflict": "strong"})
            until("the namespace", lambda: all(
                json.loads(ask(port, "/v1/namespaces/bench")).get("conflict") == "strong"
                for port in self.ports))

    def metric(self, number: int, name: str) -> int:
        lines = ask(self.free[number], "/metrics").decode().splitlines()
        return sum(int(line.split()[1]) for line in lines if line.startswith(f"{name} "))

    def use_next_budget(self) -> None:
        self.budgets = self.budgets[1:]
        for number, process in enumerate(self.processes):
            process.terminate()
            process.wait()
            self.processes[number] = self.start(number)
        until("the restart", self.is_ready)
        self.rest()

    def resources(self) -> str:
        if not self.budgets:
            return super().resources()
        return (f"{super().resources()} with a budget of {self.budgets[0]}; the store now uses "
                f"{self.metric(0, 'gossamer_store_memory_bytes') >> 20:,} MiB")

    def restart(self) -> str:
        self.load("--verb", "put", "--seconds", SECONDS)  # so that there is a log to replay
        self.processes[0].kill()
        self.processes[0].wait()
        begun = time.monotonic()
        self.processes[0] = self.start(0)
        until("a read", lambda: len(ask(self.ports[0], "/v1/kv/bench/key/0000000000")) == VALUE)
        took = time.monotonic() - begun
        self.rest()
        return f"serves {took:.2f} s after SIGKILL"

    def join(self) -> str:
        disk, cpu, begun = self.disk(), self.cpu(), time.monotonic()
        self.processes.append(self.start(SERVERS))
        until("the join", self.is_ready, 3600)
        moved, took = self.metric(SERVERS, "gossamer_store_bytes"), time.monotonic() - begun
        joined = self.cpu()
        copies = self.keys * min(SERVERS + 1, 3)
        until("former replicas to drop their rows", lambda: copies * 1.01 > sum(
            self.metric(i, "gossamer_keys") for i in range(SERVERS + 1)), 3600)
        last = 0.0
        while abs(self.disk() - last) > disk / 100:  # RocksDB is compacted at intervals
            last = self.disk()
            time.sleep(max(15, took))
            self.rest()
        return (f"one more peer fetches {moved / MB:,.0f} MB in {took:.0f} s, at "
                f"{moved / MB / (joined - cpu):.1f} MB per CPU second; the others used "
                f"{disk / GB:.2f} GB each, and {self.disk() / GB:.2f} GB after "
                f"{self.cpu() - joined:.0f} more CPU seconds")


class OldGossamer(Gossamer):
    size_max, program, budgets = 1.0, OLD, []


class Etcd(System):
    size_max, options = 1.0, ("--etcd",)

    def loaded_size(self, size: float) -> float:
        return min(size, ETCD_SIZE)

    def command(self, number: int) -> list[str]:
        urls = [f"http://127.0.0.1:{port}" for port in self.free[SERVERS:2 * SERVERS]]
        client = f"http://127.0.0.1:{self.ports[number]}"
        return ["etcd", "--name", f"m{number}", "--data-dir", f"{self.work}/{number}",
                "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", urls[number], "--initial-advertise-peer-urls", urls[number],
                "--initial-cluster", ",".join(f"m{i}={url}" for i, url in enumerate(urls)),
                "--quota-backend-bytes", str(8 << 30)]

    def is_ready(self) -> bool:
        return all(b"true" in ask(port, "/health") for port in self.ports)


class Redis(System):
    size_max = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGESIZE") / 2 / SERVERS / GB
    options = ("--query", "redis", *(["--wait"] if SERVERS > 1 else []))

    def __init__(self, name: str, work: str, taken: list[str]) -> None:
        super().__init__(name, work, taken)
        self.ports = self.ports[:1]

    def command(self, number: int) -> list[str]:
        return ["redis-server", "--port", self.free[number], "--bind", "127.0.0.1", "--save", "",
                "--appendonly", "yes", "--appendfsync", "always", "--dir", f"{self.work}/{number}",
                *(["--replicaof", "127.0.0.1", self.ports[0]] if number else [])]

    def is_ready(self) -> bool:
        with socket.create_connection(("127.0.0.1", int(self.ports[0])), 5) as link:
            link.sendall(b"INFO replication\r\n")
            return link.recv(65536).count(b"state=online") == SERVERS - 1


def report(system: System, size: float, load: str, rows: list[Row], paced: Row | None) -> None:
    failed = sum(row["failed"] for row in [*rows, *([paced] if paced else [])])
    print(f"| {system.name} | {system.loaded_size(size):g} | {load} | "
          f"{statistics.median(row['ops_per_cpu_s'] for row in rows):,.0f} | "
          f"{statistics.median(row['ops_s'] for row in rows):,.0f} | "
          + (f"{paced['p99_us'] / 1000:.1f}" if paced else "") + f" | {failed} |", flush=True)


def run_mixes(systems: list[System], size: float, label: str = "") -> None:
    for mix, keys in itertools.product(MIXES, KEYS):
        options = ["--verb", "mix", "--puts", str(UPDATES[mix]), *["--zipf"] * (keys == "zipf")]
        rounds: dict[System, list[Row]] = {system: [] for system in systems}
        for system in systems * ROUNDS:
            rounds[system].append(system.load(*options, "--seconds", SECONDS))
        for system, rows in rounds.items():
            rate = int(0.7 * statistics.median(row["ops_s"] for row in rows))
            paced = (system.load(*options, "--seconds", LATENCY_SECONDS, "--rate", rate)
                     if "latency" in PARTS else None)
            report(system, size, f"{mix}, {keys}{label}", rows, paced)


def run_loading(systems: list[System], size: float) -> None:
    keys = {system: int(system.loaded_size(size) * GB / VALUE) for system in systems}
    before = {system: (system.keys, system.written()) for system in systems}
    rounds = {system: [system.fill(keys[system] * 3 // 4, "--connections", FILL_CONNECTIONS)]
              for system in systems}
    steps = {system: max(keys[system] - system.keys, keys[system] // 10) // ROUNDS
             for system in systems}
    for system in systems * ROUNDS:
        rounds[system].append(system.fill(system.keys + steps[system]))
    for system, rows in rounds.items():
        had, written = before[system]
        # A median would leave out the rounds with the large compactions.
        total = {name: statistics.harmonic_mean(row[name] for row in rows[1:])
                 for name in ("ops_per_cpu_s", "ops_s")}
        total["failed"] = sum(row["failed"] for row in rows)
        loaded = (system.keys - had) * (VALUE + KEY_SIZE)
        system.note(size, f"{(system.written() - written) / loaded:.2f} bytes written per byte "
                          f"loaded, {system.disk() / GB:.2f} GB on disk")
        rate = int(0.7 * total["ops_s"])
        paced = (system.fill(system.keys + rate * LATENCY_SECONDS, "--rate", rate)
                 if "latency" in PARTS else None)
        report(system, size, "PUT", [total], paced)
        sample = system.load("--verb", "get", "--count", READ_BACK)
        system.note(size, f"{sample['failed']} of {sample['ops']:,} random keys did not read back")


def measure(systems: list[System], size: float) -> None:
    run_loading(systems, size)
    run_mixes(systems, size)
    for system in systems:
        system.note(size, system.resources())
        if not isinstance(system, Gossamer):
            continue
        if "restart" in PARTS:
            system.note(size, system.restart())
        while size == SIZES[-1] and len(system.budgets) > 1:
            system.use_next_budget()
            run_mixes([system], size, f", {system.budgets[0]}")
            system.note(size, system.resources())
        if "join" in PARTS and size == SIZES[-1]:
            system.note(size, system.join())


def main() -> None:
    kinds: dict[str, type[System]] = {"eventual": Gossamer, "strong": Gossamer, "etcd": Etcd,
                                      "redis": Redis}
    if OLD:
        kinds |= {"old-eventual": OldGossamer, "old-strong": OldGossamer}
    for name in SYSTEMS:
        if name not in kinds:
            sys.exit(f"ycsb: unknown system {name}; choose from {', '.join(kinds)}")
    directory = os.environ.get("BENCH_DIR", "run")
    os.makedirs(directory, exist_ok=True)
    needed = 1.5 * SERVERS * GB * sum(min(SIZES[-1], kinds[name].size_max) for name in SYSTEMS)
    if shutil.disk_usage(directory).free < needed:
        sys.exit(f"ycsb: {directory} needs {needed / GB:.0f} GB of free space")
    print("| system | GB | load | per CPU second | per second | p99 at 70 %, ms | failed |\n"
          "|---|--:|---|--:|--:|--:|--:|", flush=True)
    systems: list[System] = []
    with ExitStack() as stack:
        stack.callback(lambda: print("", *(note for system in systems for note in system.notes),
                                     sep="\n"))
        for name in SYSTEMS:
            work = (f"{directory}/size.{name}" if KEEP
                    else tempfile.mkdtemp(prefix="size.", dir=directory))
            os.makedirs(work, exist_ok=True)
            taken = [port for system in systems for port in system.free]
            systems.append(stack.enter_context(closing(kinds[name](name, work, taken))))
            systems[-1].open()
            systems[-1].rest()
        for size in SIZES:
            measure([system for system in systems if size <= system.size_max], size)


if __name__ == "__main__":
    main()
