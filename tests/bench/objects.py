#!/usr/bin/env python3
"""Files: what three peers spend on S3 requests and on a site, beside SeaweedFS and nginx.

    tests/bench/objects.py [BUILD]     a build directory with gossamerd, gossamer and bench/

    PARTS="rates memory disk"        what to run
    ROUNDS=3                         of the rates; the table has their medians
    WEED=weed                        the SeaweedFS program, which is left out if it is missing
    LARGE_GB=5                       the file of the part `memory`

All systems keep three copies and sync them before they reply. A rate is the work divided by the CPU
time of all server processes, including what they still spend after the last reply.
"""
import contextlib
import hashlib
import hmac
import http.client
import json
import os
import re
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple
from urllib.parse import urlencode

from cluster import Cluster, free_ports, pinned
from large import BUILD, cpu_s

PARTS = os.environ.get("PARTS", "rates memory disk").split()
ROUNDS = int(os.environ.get("ROUNDS", "3"))
WEED = shutil.which(os.environ.get("WEED", "weed"))
LARGE_GB = float(os.environ.get("LARGE_GB", "5"))
KEY, SECRET, BUCKET, HOST = "bench", "benchbenchbench", "bench", "site.example"
MB, MIB = 10**6, 1 << 20
BUDGET_MIB, CLIENT_MIB = 256, 256  # storage.memory, and the fixed memory for clients
SLOW_CLIENTS, SLOW_RATE = 200, 200_000  # bytes per second


class Row(NamedTuple):
    name: str
    verb: str
    size: int  # bytes of an object
    clients: int
    each: int  # objects per client
    against: str
    target: float


ROWS = [Row("PUT of 64 MB, MB", "PUT", 64 * MB, 3, 2, "floor", 0.7),
        Row("GET of 64 MB, MB", "GET", 64 * MB, 3, 2, "nginx", 0.4),
        Row("PUT of 4 KB, requests", "PUT", 4096, 30, 150, "SeaweedFS", 2),
        Row("GET of 4 KB, requests", "GET", 4096, 30, 150, "SeaweedFS", 2),
        Row("page of 10 KB, requests", "page", 10240, 30, 2000, "nginx", 1)]
READS = 4  # times that a GET row reads each object


class System(NamedTuple):
    name: str
    pids: list[int]
    ports: list[str]  # for objects
    page: str  # the URL of the page


def presign(verb: str, port: str, path: str) -> str:
    """Returns the target of a request with a Signature V4 in its query."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    scope = f"{now[:8]}/us-east-1/s3/aws4_request"
    query = urlencode({"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": f"{KEY}/{scope}",
                       "X-Amz-Date": now, "X-Amz-Expires": 7200, "X-Amz-SignedHeaders": "host"})
    request = f"{verb}\n{path}\n{query}\nhost:127.0.0.1:{port}\n\nhost\nUNSIGNED-PAYLOAD"
    signature = f"AWS4{SECRET}".encode()
    for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n"
                 + hashlib.sha256(request.encode()).hexdigest()):
        signature = hmac.digest(signature, part.encode(), "sha256")
    return f"{path}?{query}&X-Amz-Signature={signature.hex()}"


def connect(port: str) -> http.client.HTTPConnection:
    return http.client.HTTPConnection(f"127.0.0.1:{port}", timeout=120)


def send(port: str, verb: str, target: str, body: bytes = b"") -> bytes:
    """Repeats a request until it succeeds, because the server may still be starting."""
    end = time.monotonic() + 120
    while True:
        with contextlib.closing(connect(port)) as link:
            try:
                link.request(verb, target, body)
                reply = link.getresponse()
                text = reply.read()
                if reply.status < 300:
                    return text
            except OSError as error:
                text = str(error).encode()
        if time.monotonic() > end:
            sys.exit(f"bench: {verb} {target}: {text!r}")
        time.sleep(0.5)


# --- servers


@contextlib.contextmanager
def running(work: str, commands: list[list[str]]) -> Iterator[list[int]]:
    with open(f"{work}/servers.log", "a", encoding="utf-8") as log:
        processes = [subprocess.Popen(pinned(0, command), stdout=log, stderr=log)
                     for command in commands]
    try:
        yield [process.pid for process in processes]
    finally:
        for process in processes:
            process.kill()
            process.wait()


def pids_of(peers: Cluster) -> list[int]:
    return [peer["process"].pid for peer in peers]


@contextlib.contextmanager
def gossamer(work: str) -> Iterator[System]:
    with Cluster(BUILD, 3, "storage.engine=rocksdb", "s3.listen=127.0.0.1:{s3}") as peers:
        api, ports = peers[0]["http"], [peer["s3"] for peer in peers]
        send(api, "PUT", f"/v1/s3/keys/{KEY}",
             json.dumps({"name": KEY, "secret_access_key": SECRET}).encode())
        for port in ports:
            send(port, "PUT", presign("PUT", port, f"/{BUCKET}"))
        subprocess.run([f"{BUILD}/gossamer", "site", "deploy", f"{work}/site", HOST], check=True,
                       env={**os.environ, "GOSSAMER_ADDR": f"http://127.0.0.1:{api}"},
                       stdout=subprocess.DEVNULL)
        yield System("Gossamer", pids_of(peers), ports,
                     f"http://127.0.0.1:{peers[0]['proxy']}/page.html")


@contextlib.contextmanager
def seaweedfs(work: str, weed: str) -> Iterator[System]:
    free = iter(free_ports(BUILD, 12))
    ports = {name: (next(free), next(free)) for name in ("master", "volume", "filer", "s3")}
    master = "-master=127.0.0.1:{}.{}".format(*ports["master"])
    filer, s3 = ports["filer"][0], ports["s3"][0]
    with open(f"{work}/s3.json", "w", encoding="utf-8") as file:
        keys = [{"accessKey": KEY, "secretKey": SECRET}]
        json.dump({"identities": [{"name": KEY, "actions": ["Admin"], "credentials": keys}]}, file)
    for i in range(3):
        os.mkdir(f"{work}/weed{i}")
    commands = [[weed, "server", f"-dir={work}/weed0", "-ip=127.0.0.1", "-filer", "-s3",
                 "-master.telemetry=false", "-master.defaultReplication=002", "-volume.max=30",
                 "-master.volumeSizeLimitMB=1000", "-s3.port.iceberg=0",
                 f"-s3.config={work}/s3.json",
                 *(f"-{name}.port{kind}={port}" for name, pair in ports.items()
                   for kind, port in zip(("", ".grpc"), pair, strict=True))]]
    commands += [[weed, "volume", f"-dir={work}/weed{i}", "-ip=127.0.0.1", "-max=30", master,
                  f"-port={next(free)}", f"-port.grpc={next(free)}"] for i in (1, 2)]
    with running(work, commands) as pids:
        send(s3, "PUT", presign("PUT", s3, f"/{BUCKET}"))
        subprocess.run([weed, "shell", master], check=True, capture_output=True, text=True,
                       input=f"fs.configure -locationPrefix=/buckets/{BUCKET}/ -fsync -apply\n")
        if b'"fsync": true' not in re.sub(rb": +", b": ", send(filer, "GET",
                                                              "/etc/seaweedfs/filer.conf")):
            sys.exit("bench: SeaweedFS does not sync its writes")
        with open(f"{work}/site/page.html", "rb") as page:
            send(s3, "PUT", presign("PUT", s3, f"/{BUCKET}/page.html"), page.read())
        yield System("SeaweedFS", pids, [s3],
                     f"http://127.0.0.1:{filer}/buckets/{BUCKET}/page.html")


@contextlib.contextmanager
def nginx(work: str) -> Iterator[System]:
    port = free_ports(BUILD, 1)[0]
    paths = " ".join(f"{kind}_temp_path {work}/{kind};"
                     for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    with open(f"{work}/nginx.conf", "w", encoding="utf-8") as file:
        file.write(f"daemon off; master_process off; pid {work}/pid; events {{}}"
                   f"http {{ access_log off; keepalive_requests 1000000000; {paths}"
                   f"server {{ listen 127.0.0.1:{port}; root {work}/site;"
                   f"location ~ ^/{BUCKET}/([0-9]+)/ {{ alias {work}/$1; }} }} }}")
    with running(work, [["nginx", "-p", work, "-c", "nginx.conf", "-e", "stderr"]]) as pids:
        send(port, "GET", "/page.html")
        yield System("nginx", pids, [port], f"http://127.0.0.1:{port}/page.html")


# --- rates


def rest(pids: list[int]) -> float:
    """Waits until the servers have finished their background work, and returns their CPU time."""
    before = cpu_s(pids)
    while True:
        time.sleep(1)
        now = cpu_s(pids)
        if now - before < 0.05:
            return before
        before = now


def load_commands(work: str, system: System, row: Row, turn: int) -> list[list[str]]:
    if row.verb == "page":
        return [["-c", str(row.clients), "-n", str(row.clients * row.each),
                 "-H", f":authority: {HOST}", system.page]]
    commands = []
    for client in range(row.clients):  # one process each, so that they use different objects
        port = system.ports[client % len(system.ports)]
        with open(f"{work}/urls{client}", "w", encoding="ascii") as file:
            file.writelines(f"http://127.0.0.1:{port}" + presign(
                row.verb, port, f"/{BUCKET}/{row.size}/{turn}-{client}-{i}") + "\n"
                for i in range(row.each))
        commands.append(["-i", f"{work}/urls{client}", *(
            ["-n", str(row.each), "-H", ":method: PUT", "-d", f"{work}/{row.size}"]
            if row.verb == "PUT" else ["-n", str(row.each * READS)])])
    return commands


def measure(work: str, system: System, row: Row, turn: int) -> float:
    commands, count = load_commands(work, system, row, turn), 0
    cpu = rest(system.pids)
    for load in [subprocess.Popen(pinned(1, ["h2load", "--h1", *command]), stdout=subprocess.PIPE,
                                  text=True) for command in commands]:
        report = load.communicate()[0]
        found = re.search(r"requests: (\d+) total.*status codes: \1 2xx.*\((\d+)\) data", report,
                          re.DOTALL)
        if not found or (row.verb != "PUT" and int(found[2]) != int(found[1]) * row.size):
            sys.exit(f"bench: {system.name}: {row.name}:\n{report}")
        count += int(found[1])
    return count * (row.size / MB if row.size > MB else 1) / (rest(system.pids) - cpu)


def floor(work: str, writes: int) -> float:
    return float(subprocess.run(
        pinned(0, [f"{BUILD}/bench/large_floor", free_ports(BUILD, 1)[0], work, str(writes)]),
        check=True, capture_output=True, text=True).stdout.split()[-1])


def rates(work: str) -> None:
    os.mkdir(f"{work}/site")
    for row in ROWS:
        with open(f"{work}/{'site/page.html' if row.verb == 'page' else row.size}", "wb") as file:
            file.write(os.urandom(row.size))
    results: dict[Row, dict[str, list[float]]] = {row: {} for row in ROWS}
    with contextlib.ExitStack() as stack:
        systems = [stack.enter_context(system) for system in
                   (gossamer(work), nginx(work), *([seaweedfs(work, WEED)] if WEED else []))]
        for turn in range(ROUNDS):
            for name, writes in (("floor", 2), ("floor without a log", 1)):
                results[ROWS[0]].setdefault(name, []).append(floor(work, writes))
            for row in ROWS:
                for system in systems[::-1 if turn % 2 else 1]:
                    if system.name != "nginx" or row.verb != "PUT":
                        results[row].setdefault(system.name, []).append(
                            measure(work, system, row, turn))
    for row, values in results.items():
        medians = {name: statistics.median(rounds) for name, rounds in values.items()}
        print(f"{row.name} per CPU second:",
              ", ".join(f"{name} {rate:,.0f}" for name, rate in medians.items()))
        if row.against in medians:
            print(f"    {medians['Gossamer'] / medians[row.against]:.2f} times {row.against}; "
                  f"the target is {row.target}", flush=True)


# --- memory and disk


def upload(port: str, path: str, size: int, piece: int = MB, pause_s: float = 0) -> str:
    """Uploads incompressible bytes, and returns their MD5."""
    digest, block = hashlib.md5(), os.urandom(piece)

    def blocks() -> Iterator[bytes]:
        for i in range(size // piece):
            numbered = i.to_bytes(8) + block[8:]
            digest.update(numbered)
            yield numbered
            time.sleep(pause_s)

    with contextlib.closing(connect(port)) as link:
        with contextlib.suppress(BrokenPipeError):  # the response names the cause
            link.request("PUT", f"/v1/files/{BUCKET}/{path}", blocks(),
                         {"Content-Length": str(size)})
        reply = link.getresponse()
        if reply.status >= 300:
            sys.exit(f"bench: the upload failed: {reply.read()!r}")
    return digest.hexdigest()


def download(port: str, path: str) -> http.client.HTTPResponse:
    link = connect(port)
    link.sock = socket.socket()
    link.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
    link.sock.connect(("127.0.0.1", int(port)))
    link.request("GET", f"/v1/files/{BUCKET}/{path}", headers={"Connection": "close"})
    return link.getresponse()


def slow_download(port: str, expected: str) -> None:
    digest, reply = hashlib.md5(), download(port, "slow")
    while piece := reply.read(SLOW_RATE):
        digest.update(piece)
        time.sleep(1)
    if digest.hexdigest() != expected:
        sys.exit(f"bench: a download with the status {reply.status} lacks {reply.length} bytes")


def slow_clients(port: str) -> None:
    """Half of the clients download a file, and the others upload one."""
    size = 8 * MB
    expected = upload(port, "slow", size)
    with ThreadPoolExecutor(SLOW_CLIENTS) as pool:
        for reader, writer in [(pool.submit(slow_download, port, expected),
                                pool.submit(upload, port, f"slow{i}", size, SLOW_RATE, 1))
                               for i in range(SLOW_CLIENTS // 2)]:
            reader.result()
            writer.result()


def peak_mib(peers: Cluster) -> int:
    peaks = []
    for pid in pids_of(peers):
        with open(f"/proc/{pid}/status", encoding="ascii") as file:
            peaks += [int(line.split()[1]) >> 10 for line in file if line.startswith("VmHWM")]
    return max(peaks)


def memory() -> None:
    with Cluster(BUILD, 3, "storage.engine=rocksdb", f"storage.memory={BUDGET_MIB}MiB") as peers:
        expected = upload(peers[0]["http"], "large", int(LARGE_GB * 1000) * MB)
        if hashlib.file_digest(download(peers[1]["http"], "large"), "md5").hexdigest() != expected:
            sys.exit("bench: the download differs from the upload")
        print(f"a file of {LARGE_GB:g} GB: at most {peak_mib(peers)} MiB resident; "
              f"storage.memory is {BUDGET_MIB} MiB", flush=True)
        slow_clients(peers[0]["http"])
        print(f"then {SLOW_CLIENTS} slow clients: at most {peak_mib(peers)} MiB; with the memory "
              f"for clients, the budget is {BUDGET_MIB + CLIENT_MIB} MiB", flush=True)


def disk() -> None:
    count, size = 100, 10 * MB
    with Cluster(BUILD, 3, "storage.engine=rocksdb") as peers:
        for i in range(count):
            upload(peers[i % 3]["http"], str(i), size)
        for i in range(0, count, 2):
            send(peers[i % 3]["http"], "DELETE", f"/v1/files/{BUCKET}/{i}")
        time.sleep(300)
        used = subprocess.run(["du", "-sB1", peers.work], check=True, capture_output=True).stdout
        print(f"five minutes after half of {count} files of {size // MB} MB were deleted, the "
              f"disks hold {int(used.split()[0]) / (3 * count / 2 * size):.2f} times the live "
              "data; the target is 1.2", flush=True)


def main() -> None:
    if "rates" in PARTS:
        with tempfile.TemporaryDirectory(prefix="bench.", dir=os.environ.get("BENCH_DIR")) as work:
            rates(work)
    if "memory" in PARTS:
        memory()
    if "disk" in PARTS:
        disk()


if __name__ == "__main__":
    main()
