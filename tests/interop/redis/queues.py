#!/usr/bin/env python3
"""Unmodified job queues with the producer and the workers at different peers.

    queues.py [bull] [bullmq] [sidekiq] [celery]     QUEUE_JOBS=50000

Each runs twice, on a new cluster of three peers. Without faults, every job must run exactly once.
While a peer is killed every ten seconds, every job must run at least once.

Sidekiq and Celery take jobs with BRPOP, so a job is lost with any server that dies between the pop
and its reply. Their workers therefore connect to a peer that is not killed. KILL_WORKERS_PEER=1
kills that one too, to measure the loss.
"""

import os
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from contextlib import ExitStack, nullcontext, suppress
from pathlib import Path

from faults import killing
from programs import HERE, PYTHON, ROOM, cluster

JOBS = int(os.environ.get("QUEUE_JOBS", "50000"))
STALL_S = 150  # without a new job; longer than Celery takes to deliver an unacknowledged one again
SETTLE_S = 3  # after the last job, for duplicates to show

QUEUES = {
    "bull": ["node", f"{HERE}/node/bull_jobs.js", "bull"],
    "bullmq": ["node", f"{HERE}/node/bull_jobs.js", "bullmq"],
    "sidekiq": ["ruby", f"{HERE}/ruby/sidekiq_jobs.rb"],
    "celery": [*PYTHON, f"{HERE}/python/celery_jobs.py"],
}
USES_BRPOP = {"sidekiq", "celery"}

Process = subprocess.Popen[bytes]


def start(words: list[str], log: Path, done: list[int], stack: ExitStack) -> Process:
    """Runs a program until the stack closes; the numbers that it prints are appended to `done`."""
    process = subprocess.Popen(
        words,
        env=dict(os.environ, NODE_PATH=f"{ROOM}/node/node_modules"),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=stack.enter_context(log.open("ab")),
        start_new_session=True,
    )

    def collect() -> None:
        for line in process.stdout or ():
            if line.strip().isdigit():
                done.append(int(line))

    threading.Thread(daemon=True, target=collect).start()
    stack.callback(process.wait)
    stack.callback(kill_group, process.pid)
    return process


def kill_group(leader: int) -> None:
    with suppress(ProcessLookupError):
        os.killpg(leader, signal.SIGKILL)


def wait_for_jobs(done: list[int]) -> None:
    count, progress_at = 0, time.monotonic()
    while count < JOBS and time.monotonic() < progress_at + STALL_S:
        time.sleep(0.5)
        if (now := len(set(done[:]))) > count:
            count, progress_at = now, time.monotonic()


def run(name: str, has_faults: bool) -> bool:
    spares = has_faults and name in USES_BRPOP and not os.environ.get("KILL_WORKERS_PEER")
    label = f"{name}-{'faults' if has_faults else 'healthy'}"
    log = ROOM / "log" / f"{label}.log"
    log.parent.mkdir(parents=True, exist_ok=True)
    log.write_text("")
    done: list[int] = []
    with cluster() as peers, ExitStack() as stack:
        ports = [peer.rpartition(":")[2] for peer in peers]
        begun = time.monotonic()
        with killing([1, 2] if spares else [1, 2, 3]) if has_faults else nullcontext():
            for port in [ports[2]] * 2 if spares else ports[1:]:
                start([*QUEUES[name], "work", port], log, done, stack)
            producer = start([*QUEUES[name], "produce", ports[0], str(JOBS)], log, done, stack)
            wait_for_jobs(done)
            seconds = time.monotonic() - begun
        time.sleep(SETTLE_S)
        if producer.poll():
            print(f"{label}: the producer exited with {producer.returncode}; {log}", flush=True)
            return False
    runs = Counter(done)
    lost, doubled = JOBS - len(runs), sum(times > 1 for times in runs.values())
    print(f"{label}: {JOBS} jobs in {seconds:.0f} s, {lost} lost, {doubled} doubled; {log}",
          flush=True)
    return lost == 0 and (has_faults or doubled == 0)


def main() -> int:
    names = sys.argv[1:] or list(QUEUES)
    if set(names) - set(QUEUES):
        sys.exit(__doc__)
    results = [run(name, has_faults) for name in names for has_faults in (False, True)]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
