#!/usr/bin/env python3
"""Runs Redis Cluster clients at three peers, and kills the peer that they were given.

Each program in PROGRAMS takes one port. It works, prints "ready", waits for a line on its standard
input, and then has to find its data through another peer.
"""

import os
import subprocess
import sys

from programs import HERE, PYTHON, ROOM, ROOT, cluster

PROGRAMS = {
    "redis-py RedisCluster": [*PYTHON, f"{HERE}/python/redis_py_cluster.py"],
    "ioredis Cluster": ["node", f"{HERE}/node/ioredis_cluster.js"],
}


def control(*words: str) -> None:
    subprocess.run(
        [f"cluster-scripts/{words[0]}", *words[1:]], cwd=ROOT, check=True, stdout=subprocess.DEVNULL
    )


def survives(words: list[str], peer: int, port: str) -> bool:
    environment = dict(os.environ, NODE_PATH=f"{ROOM}/node/node_modules")
    with subprocess.Popen(
        [*words, port], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as process:
        assert process.stdout
        if process.stdout.readline() != b"ready\n":
            return False
        control("kill", str(peer))
        try:
            process.communicate(b"\n", timeout=60)
        except subprocess.TimeoutExpired:
            process.kill()
    control("up", "3")
    return process.returncode == 0


def cli(port: str, *words: str) -> str:
    return subprocess.run(
        ["redis-cli", "-c", "-p", port, *words], check=True, capture_output=True, text=True
    ).stdout


def main() -> int:
    with cluster("--set", "resp.cluster=true") as peers:
        ports = [peer.split(":")[1] for peer in peers]
        results = {
            name: survives(words, i + 1, ports[i])
            for i, (name, words) in enumerate(PROGRAMS.items())
        }
        results["redis-cli -c"] = all(
            cli(port, "SET", "cli", port) == "OK\n" and cli(ports[0], "GET", "cli") == f"{port}\n"
            for port in ports
        )
    for name, is_right in results.items():
        print(f"{name:<22} {'ok' if is_right else 'FAILED'}")
    return 0 if all(results.values()) else 1


if __name__ == "__main__":
    sys.exit(main())
