#!/usr/bin/env python3
"""What a peer costs when there are more of them: simulated clusters of growing size.

    tests/bench/scale.py [BUILD]     a build directory with release/simtest and bench/overlay

    PEERS=100,300             whole peers, each with a view of all others (simtest --profile scale)
    MEMBERS=100,300,1000,2000 membership and overlay of so many that all know each other (overlay)
    CELLS=10000,100000        peers that know their cell and contacts beyond it (overlay); "": none
    SEED=1

Prints a table of each as markdown and writes it, with charts, to BUILD/scale.md and
BUILD/scale.svg. Times are simulated but for the columns named wall. Takes 14 GB.
"""
import json
import math
import os
import subprocess
import sys

import plot

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
SEED = os.environ.get("SEED", "1")
WHOLE = [("peers", "peers"), ("start_s", "all tables equal after a start of all, s"),
         ("bytes_s", "bytes a peer sends at rest, per s"),
         ("dead_first_s", "killed: first to know, s"), ("dead_all_s", "last to know, s"),
         ("dead_all_max_s", "slowest, s"), ("false_deaths", "false deaths, 5 % starved"),
         ("joiners", "newcomers at once"), ("join_s", "known to all, s"),
         ("wall_s_per_min", "wall s per minute"), ("memory_mib", "MiB")]
CELLS = [("peers", "peers"), ("cells", "cells"), ("members", "members known"),
         ("contacts", "contacts"), ("contacts_max", "most"), ("hops", "hops of a lookup"),
         ("hops_max", "most"), ("queries", "questions"), ("recall", "nearest 16 found"),
         ("bytes_s", "bytes a peer sends at rest, per s"), ("bytes_s_max", "most"),
         ("wall_s_per_min", "wall s per minute"), ("memory_mib", "MiB")]


def counts(name, default):
    return [int(n) for n in os.environ.get(name, default).split(",") if n]


def run(command, **environment):
    done = subprocess.run(command, env={**os.environ, **environment}, stdout=subprocess.PIPE,
                          text=True, check=False)
    rows = [json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")]
    if done.returncode or not rows:
        raise SystemExit(f"scale: {' '.join(command)} failed: {done.stdout}")
    print(json.dumps(rows[0]), file=sys.stderr, flush=True)
    return rows[0]


def table(columns, rows):
    lines = ["| " + " | ".join(title for _, title in columns) + " |", "|--:" * len(columns) + "|"]
    lines += ["| " + " | ".join(f"{row[key]:,}" for key, _ in columns) + " |" for row in rows]
    return "\n".join(lines) + "\n"


def series(rows, key, scale=lambda n: n):
    return [(scale(row["peers"]), row[key]) for row in rows]


def main():
    whole = [run([f"{BUILD}/release/simtest", "--profile", "scale", "--seed", SEED],
                 SCALE_PEERS=str(n)) for n in counts("PEERS", "100,300")]
    members = [run([f"{BUILD}/bench/overlay", str(n), SEED, "4096"])
               for n in counts("MEMBERS", "100,300,1000,2000")]
    cells = [run([f"{BUILD}/bench/overlay", str(n), SEED])
             for n in counts("CELLS", "10000,100000")]
    text, charts = "", []
    if whole:
        text += table(WHOLE, whole)
        charts += [plot.Chart("bytes per peer and second", {"at rest": series(whole, "bytes_s")}),
                   plot.Chart("seconds", {"killed: all know": series(whole, "dead_all_s"),
                                          "joined: all know": series(whole, "join_s")})]
    if members:
        text += ("\n" if text else "") + table(CELLS, members)
        charts += [plot.Chart("one cell: bytes", {"at rest": series(members, "bytes_s")})]
    if cells:
        def power(n):
            return round(math.log10(n), 1)
        text += ("\n" if text else "") + table(CELLS, cells)
        charts += [plot.Chart("cells, by log10 of peers: bytes",
                              {"at rest": series(cells, "bytes_s", power)}),
                   plot.Chart("cells, by log10 of peers: hops",
                              {"lookup": series(cells, "hops", power)})]
    with open(f"{BUILD}/scale.md", "w", encoding="utf-8") as file:
        file.write(text)
    plot.write(f"{BUILD}/scale.svg", charts)
    print(text, end="")


main()
