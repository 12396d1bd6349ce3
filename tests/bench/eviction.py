#!/usr/bin/env python3
"""The hit rate of a cache that evicts, compared with redis-server's allkeys-lru.

    tests/bench/eviction.py [BUILD]     a build directory with gossamerd and bench/load

    QUOTA_MB=100 DATA_MB=1000           the quota, and the size of all keys that are requested
    VALUE=4000                          bytes of a value
    ZIPF=0.99                           the exponent of the keys' popularity
    REQUESTS=2                          per key; the first half of them only warms the cache
    PEERS=3 CONFLICT=strong ENGINE=rocksdb

A client reads a pipeline of keys and stores those that are missing, at each peer in turn. Then
redis-server gets the same requests, with as much memory as it needs for the average number of keys
that Gossamer held. The exit code is 1 if a write is refused, or if Gossamer's hit rate is more than
5 points lower.
"""
import itertools
import os
import random
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

from cluster import Cluster

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
QUOTA = int(float(os.environ.get("QUOTA_MB", "100")) * 1e6)
VALUE = os.urandom(int(os.environ.get("VALUE", "4000")))
KEYS = int(float(os.environ.get("DATA_MB", "1000")) * 1e6) // len(VALUE)
REQUESTS = int(float(os.environ.get("REQUESTS", "2")) * KEYS)
PIPELINE = 32
COUNTS = 10  # how often the keys are counted
POINTS_MAX = 5


class Client:
    def __init__(self, path):
        self.socket = socket.socket(socket.AF_UNIX)
        end = time.time() + 10
        while self.socket.connect_ex(path) != 0:
            if time.time() > end:
                sys.exit(f"bench: nothing listens at {path}")
            time.sleep(0.05)
        self.file = self.socket.makefile("rb")

    def read(self):
        """Returns the first line of a reply, or the contents of a bulk string."""
        line = self.file.readline().rstrip()
        if not line:
            sys.exit("bench: the server closed the connection")
        if line.startswith(b"$"):
            return None if line == b"$-1" else self.file.read(int(line[1:]) + 2)[:-2]
        return line

    def pipeline(self, commands):
        self.socket.sendall(b"".join(
            b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)
            for words in commands))
        return [self.read() for _ in commands]

    def call(self, text):
        end = time.time() + 30
        while (reply := self.pipeline([text.encode().split()])[0]).startswith(b"-"):
            if time.time() > end:
                sys.exit(f"bench: {text}: {reply.decode()}")
            time.sleep(0.2)
        return reply


class Measured(NamedTuple):
    hit_percent: float
    keys: int  # on average
    errors: list[bytes]


def measure(clients, requests):
    hits = reads = 0
    counts: list[int] = []
    errors: list[bytes] = []
    warm = len(requests) // 2
    for turn, at in enumerate(range(0, len(requests), PIPELINE)):
        client = clients[turn % len(clients)]
        keys = [b"key:%09d" % number for number in requests[at:at + PIPELINE]]
        values = client.pipeline([(b"GET", key) for key in keys])
        missing = [key for key, value in zip(keys, values, strict=True) if value is None]
        errors += [value for value in values if value not in (None, VALUE)]
        errors += [reply for reply in client.pipeline([(b"SET", key, VALUE) for key in missing])
                   if reply != b"+OK"]
        if at >= warm:
            reads += len(keys)
            hits += values.count(VALUE)
        if at >= warm + len(counts) * warm // COUNTS:
            counts.append(int(client.call("DBSIZE")[1:]))
    return Measured(100 * hits / reads, round(statistics.mean(counts)), errors)


def measure_gossamer(requests, work):
    size = int(os.environ.get("PEERS", "3"))
    with Cluster(BUILD, size, f"storage.engine={os.environ.get('ENGINE', 'rocksdb')}",
                 f"resp.conflict={os.environ.get('CONFLICT', 'strong')}",
                 f"resp.listen=unix:{work}/{{s3}}") as cluster:
        clients = [Client(f"{work}/{peer['s3']}") for peer in cluster]
        for client in clients:
            client.call("DBSIZE")
        clients[0].call(f"CONFIG SET maxmemory {QUOTA} maxmemory-policy allkeys-lru")
        return measure(clients, requests)


def measure_redis(requests, keys, work):
    command = ["redis-server", "--port", "0", "--unixsocket", f"{work}/redis", "--save", ""]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, cwd=work) as server:
        try:
            client = Client(f"{work}/redis")
            for at in range(0, keys, PIPELINE):
                client.pipeline([(b"SET", b"key:%09d" % number, VALUE)
                                 for number in range(at, min(at + PIPELINE, keys))])
            used = client.call("INFO memory").split(b"used_memory:")[1].split()[0].decode()
            client.call("FLUSHALL")
            client.call(f"CONFIG SET maxmemory {used} maxmemory-policy allkeys-lru")
            return measure([client], requests)
        finally:
            server.kill()


def main():
    exponent = float(os.environ.get("ZIPF", "0.99"))
    weights = list(itertools.accumulate(rank ** -exponent for rank in range(1, KEYS + 1)))
    requests = random.Random(1).choices(range(KEYS), cum_weights=weights, k=REQUESTS)
    with tempfile.TemporaryDirectory(prefix="bench.") as work:
        ours = measure_gossamer(requests, work)
        theirs = measure_redis(requests, ours.keys, work)
    print(f"{REQUESTS} requests for {KEYS} keys of {len(VALUE)} bytes; a quota of {QUOTA} bytes")
    for name, row in (("Gossamer", ours), ("redis-server", theirs)):
        print(f"{name:12}  hit rate {row.hit_percent:.1f} %  {row.keys} keys  "
              f"{len(row.errors)} errors {row.errors[:1] or ''}")
    return 1 if ours.errors or ours.hit_percent < theirs.hit_percent - POINTS_MAX else 0


if __name__ == "__main__":
    sys.exit(main())
