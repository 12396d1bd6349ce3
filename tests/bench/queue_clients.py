"""Runs the programs in queues/ for queues.py, and measures their progress."""
import csv
import os
import signal
import subprocess
import tempfile
import time
import urllib.parse
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from queue_servers import TLS_OPTIONS, Target

HERE = Path(__file__).resolve().parent / "queues"
STALL_S = 120  # a client that makes no progress for this long has failed
WARM_S = 0.3
POLL_S = 0.005


class ClientError(Exception):
    pass


@dataclass
class Rate:
    per_second: float
    cpu_us: float  # of all servers together, for each unit
    p99_ms: float | None = None

    def with_checkpoint(self, target: Target, units: int) -> Rate:
        """Adds the time that the servers take for the work that they have deferred."""
        start, cpu = time.monotonic(), target.cpu_seconds()
        if not os.environ.get("QUICK"):
            target.checkpoint()
        return Rate(units / (units / self.per_second + time.monotonic() - start),
                    self.cpu_us + (target.cpu_seconds() - cpu) * 1e6 / units, self.p99_ms)


@dataclass
class Request:
    start: float
    end: float
    is_done: bool


class Client:
    """A client program that runs during a `with` block."""

    def __init__(self, libraries: Path, kind: str, subject: object, concurrency: int,
                 target: Target) -> None:
        library, _, role = kind.partition("-")
        program = {"bullmq": ["node", HERE / "bullmq_client.js", role],
                   "waitaof": ["node", HERE / "waitaof_client.js"],
                   "sidekiq": ["ruby", HERE / "sidekiq_client.rb", role]}.get(
            library, [libraries / "python/bin/python", "-B", HERE / "python_client.py", kind])
        self.kind, self.target = kind, target
        self.directory = tempfile.TemporaryDirectory(prefix="bench.")
        self.progress, self.output, self.errors = (
            Path(self.directory.name, name) for name in ("progress", "output", "errors"))
        self.progress.touch()
        environment = os.environ | {"PROGRESS": str(self.progress), "C_FORCE_ROOT": "1",
                                    "NODE_PATH": str(libraries / "node/node_modules")}
        with self.output.open("ab") as output, self.errors.open("ab") as errors:
            self.process = subprocess.Popen(
                [*program, str(subject), str(concurrency), *target.urls], env=environment,
                stdin=subprocess.DEVNULL, stdout=output, stderr=errors, start_new_session=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.directory.cleanup()

    def done(self) -> int:
        return self.progress.stat().st_size

    def advance(self) -> int:
        """Waits until the client finishes another unit, and returns the total."""
        return self.exceed(self.done())

    def exceed(self, units: int) -> int:
        """Waits until the client has finished more than this many units, and returns the total."""
        deadline = time.monotonic() + STALL_S
        while True:
            time.sleep(POLL_S)
            code, done = self.process.poll(), self.done()
            if done > units and not code:
                return done
            if code is not None or time.monotonic() > deadline:
                state = "stalled" if code is None else f"exited with {code}"
                errors = self.errors.read_text(errors="replace")[-1500:]
                raise ClientError(f"{self.kind} {state} after {done} units\n{errors}")

    def run(self, done: int, seconds: float, limit: float) -> int:
        """Waits for this many seconds or `limit` units, and returns just after a unit finishes."""
        end = time.monotonic() + seconds
        while done < limit and time.monotonic() < end:
            done = self.exceed(done)
        return done

    def rate(self, seconds: float, backlog: float = float("inf")) -> Rate:
        """Measures after a warm-up, and stops the client. A worker ends early without a backlog."""
        first = self.run(self.exceed(0), WARM_S, backlog / 5)
        start, cpu = time.monotonic(), self.target.cpu_seconds()
        units = self.run(first, seconds, backlog) - first
        if not units:
            raise ClientError(f"{self.kind} emptied its queue during the warm-up; raise SECONDS")
        rate = Rate(units / (time.monotonic() - start),
                    (self.target.cpu_seconds() - cpu) * 1e6 / units)
        os.killpg(self.process.pid, signal.SIGSTOP)
        return rate.with_checkpoint(self.target, units)

    def requests(self) -> list[Request]:
        """The requests so far of a client that prints their times."""
        lines = map(str.split, self.output.read_text().split("\n")[:-1])
        return [Request(float(start), float(end), done == "1") for start, end, done in lines]


def redis_benchmark(target: Target, count: int, options: list[str]) -> Rate:
    """Sends `count` requests from 50 connections of redis-benchmark."""
    url = urllib.parse.urlsplit(target.urls[0])
    cpu = target.cpu_seconds()
    result = subprocess.run(
        ["redis-benchmark", "-p", str(url.port), "-a", url.password or "", "--dbnum", url.path[1:],
         "-c", "50", "-n", str(count), "--csv", *TLS_OPTIONS, *options],
        capture_output=True, text=True, check=False)
    rows = list(csv.DictReader(result.stdout.splitlines()))
    if result.returncode or not rows:
        raise ClientError(f"redis-benchmark {' '.join(options)[:60]}: {result.stderr.strip()}")
    return Rate(float(rows[0]["rps"]), 1e6 * (target.cpu_seconds() - cpu) / count,
                float(rows[0]["p99_latency_ms"]))
