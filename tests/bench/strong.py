#!/usr/bin/env python3
"""Keys with one order beside etcd: what a request costs, and how long writes wait for the dead.

    tests/bench/strong.py [BUILD]         a build directory with gossamerd, bench/load, bench/strong

    ROUNDS=3 SECONDS=3    each round measures all sides forwards and backwards
    CONNECTIONS=64        one request in flight on each, in turn to all members
    PARTS="get cas lock hot killed frozen"
    OUTAGES=1             how often each member is killed, and how often frozen
    BENCH_DIR=run         where the data go: a real disk, so that syncing costs what it costs

Three members each, with their default settings, on one disk and on core 0; the load is on core 1.
etcd is asked by its own client (gRPC) and by its JSON gateway, Gossamer by HTTP. Prints a table:
medians of the rounds, and of the ratios within each round. "per CPU-s" is what a second of the
processor time of all members together does. A ratio is to the better of etcd's two. What a server
does not have is left out.
"""
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from typing import Any

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
ROUNDS = int(os.environ.get("ROUNDS", "3"))
SECONDS = os.environ.get("SECONDS", "3")
CONNECTIONS = os.environ.get("CONNECTIONS", "64")
PARTS = os.environ.get("PARTS", "get cas lock hot killed frozen").split()
OUTAGES = int(os.environ.get("OUTAGES", "1"))

SIDES = {"gossamer": "Gossamer", "etcd-grpc": "etcd, gRPC", "etcd-json": "etcd, JSON"}
VERBS = {"get": ("linearizable GET", 6.0), "cas": ("compare-and-swap PUT", 4.0),
         "lock": ("lock and release", 3.0)}
LACKS = 3  # status of bench/strong
KILLED_MS = 300  # at most, without an acknowledged write
OUTAGE_S, BEFORE_S, PATIENCE = 8, 2, "500ms"
Row = dict[str, Any]
STARTED: list[subprocess.Popen[bytes]] = []  # servers, those that have ended too


def pinned(core: int, *command: str) -> list[str]:
    return ["taskset", "-c", str(core), *command] if (os.cpu_count() or 1) > 1 else list(command)


def ask(url: str, body: Row | None = None) -> Any:
    request = urllib.request.Request(url, method="PUT" if body else "GET",
                                     data=json.dumps(body).encode() if body else None,
                                     headers={"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=5) as reply:
        return json.load(reply)


class Members:
    """Three servers that can be killed and started again."""

    def __init__(self, ports: list[str], commands: list[list[str]], log: str,
                 is_ready: Callable[[str], bool]) -> None:
        self.ports, self.commands, self.log, self.is_ready = ports, commands, log, is_ready
        self.processes: list[subprocess.Popen[bytes]] = []
        for number in range(len(commands)):
            self.processes.append(self.start(number))
            time.sleep(0.2)

    def start(self, number: int) -> subprocess.Popen[bytes]:
        with open(f"{self.log}.{number}", "ab") as log:
            STARTED.append(subprocess.Popen(pinned(0, *self.commands[number]), stdout=log,
                                            stderr=log))
        return STARTED[-1]

    def wait(self) -> None:
        end = time.time() + 60
        while not all(self.answers(port) for port in self.ports):
            if time.time() > end:
                sys.exit(f"strong: not ready after 60 s: {self.commands[0][0]}")
            time.sleep(0.2)

    def answers(self, port: str) -> bool:
        try:
            return self.is_ready(port)
        except OSError:
            return False


def is_gossamer_ready(port: str) -> bool:
    summary = ask(f"http://127.0.0.1:{port}/v1/cluster")
    return bool(summary["members"]["active"] == 3 and not summary["partitions"]["moving"])


def start_gossamer(work: str, ports: list[str]) -> Members:
    subprocess.run([f"{BUILD}/gossamerd", "keygen", f"{work}/key"], check=True,
                   stdout=subprocess.DEVNULL)
    http, mesh = ports[:3], ports[3:]
    commands = [[f"{BUILD}/gossamerd", "--data", f"{work}/peer{i}", "--name", f"peer-{i + 1}",
                 "--http", f"127.0.0.1:{http[i]}", "--mesh", f"127.0.0.1:{mesh[i]}",
                 "--set", f"node.host=host-{i + 1}", "--set", f"mesh.secret_file={work}/key",
                 *(["--join", f"127.0.0.1:{mesh[0]}"] if i else [])] for i in range(3)]
    members = Members(http, commands, f"{work}/gossamer.log", is_gossamer_ready)
    members.wait()
    ask(f"http://127.0.0.1:{http[0]}/v1/namespaces/strong", {"conflict": "strong"})
    while any(ask(f"http://127.0.0.1:{port}/v1/namespaces/strong").get("conflict") != "strong"
              for port in http):
        time.sleep(0.1)
    return members


def start_etcd(work: str, ports: list[str]) -> Members:
    clients, peers = ([f"http://127.0.0.1:{port}" for port in part]
                      for part in (ports[:3], ports[3:]))
    everyone = ",".join(f"m{i}={peer}" for i, peer in enumerate(peers))
    commands = [["etcd", "--name", f"m{i}", "--data-dir", f"{work}/etcd{i}",
                 "--listen-client-urls", clients[i], "--advertise-client-urls", clients[i],
                 "--listen-peer-urls", peers[i], "--initial-advertise-peer-urls", peers[i],
                 "--initial-cluster", everyone, "--log-level", "error"] for i in range(3)]
    members = Members(ports[:3], commands, f"{work}/etcd.log", lambda port: bool(
        ask(f"http://127.0.0.1:{port}/health")["health"] == "true"))
    members.wait()
    return members


def load(side: str, members: Members, verb: str, *options: str) -> list[str]:
    return pinned(1, f"{BUILD}/bench/strong", "--target", side, "--verb", verb,
                  "--ports", ",".join(members.ports),
                  "--pids", ",".join(str(process.pid) for process in members.processes), *options)


def measure(side: str, members: Members, verb: str) -> Row | None:
    """None: the server does not have it."""
    command = load(side, members, verb, "--seconds", SECONDS, "--connections", CONNECTIONS)
    result = subprocess.run(command, stdout=subprocess.PIPE)
    if result.returncode == LACKS:
        return None
    result.check_returncode()
    row: Row = json.loads(result.stdout)
    if row["why"]:
        print(f"strong: {SIDES[side]}, {verb}: {row['why']}", file=sys.stderr)
    return row


def to_etcd(rows: dict[str, list[Row]]) -> float | None:
    """The ratio within one round, by processor time."""
    cost = {side: statistics.mean(row["ops_per_cpu_s"] for row in rows[side])
            for side in SIDES if rows[side]}
    if "gossamer" not in cost:
        return None
    return float(cost["gossamer"] / max(cost["etcd-grpc"], cost["etcd-json"]))


def compare(servers: dict[str, Members], verb: str) -> None:
    """Prints a line of the table for each side."""
    rounds: list[dict[str, list[Row]]] = []
    for _ in range(ROUNDS):
        rounds.append({side: [] for side in SIDES})
        for side in [*SIDES, *reversed(SIDES)]:
            row = measure(side, servers[side], verb)
            rounds[-1][side] += [row] if row else []
    ratios = [ratio for ratio in map(to_etcd, rounds) if ratio]
    title, wanted = VERBS[verb]
    for side, name in SIDES.items():
        rows = [row for pair in rounds for row in pair[side]]
        if not rows:
            continue
        cells = [f"{statistics.median(row.get(field, 0) for row in rows):,.{digits}f}"
                 for field, digits in (("ops_s", 0), ("ops_per_cpu_s", 0), ("p50_ms", 2),
                                       ("p99_ms", 2), ("failed", 0))]
        ratio = (f"{statistics.median(ratios):.2f}x | {wanted:.0f}x" if side == "gossamer"
                 else " | ")
        print(f"| {title} | {name} | {' | '.join(cells)} | {ratio} |", flush=True)


def hot(servers: dict[str, Members]) -> None:
    """One key is written by more and more clients, through all members."""
    for side in ("gossamer", "etcd-grpc"):
        for clients in ("1", "8", "64"):
            row = json.loads(subprocess.check_output(
                load(side, servers[side], "hot", "--seconds", SECONDS, "--connections", clients)))
            print(f"{SIDES[side]}, one key, {clients} clients: {row['ops_s']:,.0f} writes a second,"
                  f" {row['failed']} failed; the client that was worst off had"
                  f" {row['least_share']:.0%} of an equal share"
                  f" and waited {row['worst_ms']:.0f} ms", flush=True)


def outage(side: str, members: Members, number: int, how: signal.Signals) -> Row:
    """A member is killed or frozen while clients write."""
    process = members.processes[number]
    command = load(side, members, "gap", "--seconds", str(OUTAGE_S), "--warm", "1", "--keys", "10",
                   "--connections", "24", "--patience", PATIENCE)
    with subprocess.Popen(command, stdout=subprocess.PIPE) as running:
        time.sleep(1 + BEFORE_S)
        process.send_signal(how)
        output, _ = running.communicate()
    if how == signal.SIGKILL:
        process.wait()
        members.processes[number] = members.start(number)
    else:
        process.send_signal(signal.SIGCONT)
    members.wait()
    time.sleep(2)
    row: Row = json.loads(output)
    return row


def outages(servers: dict[str, Members], part: str) -> None:
    how = signal.SIGKILL if part == "killed" else signal.SIGSTOP
    wanted = f"   (at most {KILLED_MS})" if part == "killed" else ""
    for side in ("gossamer", "etcd-grpc"):
        rows = [outage(side, servers[side], number, how)
                for _ in range(OUTAGES) for number in range(3)]
        print(f"{SIDES[side]}, each member {part} in turn: longest time without an acknowledged"
              f" write {max(row['gap_ms'] for row in rows):.0f} ms"
              f"{wanted if side == 'gossamer' else ''};"
              f" for the client that was worst off {max(row['worst_ms'] for row in rows):.0f} ms"
              f" ({', '.join(format(row['worst_ms'], '.0f') for row in rows)})", flush=True)


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("strong: ended"))  # the servers, too
    room = os.environ.get("BENCH_DIR", "run")
    os.makedirs(room, exist_ok=True)
    work = tempfile.mkdtemp(prefix="bench.", dir=room)
    ports = subprocess.run([f"{BUILD}/bench/load", "--free-ports", "12"], check=True,
                           capture_output=True, text=True).stdout.split()
    servers: dict[str, Members] = {}
    try:
        servers["gossamer"] = start_gossamer(work, ports[:6])
        servers["etcd-grpc"] = servers["etcd-json"] = start_etcd(work, ports[6:])
        verbs = [part for part in PARTS if part in VERBS]
        if verbs:
            print("| request | server | a second | per CPU-s | p50 ms | p99 ms | failed |"
                  " to etcd | wanted |\n|---|---|--:|--:|--:|--:|--:|--:|--:|")
        for verb in verbs:
            compare(servers, verb)
        if verbs:
            print()
        if "hot" in PARTS:
            hot(servers)
        for part in PARTS:
            if part in ("killed", "frozen"):
                outages(servers, part)
        print(f"load of the machine: {os.getloadavg()[0]:.1f} over 1 min,"
              f" on {os.cpu_count()} cores")
    finally:
        for process in STARTED:
            process.kill()  # a stopped one, too
            process.wait()
        shutil.rmtree(work)


if __name__ == "__main__":
    main()
