"""The part `costs` of queues.py: bytes for each change, and CPU time for whole databases."""
import subprocess
import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path

from queue_clients import Client, ClientError, redis_benchmark
from queue_servers import Peers, replicated_redis

KEYS = 200_000
INCREMENTS, MEMBERS = 5_000, 50_000
DATABASE = 4
SIZES_LAG_S = 5

Row = tuple[str, float, float]  # a title, the result and the target


def redis_cli(url: str, *command: str, commands: str | None = None) -> str:
    return subprocess.run(["redis-cli", "--no-auth-warning", "-u", url.replace("//:", "//default:"),
                           *command], input=commands, capture_output=True, text=True,
                          check=True).stdout.strip()


def cli(peers: Peers, *words: str) -> None:
    result = peers.cli(*words)
    if result.returncode:
        raise ClientError(f"gossamer {' '.join(words)}: {result.stdout}{result.stderr}")


def whole_database(peers: Peers) -> Iterator[Row]:
    target = peers.at_follower(DATABASE)
    archive = f"{peers.work}/backup"

    def measure(title: str, keys_after: int, action: Callable[[], object]) -> Row:
        before = target.await_idle()
        action()
        seconds = target.await_idle() - before
        if (found := redis_cli(target.urls[0], "DBSIZE")) != str(keys_after):
            raise ClientError(f"DBSIZE is {found} after {title}")
        return f"CPU seconds for {KEYS:,} keys: {title}", seconds, 5

    with replicated_redis() as redis:
        source = redis(DATABASE).urls[0]
        redis_cli(source, "--pipe",
                  commands="".join(f"SET user:{i} {i:0100}\r\n" for i in range(KEYS)))
        yield measure("`redis copy`", KEYS,
                      lambda: cli(peers, "redis", "copy", source, target.urls[0]))
    cli(peers, "backup", archive)
    moment = datetime.now(UTC).isoformat()
    yield measure("`FLUSHDB`", 0, lambda: redis_cli(target.urls[0], "FLUSHDB"))
    yield measure("its rollback", KEYS,
                  lambda: cli(peers, "rollback", f"db{DATABASE}", "--to", moment, "--yes"))
    redis_cli(target.urls[0], "FLUSHDB")
    yield measure("a restore", KEYS,
                  lambda: cli(peers, "restore", archive, "--prefix", f"db{DATABASE}/"))


def written_bytes(process: subprocess.Popen[bytes]) -> int:
    """Counts the arguments of write(), which a peer uses for files but not for sockets."""
    fields = Path(f"/proc/{process.pid}/io").read_text(encoding="ascii").split()
    return int(fields[fields.index("wchar:") + 1])


def job_bytes(peers: Peers, libraries: Path, seconds: float) -> Row:
    cli(peers, "namespaces", "set", "db1", "history=off", "--yes")
    target, replica = peers.at_follower(1), peers.owners(1)[2]["process"]
    target.await_idle()
    before = written_bytes(replica)
    with Client(libraries, "bullmq-add", "bytes", 50, target) as producer:
        jobs = producer.run(0, seconds, float("inf"))
    with Client(libraries, "bullmq-work", "bytes", 50, target) as worker:
        worker.run(0, float("inf"), jobs)
    target.await_idle()
    return ("Bytes that a replica writes for a BullMQ job, without history",
            (written_bytes(replica) - before) / jobs, 3000)


def history_bytes(peers: Peers) -> Row:
    target = peers.at_follower(2)

    def run(count: int, *command: str) -> int:
        redis_benchmark(target, count, ["-r", str(MEMBERS), "-P", "16", *command])
        target.await_idle()
        time.sleep(SIZES_LAG_S)
        return peers.get(peers[0], "/v1/namespaces/db2")["history_used_bytes"]

    before = run(3 * MEMBERS, "ZADD", "z", "__rand_int__", "m:__rand_int__")
    after = run(INCREMENTS, "ZINCRBY", "z", "7", "m:__rand_int__")
    return "Bytes of history for one `ZINCRBY`", (after - before) / INCREMENTS, 200
