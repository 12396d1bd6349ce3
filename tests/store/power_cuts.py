#!/usr/bin/env python3
"""Cuts the power of three peers again and again, while clients write to a Redis database.

    tests/store/power_cuts.py BUILD CUTS      as root, in a mount namespace: `make power-cuts`

The peers share an ext4 file system on a loop device. A cut kills them, and shuts that file system
down without writing its journal or its dirty pages. After the restart, every acknowledged script
must have taken effect once and whole, and no peer may need a recovery.
"""

import contextlib
import fcntl
import os
import random
import socket
import struct
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "bench"))
from queue_servers import Peers, wait_for_reply

EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2
DATABASE, CLIENTS, DEPTH_MAX = 1, 6, 8
LIMIT_S = 60
# The nth call of a client leaves n in a counter, a list, a hash and a string.
COMMON = """
local c = ARGV[1]
local function text(n) return string.rep(n .. ' ', n % 97 == 0 and 8000 or 20) end
"""
WRITE = (
    COMMON
    + """
local n = redis.call('INCR', 'count:' .. c)
redis.call('RPUSH', 'list:' .. c, n)
redis.call('LTRIM', 'list:' .. c, -5000, -1)
redis.call('HSET', 'hash:' .. c, n % 5000, n)
redis.call('SET', 'text:' .. c .. ':' .. n % 500, text(n))
return n
"""
)
CHECK = (
    COMMON
    + """
local count = tonumber(redis.call('GET', 'count:' .. c) or 0)
local list = redis.call('LRANGE', 'list:' .. c, 0, -1)
assert(#list == math.min(count, 5000) and redis.call('HLEN', 'hash:' .. c) == #list, 'a length')
for i, element in ipairs(list) do
    local n = count - #list + i
    assert(tonumber(element) == n, 'the list')
    assert(tonumber(redis.call('HGET', 'hash:' .. c, n % 5000)) == n, 'the hash')
    assert(n <= count - 500 or redis.call('GET', 'text:' .. c .. ':' .. n % 500) == text(n), 'text')
end
return count
"""
)


def encode(*words: object) -> bytes:
    parts = [str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(p), p) for p in parts)


class Client:
    """The count of a client is at least `acknowledged`, and at most `sent`."""

    def __init__(self, peers: Peers, number: int) -> None:
        self.peers, self.number = peers, number
        self.acknowledged = self.sent = 0

    def connect(self) -> None:
        port = self.peers[self.number % len(self.peers)]["resp"]
        wait_for_reply(port, self.peers.token, "PONG", "PING")
        self.socket = socket.create_connection(("127.0.0.1", int(port)), LIMIT_S)
        self.replies = self.socket.makefile("rb")
        self.socket.sendall(encode("AUTH", self.peers.token) + encode("SELECT", DATABASE))
        if (replies := self.replies.readline() + self.replies.readline()) != b"+OK\r\n" * 2:
            sys.exit(f"client {self.number} cannot select its database: {replies!r}")

    def check(self) -> None:
        until = time.monotonic() + LIMIT_S
        while True:
            self.socket.sendall(encode("EVAL", CHECK, 0, self.number))
            reply = self.replies.readline()
            if not reply.startswith((b"-NOQUORUM", b"-LOADING")) or time.monotonic() > until:
                break
            time.sleep(0.05)
        if not reply.startswith(b":") or not self.acknowledged <= int(reply[1:]) <= self.sent:
            sys.exit(f"client {self.number}: {reply!r}, not {self.acknowledged} to {self.sent}")
        self.acknowledged = self.sent = int(reply[1:])

    def write(self, depth: int) -> None:
        """Returns when the peer has gone."""
        with self.socket, self.replies, contextlib.suppress(OSError):
            while True:
                self.sent += depth
                self.socket.sendall(encode("EVAL", WRITE, 0, self.number) * depth)
                for _ in range(depth):
                    reply = self.replies.readline()
                    if not reply.endswith(b"\n") or reply.startswith(b"-NOQUORUM"):
                        return
                    if reply != b":%d\r\n" % (self.acknowledged + 1):
                        sys.exit(f"client {self.number}: {reply!r} after {self.acknowledged}")
                    self.acknowledged += 1


def mount(image: str, directory: str) -> None:
    subprocess.run(["mount", "-o", "loop", image, directory], check=True)


def cut_power(peers: Peers, image: str, directory: str) -> None:
    for peer in peers:
        peer["process"].kill()
    root = os.open(directory, os.O_RDONLY)
    fcntl.ioctl(root, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
    os.close(root)
    for peer in peers:
        peer["process"].wait()
    subprocess.run(["umount", directory], check=True)
    mount(image, directory)


def run(peers: Peers, cuts: int, image: str, directory: str) -> None:
    rng, clients = random.Random(1), [Client(peers, number) for number in range(CLIENTS)]
    for peer in peers:
        peer["log"] = f"{image}.{peer['name']}.log"  # where it outlasts a cut
    subprocess.run(["sync", "--file-system", directory], check=True)  # the cluster's key
    for cut in range(cuts + 1):
        for client in clients:
            client.connect()
            client.check()
        logs = "".join(path.read_text() for path in Path(image).parent.glob("*.log"))
        if "the store is incomplete" in logs:
            sys.exit(f"cut {cut} has started a recovery:\n{logs[-4000:]}")
        if cut % 20 == 0 or cut == cuts:
            total = sum(client.acknowledged for client in clients)
            print(f"{cut} cuts, and {total} scripts are intact", flush=True)
        if cut == cuts:
            return
        with ThreadPoolExecutor(CLIENTS) as pool:
            writers = [pool.submit(client.write, rng.randint(1, DEPTH_MAX)) for client in clients]
            time.sleep(rng.uniform(0.05, 1))
            cut_power(peers, image, directory)
            for writer in writers:
                writer.result()
        for peer in peers:
            peers.launch(peer)


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="gossamer-power-") as work:
        image, directory = f"{work}/image", f"{work}/disk"
        os.mkdir(directory)
        subprocess.run(["mkfs.ext4", "-q", image, "12G"], check=True, stdout=subprocess.DEVNULL)
        mount(image, directory)
        os.environ["BENCH_DIR"] = directory
        try:
            with Peers(sys.argv[1], 3, "together") as peers:
                run(peers, int(sys.argv[2]), image, directory)
        finally:
            subprocess.run(["umount", directory], check=False)
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main()
