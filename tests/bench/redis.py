#!/usr/bin/env python3
"""GET and SET in Redis' protocol: one peer in memory beside redis-server that saves nothing.

    tests/bench/redis.py [BUILD]         a build directory with gossamerd and bench/load

    ROUNDS=3 SECONDS=2    each round measures both servers in the order A B B A
    DEPTHS="1 16"         commands in flight on each of 50 connections

    ROWS=file             measurements are added to it, one JSON line each (report.py)

Servers run on core 0, the load on core 1. Prints a table: medians of the rounds, and the median of
the ratio within each round. "per CPU-s" is what a second of the server's processor time does.
The rows marked "strong" are of a second peer, whose namespace has conflict=strong.
"""
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
ROUNDS, SECONDS = int(os.environ.get("ROUNDS", 3)), os.environ.get("SECONDS", "2")
DEPTHS = os.environ.get("DEPTHS", "1 16").split()
NAMES = {"gossamer": "resp", "redis": "redis"}  # of a server, and of its rows
STRONG = ["--set", "resp.namespace=redis", "--set", "resp.conflict=strong"]


def pinned(core, *command):
    return ["taskset", "-c", str(core), *command] if (os.cpu_count() or 1) > 1 else list(command)


def peer(data: str, ports: list[str], options: list[str]) -> tuple[str, list[str]]:
    http, mesh, resp = ports
    return resp, [f"{BUILD}/gossamerd", "--name", "peer-1", "--data", data, "--store", "memory",
                  "--http", f"127.0.0.1:{http}", "--mesh", f"127.0.0.1:{mesh}",
                  "--set", f"resp.listen=127.0.0.1:{resp}", *options]


def start(work, ports):
    """All servers; {name: (port, process)}."""
    other = ports[6]
    commands = {
        "gossamer": peer(f"{work}/peer", ports[:3], []),
        "strong": peer(f"{work}/strong", ports[3:6], STRONG),
        "redis": (other, ["redis-server", "--port", other, "--bind", "127.0.0.1", "--save", "",
                          "--appendonly", "no", "--dir", work]),
    }
    with open(f"{work}/log", "w") as log:
        return {name: (port, subprocess.Popen(pinned(0, *command), stdout=log, stderr=log))
                for name, (port, command) in commands.items()}


def measure(server, *options):
    port, process = server
    command = [f"{BUILD}/bench/load", "--query", "redis", "--port", port, "--pid", str(process.pid),
               "--connections", "50", "--warm-ms", "300", "--seconds", SECONDS, *options]
    row = json.loads(subprocess.run(pinned(1, *command), check=True, capture_output=True).stdout)
    if row["failed"]:
        sys.exit(f"{row['failed']} requests failed: {row['statuses']}")
    return row


def compare(servers, verb, depth, prefix):
    rows: dict[str, list[dict[str, Any]]] = {name: [] for name in NAMES}
    ratios = []
    kind = prefix + ("get" if verb == "get" else "set") + ("" if depth == "1" else f"-{depth}")
    for number in range(ROUNDS):
        pair: dict[str, list[dict[str, Any]]] = {name: [] for name in NAMES}
        for name in [*NAMES, *reversed(NAMES)]:
            row = measure(servers[name], "--verb", verb, "--depth", depth)
            pair[name].append(row | {"row": f"{NAMES[name]}-{kind}", "round": number, "pair": kind})
        cost = {name: statistics.mean(row["ops_per_cpu_s"] for row in pair[name]) for name in NAMES}
        ratios.append(cost["gossamer"] / cost["redis"])
        for name in NAMES:
            rows[name] += pair[name]
    if os.environ.get("ROWS"):
        with open(os.environ["ROWS"], "a", encoding="utf-8") as file:
            file.writelines(json.dumps(row) + "\n" for name in NAMES for row in rows[name])
    return rows, statistics.median(ratios)


def main():
    work = tempfile.mkdtemp(prefix="gossamer-redis-")
    ports = subprocess.run([f"{BUILD}/bench/load", "--free-ports", "7"], check=True,
                           capture_output=True, text=True).stdout.split()
    servers = start(work, ports)
    try:
        time.sleep(3)
        for server in servers.values():
            measure(server, "--verb", "fill")
        print("| command | in flight | gossamer ops/s | redis ops/s | gossamer per CPU-s |"
              " redis per CPU-s | ratio |\n|---|--:|--:|--:|--:|--:|--:|")
        strong = servers | {"gossamer": servers["strong"]}
        for depth in DEPTHS:
            for command, pair, verb, prefix in (("GET", servers, "get", ""),
                                                ("SET", servers, "put", ""),
                                                ("SET, strong", strong, "put", "strong-")):
                rows, ratio = compare(pair, verb, depth, prefix)
                cells = [f"{statistics.median(row[field] for row in rows[name]):.0f}"
                         for field in ("ops_s", "ops_per_cpu_s") for name in NAMES]
                print(f"| {command} | {depth} | {' | '.join(cells)} | {ratio:.2f} |", flush=True)
    finally:
        for _, process in servers.values():
            process.terminate()
        for _, process in servers.values():
            process.wait(20)
        shutil.rmtree(work)


if __name__ == "__main__":
    main()
