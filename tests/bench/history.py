#!/usr/bin/env python3
"""Measures what history costs overwrites, in eventual and in strong namespaces.

    tests/bench/history.py [BUILD]        a build directory with gossamerd and bench/load

    ROUNDS=3 SECONDS=3    each round measures without, with, with and without history
    BASE=DIRECTORY        compares BUILD with this build instead, both without history
    BENCH_DIR=/tmp        where the data are stored

Each side has three peers with RocksDB on core 0. 64 connections on core 1 overwrite 10,000 keys
with values of 100 bytes. The result is the median of the ratios within each round.
"""
import json
import os
import statistics
import subprocess
import sys
import urllib.request
from typing import Any

import cluster

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
BASE = os.environ.get("BASE")
ROUNDS = int(os.environ.get("ROUNDS", "3"))
SECONDS = os.environ.get("SECONDS", "3")
Row = dict[str, Any]


def load(peers: cluster.Cluster, verb: str) -> Row:
    command = [f"{BUILD}/bench/load", "--verb", verb, "--keys", "10000", "--size", "100",
               "--connections", "64", "--seconds", SECONDS, "--warm-ms", "500",
               "--port", ",".join(peer["http"] for peer in peers),
               "--pid", ",".join(str(peer["process"].pid) for peer in peers)]
    row: Row = json.loads(subprocess.run(cluster.pinned(1, command), check=True,
                                         stdout=subprocess.PIPE).stdout)
    if row["failed"]:
        sys.exit(f"history: {row['failed']} requests have failed")
    return row


def fill(peers: cluster.Cluster, settings: Row) -> None:
    request = urllib.request.Request(
        f"http://127.0.0.1:{peers[0]['http']}/v1/namespaces/bench", method="PUT",
        data=json.dumps(settings).encode(), headers={"Content-Type": "application/json"})
    urllib.request.urlopen(request, timeout=10).close()
    load(peers, "fill")


def compare(conflict: str) -> None:
    ratios: dict[str, list[float]] = {"ops_s": [], "ops_per_cpu_s": []}
    with cluster.Cluster(BASE or BUILD, 3, "storage.engine=rocksdb") as plain, \
            cluster.Cluster(BUILD, 3, "storage.engine=rocksdb") as other:
        fill(plain, {"conflict": conflict})
        fill(other, {"conflict": conflict} | ({} if BASE else {"history": "7d"}))
        for _ in range(ROUNDS):
            rows = [load(peers, "put") for peers in (plain, other, other, plain)]
            print(json.dumps([row["ops_s"] for row in rows]), flush=True)
            for name, values in ratios.items():
                values.append((rows[1][name] + rows[2][name]) / (rows[0][name] + rows[3][name]))
    print(f"conflict={conflict}, {'to ' + BASE if BASE else 'with history to without'}: "
          f"{statistics.median(ratios['ops_s']):.2f} of the overwrites per second, "
          f"{statistics.median(ratios['ops_per_cpu_s']):.2f} per CPU-s")


compare("siblings")
compare("strong")
