"""Runs five real peers under real clients, faults and operator commands, after a rolling upgrade.

SOAK_MINUTES=60 is the time after the upgrade, and SOAK_PAUSE=0.03 is the number of seconds between
two steps of a client. The logs and data of a failed run are kept.
"""
import os
import random
import shutil
import statistics
import subprocess
import tempfile
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Protocol

from soak_bank import Auditor, Teller, open_bank
from soak_cluster import FAILURES, OLD, Cluster, ViolationError, retry
from soak_faults import FAULTS, upgrade
from soak_keys import Cache, Keys, serve_notes
from soak_programs import Jobs, Restic

MINUTES = float(os.environ.get("SOAK_MINUTES", "60"))
PAUSE_S = float(os.environ.get("SOAK_PAUSE", "0.03"))
STEADY_MINUTES = 30  # a shorter run only reports its use of resources
GROWTH_MAX = 1.25
REST_S = 180
SLOW_S, STALL_S = 30, 900  # a client notes such a step, and fails after so long without one


class Client(Protocol):
    def step(self) -> None: ...
    def finish(self) -> None: ...


class Soak:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.failed = cluster, threading.Event()
        self.threads: list[threading.Thread] = []
        self.samples: list[dict[str, int]] = []
        self.jobs = Jobs(cluster)

    def log(self, text: object) -> None:
        print(time.strftime("%H:%M:%S"), text, flush=True)

    def spawn(self, action: Callable[[], None]) -> None:
        def guarded() -> None:
            try:
                action()
            except Exception:
                self.log("FAIL " + traceback.format_exc())
                self.failed.set()

        self.threads.append(threading.Thread(target=guarded, daemon=True))
        self.threads[-1].start()

    def add(self, client: Client) -> None:
        def run() -> None:
            succeeded = time.monotonic()
            while not self.cluster.is_ending.wait(PAUSE_S):
                began = time.monotonic()
                try:
                    client.step()
                    succeeded = time.monotonic()
                    if succeeded > began + SLOW_S:
                        self.cluster.note(type(client).__name__, f"took {succeeded - began:.0f} s")
                except FAILURES as error:
                    self.cluster.note(type(client).__name__, error)
                    if time.monotonic() > succeeded + STALL_S:
                        raise
                    time.sleep(0.2)
            client.finish()

        self.spawn(run)

    def configure(self, *words: str) -> None:
        retry(str(words), lambda: self.cluster.any().tool(*words))

    def operate(self) -> None:
        cluster, teller = self.cluster, Teller(self.cluster, "multi")
        serve_notes(cluster)
        cluster.add(OLD)
        cluster.add(OLD, 4)
        cluster.await_health()
        for name in "bank", "queue", "strong", "cache", "default":
            self.configure("namespaces", "set", name, "conflict=strong")
        self.configure("namespaces", "set", "notes", "conflict=lww")
        self.configure("route", "add", "*", "web")
        time.sleep(5)
        open_bank(cluster)
        clients: list[Client] = [
            teller, Teller(cluster, "script"), self.jobs, Cache(cluster, "cache", "resp", ""),
            Keys(cluster, "web", "proxy", "/notes/{}"),
            Keys(cluster, "strong", "http", "/v1/kv/strong/{}"),
            Keys(cluster, "Consul", "consul", "/v1/kv/soak/{}?raw")]
        for client in clients:
            self.add(client)
        upgrade(cluster)
        self.log("upgraded")
        for name in "bank", "notes":
            self.configure("namespaces", "set", name, "history=2m")
        self.configure("namespaces", "set", "cache", "quota_bytes=500000", "eviction=allkeys-lru")
        self.add(Auditor(cluster, teller))
        self.add(Restic(cluster))
        end = time.monotonic() + 60 * MINUTES
        while time.monotonic() < end:
            fault, victim = random.choice(FAULTS), random.choice(cluster.peers[1:])
            self.log(f"{fault.__name__} {victim.name}")
            fault(cluster, victim)
            cluster.counts["faults"] += 1
            cluster.await_health()
            time.sleep(random.uniform(5, 20))
            self.samples.append(cluster.peers[0].usage())
        cluster.is_ending.set()

    def watch(self) -> None:
        while not self.failed.wait(1) and any(thread.is_alive() for thread in self.threads):
            for peer in list(self.cluster.peers):
                if (code := peer.exit_code()) or (code == 0 and not peer.is_leaving):
                    raise ViolationError(f"{peer.name} has exited with {code}")

    def await_disk(self, limit_kib: float) -> int:
        """Returns the first peer's size on disk once it is within a limit, or after REST_S."""
        deadline = time.monotonic() + REST_S
        while (size := self.cluster.peers[0].usage()["disk_kib"]) > limit_kib \
                and time.monotonic() < deadline:
            time.sleep(1)
        return size

    def check_resources(self) -> None:
        """Compares the medians of the first peer in the second and in the last third of the run.
        Under load, garbage makes the size on disk swing by more than the live data, so that size
        is taken after the clients have stopped."""
        third = max(len(self.samples) // 3, 1)
        for name in self.samples[0]:
            values = [sample[name] for sample in self.samples]
            before = statistics.median(values[-2 * third:][:third])
            after = statistics.median(values[-third:])
            self.log(f"{name}: {before:.0f}, then {after:.0f}")
            if name == "disk_kib":
                after = self.await_disk(GROWTH_MAX * before)
                self.log(f"{name} at rest: {after}")
            if MINUTES >= STEADY_MINUTES and after > GROWTH_MAX * before:
                self.log(f"FAIL {name} grows: {values}")
                self.failed.set()


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    soak = Soak(Cluster(Path(tempfile.mkdtemp(prefix="gossamer-soak-"))))
    soak.log(f"logs and data are in {soak.cluster.folder}")
    try:
        soak.spawn(soak.operate)
        soak.watch()
        if not soak.failed.is_set():
            soak.check_resources()
    finally:
        for process in [*soak.jobs.workers, *(peer.process for peer in soak.cluster.peers)]:
            if process:
                process.kill()
        soak.log(dict(soak.cluster.counts))
    if soak.failed.is_set():
        raise SystemExit(1)
    shutil.rmtree(soak.cluster.folder)
    soak.log("passed")


if __name__ == "__main__":
    main()
