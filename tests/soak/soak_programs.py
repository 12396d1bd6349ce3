"""Unmodified programs as clients: the job queue RQ over Redis, and restic over S3."""
import json
import os
import random
import shutil
import subprocess
import time
from collections import deque
from pathlib import Path

import rq
from soak_cluster import Client, Cluster, Peer
from soak_net import UnavailableError, ViolationError, retry

JOB_PATIENCE_S = 30


class Jobs(Client):
    """Enqueues jobs and checks their results. RQ drops a job from its queue if the reply to a
    worker's pop is lost, so an overdue job is enqueued again. It must still exist."""

    pause_s = 2

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "RQ", "jobs")
        self.jobs = 0
        self.open: deque[tuple[int, float]] = deque()  # acknowledged jobs, and since when
        self.workers: dict[subprocess.Popen[bytes], Peer] = {}

    def supervise(self) -> None:
        for worker, peer in list(self.workers.items()):
            if peer not in self.cluster.peers:
                worker.kill()  # it would try to reconnect for ever
            if worker.poll() is not None:
                del self.workers[worker]
        if len(self.workers) < 2:
            peer = self.cluster.any()
            url = f"rediss://:{self.cluster.token}@127.0.0.1:{peer.port['resp']}"
            with (self.cluster.folder / "rq.log").open("ab") as log:
                worker = subprocess.Popen(
                    ["rq", "worker", "--quiet", "--worker-class", "rq.SimpleWorker", "--url", url,
                     "--max-jobs", "500"], stdout=log, stderr=log)
            self.workers[worker] = peer
            self.cluster.helpers.append(worker)

    def collect(self) -> bool:
        """Returns whether all jobs are done."""
        self.supervise()
        with self.cluster.any().redis("queue") as link:
            while self.open:
                number, since = self.open[0]
                try:
                    job = rq.job.Job.fetch(str(number), link)
                except rq.exceptions.NoSuchJobError as error:
                    raise ViolationError(f"job {number} is lost") from error
                if job.get_status(refresh=False) == "finished":
                    if job.result != 3 * number:
                        raise ViolationError(f"job {number} has the result {job.result}")
                    self.open.popleft()
                    self.count("jobs")
                    job.delete()
                elif time.monotonic() > since + JOB_PATIENCE_S:
                    rq.Queue(connection=link).enqueue_job(job)
                    self.open.append((self.open.popleft()[0], time.monotonic()))
                else:
                    return False
        return True

    def step(self) -> None:
        self.collect()
        if len(self.open) >= 100:
            raise UnavailableError("the workers do not keep up")
        self.jobs += 1
        with self.cluster.any().redis("queue") as link:
            rq.Queue(connection=link).enqueue("operator.mul", 3, self.jobs,
                                              job_id=str(self.jobs), result_ttl=900)
        self.open.append((self.jobs, time.monotonic()))

    def finish(self) -> None:
        retry("all jobs finish", self.collect)


def read_folder(folder: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in folder.iterdir()}


class Restic(Client):
    """Backs up a changing folder, restores each snapshot, and prunes the older ones."""

    pause_s = 90

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "restic", "snapshots")
        self.source = cluster.folder / "source"
        self.source.mkdir()
        key = cluster.configure("s3", "key", "add", "restic")
        self.environment = os.environ | {
            "AWS_ACCESS_KEY_ID": key["access_key_id"],
            "AWS_SECRET_ACCESS_KEY": key["secret_access_key"],
            "RESTIC_PASSWORD": "soak"}
        retry("restic init", lambda: self.run("init"))

    def run(self, *words: object) -> bytes:
        repository = f"s3:https://127.0.0.1:{self.cluster.any().port['s3']}/restic"
        try:
            done = subprocess.run(["restic", "--no-cache", "-r", repository, *map(str, words)],
                                  env=self.environment, cwd=self.source, check=False,
                                  capture_output=True, timeout=180)
        except subprocess.TimeoutExpired as error:
            raise UnavailableError(f"restic {words} has timed out") from error
        if done.returncode != 0:
            raise UnavailableError(f"restic {words}: {done.stderr[-600:]!r}")
        return done.stdout or b"done"

    def back_up(self) -> bool:
        for _ in range(3):
            (self.source / str(random.randrange(6))).write_bytes(os.urandom(1_500_000))
        self.run("unlock", "--remove-all")
        snapshot = json.loads(self.run("backup", "--json", ".").splitlines()[-1])["snapshot_id"]
        target = self.cluster.folder / "target"
        retry("restic restore", lambda: self.run("restore", snapshot, "--no-lock", "-t", target))
        if read_folder(target) != read_folder(self.source):
            raise ViolationError(f"restic's snapshot {snapshot} differs from its source")
        shutil.rmtree(target)
        self.count("snapshots")
        return True

    def step(self) -> None:
        self.back_up()
        self.run("forget", "--keep-last", 2, "--prune")

    def finish(self) -> None:
        retry("restic backup", self.back_up)
        retry("restic check", lambda: self.run("check", "--read-data", "--no-lock"))
