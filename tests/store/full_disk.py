#!/usr/bin/env python3
"""Fills the disks of three peers, deletes half of the data, and waits until writes succeed again.

Each peer has a small tmpfs of its own, so run this in a mount namespace: `make full-disk`.
Arguments name the workloads to run; the default is all of them.
"""

import contextlib
import http.client
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

PEERS = (1, 2, 3)
BASE = 17000  # the network namespace is private
DISK_MIB, MIN_FREE_MIB = 192, 64
LIMIT_S = 60
Word = bytes | str | int


class Redis:
    def __init__(self, peer: int) -> None:
        self.link = socket.create_connection(("127.0.0.1", BASE + 2000 + peer), 60)
        self.file = self.link.makefile("rb")

    def read(self) -> bytes:
        line = self.file.readline()[:-2]
        if line[:1] == b"$" and line != b"$-1":
            return b"$" + self.file.read(int(line[1:]) + 2)[:-2]
        if not line:
            sys.exit("a peer closed the connection")
        return line

    def pipe(self, commands: list[list[Word]]) -> list[bytes]:
        """Returns the replies, each with its type byte in front."""
        for command in commands:
            words = [w if isinstance(w, bytes) else str(w).encode() for w in command]
            self.link.sendall(
                b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)
            )
        return [self.read() for _ in commands]

    def succeeds(self, commands: list[list[Word]]) -> bool:
        return not any(reply[:1] == b"-" for reply in self.pipe(commands))


class Workload:
    """Data in numbered units."""

    def __init__(self) -> None:
        self.redis = Redis(1)

    def write(self, unit: int) -> bool:
        raise NotImplementedError

    def delete(self, unit: int) -> bool:
        raise NotImplementedError

    def is_there(self, unit: int) -> bool:
        raise NotImplementedError


class Plain(Workload):
    """Values of 256 KiB in an ordinary namespace. They are stored in blob files."""

    def ask(self, method: str, unit: int, body: bytes | None = None) -> int:
        with contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", BASE + 1 + unit % 3, timeout=60)
        ) as link:
            link.request(method, f"/v1/kv/plain/k{unit}", body)
            reply = link.getresponse()
            reply.read()
            return reply.status

    def write(self, unit: int) -> bool:
        return self.ask("PUT", unit, os.urandom(256 << 10)) < 300

    def delete(self, unit: int) -> bool:
        return self.ask("DELETE", unit) == 204

    def is_there(self, unit: int) -> bool:
        return self.ask("GET", unit) == 200


class Strong(Workload):
    """Strong keys of 8 KiB, 32 to a unit. They are stored in tables."""

    def write(self, unit: int) -> bool:
        return self.redis.succeeds(
            [["SET", f"k{unit}-{i}", os.urandom(8 << 10)] for i in range(32)]
        )

    def delete(self, unit: int) -> bool:
        return self.redis.succeeds([["DEL", *(f"k{unit}-{i}" for i in range(32))]])

    def is_there(self, unit: int) -> bool:
        return all(
            len(reply) > 8 << 10
            for reply in self.redis.pipe([["GET", f"k{unit}-{i}"] for i in range(32)])
        )


class Large(Strong):
    """Strong keys of 512 KiB, 4 to a unit: DEL cannot afford to rewrite them when it locks them."""

    def write(self, unit: int) -> bool:
        return self.redis.succeeds(
            [["SET", f"k{unit}-{i}", os.urandom(512 << 10)] for i in range(4)]
        )

    def is_there(self, unit: int) -> bool:
        return self.redis.pipe([["EXISTS", *(f"k{unit}-{i}" for i in range(4))]]) == [b":4"]


class Lists(Workload):
    """Redis lists of 2 MB, stored in chunks. Half of them are deleted or expire."""

    def write(self, unit: int) -> bool:
        push: list[list[Word]] = [
            ["RPUSH", f"l{unit}", *(os.urandom(1000) for _ in range(250))] for _ in range(8)
        ]
        return self.redis.succeeds([["DEL", f"l{unit}"]]) and all(
            self.redis.succeeds([p]) for p in push
        )

    def delete(self, unit: int) -> bool:
        return self.redis.succeeds(
            [["DEL", f"l{unit}"] if unit % 4 else ["PEXPIRE", f"l{unit}", 1]]
        )

    def is_there(self, unit: int) -> bool:
        length, item = self.redis.pipe([["LLEN", f"l{unit}"], ["LINDEX", f"l{unit}", 1000]])
        return length == b":2000" and len(item) == 1001


class Hash(Workload):
    """One Redis hash that fills the disks. Half of its fields are removed."""

    def write(self, unit: int) -> bool:
        fields: list[Word] = []
        for i in range(100):
            fields += [f"{unit:06}-{i}", os.urandom(4000)]
        return self.redis.succeeds([["HSET", "h", *fields]])

    def delete(self, unit: int) -> bool:
        return self.redis.succeeds([["HDEL", "h", *(f"{unit:06}-{i}" for i in range(100))]])

    def is_there(self, unit: int) -> bool:
        return len(self.redis.pipe([["HGET", "h", f"{unit:06}-50"]])[0]) == 4001


@contextlib.contextmanager
def cluster() -> Iterator[list[str]]:
    with (
        tempfile.TemporaryDirectory(prefix="gossamer-full-") as run,
        contextlib.ExitStack() as undo,
    ):
        env = dict(os.environ, GOSSAMER_RUN=run, GOSSAMER_PORT_BASE=str(BASE))
        disks = [f"{run}/peer-{peer}/data" for peer in PEERS]
        for disk in disks:
            os.makedirs(disk)
            subprocess.run(
                ["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m,mode=700", "tmpfs", disk],
                check=True,
            )
            undo.callback(subprocess.call, ["umount", disk])
        undo.callback(
            lambda: subprocess.run(
                ["cluster-scripts/down"], env=env, capture_output=True, check=False
            )
        )
        up = [
            "cluster-scripts/up",
            str(len(PEERS)),
            "--",
            "--set",
            f"storage.min_free={MIN_FREE_MIB}MiB",
        ]
        subprocess.run(up, env=env, check=True, capture_output=True)
        try:
            yield disks
            for peer in PEERS:
                with open(f"{run}/peer-{peer}/log", errors="replace") as log:
                    if "No space left" in log.read():
                        sys.exit(f"RocksDB ran out of space at peer {peer}")
                Redis(peer).pipe([["PING"]])
        except BaseException:
            subprocess.run(
                ["tail", "-n", "8", *(f"{run}/peer-{peer}/log" for peer in PEERS)], check=False
            )
            raise


def retry(action: Callable[[int], bool], unit: int, until: float) -> bool:
    while not action(unit):
        if time.monotonic() > until:
            return False
        time.sleep(0.2)
    return True


def run(kind: type[Workload]) -> None:
    with cluster() as disks:

        def free() -> str:
            return "/".join(str(shutil.disk_usage(disk).free >> 20) for disk in disks)

        load, count = kind(), 0
        while retry(
            load.write, count, time.monotonic() + 5
        ):  # a compaction takes space for a moment
            count += 1
        full, began = free(), time.monotonic()
        if (
            count < 20
            or sorted(shutil.disk_usage(disk).free >> 20 for disk in disks)[1] > MIN_FREE_MIB + 4
        ):
            sys.exit(f"{kind.__name__}: writes failed after {count} units with {full} MiB free")
        for unit in range(0, count, 2):
            if not retry(load.delete, unit, began + LIMIT_S):
                sys.exit(f"{kind.__name__}: unit {unit} cannot be deleted with {free()} MiB free")
        deleted = time.monotonic()
        # Most of the space must come back, not just enough for one write.
        for unit in range(count, count + count // 3):
            if not retry(load.write, unit, deleted + LIMIT_S):
                sys.exit(f"{kind.__name__}: writes still fail with {free()} MiB free")
        took = time.monotonic() - deleted
        if not all(load.is_there(unit) for unit in range(1, count, 2)):
            sys.exit(f"{kind.__name__}: data that was not deleted cannot be read")
        print(
            f"{kind.__name__}: full after {count} units ({full} MiB free); deleting half took "
            f"{deleted - began:.1f} s; {count // 3} more were written within {took:.1f} s",
            flush=True,
        )


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    kinds = {kind.__name__.lower(): kind for kind in (Plain, Strong, Large, Lists, Hash)}
    for name in sys.argv[1:] or kinds:
        run(kinds[name])


if __name__ == "__main__":
    main()
