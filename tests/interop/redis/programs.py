#!/usr/bin/env python3
"""Runs programs that sit on Redis, at redis-server and at peers, and prints a table.

Starts both itself: a redis-server, and three peers whose Redis namespace is strong; one program
after the other runs, each at the next peer. `make interop-redis` installs what they need first.
"""

import argparse
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from recorder import Exchange, Recorder
from resp import Connection, RedisServer

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
BUILD = Path(os.environ.get("BUILD", "build"))
BUILD = BUILD if BUILD.is_absolute() else ROOT / BUILD
ROOM = ROOT / os.environ.get("REDIS_ROOM", BUILD / "interop" / "redis")
PATIENCE_S = 60
PEERS = 3

PYTHON = [f"{ROOM}/python/bin/python"]
JAVA = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{ROOM}/java/classes:{ROOM}/java/lib/*"]

# Each takes the port of a server behind these words.
PROGRAMS: dict[str, list[str]] = {
    "redis-py": [*PYTHON, f"{HERE}/python/redis_py.py"],
    "node-redis": ["node", f"{HERE}/node/node_redis.js"],
    "ioredis": ["node", f"{HERE}/node/ioredis.js"],
    "go-redis": [f"{ROOM}/go/bin/goredis"],
    "redigo": [f"{ROOM}/go/bin/redigo"],
    "jedis": [*JAVA, "UseJedis"],
    "lettuce": [*JAVA, "UseLettuce"],
    "Redisson": [*JAVA, "UseRedisson"],
    "redis-rs": [f"{ROOM}/rust/target/debug/redis_rs"],
    "hiredis": [f"{ROOM}/hiredis"],
    "rueidis": [f"{ROOM}/go/bin/rueidis"],
    "Flask-Session": [*PYTHON, f"{HERE}/python/flask_session_app.py"],
    "connect-redis": ["node", f"{HERE}/node/connect_redis.js"],
    "Django's cache": [*PYTHON, f"{HERE}/python/django_cache.py"],
    "django-redis": [*PYTHON, f"{HERE}/python/django_redis_cache.py"],
    "Flask-Caching": [*PYTHON, f"{HERE}/python/flask_caching_app.py"],
    "Spring cache": [*JAVA, "SpringCache"],
    "cache-manager": ["node", f"{HERE}/node/cache_manager.js"],
    "aiocache": [*PYTHON, f"{HERE}/python/aiocache_app.py"],
    "dogpile.cache": [*PYTHON, f"{HERE}/python/dogpile_app.py"],
    "fastapi-cache": [*PYTHON, f"{HERE}/python/fastapi_cache_app.py"],
    "Symfony cache": ["php", f"{HERE}/php/symfony_tags.php"],
    "limits": [*PYTHON, f"{HERE}/python/limits_app.py"],
    "rate-limit-redis": ["node", f"{HERE}/node/rate_limit_redis.js"],
    "rate-limiter-flexible": ["node", f"{HERE}/node/rate_limiter_flexible.js"],
    "redis-py Lock": [*PYTHON, f"{HERE}/python/lock_app.py"],
    "redlock": [*PYTHON, f"{HERE}/python/redlock_app.py"],
    "Sidekiq": ["ruby", f"{HERE}/ruby/sidekiq_app.rb"],
    "Huey": [*PYTHON, f"{HERE}/python/huey_app.py"],
    "Celery": [*PYTHON, f"{HERE}/python/celery_app.py"],
    "RQ": [*PYTHON, f"{HERE}/python/rq_app.py"],
    "asynq": [f"{ROOM}/go/bin/asynq"],
    "Bull": ["node", f"{HERE}/node/bull_remove.js"],
    "BullMQ": ["node", f"{HERE}/node/bullmq.js"],
    "Socket.IO adapter": ["node", f"{HERE}/node/socket_io.js"],
    "valkeyrie (Traefik)": [f"{ROOM}/go/bin/valkeyrie"],
    "redis_exporter": ["python3", f"{HERE}/python/exporter.py", f"{ROOM}/go/bin/redis_exporter"],
}


@dataclass
class Result:
    """How a program went at one server."""

    is_right: bool
    seconds: float
    output: str
    exchanges: list[Exchange] = field(default_factory=list)


def run_program(words: list[str], server: str) -> Result:
    connection = Connection(server, patience=PATIENCE_S)
    connection.ask(b"FLUSHDB")
    connection.close()
    recorder = Recorder(server)
    environment = dict(os.environ, NODE_PATH=f"{ROOM}/node/node_modules")
    begun = time.monotonic()
    process = subprocess.Popen(
        [*words, str(recorder.port)],
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        start_new_session=True,
    )
    try:
        output, _ = process.communicate(timeout=PATIENCE_S)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)  # the session that was made for it just now
        output = process.communicate()[0] + b"\nno end in time"
    recorder.close()
    text = output.decode(errors="replace")
    seconds = time.monotonic() - begun
    return Result(process.returncode == 0, seconds, text, recorder.exchanges)


def reason(redis: Result, peer: Result) -> str:
    """The first command that failed only at the peer, or what the program said last."""
    if not redis.is_right:
        return "at redis-server: " + last_line(redis.output)
    if peer.is_right:
        return ""
    usual = {exchange.failure()[:40] for exchange in redis.exchanges}
    for exchange in peer.exchanges:
        if (failure := exchange.failure()) and failure[:40] not in usual:
            return failure
    return last_line(peer.output)


def last_line(text: str) -> str:
    lines = [line.strip() for line in text.splitlines() if line.strip()]
    errors = [line for line in lines if "rror" in line and not line.startswith("at ")]
    return (errors or lines or ["it said nothing"])[-1]


def free_base() -> int:
    """Ports for peers that nobody has: see cluster-scripts/common.sh."""
    given = os.environ.get("GOSSAMER_PORT_BASE")
    for base in [int(given) + 5] if given else range(24010, 26000, 10):
        try:
            for port in (base + 1000 * room + i for room in range(3) for i in range(1, PEERS + 1)):
                with socket.socket() as free:  # also where connections of a run before linger
                    free.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    free.bind(("127.0.0.1", port))
            return base
        except OSError:
            continue
    sys.exit("no free ports for peers")


@contextmanager
def cluster(*flags: str) -> Iterator[list[str]]:
    """Three new peers; yields where each listens for Redis clients."""
    base = free_base()
    run = ROOM / f"run-{os.getpid()}"
    own = {"GOSSAMER_PORT_BASE": str(base), "GOSSAMER_RUN": str(run), "BUILD": str(BUILD)}
    os.environ.update(own)

    def script(*words: str) -> None:
        subprocess.run(words, cwd=ROOT, check=True, stdout=subprocess.DEVNULL)

    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended"))  # so that the peers end, too
    try:
        script("cluster-scripts/up", str(PEERS), *(["--", *flags] if flags else []))
        yield [f"127.0.0.1:{base + 2001 + i}" for i in range(PEERS)]
    finally:
        script("cluster-scripts/down")
        shutil.rmtree(run)


def print_row(name: str, redis: str, peer: str, what: str) -> None:
    print(f"{name:<22} {redis:<8} {peer:<8} {what}", flush=True)


def show(name: str, redis: Result, peer: Result) -> None:
    times = [f"{r.seconds:.1f} s" if r.is_right else "FAILED" for r in (redis, peer)]
    print_row(name, times[0], times[1], reason(redis, peer)[:150])
    log = ROOM / "log" / f"{name.replace(' ', '-')}.log"
    log.parent.mkdir(exist_ok=True)
    log.write_text(f"{redis.output}\n--- at the peer\n{peer.output}")


def show_used(exchanges: list[Exchange]) -> None:
    """Each command with the words in capitals that came along, in the order of first use."""
    found: dict[str, set[str]] = {}
    for exchange in exchanges:
        words = [word.decode(errors="replace") for word in exchange.command[1:]]
        options = {word for word in words if word.isalpha() and word.isupper()}
        found.setdefault(exchange.name(), set()).update(options)
    for command, seen in found.items():
        print(f"    {command} {' '.join(sorted(seen))}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", nargs="*", help=f"only these: {', '.join(PROGRAMS)}")
    parser.add_argument("--used", action="store_true", help="print the commands of each, too")
    options = parser.parse_args()
    if unknown := set(options.program) - set(PROGRAMS):
        parser.error(f"no program {', '.join(sorted(unknown))}")
    names = options.program or list(PROGRAMS)
    redis = RedisServer()
    try:
        with cluster() as peers:
            print_row("program", "redis", "gossamer", "first command that failed")
            right = 0
            for i, name in enumerate(names):
                results = [run_program(PROGRAMS[name], redis.address)]
                results.append(run_program(PROGRAMS[name], peers[i % PEERS]))
                right += all(result.is_right for result in results)
                show(name, *results)
                if options.used:
                    show_used(results[0].exchanges)
    finally:
        redis.stop()
    print(f"what they said: {ROOM}/log\n{right} passed, {len(names) - right} failed")
    return 0 if right == len(names) else 1


if __name__ == "__main__":
    sys.exit(main())
