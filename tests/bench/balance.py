#!/usr/bin/env python3
"""What balancing is worth: five peers of which one is slow, dies, or all have too much to do.

    tests/bench/balance.py [BUILD]       a build directory with gossamerd and bench/load

    PARTS="slow killed overload"         which of the three are measured
    ROUNDS=3                             rounds of `slow`, each with both policies in turn
    SECONDS=3                            measured seconds of one row
    PEAK_CONNECTIONS=64                  connections when the peak is looked for
    PEERS=5                              3 are enough for `overload`

Reads at a quorum through four peers; the fifth stands still for four fifths of the time, is killed,
or serves as well. Requests are sent at a fixed rate and their time counts from when each was due.
Servers run on core 0 and the load on core 1. Prints one line per row, then the ratios that
docs/internals/testing.md#benchmarks asks for;
other work on the machine shows in both sides of a ratio. Exit
1: a request failed that must not.
"""
import json
import operator
import os
import statistics
import subprocess
import sys
import threading
import time
import urllib.request

from cluster import Cluster, Slow, pinned

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
PARTS = os.environ.get("PARTS", "slow killed overload").split()
ROUNDS = int(os.environ.get("ROUNDS", 3))
SECONDS = os.environ.get("SECONDS", "3")
PEAK_CONNECTIONS = os.environ.get("PEAK_CONNECTIONS", "64")
PEERS, KEYS = int(os.environ.get("PEERS", 5)), "5000"
LOAD = f"{BUILD}/bench/load"

peers = Cluster(BUILD, PEERS)


def choose(policy):
    """Sets the policy of the namespace, which every peer then has."""
    body = json.dumps({"balance": policy}).encode()
    request = urllib.request.Request(f"http://127.0.0.1:{peers[0]['http']}/v1/namespaces/bench",
                                     data=body, method="PUT")
    urllib.request.urlopen(request).close()
    time.sleep(0.2)


def load(row, to, *options):
    command = [LOAD, "--row", row, "--port", ",".join(p["http"] for p in to), "--keys", KEYS,
               "--seconds", SECONDS, "--warm-ms", "500", "--connections", PEAK_CONNECTIONS]
    out = subprocess.run(pinned(1, command + list(options)), check=True, capture_output=True,
                         text=True).stdout
    result = json.loads(out)
    print(f"{row:24} {result['ops_s']:7} /s  p50 {result['p50_us'] / 1e3:7.2f} ms  "
          f"p99 {result['p99_us'] / 1e3:7.2f} ms  good {result['good_s']:6} /s  "
          f"failed {result['failed']}  {result['statuses']}", flush=True)
    return result


def metrics(names):
    """Sums of some metrics over all peers that answer."""
    sums = dict.fromkeys(names, 0)
    for peer in peers:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{peer['http']}/metrics") as reply:
                for line in reply.read().decode().splitlines():
                    name, _, value = line.rpartition(" ")
                    if name in sums:
                        sums[name] += int(float(value))
        except OSError:
            pass
    return sums


def slow_part(peak):
    rate = ("--rate", str(int(peak * 0.7)))
    ratios, without = [], []
    before = metrics(ASKED)
    for _ in range(ROUNDS):
        choose("hcl")
        whole = load("hcl, none slow", peers[:4], *rate)["p99_us"]
        with Slow(peers[4]["process"]):
            hcl = load("hcl, one slow", peers[:4], *rate)["p99_us"]
            choose("rr")
            rr = load("rr, one slow", peers[:4], *rate)["p99_us"]
        ratios.append(rr / hcl)
        without.append(hcl / whole)
    choose("hcl")
    asked = {name: value - before[name] for name, value in metrics(ASKED).items()}
    print(f"p99 of rr to hcl, one slow:        {statistics.median(ratios):.2f}   (at least 5)")
    print(f"p99 of hcl, one slow to none slow: {statistics.median(without):.2f}   (at most 1.5)")
    print(f"reads asked twice: {100 * asked[ASKED[1]] / max(1, asked[ASKED[0]]):.2f} %   "
          "(at most 5)", flush=True)
    return True


def killed_part(peak):
    rate = ("--rate", str(int(peak * 0.5)))
    whole = load("before", peers[:4], *rate)
    timer = threading.Timer(1.5, peers[4]["process"].kill)
    timer.start()
    during = load("one killed", peers[:4], *rate)
    after = load("after", peers[:4], *rate)
    print(f"failed reads: {during['failed'] + after['failed']}   (none)")
    print(f"p99 after to before: {after['p99_us'] / whole['p99_us']:.2f}", flush=True)
    peers.pop()
    return during["failed"] + after["failed"] == 0


def normal_after(connections, wanted):
    """Seconds until a row of one second answers as much as wanted; the load ends with a breath."""
    start = time.time()
    while load("afterwards", peers, "--within", "500", "--connections", connections,
               "--seconds", "1", "--warm-ms", "0")["good_s"] < wanted:
        if time.time() > start + 60:
            break
    return time.time() - start


def overload_part(_):
    """Three times as many requests as the peers can answer, from so many clients that those who ask
    again at once would all wait for longer than they do. Each round looks at both, one after the
    other: machines change their speed."""
    limit = ("--within", "500")
    # Few connections do not reach what the peers can do, and flatter what is left at overload.
    usual = max((load(f"{count} connections", peers, *limit, "--connections", count)
                 for count in ("64", "256", "1000")), key=operator.itemgetter("good_s"))
    connections = usual["row"].split()[0]
    shares, waits = [], []
    for _ in range(ROUNDS):
        usual = load("capacity", peers, *limit, "--connections", connections)
        over = load("3 x capacity", peers, *limit, "--connections", "15000", "--warm-ms", "2000",
                    "--rate", str(int(usual["ops_s"] * 3)))
        waits.append(normal_after(connections, 0.9 * usual["good_s"]))
        shares.append(over["good_s"] / usual["good_s"])
    print(f"goodput at 3 x capacity: {100 * statistics.median(shares):.0f} %   (at least 80)")
    print(f"back to normal after: {statistics.median(waits):.1f} s   (at most 10)", flush=True)
    return True


ASKED = ['gossamer_balance_asked_total{why="read"}', 'gossamer_balance_asked_total{why="hedge"}']


def main():
    load("fill", peers[:1], "--verb", "fill")
    peak = load("peak", peers[:4])["ops_s"]
    parts = {"slow": slow_part, "killed": killed_part, "overload": overload_part}
    verdicts = [parts[name](peak) for name in PARTS]
    print(f"load of the machine: {os.getloadavg()[0]:.1f} over 1 min, on {os.cpu_count()} cores")
    return 0 if all(verdicts) else 1


with peers:
    code = main()
sys.exit(code)
