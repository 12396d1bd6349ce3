#!/usr/bin/env python3
"""Locks and a queue while peers are killed: three of its own, one killed every ten seconds.

    faults.py [locks] [queue]     TRIES=10000  JOBS=100000  WORKERS=12

locks: two clients take one lock at the same moment, through one peer or two: never both get it.
queue: workers at all peers move jobs from one list to one of their own and do them; every job is
done, and none twice but those that a worker had in hand when its connection broke.
"""

import itertools
import os
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from programs import ROOT, cluster
from resp import Connection, Failure, Status

TRIES = int(os.environ.get("TRIES", "10000"))
JOBS = int(os.environ.get("JOBS", "100000"))
WORKERS = int(os.environ.get("WORKERS", "12"))
AHEAD = 2000  # jobs that wait, at most
KILL_S = 10
DOWN_S = 1


class Client:
    """Asks one peer, and the next when that is gone."""

    def __init__(self, peers: list[str], first: int) -> None:
        self.peers, self.at = peers, first
        self.connection: Connection | None = None
        self.breaks = 0

    def ask(self, *words: bytes) -> object:
        """The reply; an error of the kind NOQUORUM too, where nobody knows what became of it."""
        try:
            if not self.connection:
                self.connection = Connection(self.peers[self.at % len(self.peers)], patience=10)
            return self.connection.ask(*words)
        except (OSError, ValueError) as error:
            self.connection = None
            self.at += 1
            self.breaks += 1
            time.sleep(0.05)
            return Failure(b"BROKEN " + str(error).encode())


@contextmanager
def killing(victims: list[int], period_s: float = KILL_S) -> Iterator[list[int]]:
    """Kills and restarts these peers in turn, one in each period, while the block runs.
    Yields the growing list of the peers that were killed."""
    over = threading.Event()
    killed: list[int] = []

    def kill_peers() -> None:
        for peer in itertools.cycle(victims):
            if over.wait(period_s - DOWN_S):
                return
            killed.append(peer)
            for script, seconds in (("kill", DOWN_S), ("restart", 0)):
                subprocess.run([f"{ROOT}/cluster-scripts/{script}", str(peer)], check=True,
                               capture_output=True)
                time.sleep(seconds)

    with ThreadPoolExecutor(1) as pool:
        killer = pool.submit(kill_peers)
        try:
            yield killed
        finally:
            over.set()
            killer.result()


def take_locks(
    peers: list[str], first: int, tries: range, twice: list[int], got: list[int]
) -> None:
    """Both clients of a pair try each lock at one moment; every second pair shares a peer."""
    barrier = threading.Barrier(2)
    held: list[object] = [None, None]

    def run(side: int) -> None:
        client = Client(peers, first + side * (first % 2))
        for number in tries:
            barrier.wait()
            lock = b"lock:%d" % number
            held[side] = client.ask(b"SET", lock, b"%d" % side, b"NX", b"PX", b"600000")
            barrier.wait()
            if side == 0:
                owners = sum(isinstance(reply, Status) for reply in held)
                got.append(owners)
                if owners == 2:
                    twice.append(number)

    sides = [threading.Thread(daemon=True, target=run, args=(side,)) for side in range(2)]
    for thread in sides:
        thread.start()
    for thread in sides:
        thread.join()


def locks(peers: list[str]) -> bool:
    twice: list[int] = []
    got: list[int] = []
    pairs = 10
    threads = [
        threading.Thread(
            daemon=True,
            target=take_locks,
            args=(peers, pair, range(pair, TRIES, pairs), twice, got),
        )
        for pair in range(pairs)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    print(f"locks: {len(got)} tries, {got.count(1)} got by one, {len(twice)} by both")
    return not twice and got.count(1) > TRIES * 0.9


class Queue:
    """What has become of the jobs."""

    def __init__(self, peers: list[str]) -> None:
        self.peers = peers
        self.done: dict[int, int] = {}
        self.excused: set[int] = set()  # in hand when a connection broke
        self.guard = threading.Lock()

    def push(self) -> None:
        client, number = Client(self.peers, 0), 0
        while number < JOBS:
            waiting = client.ask(b"LLEN", b"jobs")
            if not isinstance(waiting, int) or waiting > AHEAD:
                time.sleep(0.01)
                continue
            batch = [b"%d" % job for job in range(number, min(number + 100, JOBS))]
            # A batch that may have been pushed is named, so that it is pushed once.
            script = (
                b"if redis.call('SETNX', KEYS[2], 1) == 0 then return 0 end "
                b"return redis.call('LPUSH', KEYS[1], unpack(ARGV))"
            )
            reply = client.ask(b"EVAL", script, b"2", b"jobs", b"pushed:%d" % number, *batch)
            if isinstance(reply, int):
                number += len(batch)

    def count(self, job: int, is_excused: bool) -> None:
        with self.guard:
            self.done[job] = self.done.get(job, 0) + 1
            if is_excused:
                self.excused.add(job)

    def work(self, number: int) -> None:
        client, mine = Client(self.peers, number), b"work:%d" % number
        while len(self.done) < JOBS:
            breaks = client.breaks
            job = client.ask(b"LINDEX", mine, b"-1")  # left from a connection that broke
            is_left = job is not None
            if job is None:
                job = client.ask(b"BLMOVE", b"jobs", mine, b"RIGHT", b"LEFT", b"1")
            if not isinstance(job, bytes) or isinstance(job, Failure):
                continue
            self.count(int(job), is_left)
            while not isinstance(client.ask(b"LREM", mine, b"1", job), int):
                pass
            if client.breaks > breaks:
                with self.guard:
                    self.excused.add(int(job))


def queue(peers: list[str]) -> bool:
    all_jobs, begun = Queue(peers), time.monotonic()
    threads = [
        threading.Thread(daemon=True, target=all_jobs.work, args=(number,))
        for number in range(WORKERS)
    ]
    threads.append(threading.Thread(daemon=True, target=all_jobs.push))
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        time.sleep(5)
        print(
            f"queue: {len(all_jobs.done)} done after {time.monotonic() - begun:.0f} s", flush=True
        )
    twice = {job for job, times in all_jobs.done.items() if times > 1}
    print(
        f"queue: {len(all_jobs.done)} of {JOBS} jobs done, {len(twice)} twice, "
        f"{len(twice - all_jobs.excused)} of them without a reason"
    )
    return len(all_jobs.done) == JOBS and not twice - all_jobs.excused


def main() -> int:
    parts = {"locks": locks, "queue": queue}
    with cluster() as peers, killing([1, 2, 3]):
        good = [parts[name](peers) for name in sys.argv[1:] or parts]
    return 0 if all(good) else 1


if __name__ == "__main__":
    sys.exit(main())
