#!/usr/bin/env python3
"""Job queues and commands on many keys: three peers, compared with a replicated redis-server.

    tests/bench/queues.py [BUILD]     a directory with gossamerd and gossamer

    PARTS="bullmq scan"   any of: bullmq sidekiq celery rq cache scan commands collections peers
                          size syncs failover costs waitaof families
    HISTORY=1d            of the Redis databases, as an application has it; or off
    ROUNDS=2 SECONDS=1.5  rounds of each row, and the length of each measurement
    QUICK=1               one round of one second, of the first eight parts, only at a follower,
                          and without the final checkpoint of each row
    TLS=1                 clients use TLS with both systems
    PLACEMENT=together    of the Redis databases; or spread
    BASE=DIRECTORY        other binaries to compare with; BASE_PLACEMENT=spread
    KEYS=100000           size of the database for `scan`
    LARGE=2000000         size of the large database for `size`
    FAILOVER_MB=1000      size of the database for `failover`
    SIZES="100 10000 300000"  elements of the keys for `families`
    COMMANDS=             a regular expression that selects commands of `families`
    VALKEY=valkey-server  for `waitaof`, which runs by default only if this is installed
    BENCH_DIR=/tmp        where the servers store their data

docs/explanation/benchmarks.md#job-queues describes the method. The exit status is 1 if a client
failed. A missed target only shows in the table.
"""
import itertools
import os
import shutil
import signal
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import queue_clients
import queue_costs
import queue_families
from queue_clients import ClientError, Rate
from queue_servers import HISTORY, Peers, Target, replicated_redis

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
QUICK = bool(os.environ.get("QUICK"))
ROUNDS = int(os.environ.get("ROUNDS", 1 if QUICK else 2))
SECONDS = float(os.environ.get("SECONDS", 1 if QUICK else 1.5))
PLACEMENT = os.environ.get("PLACEMENT", "together")
BASE, BASE_PLACEMENT = os.environ.get("BASE"), os.environ.get("BASE_PLACEMENT", "spread")
KEYS, LARGE = int(os.environ.get("KEYS", 100_000)), int(os.environ.get("LARGE", 2_000_000))
LIBRARIES = Path(os.environ.get("REDIS_ROOM", f"{BUILD}/interop/redis")).resolve()
SLOW_SYNC = Path(os.environ.get("SLOW_SYNC", f"{BUILD}/bench/slow_sync.so")).resolve()
SYNC_MS = 5  # the delay of queues/slow_sync.c
SMALL = 10_000
# It differs throughout each time, because the log records only the changed parts of a string.
LARGE_VALUE = "".join("@" + os.urandom(19).hex() for _ in range(1000))
QUEUE_DB, CACHE_DB, SCAN_DB, COMMAND_DB = 1, 2, 3, 4
TRIAL_COUNT = 4000  # requests that show how many fit into SECONDS
FAILOVERS, FAILOVER_MB = 3, int(os.environ.get("FAILOVER_MB", 1000))
VALKEY = os.environ.get("VALKEY", "valkey-server")

Client = partial(queue_clients.Client, LIBRARIES)
Side = Callable[[int], Target]  # where the clients of a database connect
Results = dict[str, dict[str, list[Rate]]]  # by title and side, with one Rate for each round
queue_names = (f"queue{number}" for number in itertools.count())
failures: list[str] = []


@dataclass
class Jobs:
    """Adds jobs to a new queue for a fixed time, and then works on them."""

    library: str
    concurrency: int
    adding: str  # the titles of the rows; this one is empty if adding is not reported
    working: str
    database: int = QUEUE_DB

    def titles(self) -> list[str]:
        return [title for title in (self.adding, self.working) if title]

    def measure(self, target: Target) -> Iterator[tuple[str, Rate]]:
        queue = next(queue_names)
        with Client(f"{self.library}-add", queue, self.concurrency, target) as producer:
            yield self.adding, producer.rate(SECONDS)
            backlog = producer.done()
        target.await_idle()
        with Client(f"{self.library}-work", queue, self.concurrency, target) as worker:
            yield self.working, worker.rate(SECONDS, backlog)


@dataclass
class Command:
    """Repeats a command on a database of a known size, with one connection for each URL."""

    name: str
    title: str
    database: int = CACHE_DB
    connections: int = 0  # instead of one for each URL

    def titles(self) -> list[str]:
        return [self.title]

    def measure(self, target: Target) -> Iterator[tuple[str, Rate]]:
        size = sizes.get((target.processes[0].pid, self.database), SMALL)
        with Client(self.name, size, self.connections or len(target.urls), target) as client:
            yield self.title, client.rate(SECONDS)


@dataclass
class Benchmark:
    """Repeats a command from 50 connections. `fill` first gives its key `size` elements."""

    title: str
    command: str  # @ stands for a random number below `size`
    size: int = SMALL
    pipeline: int = 1
    fill: str = ""
    database: int = COMMAND_DB

    def titles(self) -> list[str]:
        return [self.title]

    def run(self, target: Target, count: int, command: str, pipeline: int) -> Rate:
        words = command.replace("@", "__rand_int__").split()
        return queue_clients.redis_benchmark(target, count,
                                             ["-r", str(self.size), "-P", str(pipeline), *words])

    def measure(self, target: Target) -> Iterator[tuple[str, Rate]]:
        if self.fill and (target.processes[0].pid, self.fill) not in filled:
            self.run(target, 3 * self.size, self.fill, 100)  # 95 % of the elements
            filled.add((target.processes[0].pid, self.fill))
            target.await_idle()
        trial = self.run(target, TRIAL_COUNT, self.command, self.pipeline)
        count = max(TRIAL_COUNT, int(trial.per_second * SECONDS))
        rate = self.run(target, count, self.command, self.pipeline)
        yield self.title, rate.with_checkpoint(target, count)


def on_collections() -> Iterator[Benchmark]:
    for size, command, pipeline in itertools.product(
            (50_000, 1_000_000), ("ZADD", "ZINCRBY", "HSET"), (1, 16)):
        fill = f"HSET h{size} f:@ @" if command == "HSET" else f"ZADD z{size} @ m:@"
        title = f"`{command}` in {size:,} elements{', pipelined' if pipeline > 1 else ''}"
        yield Benchmark(title, f"ZINCRBY z{size} 7 m:@" if command == "ZINCRBY" else fill, size,
                        pipeline, fill)


Workload = Jobs | Command | Benchmark
filled: set[tuple[int, str]] = set()  # the collections, by first server and command
sizes: dict[tuple[int, int], int] = {}  # of the loaded databases, by first server and database
BULLMQ = Jobs("bullmq", 50, "BullMQ, adding 50 at a time", "BullMQ, working 50 at a time")
SET = Command("set", "Pipelined `SET` (keys)")
MGET, MSET = Command("mget", "`MGET` of 100 keys"), Command("mset", "`MSET` of 100 keys")
DBSIZE, GET = Command("dbsize", "`DBSIZE`", SCAN_DB), Command("get", "`GET`", SCAN_DB)
# The workloads of each part, with the lowest wanted ratio to Redis.
RATES: dict[str, list[tuple[Workload, float | None]]] = {
    "bullmq": [(BULLMQ, 0.9), (Jobs("bullmq", 1, "BullMQ, adding one at a time",
                                    "BullMQ, working one at a time"), 0.8)],
    "sidekiq": [(Jobs("sidekiq", 50, "Sidekiq, adding 50 at a time",
                      "Sidekiq, working 50 at a time"), 0.9)],
    "celery": [(Jobs("celery", 8, "", "Celery worker, 8 processes"), 0.9)],
    "rq": [(Jobs("rq", 1, "", "RQ worker"), 0.9)],
    "cache": [(SET, 1.0), (MGET, 0.5), (MSET, 1.0)],
    "scan": [(Command("keys", f"`KEYS` of {KEYS:,} (keys)", SCAN_DB), 0.3),
             (Command("scan", f"`SCAN` of {KEYS:,} (keys)", SCAN_DB), 0.3),
             (DBSIZE, None), (GET, None)],
    "commands": [(Benchmark("`GET`, 50 clients", "GET key:@", fill="SET key:@ @"), 0.8),
                 (Benchmark("`INCR`, 50 clients", "INCR counter:@"), 0.8),
                 (Benchmark("`XADD`, 50 clients", "XADD events * user @ action login"), 0.8),
                 (Benchmark("`SET` of 50 KB, 50 clients", f"SET page:@ {LARGE_VALUE}", 1000), 0.8)],
    "collections": [(benchmark, 0.8) for benchmark in on_collections()],
}


def load(side: Side, database: int, size: int) -> None:
    """Fills a database, unless that has been done through another peer."""
    target = side(database)
    if (target.processes[0].pid, database) in sizes:
        return
    start = time.monotonic()
    with Client("load", size, 8, target) as client:
        client.run(0, float("inf"), size)
    sizes[target.processes[0].pid, database] = size
    target.await_idle()
    print(f"loaded {size:,} keys in {time.monotonic() - start:.0f} s", file=sys.stderr)


def compare(workload: Workload, sides: dict[str, Side]) -> Results:
    """Measures each side once in each round. Every second round reverses their order."""
    results: Results = defaultdict(lambda: defaultdict(list))
    for number in range(ROUNDS):
        for name in reversed(sides) if number % 2 else sides:
            target = sides[name](workload.database)
            try:
                for title, rate in workload.measure(target):
                    results[title][name].append(rate)
            except ClientError as error:
                fail(f"{name}: {error}")
            target.await_idle()
    return results


def fail(message: str) -> None:
    failures.append(message)
    print(f"FAILED: {message}", file=sys.stderr)


def median(rates: list[Rate], field: str) -> str:
    if len(rates) < ROUNDS:
        return "failed"
    if getattr(rates[0], field) is None:
        return ""
    value = statistics.median(getattr(rate, field) for rate in rates)
    return f"{value:,.{0 if value >= 100 else 1}f}"


def ratio(ours: list[Rate], theirs: list[Rate], wanted: float | None = None) -> str:
    """The median of the rounds' ratios, which is marked if it is below the target."""
    if min(len(ours), len(theirs)) < ROUNDS:
        return "failed"
    value = statistics.median(a.per_second / b.per_second
                              for a, b in zip(ours, theirs, strict=True))
    return f"{value:.{2 if value >= 0.1 else 3}f}{' (missed)' if value < (wanted or 0) else ''}"


def print_row(*cells: object) -> None:
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def print_header(note: str, *titles: str) -> None:
    print(f"\n{note}\n")
    print_row(*titles)
    print("|---|" + "--:|" * (len(titles) - 1))


def pair_titles(ours: str, theirs: str) -> list[str]:
    return ["Per second", ours, theirs, "Ratio", "Target", f"{ours}, CPU µs", f"{theirs}, CPU µs"]


def pair_cells(ours: list[Rate], theirs: list[Rate], wanted: float | None) -> list[object]:
    return [median(ours, "per_second"), median(theirs, "per_second"), ratio(ours, theirs, wanted),
            wanted or "", median(ours, "cpu_us"), median(theirs, "cpu_us")]


def against_redis(parts: list[str]) -> None:
    with ExitStack() as stack:
        ours = stack.enter_context(Peers(BUILD, 3, PLACEMENT))
        sides = {"ours": ours.at_follower, "redis": stack.enter_context(replicated_redis())}
        titles = [*pair_titles("Gossamer", "Redis"), "Gossamer, p99 ms", "Redis, p99 ms"]
        if PLACEMENT == "together" and not QUICK:
            sides["sequencer"] = ours.at_sequencer
            titles += ["Ratio at the sequencer"]
        if BASE:
            sides["base"] = stack.enter_context(Peers(BASE, 3, BASE_PLACEMENT)).at_follower
            titles += ["Base", "Ratio to base"]
        for part, database, size in (("cache", CACHE_DB, SMALL), ("scan", SCAN_DB, KEYS)):
            for side in sides.values() if part in parts else ():
                load(side, database, size)
        print_header(f"Three peers with placement={PLACEMENT} and history={HISTORY}. Clients "
                     "connect to one peer"
                     + (", which is not the sequencer." if PLACEMENT == "together" else ".")
                     + (f" The base is {BASE}, with placement={BASE_PLACEMENT}." if BASE else ""),
                     *titles)
        results: Results = {}
        for workload, wanted in (row for part in parts for row in RATES[part]):
            found = compare(workload, sides)
            for title in workload.titles():
                rates = results[title] = found[title]
                cells = pair_cells(rates["ours"], rates["redis"], wanted)
                cells += [median(rates[side], "p99_ms") for side in ("ours", "redis")]
                if "sequencer" in sides:
                    cells += [ratio(rates["sequencer"], rates["redis"])]
                if BASE:
                    cells += [median(rates["base"], "per_second"),
                              ratio(rates["ours"], rates["base"])]
                print_row(title, *cells)
        if "scan" in parts:
            trips = ratio(results[GET.title]["ours"], results[DBSIZE.title]["ours"])
            print(f"\n`DBSIZE` takes {trips} times as long as a `GET`. The target is about 1.")


def print_pairs(note: str, workloads: list[Workload], sides: dict[str, Side],
                wanted: float) -> None:
    print_header(note, *pair_titles(*sides))
    for workload in workloads:
        results = compare(workload, sides)
        for title in workload.titles():
            ours, theirs = (results[title][name] for name in sides)
            print_row(title, *pair_cells(ours, theirs, wanted))


def more_peers() -> None:
    def at_all(peers: Peers) -> Side:
        return lambda database: peers.target(database, [*peers] * (15 // len(peers)))

    with Peers(BUILD, 5, PLACEMENT) as five, Peers(BUILD, 3, PLACEMENT) as three:
        sides = {"Five peers": at_all(five), "Three peers": at_all(three)}
        for side in sides.values():
            load(side, CACHE_DB, SMALL)
        print_pairs("Fifteen clients are divided evenly among all peers.", [BULLMQ, MSET], sides,
                    0.7)


def waitaof() -> None:
    with Peers(BUILD, 3, PLACEMENT) as peers, replicated_redis(VALKEY) as valkey:
        print_pairs("Both systems reply when two disks have the write.",
                    [Command("waitaof", "`HSET` and `WAITAOF 1 1`, 50 clients", connections=50)],
                    {"Gossamer": peers.at_follower, "Valkey": valkey}, 2.0)


def more_keys() -> None:
    with Peers(BUILD, 3, PLACEMENT) as large, Peers(BUILD, 3, PLACEMENT) as small:
        load(large.at_follower, CACHE_DB, LARGE)
        load(small.at_follower, CACHE_DB, SMALL)
        jobs = Jobs("bullmq", 50, BULLMQ.adding, BULLMQ.working, CACHE_DB)
        print_pairs("Commands choose keys uniformly, and the jobs are in the same database.",
                    [SET, MGET, MSET, jobs],
                    {f"{LARGE:,} keys": large.at_follower, f"{SMALL:,} keys": small.at_follower},
                    0.6)


def latency_ms(client: queue_clients.Client) -> float:
    """The median latency of the requests that a client starts from now on."""
    start = time.monotonic()
    client.run(client.done(), SECONDS / 2, float("inf"))
    client.exceed(client.done() + 3)
    return 1000 * statistics.median(request.end - request.start for request in client.requests()
                                    if request.start > start)


def syncs() -> None:
    if not SLOW_SYNC.exists():
        sys.exit(f"{SLOW_SYNC} is missing; `make bench-queues` builds it")
    with ExitStack() as stack:
        switch = Path(stack.enter_context(tempfile.TemporaryDirectory()), "slow")
        peers = stack.enter_context(
            Peers(BUILD, 3, PLACEMENT, (f"LD_PRELOAD={SLOW_SYNC}", f"SLOW_WHEN={switch}")))
        print_header(f"Median latency at a follower, with and without {SYNC_MS} ms added to each "
                     "sync.", "Request", "Normal, ms", "Delayed, ms", "Syncs in sequence", "Target")

        def measure(state: str, pause_ms: int, wanted: int) -> None:
            for kind, title in (("script", "Script with 2 keys"), ("exec", "`EXEC` of 10 writes"),
                                ("pipeline", "Pipeline of 10 writes")):
                with Client(kind, pause_ms, 1, peers.at_follower(QUEUE_DB)) as client:
                    client.exceed(0)
                    normal = latency_ms(client)
                    switch.touch()
                    delayed = latency_ms(client)
                    switch.unlink()
                print_row(f"{title}, {state}", f"{normal:.1f}", f"{delayed:.1f}",
                          f"{(delayed - normal) / SYNC_MS:.1f}", wanted)

        measure("idle", 50, 1)
        measure("back to back", 0, 1)
        with Client("script", 0, 15, peers.target(QUEUE_DB, peers)) as others:
            others.exceed(0)
            measure("under load", 7, 2)
            others.advance()


def pause(peers: Peers, how: signal.Signals) -> tuple[float, int]:
    """Signals the sequencer. Returns the longest gap between writes in ms, and the failed ones."""
    victim = peers.owners(QUEUE_DB)[0]
    target = peers.at_follower(QUEUE_DB)
    with (Client("bullmq-add", "busy", 20, target) as producer,
          Client("bullmq-work", "busy", 20, target), Client("increment", 0, 1, target) as client):
        producer.run(producer.exceed(0), 2, float("inf"))
        client.run(client.exceed(0), 1, float("inf"))
        start = time.monotonic()
        victim["process"].send_signal(how)
        client.run(client.exceed(client.done() + 1), SECONDS, float("inf"))
        requests = [request for request in client.requests() if request.end > start]
    if how == signal.SIGSTOP:
        victim["process"].send_signal(signal.SIGCONT)
    else:
        victim["process"].wait()
        peers.launch(victim)
    peers.settle()
    ends = [start, *(request.end for request in requests if request.is_done)]
    return (1000 * max(b - a for a, b in itertools.pairwise(ends)),
            sum(not request.is_done for request in requests))


def failover() -> None:
    with Peers(BUILD, 3, PLACEMENT) as peers:
        queue_clients.redis_benchmark(
            peers.at_follower(QUEUE_DB), FAILOVER_MB * 100,
            ["-r", str(2**30), "SET", "page:__rand_int__", os.urandom(5000).hex()])
        print_header("The longest time without a successful `INCR` at a follower, in a database of "
                     f"{FAILOVER_MB:,} MB with a busy BullMQ queue.",
                     "The first owner is", "Each trial, ms", "Target, ms", "Failed writes")
        for title, how, wanted in (("killed", signal.SIGKILL, 100), ("frozen", signal.SIGSTOP, "")):
            trials = [pause(peers, how) for _ in range(FAILOVERS)]
            print_row(title, ", ".join(f"{ms:.0f}" for ms, _ in trials), wanted,
                      sum(failed for _, failed in trials))


def costs() -> None:
    def rows(peers: Peers) -> Iterator[queue_costs.Row]:
        yield queue_costs.job_bytes(peers, LIBRARIES, SECONDS)
        yield queue_costs.history_bytes(peers)
        yield from queue_costs.whole_database(peers)

    with Peers(BUILD, 3, PLACEMENT) as peers:
        print_header("Costs of all three peers, including their deferred work.",
                     "Measurement", "Result", "At most")
        for title, result, wanted in rows(peers):
            print_row(title, f"{result:,.0f}{' (missed)' if result > wanted else ''}", wanted)


def families() -> None:
    with Peers(BUILD, 3, PLACEMENT) as peers, replicated_redis() as redis:
        targets = [side(COMMAND_DB) for side in (peers.at_follower, redis)]
        for size in queue_families.SIZES:
            for target in targets:
                queue_families.fill(target, size)
            print_header(f"Keys of {size:,} elements, and four connections with pipelines.",
                         "Per second", "Gossamer", "Redis", "Ratio")
            for command in queue_families.commands():
                try:
                    ours, theirs = (queue_families.rate(each, command, size) for each in targets)
                    print_row(f"`{command}`", f"{ours:,.1f}", f"{theirs:,.1f}",
                              f"{ours / theirs:.4f}")
                except ClientError as error:
                    fail(str(error))


def main() -> int:
    others = {"peers": more_peers, "size": more_keys, "syncs": syncs, "failover": failover,
              "costs": costs, "waitaof": waitaof, "families": families}
    slow = [part for part in others if part != "waitaof" or shutil.which(VALKEY)]
    parts = os.environ.get("PARTS", "").split() or [*RATES, *(() if QUICK else slow)]
    if unknown := set(parts) - {*RATES, *others}:
        sys.exit(f"unknown PARTS: {' '.join(sorted(unknown))}\n\n{__doc__}")
    if min(KEYS, LARGE) < 1000 or ROUNDS < 1 or SECONDS <= 0:
        sys.exit("KEYS and LARGE must be at least 1000, and ROUNDS and SECONDS must be positive")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # stops the servers too
    rates = [part for part in parts if part in RATES]
    steps = [partial(against_redis, rates)] if rates else []
    for step in [*steps, *(others[part] for part in parts if part in others)]:
        sizes.clear()
        try:
            step()
        except ClientError as error:
            fail(str(error))
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
