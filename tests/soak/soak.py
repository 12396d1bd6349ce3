"""Runs five real peers under real clients, faults and operator commands.

SOAK_MINUTES=60 is the time with faults, and SOAK_PAUSE=1 is the number of seconds between
two steps of the fastest clients. The logs and data of a failed run are kept.
"""
import os
import random
import re
import shutil
import signal
import statistics
import subprocess
import tempfile
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path

import soak_faults
from soak_apps import Application
from soak_audit import AuditLog
from soak_bank import Auditor, Teller, open_bank
from soak_certificates import AcmeCertificates, OwnCertificates
from soak_cluster import Client, Cluster
from soak_keys import Cache, HttpKeys, RedisKeys, serve_notes
from soak_net import FAILURES, PATIENCE_S, ViolationError
from soak_programs import Jobs, Restic
from soak_s3 import Files, Lifecycle, Vault, create_bucket

MINUTES = float(os.environ.get("SOAK_MINUTES", "60"))
PAUSE_S = float(os.environ.get("SOAK_PAUSE", "1"))
BLACKOUT_SHARE = 0.2  # of the run, at its start, in which all peers may lose power at once
STEADY_MINUTES = 30  # a shorter run only reports its use of resources
GROWTH_MAX = 1.25
SAMPLE_S, REST_S = 10, 600
SLOW_S = 30  # a client notes such a step
DAMAGE = re.compile("damaged|corrupt|(in|entering) recovery")


class Soak:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.failed = cluster, threading.Event()
        self.threads: list[threading.Thread] = []
        self.samples: list[dict[str, int]] = []
        self.clients: list[Client] = []
        self.is_steady = False  # the first peer runs until the clients have stopped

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

    def rest(self, client: Client) -> bool:
        """Waits between two steps, and returns whether the run continues."""
        interrupt = self.cluster.is_rushing if client.rushes else self.cluster.is_ending
        interrupt.wait(client.pause_s or random.uniform(0, 2 * PAUSE_S))
        return not self.cluster.is_ending.is_set()

    def add(self, client: Client) -> None:
        def run() -> None:
            succeeded = time.monotonic()
            while self.rest(client):
                began = time.monotonic()
                try:
                    client.step()
                    succeeded = time.monotonic()
                    if succeeded > began + SLOW_S:
                        self.cluster.note(client.name, f"took {succeeded - began:.0f} s")
                except FAILURES as error:
                    self.cluster.note(client.name, error)
                    if time.monotonic() > succeeded + PATIENCE_S + 10 * client.pause_s:
                        raise
                    time.sleep(0.2)

        self.clients.append(client)
        self.spawn(run)

    def start_cluster(self) -> list[Teller]:
        """Starts the peers and the first clients."""
        cluster = self.cluster
        serve_notes(cluster)
        cluster.add()
        cluster.add(4)
        cluster.await_health()
        cluster.token = cluster.configure("token", "add", "clients", "read,write")["token"]
        for name in "bank", "ledger", "queue", "strong", "moving", "cache", "default":
            cluster.configure("namespaces", "set", name, "conflict=strong")
        cluster.configure("namespaces", "set", "notes", "conflict=lww")
        cluster.configure("route", "add", "*", "web")
        time.sleep(5)
        for bank in "bank", "ledger":
            open_bank(cluster, bank)
        tellers = [Teller(cluster, bank, method)
                   for method in ("multi", "script") for bank in ("bank", "ledger")]
        for client in (*tellers, Jobs(cluster), Cache(cluster, "cache"),
                       RedisKeys(cluster, "moving"), HttpKeys(cluster, "web", "proxy", "/notes/{}"),
                       HttpKeys(cluster, "strong", "http", "/v1/kv/strong/{}"),
                       HttpKeys(cluster, "Consul", "consul", "/v1/kv/soak/{}?raw")):
            self.add(client)
        return tellers

    def start_features(self, tellers: list[Teller]) -> None:
        """Turns on more features under load, and starts their clients."""
        cluster = self.cluster
        for name in "ledger", "queue":
            cluster.configure("namespaces", "move", name, "together", "--yes")
        cluster.configure("namespaces", "set", "together", "placement=together")
        for name in "bank", "ledger", "notes":
            cluster.configure("namespaces", "set", name, "history=2m")
        cluster.configure("namespaces", "set", "cache", "quota_bytes=500000",
                          "eviction=allkeys-lru")
        bucket = create_bucket(cluster, "files")
        for client in (RedisKeys(cluster, "together"), Auditor(tellers[0], 998),
                       Auditor(tellers[1], 999), Restic(cluster), Files(bucket), Lifecycle(bucket),
                       Vault(cluster), Application(cluster, "shop", "blog"),
                       Application(cluster, "blog", "shop"), OwnCertificates(cluster),
                       AcmeCertificates(cluster), AuditLog(cluster)):
            self.add(client)

    def inflict(self, fault: soak_faults.Fault) -> None:
        time.sleep(random.uniform(5, 20))
        soak_faults.run(fault, self.cluster, random.choice(self.cluster.peers[1:]))

    def operate(self) -> None:
        tellers = self.start_cluster()
        self.start_features(tellers)
        began = time.monotonic()
        for fault in soak_faults.cut_one, soak_faults.cut_all:
            self.inflict(fault)
        while time.monotonic() < began + 60 * MINUTES * BLACKOUT_SHARE:
            self.inflict(random.choice(soak_faults.FAULTS))
            self.inflict(soak_faults.cut_all)
        self.is_steady = True
        faults: list[soak_faults.Fault] = []
        while time.monotonic() < began + 60 * MINUTES:
            faults = faults or random.sample(soak_faults.FAULTS, len(soak_faults.FAULTS))
            self.inflict(faults.pop())
        self.samples.append(self.cluster.peers[0].usage())
        self.is_steady = False
        self.cluster.is_ending.set()

    def watch(self, *actions: Callable[[], None]) -> None:
        """Runs actions at once, and watches the peers until all threads have ended."""
        for action in actions:
            self.spawn(action)
        sampled = time.monotonic()
        while not self.failed.wait(1) and any(thread.is_alive() for thread in self.threads):
            for peer in list(self.cluster.peers):
                if (code := peer.exit_code()) or (code == 0 and not peer.is_leaving):
                    raise ViolationError(f"{peer.name} has exited with {code}")
                if peer.disk:
                    peer.disk.follow()
            if self.is_steady and time.monotonic() > sampled + SAMPLE_S:
                sampled = time.monotonic()
                self.samples.append(self.cluster.peers[0].usage())
                self.cluster.note("usage", self.samples[-1])
        if self.failed.is_set():
            raise SystemExit(1)

    def check_stores(self) -> None:
        """Other replicas would hide it if a power cut damaged a store."""
        for log in self.cluster.folder.glob("peer-*.log"):
            for line in log.read_text(errors="replace").splitlines():
                if DAMAGE.search(line):
                    raise ViolationError(f"{log.name}: {line}")

    def check_counts(self) -> None:
        for client in self.clients:
            for check in client.checks:
                if not self.cluster.counts[f"{client.name}: {check}"]:
                    raise ViolationError(f"{client.name} has counted no {check}")

    def await_disk(self, limit_kib: float) -> int:
        """Returns the first peer's size on disk once it is within a limit, or after REST_S."""
        deadline = time.monotonic() + REST_S
        while (size := self.cluster.peers[0].usage()["disk_kib"]) > limit_kib \
                and time.monotonic() < deadline:
            time.sleep(1)
        return size

    def check_resources(self) -> None:
        """Compares the medians of the first peer in the last two thirds of its uninterrupted run.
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
                raise ViolationError(f"{name} grows: {values}")


def main() -> None:
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    soak = Soak(Cluster(Path(tempfile.mkdtemp(prefix="gossamer-soak-"))))
    signal.signal(signal.SIGTERM, lambda *_: soak.failed.set())
    soak.log(f"logs and data are in {soak.cluster.folder}")
    try:
        soak.watch(soak.operate)
        soak.watch(soak.check_resources)
        soak.watch(lambda: soak_faults.run(soak_faults.cut_all, soak.cluster, soak.cluster.any()))
        soak.watch(*(client.finish for client in soak.clients))
        soak.watch(soak.check_stores, soak.check_counts)
    finally:
        for process in [*soak.cluster.helpers, *(peer.process for peer in soak.cluster.peers)]:
            if process:
                process.kill()
                process.wait()
        soak.log(dict(sorted(soak.cluster.counts.items())))
        times = os.times()
        soak.log(f"CPU seconds: {sum(times[:2]):.0f} in this script, {sum(times[2:4]):.0f} in "
                 "peers and programs")
    shutil.rmtree(soak.cluster.folder)
    soak.log("passed")


if __name__ == "__main__":
    main()
