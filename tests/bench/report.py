"""The table and the chart of one run of `make bench`.

    tests/bench/report.py ROWS.jsonl CHART.svg      prints the table as Markdown

A ratio is the median over the rounds of that within one round and pair (tests/bench/bench).
"""
import json
import statistics
import sys

import plot

# row, what it is, whom it is compared with, the least ratio that is wanted
ROWS = [
    ("floor", "echo floor: reads and writes only, nothing parsed", None, None),
    ("local-get", "GET, consistency=one, one peer, memory", "nginx-get", 1.0),
    ("nginx-get", "nginx: a static file of the same bytes", None, None),
    ("forward-get", "GET forwarded, encrypted, to the owner; CPU of who forwards",
     "haproxy-get", 1.0),
    ("haproxy-get", "haproxy before the same owner, in clear; CPU of haproxy", None, None),
    ("memory-get", "quorum GET: 3 peers, R=2, memory, mesh encrypted", None, None),
    ("memory-put", "quorum PUT: 3 peers, W=2, memory (not durable), mesh encrypted", None, None),
    ("memory-mix", "80 % GET, 20 % PUT of the same", None, None),
    ("quorum-get", "quorum GET: 3 peers, R=2, RocksDB, mesh encrypted", "etcd-get", 6.0),
    ("etcd-get", "etcd linearizable GET: 3 members, JSON gateway, peers in clear", None, None),
    ("durable-put", "durable PUT: 3 peers, W=2 synced, one disk, mesh encrypted", "etcd-put", 6.0),
    ("etcd-put", "etcd PUT: 3 members, synced, one disk, JSON gateway, peers in clear", None, None),
    ("resp-get", "GET of a Redis client, one peer, memory", "redis-get", 1.0),
    ("redis-get", "redis-server", None, None),
    ("resp-set", "SET of a Redis client, the same", "redis-set", 1.0),
    ("redis-set", "redis-server", None, None),
    ("resp-get-16", "GET, 16 in flight on each connection", "redis-get-16", 0.8),
    ("redis-get-16", "redis-server", None, None),
    ("resp-set-16", "SET, 16 in flight on each connection", "redis-set-16", 0.8),
    ("redis-set-16", "redis-server", None, None),
    ("resp-strong-set-16", "the same in a strong namespace", "redis-strong-set-16", 0.6),
    ("redis-strong-set-16", "redis-server", None, None),
    ("proxy", "GET of 100 bytes from a service, through the proxy", "haproxy-proxy", 1.25),
    ("haproxy-proxy", "haproxy before the same instance", None, None),
    ("nginx-proxy", "nginx before the same instance", None, None),
]
FLOOR_WANTED = 0.8  # of the floor, for the cheapest request there is


def median_of(rows, field):
    values = [row[field] for row in rows if row.get(field) is not None]
    return statistics.median(values) if values else None


def ratio(rows, one, other):
    """None where the two were not measured as a pair."""
    pairs: dict[tuple[int, str], dict[str, list[float]]] = {}
    for row in rows:
        if row["row"] in (one, other):
            pairs.setdefault((row["round"], row["pair"]), {}).setdefault(row["row"], []).append(
                row["ops_per_cpu_s"])
    ratios = [statistics.mean(pair[one]) / statistics.mean(pair[other])
              for pair in pairs.values() if len(pair) == 2]
    return statistics.median(ratios) if ratios else None


def cell(value, digits=0, unit=""):
    return "" if value is None else f"{value:.{digits}f}{unit}"


def main(path, chart):
    with open(path, encoding="utf-8") as file:
        rows = [json.loads(line) for line in file]
    floor = median_of([row for row in rows if row["row"] == "floor"], "ops_per_cpu_s")
    bars = []
    print("| Row | ops/s | per CPU-s | of floor | to the next row | wanted | p50 ms | p99 ms |"
          " syscalls/op | failed |\n|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|")
    for name, title, rival, wanted in ROWS:
        own = [row for row in rows if row["row"] == name]
        if not own:
            print(f"| {title} | skipped: not installed |" + " |" * 8)
            continue
        cost = median_of(own, "ops_per_cpu_s")
        share = ratio(rows, name, "floor") or (cost / floor if floor else None)
        times = ratio(rows, name, rival) if rival else None
        if name == "local-get":
            bars.append(("GET to the echo floor", share, FLOOR_WANTED))
        if times and wanted:
            bars.append((f"{name} to {rival}", times, wanted))
        print(f"| {title} | {cell(median_of(own, 'ops_s'))} | {cell(cost)} | "
              f"{cell(share and share * 100, 0, ' %')} | {cell(times, 2, 'x')} | "
              f"{cell(wanted if times else None, 1, 'x')} | "
              f"{cell(median_of(own, 'p50_us') / 1e3, 2)} | "
              f"{cell(median_of(own, 'p99_us') / 1e3, 2)} | "
              f"{cell(median_of(own, 'syscalls_per_op'), 2)} | "
              f"{sum(row['failed'] for row in own)} |")
    title = "operations per second of server CPU, as a ratio; the line is what is wanted"
    plot.write_bars(chart, title, bars)


main(*sys.argv[1:])
