#!/usr/bin/env python3
"""Runs the same SQL queries on three peers and on PostgreSQL, and compares cost and answers.

    tests/bench/sql.py [BUILD]       a build directory with gossamerd and bench/load

    PARTS="warm cold same different clients million index small"
        warm, cold     six aggregates by city over 100,000 documents of 150 bytes
        same           500 of these queries at once, during 100 writes per second
        different      the same with 500 different constants in a WHERE clause; one round
        clients        throughput of single-key clients, with and without queries in a loop
        million        the cost and memory of the query over ten times as many documents
        index          a look-up of 10 documents among the million
        small          1,000 documents beside 1 GB of other data, and whatever earlier parts loaded
    SCALE=1                          multiplies the data and the 500 queries; the targets are for 1
    ROUNDS=3 SECONDS=3               SECONDS is the length of one round of `clients`
    BENCH_DIR=/tmp                   where the peers keep their data, about 5 GB

Except during loading, servers run on core 0 and clients on core 1. Figures are medians. CPU time is
that of all processes and threads of a system. A cold query is the first one after all peers have
restarted and become idle; the page cache of the kernel stays warm. PostgreSQL is always measured
warm, in turns with Gossamer, with its tables in shared buffers, and without JIT and parallel
workers, which only add CPU time on one core.

Every answer of Gossamer is compared with PostgreSQL's. The concurrent writes go to the queried
documents but change a field that the query does not use, so the correct answer stays known. The
exit status is 1 if a query failed or an answer differed; a missed target only shows in the table.
"""
import functools
import hashlib
import http.client
import io
import itertools
import json
import math
import os
import queue
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

import cluster
import psycopg2

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
ALL_PARTS = ["warm", "cold", "same", "different", "clients", "million", "index", "small"]
PARTS = os.environ.get("PARTS", "").split() or ALL_PARTS
SCALE = float(os.environ.get("SCALE", "1"))
ROUNDS, SECONDS = int(os.environ.get("ROUNDS", "3")), int(os.environ.get("SECONDS", "3"))
DOCUMENTS = max(int(100_000 * SCALE), 100)
SIZES = {"users": DOCUMENTS, "million": 10 * DOCUMENTS, "small": 1000}  # by namespace
AT_ONCE = max(int(500 * SCALE), 10)
DOCUMENT_BYTES, CITIES, WRITES_PER_SECOND, POOL = 150, 50, 100, 8
OTHER_BYTES, OTHER_VALUE, CLIENT_KEYS = int(10**9 * SCALE), 16000, 10000
SQL_MEMORY_MIB = 512  # the default of sql.memory
POSTGRESQL = "/usr/lib/postgresql/15/bin"
Rows = list[list[Any]]


class Cost(NamedTuple):
    """Milliseconds that a query took: server CPU time and elapsed time."""

    cpu: float
    elapsed: float


def median(costs: list[Cost]) -> Cost:
    return Cost(statistics.median(cost.cpu for cost in costs),
                statistics.median(cost.elapsed for cost in costs))


def until(what: str, is_done: Callable[[], bool], seconds: float = 600) -> None:
    end = time.monotonic() + seconds
    while not is_done():
        if time.monotonic() > end:
            sys.exit(f"sql: timed out waiting for {what}")
        time.sleep(0.1)


def cpu_ms(pid: int) -> float:
    """CPU time of all threads of a process, from the clock that clock_getcpuclockid(3) names."""
    return 1000 * time.clock_gettime(~pid << 3 | 2)


def document(table: str, number: int, version: int = 0) -> tuple[str, dict[str, Any], str]:
    """The key, fields and JSON text of a document. Only `note` depends on the version."""
    noise = int.from_bytes(hashlib.blake2b(b"%d" % number, digest_size=8).digest(), "big")
    fields = {"id": number, "city": f"city-{noise % CITIES:02}", "age": 18 + (noise >> 16) % 70,
              "score": (noise >> 32) % 100_000 / 100, "team": number % (SIZES[table] // 10)}
    start = json.dumps(fields, separators=(",", ":"))[:-1] + ',"note":"'
    note = hashlib.blake2b(b"%d %d" % (number, version)).hexdigest()
    fields["note"] = note[:DOCUMENT_BYTES - len(start) - 2]
    return f"u{number:07}", fields, f'{start}{fields["note"]}"}}'


def aggregates(table: str, lowest_score: int | None = None, is_jsonb: bool = False) -> str:
    city, age, score = (("doc->>'city'", "(doc->>'age')::int", "(doc->>'score')::float8")
                        if is_jsonb else ("city", "age", "score"))
    where = "" if lowest_score is None else f" WHERE {score} >= {lowest_score}"
    return (f"SELECT {city}, count(*), avg({age}), sum({score}), min({age}), max({age}), "
            f"variance({score}) FROM {table}{'_jsonb' * is_jsonb}{where} GROUP BY 1 ORDER BY 1")


def is_same(rows: Rows, expected: Rows) -> bool:
    """Text, integers and NULL must be equal. Other numbers may differ by rounding."""
    def is_same_cell(cell: Any, other: Any) -> bool:
        if other is None or isinstance(other, str | int):
            return bool(cell == other)
        return isinstance(cell, int | float) and math.isclose(cell, other, rel_tol=1e-9)
    return [len(row) for row in rows] == [len(row) for row in expected] and all(
        map(is_same_cell, itertools.chain(*rows), itertools.chain(*expected), strict=True))


@contextmanager
def repeating(actions: list[Callable[[], object]], period: float = 0) -> Iterator[list[int]]:
    """Calls each action once per period, in its own thread. Yields the counts of finished calls."""
    is_over, counts = threading.Event(), [0] * len(actions)

    def repeat(index: int) -> None:
        begun = time.monotonic() + period * index / len(actions)
        while not is_over.wait(begun + counts[index] * period - time.monotonic()):
            actions[index]()
            counts[index] += 1

    with ThreadPoolExecutor(len(actions)) as threads:
        futures = [threads.submit(repeat, index) for index in range(len(actions))]
        try:
            yield counts
        finally:
            is_over.set()
        for future in futures:
            future.result()


class Postgres:
    """A server in a temporary directory, and a pool of connections to it."""

    def __init__(self, stack: ExitStack) -> None:
        work = stack.enter_context(tempfile.TemporaryDirectory(prefix="sql."))
        user = "postgres" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root
        if user:
            shutil.chown(work, user)
        subprocess.run([f"{POSTGRESQL}/initdb", "-D", "data", "-A", "trust", "-U", "bench", "-N",
                        "--locale=C"], check=True, user=user, cwd=work, stdout=subprocess.DEVNULL)
        self.port = cluster.free_ports(BUILD, 1)[0]
        settings = ["listen_addresses=127.0.0.1", "shared_buffers=1GB", "work_mem=64MB", "jit=off",
                    "max_parallel_workers_per_gather=0", "log_min_messages=panic"]
        self.process = stack.enter_context(subprocess.Popen(
            cluster.pinned(0, [f"{POSTGRESQL}/postgres", "-D", "data", "-p", self.port, "-k", work,
                               *(f"--{setting}" for setting in settings)]), user=user, cwd=work))
        stack.callback(self.process.send_signal, signal.SIGINT)
        until("PostgreSQL", lambda: subprocess.run(
            [f"{POSTGRESQL}/pg_isready", "-qh", work, "-p", self.port]).returncode == 0, 60)
        self.pool: queue.LifoQueue[Any] = queue.LifoQueue()
        for _ in range(2 * POOL):  # half of them for the concurrent writes
            self.pool.put(stack.enter_context(closing(self.connect())))

    def connect(self) -> Any:
        link = psycopg2.connect(host="127.0.0.1", port=self.port, user="bench", dbname="postgres")
        link.autocommit = True
        return link

    @contextmanager
    def cursor(self) -> Iterator[Any]:
        link = self.pool.get()
        try:
            yield link.cursor()
        finally:
            self.pool.put(link)

    def query(self, sql: str) -> Rows:
        with self.cursor() as cursor:
            cursor.execute(sql)
            return [list(row) for row in cursor] if cursor.description else []

    def copy(self, table: str, columns: str, lines: list[str]) -> None:
        self.query(f"CREATE TABLE {table} (key text PRIMARY KEY, {columns})")
        with self.cursor() as cursor:
            cursor.copy_from(io.StringIO("\n".join(lines)), table)
        self.query(f"VACUUM (FREEZE, ANALYZE) {table}")
        self.query("CHECKPOINT")

    def cpu(self) -> float:
        """Milliseconds of the postmaster and its children, including those that have exited."""
        pid = self.process.pid
        while True:
            children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
            exited = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[13:15]
            try:
                return (sum(cpu_ms(int(each)) for each in [str(pid), *children])
                        + 1000 * sum(map(int, exited)) / os.sysconf("SC_CLK_TCK"))
            except OSError:  # a child has just exited
                continue

    def cost(self, sql: str) -> Cost:
        cpu, begun = self.cpu(), time.monotonic()
        self.query(sql)
        elapsed = 1000 * (time.monotonic() - begun)
        return Cost(self.cpu() - cpu, elapsed)


class Gossamer(cluster.Cluster):
    def __init__(self) -> None:
        super().__init__(BUILD, 3, "storage.engine=rocksdb")
        self.turns = itertools.count()
        self.idle_memory = 0  # MiB of the smallest peer after the last restart

    def start(self) -> None:
        """The cluster forms with the quick profile `local`, then restarts with the default one."""
        super().start()
        self.restart("--set", "mesh.profile=lan")

    @contextmanager
    def loading(self) -> Iterator[None]:
        """Lets the peers use all cores, and afterwards waits until they are idle."""
        def pin(cores: str) -> None:
            for peer in self:
                subprocess.run(["taskset", "-acp", cores, str(peer["process"].pid)],
                               check=True, stdout=subprocess.DEVNULL)
        pin(f"0-{(os.cpu_count() or 1) - 1}")
        yield
        self.rest()
        pin("0")

    def connect(self, number: int | None = None) -> http.client.HTTPConnection:
        """Connects to the given peer, or to each peer in turn."""
        peer = self[(next(self.turns) if number is None else number) % len(self)]
        link = http.client.HTTPConnection("127.0.0.1", int(peer["http"]), timeout=660)
        link.connect()
        return link

    def ask(self, method: str, path: str, body: str = "", number: int | None = None) -> bytes:
        with closing(self.connect(number)) as link:
            link.request(method, path, body.encode(), {"Content-Type": "application/json"})
            reply = link.getresponse()
            if reply.status >= 300:
                sys.exit(f"sql: {method} {path}: {reply.status} {reply.read().decode()}")
            return reply.read()

    def put(self, table: str, documents: list[tuple[str, str]]) -> None:
        ops = [{"op": "put", "ns": table, "key": key, "data": text} for key, text in documents]
        reply = json.loads(self.ask("POST", "/v1/batch?timeout=60s", json.dumps({"ops": ops})))
        for result in reply["results"]:
            if result["status"] >= 300:
                sys.exit(f"sql: a write to {table} failed: {result}")

    def load(self, *options: str | int) -> float:
        """Runs the load generator and returns its requests per second."""
        words = ["--port", ",".join(peer["http"] for peer in self), "--random", "--warm-ms", 0,
                 *options]
        row = json.loads(subprocess.run(
            cluster.pinned(1, [f"{BUILD}/bench/load", *map(str, words)]),
            check=True, stdout=subprocess.PIPE).stdout)
        if row["failed"]:
            sys.exit(f"sql: single-key requests failed; replies by status: {row['statuses']}")
        return float(row["ops_s"])

    def cpu(self) -> float:
        return sum(cpu_ms(peer["process"].pid) for peer in self)

    def memory(self, field: str) -> list[int]:
        """A field of /proc/PID/status for each peer, in MiB."""
        texts = [Path(f"/proc/{peer['process'].pid}/status").read_text() for peer in self]
        return [int(text.split(f"\n{field}:")[1].split()[0]) >> 10 for text in texts]

    def suspicions(self) -> int:
        texts = [self.ask("GET", "/metrics", number=number) for number in range(len(self))]
        return sum(int(text.split(b"\ngossamer_suspicions_total ")[1].split()[0]) for text in texts)

    def rest(self) -> None:
        """Waits until background work has ended."""
        def is_idle() -> bool:
            before = self.cpu()
            time.sleep(1)
            return self.cpu() - before < 50
        until("background work", is_idle)

    def is_alive(self) -> bool:
        return all(b'\ngossamer_members{state="alive"} %d\n' % len(self)
                   in self.ask("GET", "/metrics", number=number) for number in range(len(self)))

    def restart(self, *flags: str) -> None:
        for peer in self:
            peer["process"].terminate()
        for peer in self:
            if peer["process"].wait() != 0:
                sys.exit(f"sql: a peer exited with status {peer['process'].returncode}")
        for number, peer in enumerate(self):
            with open(f"{self.work}/{number}.log", "ab") as log:
                peer["process"] = subprocess.Popen([*peer["process"].args, *flags],
                                                   stdout=log, stderr=log)
        until("the restart", lambda: self.is_settled() and self.is_alive(), 120)
        self.rest()
        self.idle_memory = min(self.memory("VmRSS"))


def report(what: str, ours: str, theirs: str = "", result: str = "",
           target: tuple[str, bool] | None = None) -> None:
    verdict = f"{target[0]} | {'yes' if target[1] else '**no**'}" if target else " | "
    print(f"| {what} | {ours} | {theirs} | {result} | {verdict} |", flush=True)


class Bench:
    """The parts of the benchmark. Each loads the data that it needs, unless it is there already."""

    def __init__(self, peers: Gossamer, postgres: Postgres) -> None:
        self.peers, self.postgres = peers, postgres
        self.loaded: set[str] = set()
        self.answers: dict[str, Rows] = {}  # PostgreSQL's, by statement
        self.costs: dict[tuple[str, str], Cost] = {}
        self.outcomes: list[str] = []  # of each query: "same", "different" or "failed"
        self.versions = itertools.count(1)
        self.suspicions = 0

    def need(self, table: str) -> None:
        if table in self.loaded:
            return
        self.loaded.add(table)
        typed, jsonb = [], []

        def put(first: int) -> None:
            batch = [document(table, n) for n in range(first, min(first + 1000, SIZES[table]))]
            self.peers.put(table, [(key, text) for key, _, text in batch])
            typed.extend(["\t".join(map(str, [key, *fields.values()])) for key, fields, _ in batch])
            if table == "users":
                jsonb.extend([f"{key}\t{text}" for key, _, text in batch])

        with self.peers.loading(), ThreadPoolExecutor(6) as threads:
            list(threads.map(put, range(0, SIZES[table], 1000)))
        self.postgres.copy(table, "id int, city text, age int, score float8, team int, note text",
                           typed)
        if jsonb:
            self.postgres.copy(f"{table}_jsonb", "doc jsonb", jsonb)

    def expected(self, sql: str) -> Rows:
        if sql not in self.answers:
            self.answers[sql] = self.postgres.query(sql)
        return self.answers[sql]

    def check(self, sql: str, status: int, body: bytes) -> None:
        outcome = ("failed" if status != 200 else
                   "same" if is_same(json.loads(body)["rows"], self.expected(sql)) else "different")
        if outcome != "same" and outcome not in self.outcomes:
            print(f"sql: {outcome}: {sql}\n  Gossamer: {status} {body[:500]!r}\n"
                  f"  PostgreSQL: {self.expected(sql)[:3]}", file=sys.stderr)
        self.outcomes.append(outcome)

    def run(self, *statements: str) -> Cost:
        """Sends the statements at once, each on its own connection, and checks the answers."""
        with ExitStack() as stack:
            links = [stack.enter_context(closing(self.peers.connect())) for _ in statements]
            bodies = [json.dumps({"sql": sql}).encode() for sql in statements]
            cpu, begun = self.peers.cpu(), time.monotonic()
            for link, body in zip(links, bodies, strict=True):
                link.request("POST", "/v1/sql?timeout=10m", body,
                             {"Content-Type": "application/json"})
            replies = [(reply.status, reply.read())
                       for reply in (link.getresponse() for link in links)]
            elapsed = 1000 * (time.monotonic() - begun)
            cost = Cost(self.peers.cpu() - cpu, elapsed)
        for sql, (status, body) in zip(statements, replies, strict=True):
            self.check(sql, status, body)
        return cost

    @contextmanager
    def counting_suspicions(self) -> Iterator[None]:
        before = self.peers.suspicions()
        yield
        self.suspicions += self.peers.suspicions() - before

    def warm_up(self, table: str) -> None:
        self.need(table)
        for _ in self.peers:  # the entry peer decides which replicas read the rows
            self.run(aggregates(table))

    def samples(self, table: str, state: str) -> Iterator[Cost]:
        """Measures the query several times, "warm" or "cold"."""
        self.need(table)
        if state == "warm":
            with self.counting_suspicions():
                self.warm_up(table)
        for _ in range(3 * ROUNDS if state == "warm" or table == "users" else ROUNDS):
            if state == "cold":
                self.peers.restart()
            with self.counting_suspicions():
                cost = self.run(aggregates(table))
            yield cost

    def cost(self, table: str, state: str) -> Cost:
        if (table, state) not in self.costs:
            self.costs[table, state] = median(list(self.samples(table, state)))
        return self.costs[table, state]

    def compare(self, state: str, at_least: float) -> None:
        """The systems take turns, because the speed of a shared machine changes within minutes."""
        ours: list[Cost] = []
        theirs: dict[str, list[Cost]] = {"jsonb": [], "typed": []}
        for cost in self.samples("users", state):
            ours.append(cost)
            for kind, costs in theirs.items():
                sql = aggregates("users", is_jsonb=kind == "jsonb")
                self.postgres.query(sql)  # to warm it up
                costs.append(self.postgres.cost(sql))
        self.costs["users", state] = median(ours)
        for kind, costs in theirs.items():
            ratio = statistics.median(b.cpu / a.cpu for a, b in zip(ours, costs, strict=True))
            report(f"{DOCUMENTS:,} documents, {state}, CPU time", f"{median(ours).cpu:.1f} ms",
                   f"{median(costs).cpu:.1f} ms, {kind}", f"{ratio:.2f} times as fast",
                   (f"at least {at_least}", ratio >= at_least) if kind == "jsonb" else None)

    def warm(self) -> None:
        self.compare("warm", 2)

    def cold(self) -> None:
        self.compare("cold", 0.7)

    def changed(self) -> tuple[str, dict[str, Any], str]:
        version = next(self.versions)
        return document("users", version * 7919 % DOCUMENTS, version)

    def burst_at_gossamer(self, statements: list[str]) -> tuple[Cost, float]:
        """Returns the cost of all statements, and the writes per second that ran beside them."""
        def write() -> None:
            key, _, text = self.changed()
            self.peers.ask("PUT", f"/v1/kv/users/{key}?timeout=60s", text)
        with self.counting_suspicions():
            return self.during_writes(write, lambda: self.run(*statements))

    def burst_at_postgres(self, statements: list[str]) -> tuple[Cost, float]:
        def write() -> None:
            key, fields, _ = self.changed()
            self.postgres.query(f"UPDATE users SET note = '{fields['note']}' WHERE key = '{key}'")

        def run() -> Cost:
            cpu, begun = self.postgres.cpu(), time.monotonic()
            with ThreadPoolExecutor(POOL) as threads:
                self.answers.update(zip(statements, threads.map(self.postgres.query, statements),
                                        strict=True))
            return Cost(self.postgres.cpu() - cpu, 1000 * (time.monotonic() - begun))

        return self.during_writes(write, run)

    @staticmethod
    def during_writes(write: Callable[[], None], run: Callable[[], Cost]) -> tuple[Cost, float]:
        begun = time.monotonic()
        with repeating([write] * POOL, POOL / WRITES_PER_SECOND) as counts:
            time.sleep(0.5)
            return run(), sum(counts) / (time.monotonic() - begun)

    def burst(self, what: str, statements: list[str], rounds: int, at_least: int | None) -> None:
        self.warm_up("users")
        before = len(self.outcomes)
        results = [(self.burst_at_postgres(statements), self.burst_at_gossamer(statements))
                   for _ in range(rounds)]
        theirs, ours = (median([result[i][0] for result in results]) for i in (0, 1))
        their_rate, our_rate = (min(result[i][1] for result in results) for i in (0, 1))
        correct, asked = self.outcomes[before:].count("same"), rounds * len(statements)
        ratio, what = theirs.elapsed / ours.elapsed, f"{AT_ONCE} {what} queries at once"
        report(f"{what}, time to the last answer", f"{ours.elapsed:,.0f} ms",
               f"{theirs.elapsed:,.0f} ms, typed, pool of {POOL}", f"{ratio:.2f} times sooner",
               (f"at least {at_least}", ratio >= at_least and correct == asked)
               if at_least else None)
        report(f"{what}, CPU time", f"{ours.cpu:,.0f} ms", f"{theirs.cpu:,.0f} ms",
               f"{theirs.cpu / ours.cpu:.2f} times as fast")
        report(f"{what}, answered correctly", f"{correct:,} of {asked:,}",
               target=("all", correct == asked) if at_least else None)
        report(f"{what}, writes meanwhile", f"{our_rate:.0f} per s", f"{their_rate:.0f} per s")

    def same(self) -> None:
        self.burst("identical", [aggregates("users")] * AT_ONCE, ROUNDS, 20)

    def different(self) -> None:
        self.burst("different", [aggregates("users", n) for n in range(AT_ONCE)], 1, None)

    def clients(self) -> None:
        self.peers.load("--verb", "fill", "--keys", CLIENT_KEYS)
        self.warm_up("users")
        self.peers.rest()
        mix = functools.partial(self.peers.load, "--verb", "mix", "--puts", 5,
                                "--keys", CLIENT_KEYS, "--seconds", SECONDS)
        # The constants differ, so that the loops cannot share an execution.
        loops: list[Callable[[], object]] = [
            functools.partial(self.run, aggregates("users", n)) for n in range(len(self.peers))]
        for loop in loops:
            loop()
        alone, beside, queries = [], [], []
        for _ in range(ROUNDS):
            alone.append(mix())
            with self.counting_suspicions(), repeating(loops) as counts:
                beside.append(mix())
                queries.append(sum(counts) / SECONDS)
        share = statistics.median(b / a for a, b in zip(alone, beside, strict=True))
        report(f"single keys, 5 % writes, beside {len(loops)} query loops",
               f"{statistics.median(beside):,.0f} per s; {statistics.median(alone):,.0f} alone", "",
               f"{100 * share:.0f} %", ("at least 80 %", share >= 0.8))
        report("queries that these loops finished", f"{statistics.median(queries):.1f} per s")

    def million(self) -> None:
        base = {state: self.cost("users", state).cpu for state in ("warm", "cold")}
        what = f"{SIZES['million']:,} documents"
        for state in ("cold", "warm"):
            cpu = self.cost("million", state).cpu
            report(f"{what}, {state}, CPU time", f"{cpu:,.0f} ms", "",
                   f"{cpu / base[state]:.1f} times the cost of {DOCUMENTS:,}",
                   ("at most 11", cpu / base[state] <= 11))
        # The peak is that of the queries since the last restart. It includes RocksDB's cache.
        peak = max(self.peers.memory("VmHWM"))
        growth = peak - self.peers.idle_memory
        report(f"{what}, peak resident memory of a peer", f"{peak:,} MiB", "",
               f"{growth:,} MiB more than idle",
               (f"at most {SQL_MEMORY_MIB} MiB more (`sql.memory`)", growth <= SQL_MEMORY_MIB))

    def index(self) -> None:
        self.need("million")
        self.postgres.query("CREATE INDEX ON million (team)")
        begun = time.monotonic()
        self.peers.ask("PUT", "/v1/indexes/million/team")
        until("the index", lambda: all(b'"ready"' in self.peers.ask("GET", "/v1/indexes")
                                       for _ in self.peers))
        report(f"building an index of {SIZES['million']:,} documents",
               f"{time.monotonic() - begun:.1f} s")
        self.peers.rest()
        statements = [f"SELECT key, city, age FROM million WHERE team = {n * 7919 % DOCUMENTS} "
                      "ORDER BY key" for n in range(100 * ROUNDS)]
        theirs = median([self.postgres.cost(sql) for sql in statements]).elapsed
        with self.counting_suspicions():
            ours = median([self.run(sql) for sql in statements]).elapsed
        report(f"indexed look-up of 10 among {SIZES['million']:,}", f"{ours:.2f} ms",
               f"{theirs:.2f} ms, typed", target=("below 5 ms", ours < 5))

    def small(self) -> None:
        self.need("small")
        with self.peers.loading():
            self.peers.load("--verb", "fill", "--size", OTHER_VALUE, "--first", CLIENT_KEYS,
                            "--keys", CLIENT_KEYS + max(OTHER_BYTES // OTHER_VALUE, 1),
                            "--query", "?timeout=60s")
        for state in ("cold", "warm"):
            elapsed = self.cost("small", state).elapsed
            report(f"1,000 documents beside {OTHER_BYTES / 10**9:g} GB, {state}",
                   f"{elapsed:.1f} ms", target=("below 50 ms", elapsed < 50))


def main() -> None:
    for part in PARTS:
        if part not in ALL_PARTS:
            sys.exit(f"sql: unknown part {part}; choose from {', '.join(ALL_PARTS)}")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are stopped
    if (os.cpu_count() or 1) > 1:
        os.sched_setaffinity(0, {1})
    with ExitStack() as stack:
        bench = Bench(stack.enter_context(Gossamer()), Postgres(stack))
        print("| measurement | Gossamer | PostgreSQL | result | target | met |\n"
              "|---|--:|--:|--:|---|---|", flush=True)
        durations = []
        for part in (part for part in ALL_PARTS if part in PARTS):
            begun = time.monotonic()
            getattr(bench, part)()
            durations.append(f"{part} {time.monotonic() - begun:.0f} s")
    correct, asked = bench.outcomes.count("same"), len(bench.outcomes)
    report("suspicions of a peer during queries", str(bench.suspicions),
           target=("none", bench.suspicions == 0))
    report("answers equal to PostgreSQL's", f"{correct:,} of {asked:,}", "",
           f"{bench.outcomes.count('failed')} errors", ("all", correct == asked))
    print(f"\nDuration, with loading: {', '.join(durations)}."
          + (f" The targets are meant for SCALE=1, not {SCALE:g}." if SCALE != 1 else ""))
    sys.exit(correct != asked)


if __name__ == "__main__":
    main()
