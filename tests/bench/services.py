#!/usr/bin/env python3
"""What the services of peers cost and bear.

    tests/bench/services.py [BUILD]      a build with gossamerd, bench/load, bench/echo_floor

    PARTS="slow spread bodies replace"   which are measured
    ROUNDS=3 SECONDS=3                   of `slow`
    PEERS=20 INSTANCES=1000              of `spread`
    READERS=200                          of `bodies`

slow: one of five instances runs a fifth of the time, at 70 % of what the proxy can do. spread: how
long a change takes to every peer, and what idle peers cost that know many instances. bodies: memory
of a peer for clients that read 100 MB slowly. replace: every instance is replaced under load, then
one is killed, then a peer stops. Prints lines, each with what is wanted. Exit 1: a request failed
that must not.
"""
import http.client
import json
import os
import socket
import statistics
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

from cluster import Cluster, Slow, free_ports, pinned

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
PARTS = os.environ.get("PARTS", "slow spread bodies replace").split()
ROUNDS, SECONDS = int(os.environ.get("ROUNDS", "3")), os.environ.get("SECONDS", "3")
PEERS, INSTANCES = int(os.environ.get("PEERS", "20")), int(os.environ.get("INSTANCES", "1000"))
READERS = int(os.environ.get("READERS", "200"))
TICKS = os.sysconf("SC_CLK_TCK")
Peer = dict[str, Any]


def ask(peer: Peer, method: str, path: str, body: Any = None) -> Any:
    request = urllib.request.Request(f"http://127.0.0.1:{peer['http']}{path}",
                                     None if body is None else json.dumps(body).encode(),
                                     {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=60) as reply:
        text = reply.read()
        return json.loads(text) if text else None


@contextmanager
def process(core: int, *command: str) -> Iterator[subprocess.Popen[bytes]]:
    child = subprocess.Popen(pinned(core, list(command)))
    try:
        yield child
    finally:
        child.kill()
        child.wait()


# --- slow

def load(row: str, port: str, *options: str) -> dict[str, Any]:
    command = [f"{BUILD}/bench/load", "--port", port, "--seconds", SECONDS, "--warm-ms", "1000",
               "--connections", "64", *options]
    output = subprocess.run(pinned(1, command), check=True, capture_output=True).stdout
    result: dict[str, Any] = json.loads(output)
    print(f"{row:28} {result['ops_s']:7} /s  p50 {result['p50_us'] / 1e3:7.2f} ms  "
          f"p99 {result['p99_us'] / 1e3:7.2f} ms  failed {result['failed']}", flush=True)
    return result


def slow_part(stack: ExitStack) -> bool:
    cluster = stack.enter_context(Cluster(BUILD, 1))
    port = cluster[0]["proxy"]
    instances = []
    for own in free_ports(BUILD, 5):
        instances.append(stack.enter_context(
            process(1, f"{BUILD}/bench/echo_floor", own, "0", "250")))
        ask(cluster[0], "PUT", f"/v1/services/app/{own}",
            {"port": int(own), "address": "127.0.0.1"})
    ratios: dict[str, list[float]] = {"latency": [], "round_robin": []}
    failed = 0
    ask(cluster[0], "PUT", "/v1/routes/all", {"service": "app", "policy": "latency"})
    time.sleep(11)  # instances begin slowly
    rate = ("--rate", str(int(load("peak", port)["ops_s"] * 0.7)))
    for _ in range(ROUNDS):
        whole = load("none slow", port, *rate)
        with Slow(instances[4]):
            for policy, found in ratios.items():
                ask(cluster[0], "PUT", "/v1/routes/all", {"service": "app", "policy": policy})
                row = load(f"one slow, {policy}", port, *rate)
                found.append(row["p99_us"] / whole["p99_us"])
                failed += row["failed"]
        ask(cluster[0], "PUT", "/v1/routes/all", {"service": "app", "policy": "latency"})
    for policy, found in ratios.items():
        print(f"p99 with one slow to none slow, {policy}: {statistics.median(found):.2f}"
              f"{'   (at most 1.5)' if policy == 'latency' else ''}")
    return failed == 0


# --- spread

def spent(cluster: Cluster) -> tuple[float, int]:
    """Seconds of processor time and bytes sent, of all peers."""
    cpu, sent = 0.0, 0
    for peer in cluster:
        with open(f"/proc/{peer['process'].pid}/stat", encoding="ascii") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        cpu += (int(fields[11]) + int(fields[12])) / TICKS
        with urllib.request.urlopen(f"http://127.0.0.1:{peer['http']}/metrics") as reply:
            for line in reply.read().decode().splitlines():
                if line.startswith('gossamer_mesh_bytes_total{dir="out"}'):
                    sent += int(float(line.rpartition(" ")[2]))
    return cpu, sent


def idle(cluster: Cluster, seconds: int = 20) -> str:
    cpu, sent = spent(cluster)
    time.sleep(seconds)
    cpu_after, sent_after = spent(cluster)
    share = 100 * (cpu_after - cpu) / seconds / len(cluster)
    return f"{share:.2f} % of a core, {(sent_after - sent) / seconds / len(cluster):.0f} bytes/s"


def changed_at(peer: Peer, name: str, since: int, told: list[float]) -> None:
    ask(peer, "GET", f"/v1/services/{name}?wait=20s&since={since}")
    told.append(time.monotonic())


def spread_part(stack: ExitStack) -> bool:
    cluster = stack.enter_context(Cluster(BUILD, PEERS))
    print(f"each of {PEERS} idle peers without services: {idle(cluster)}", flush=True)
    for number in range(INSTANCES):
        ask(cluster[number % PEERS], "PUT", f"/v1/services/s{number % 100}/i{number}",
            {"port": 1000 + number})
    time.sleep(5)
    print(f"with {INSTANCES} instances: {idle(cluster)}   (at most 0.5 % and 1,000 bytes/s)",
          flush=True)
    times: list[float] = []
    for number in range(100):
        name = f"s{number}"
        told: list[float] = []
        since = [ask(peer, "GET", f"/v1/services/{name}")["changed"] for peer in cluster]
        waiting = [threading.Thread(target=changed_at, args=(peer, name, number_, told))
                   for peer, number_ in zip(cluster, since, strict=True)]
        for thread in waiting:
            thread.start()
        time.sleep(0.05)
        begun = time.monotonic()
        ask(cluster[number % PEERS], "PUT", f"/v1/services/{name}/new{number}", {"port": 999})
        for thread in waiting:
            thread.join()
        times += [at - begun for at in told]
    times.sort()
    print(f"a change reaches a peer after {1e3 * statistics.median(times):.1f} ms, p99 "
          f"{1e3 * times[len(times) * 99 // 100]:.1f} ms   (at most 200)", flush=True)
    return len(times) == 100 * PEERS


# --- bodies

def resident_kb(pid: int) -> int:
    with open(f"/proc/{pid}/status", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmRSS"))


def bodies_part(stack: ExitStack) -> bool:
    cluster = stack.enter_context(Cluster(BUILD, 1))
    port = cluster[0]["proxy"]
    (own,) = free_ports(BUILD, 1)
    stack.enter_context(process(1, sys.executable, f"{os.path.dirname(__file__)}/instance.py",
                                own, f"{cluster.work}/log"))
    ask(cluster[0], "PUT", "/v1/services/app/one", {"port": int(own), "address": "127.0.0.1"})
    ask(cluster[0], "PUT", "/v1/routes/all", {"service": "app"})
    time.sleep(8)  # what the start needed is given back
    before = resident_kb(cluster[0]["process"].pid)
    readers = []
    for _ in range(READERS):
        reader = stack.enter_context(socket.create_connection(("127.0.0.1", int(port))))
        reader.sendall(b"GET /big HTTP/1.1\r\nHost: x\r\n\r\n")
        readers.append(reader)
    most = 0
    for _ in range(20):
        for reader in readers:
            reader.recv(1000)
        time.sleep(0.2)
        most = max(most, resident_kb(cluster[0]["process"].pid))
    print(f"memory for each of {READERS} slow readers of 100 MB: "
          f"{(most - before) / READERS:.0f} KB   (at most 64)", flush=True)
    return all(reader.recv(1) for reader in readers)


# --- replace

class Clients:
    """Requests by several threads until `is_over`: `failed` says which did not go well."""

    def __init__(self, ports: list[str]) -> None:
        self.ports, self.is_over = ports, False
        self.failed: list[str] = []
        self.counts = {"GET": 0, "POST": 0, "upgrade": 0}
        self.sent: list[str] = []
        self.threads = [threading.Thread(target=work, args=(number,)) for number in range(4)
                        for work in (self.get, self.post, self.upgrade)]

    def get(self, number: int) -> None:
        """Asks the next peer when one has gone, as clients of several addresses do."""
        at, client = number, None
        while not self.is_over:
            for _ in self.ports:
                try:
                    client = client or http.client.HTTPConnection("127.0.0.1", int(
                        self.ports[at % len(self.ports)]), timeout=20)
                    client.request("GET", "/")
                    reply = client.getresponse()
                    reply.read()
                    break
                except (OSError, http.client.HTTPException):
                    client, at = None, at + 1
            else:
                self.failed.append("GET: nobody answers")
                continue
            self.counts["GET"] += 1
            if reply.status != 200:
                self.failed.append(f"GET: {reply.status}")

    def post(self, number: int) -> None:
        """Each at a connection of its own, for one that was kept may end any time."""
        while not self.is_over:
            name = f"{number}-{self.counts['POST']}-{time.monotonic_ns()}"
            client = http.client.HTTPConnection("127.0.0.1", int(self.ports[0]), timeout=20)
            self.sent.append(name)
            try:
                client.request("POST", f"/{name}", b"x")
                answer = str(client.getresponse().status)
            except (OSError, http.client.HTTPException) as error:
                answer = repr(error)
            client.close()
            self.counts["POST"] += 1
            if answer != "200":
                self.failed.append(f"POST: {answer}")

    def upgrade(self, number: int) -> None:
        while not self.is_over:
            with socket.create_connection(("127.0.0.1", int(self.ports[0])), 20) as client:
                client.sendall(b"GET / HTTP/1.1\r\nHost: x\r\n"
                               b"Connection: Upgrade\r\nUpgrade: echo\r\n\r\n")
                file = client.makefile("rb")
                while file.readline().strip():
                    pass
                for line in range(10):
                    client.sendall(b"%d %d\n" % (number, line))
                    if file.readline() != b"%d %d\n" % (number, line):
                        self.failed.append("upgrade: cut")
                        break
                    time.sleep(0.05)
            self.counts["upgrade"] += 1

    def __enter__(self) -> Clients:
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_over = True
        for thread in self.threads:
            thread.join()


def replace_part(stack: ExitStack) -> bool:
    cluster = stack.enter_context(Cluster(BUILD, 3))
    ports = [peer["proxy"] for peer in cluster]
    log = f"{cluster.work}/log"
    instances: dict[str, subprocess.Popen[bytes]] = {}
    free = iter(free_ports(BUILD, 6))

    def add(name: str) -> None:
        own = next(free)
        instances[name] = stack.enter_context(
            process(1, sys.executable, f"{os.path.dirname(__file__)}/instance.py", own, log))
        ask(cluster[1], "PUT", f"/v1/services/app/{name}", {
            "port": int(own), "address": "127.0.0.1",
            "checks": [{"tcp": True, "interval": "500ms"}]})

    for number in range(3):
        add(f"old{number}")
    ask(cluster[0], "PUT", "/v1/routes/all", {"service": "app"})
    while ask(cluster[0], "GET", "/v1/services/app")["healthy"] < 3:
        time.sleep(0.1)
    with Clients(ports) as clients:
        for number in range(3):
            add(f"new{number}")
            while ask(cluster[0], "GET", "/v1/services/app")["healthy"] < 4:
                time.sleep(0.1)
            ask(cluster[2], "POST", f"/v1/services/app/old{number}/drain?wait=30s")
            instances[f"old{number}"].kill()
            ask(cluster[2], "DELETE", f"/v1/services/app/old{number}")
    print(f"three instances replaced under load: {clients.counts}, failed "
          f"{len(clients.failed)} {sorted(set(clients.failed))[:3]}   (none)", flush=True)
    with open(log, encoding="ascii") as file:
        seen = file.read().split()
    once = len(seen) == len(set(seen)) and set(seen) == set(clients.sent)
    print(f"each of {len(seen)} POSTs seen once: {once}", flush=True)
    with Clients(ports) as after:
        time.sleep(1)
        instances["new0"].kill()
        time.sleep(2)
        cluster[1]["process"].terminate()
        time.sleep(2)
    lost = [failure for failure in after.failed if failure.startswith("GET")]
    with open(log, encoding="ascii") as file:
        seen = file.read().split()
    print(f"an instance killed, a peer stopped: {after.counts}, failed GETs {len(lost)}   "
          f"(none), POSTs seen twice {len(seen) - len(set(seen))}   (none)", flush=True)
    return once and not clients.failed and not lost and len(seen) == len(set(seen))


def main() -> int:
    parts = {"slow": slow_part, "spread": spread_part, "bodies": bodies_part,
             "replace": replace_part}
    verdicts = []
    for name in PARTS:
        with ExitStack() as stack:
            verdicts.append(parts[name](stack))
    print(f"load of the machine: {os.getloadavg()[0]:.1f} over 1 min, on {os.cpu_count()} cores")
    return 0 if all(verdicts) else 1


if __name__ == "__main__":
    sys.exit(main())
