#!/usr/bin/env python3
"""Unmodified job queues with the producer and the workers at different peers.

    queues.py [bull] [bullmq] [sidekiq] [celery] [healthy] [kills] [sequencer] [worker-kills]

    QUEUE_JOBS=50000      jobs in each run
    PLACEMENT=spread      or together; without it, the database has the default of a new cluster

Each library runs in these scenarios, each time on a new cluster of three peers:

healthy        Every job must run exactly once.
kills          Every ten seconds a peer is killed and restarted, beginning with the database's first
               owner (its sequencer). Every job must run at least once.
sequencer      Like `kills`, but every five seconds, and always the first owner. No client is
               connected to it.
worker-kills   Only for Sidekiq and Celery; see below.

A producer repeats a call until it is acknowledged, so a job can run twice after a kill. Bull and
BullMQ keep a job in the store until it is finished, so their workers' peers are killed too.

Sidekiq and Celery take jobs with BRPOP. If the connection breaks between the pop and its reply, the
job is lost, with Redis too. Celery's acks_late does not help, because the worker records the job
only after the pop. In `kills`, their workers therefore connect to one peer that is never killed and
is not the sequencer, so that any loss is the store's fault. `worker-kills` kills their peers too,
and allows one lost job for each BRPOP that can have been in flight at a killed peer.
"""

import json
import os
import signal
import subprocess
import sys
import threading
import time
import urllib.request
from collections import Counter
from contextlib import ExitStack, nullcontext, suppress
from pathlib import Path

from faults import KILL_S, killing
from programs import BUILD, HERE, PEERS, PYTHON, ROOM, cluster

JOBS = int(os.environ.get("QUEUE_JOBS", "50000"))
STALL_S = 150  # without a new job; longer than Celery takes to deliver an unacknowledged one again
FAULTS_S = 35  # the producer takes at least this long, so that each peer is killed
SETTLE_S = 3  # after the last job, for duplicates to show

QUEUES = {
    "bull": ["node", f"{HERE}/node/bull_jobs.js", "bull"],
    "bullmq": ["node", f"{HERE}/node/bull_jobs.js", "bullmq"],
    "sidekiq": ["ruby", f"{HERE}/ruby/sidekiq_jobs.rb"],
    "celery": [*PYTHON, f"{HERE}/python/celery_jobs.py"],
}
POPS_IN_FLIGHT = {"sidekiq": 8, "celery": 1}  # at most, for each worker that uses BRPOP
SCENARIOS = ["healthy", "kills", "sequencer", "worker-kills"]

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


def wait_for_jobs(done: list[int], killed: list[int]) -> tuple[float, list[int]]:
    """Returns the time of the last new job, and the peers that had been killed by then."""
    count, progress_at, kills = 0, time.monotonic(), []
    while count < JOBS and time.monotonic() < progress_at + STALL_S:
        time.sleep(0.5)
        if (now := len(set(done[:]))) > count:
            count, progress_at, kills = now, time.monotonic(), killed[:]
    return progress_at, kills


def prepare() -> tuple[list[int], str]:
    """Applies PLACEMENT. Returns the numbers of the database's owners, and its placement."""
    address = f"http://127.0.0.1:{int(os.environ['GOSSAMER_PORT_BASE']) + 1}"

    def get(path: str) -> dict:
        with urllib.request.urlopen(address + path, timeout=30) as reply:
            return json.load(reply)

    def is_ready() -> bool:
        summary = get("/v1/cluster")
        return (summary["members"]["active"] == PEERS and not summary["partitions"]["moving"]
                and get("/v1/namespaces/redis")["conflict"] == "strong")

    deadline = time.monotonic() + STALL_S
    while not is_ready():  # until then, the owners can still change
        if time.monotonic() > deadline:
            sys.exit("the cluster's Redis database does not become ready")
        time.sleep(0.2)
    if placement := os.environ.get("PLACEMENT"):
        subprocess.run([BUILD / "gossamer", "--addr", address, "namespaces", "set", "redis",
                        "conflict=strong", f"placement={placement}"], check=True,
                       stdout=subprocess.DEVNULL)
    owners = get("/v1/ring/lookup?ns=redis&key=jobs")["owners"]
    return ([int(owner["peer"].removeprefix("peer-")) for owner in owners],
            get("/v1/namespaces/redis").get("placement", "spread"))


def run(name: str, scenario: str) -> bool:
    label = f"{name}-{scenario}"
    log = ROOM / "log" / f"{label}.log"
    log.parent.mkdir(parents=True, exist_ok=True)
    log.write_text("")
    done: list[int] = []
    has_faults = scenario != "healthy"
    with cluster() as peers, ExitStack() as stack:
        ports = {number: peer.rpartition(":")[2] for number, peer in enumerate(peers, 1)}
        (first, second, third), placement = prepare()
        victims, workers = [first, second, third], [first, third]
        if scenario == "kills" and name in POPS_IN_FLIGHT:
            victims, workers = [first, second], [third, third]
        period_s = KILL_S
        if scenario == "sequencer":
            victims, workers, period_s = [first], [second, third], 5
        rate = JOBS / FAULTS_S if has_faults else 1e9
        begun = time.monotonic()
        with killing(victims, period_s) if has_faults else nullcontext([]) as killed:
            for peer in workers:
                start([*QUEUES[name], "work", ports[peer]], log, done, stack)
            producer = start([*QUEUES[name], "produce", ports[second], str(JOBS), str(rate)], log,
                             done, stack)
            ended, kills = wait_for_jobs(done, killed)
        time.sleep(SETTLE_S)
        if producer.poll() != 0:
            print(f"{label}: the producer failed or did not finish; {log}", flush=True)
            return False
    runs = Counter(done)
    lost, doubled = len(set(range(JOBS)) - set(runs)), sum(times > 1 for times in runs.values())
    allowed = POPS_IN_FLIGHT.get(name, 0) * sum(map(workers.count, kills))
    is_right = lost <= allowed and (bool(kills) if has_faults else doubled == 0)
    print(f"{label}: {'passed' if is_right else 'FAILED'}: placement={placement}, {JOBS} jobs in "
          f"{ended - begun:.0f} s, {len(kills)} kills, {lost} lost ({allowed} allowed), "
          f"{doubled} ran more than once; {log}", flush=True)
    return is_right


def main() -> int:
    words = set(sys.argv[1:])
    if words - {*QUEUES, *SCENARIOS}:
        sys.exit(__doc__)
    names = [name for name in QUEUES if name in words] or list(QUEUES)
    scenarios = [scenario for scenario in SCENARIOS if scenario in words] or SCENARIOS
    results = [run(name, scenario) for name in names for scenario in scenarios
               if scenario != "worker-kills" or name in POPS_IN_FLIGHT]
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
