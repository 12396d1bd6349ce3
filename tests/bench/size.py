#!/usr/bin/env python3
"""Shows that the cost of an operation follows its work, and not the bytes that a peer stores.

    tests/bench/size.py [BUILD]     a build directory with gossamerd, gossamer and bench/load

    PARTS="reads join files cold strong sql"
    GB="1 10"         on each of three peers for `reads`, half in files and half in 1 KB values
    OLD=              the build directory of release 0.2.0; `cold` compares with it
    WEED=weed         the SeaweedFS program, which is left out if it is missing
    BENCH_DIR=/tmp    where the data goes: a real disk with 45 GB free

Bytes read are those of all read calls, so the page cache does not hide them. CPU times are those of
all servers, including what they still spend after the last reply.
"""
import contextlib
import hashlib
import hmac
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import objects
from cluster import Cluster
from large import BUILD, TICKS, cpu_s
from objects import BUCKET, KEY, MB, SECRET, System, pids_of, rest, send, upload

PARTS = os.environ.get("PARTS", "reads join files cold strong sql").split()
SIZES = [float(size) for size in os.environ.get("GB", "1 10").split()]
OLD, GB, VALUE, ROUNDS = os.environ.get("OLD", ""), 10**9, 1000, 3
SETTINGS = ("storage.engine=rocksdb", "storage.memory=512MiB", "storage.scrub_period=365d")
LISTED, PHOTO = 1000, 100_000


class Peers(Cluster):
    """Peers that may use all cores, so that loading does not take hours."""

    def wrap(self, command: list[str]) -> list[str]:
        return command

    def ask(self, verb: str, path: str, body: object = None) -> bytes:
        return send(self[0]["http"], verb, path, b"" if body is None else json.dumps(body).encode())

    def load(self, *options: str | int) -> int:
        """Runs the load generator, and returns the number of requests."""
        words = ["--port", ",".join(peer["http"] for peer in self), "--random", "--size", VALUE,
                 "--connections", 64, "--warm-ms", 0, *options]
        row = json.loads(subprocess.run([f"{BUILD}/bench/load", *map(str, words)], check=True,
                                        stdout=subprocess.PIPE).stdout)
        if row["failed"]:
            sys.exit(f"size: replies by status: {row['statuses']}")
        return int(row["ops"])

    def rate(self, *options: str | int) -> float:
        """Returns the requests per CPU second of a load."""
        cpu = rest(pids_of(self))
        return self.load(*options, "--seconds", 5) / (rest(pids_of(self)) - cpu)

    def stop(self, is_killed: bool = False) -> None:
        process = self[-1]["process"]
        process.kill() if is_killed else process.terminate()
        process.wait()

    def start_again(self) -> float:
        """Returns the seconds until the last peer can take part in anti-entropy."""
        begun = time.monotonic()
        self.launch(self[-1])
        until(lambda: metric(self[-1], "gossamer_keys") > 0
              and metric(self[-1], "gossamer_partitions_uncounted") == 0)
        took = time.monotonic() - begun
        self.settle()
        return took


def until(is_done: Callable[[], bool]) -> None:
    end = time.monotonic() + 1800
    while not is_done():
        if time.monotonic() > end:
            sys.exit("size: the cluster has not finished within 30 minutes")
        time.sleep(0.05)


def metric(peer: dict[str, Any], name: str) -> float:
    with contextlib.suppress(OSError), contextlib.closing(objects.connect(peer["http"])) as link:
        link.request("GET", "/metrics")
        lines = link.getresponse().read().decode().splitlines()
        return sum(float(line.split()[1]) for line in lines if line.startswith(f"{name} "))
    return -1


def io_of(pid: int | str, field: str) -> int:
    return int(Path(f"/proc/{pid}/io").read_text().split(f"{field}:")[1].split()[0])


def written(pids: list[int]) -> int:
    return sum(io_of(pid, "write_bytes") for pid in pids)


def report(name: str, result: str, target: str) -> None:
    print(f"| {name} | {result} | {target} |", flush=True)


# --- bytes read at two sizes


def read_so_far(pid: int) -> tuple[int, int]:
    """Returns the bytes that a peer has read, and those of them that compactions have read."""
    tasks = Path(f"/proc/{pid}/task").glob("*/comm")
    return io_of(pid, "rchar"), sum(io_of(f"{pid}/task/{task.parent.name}", "rchar")
                                    for task in tasks if task.read_text().startswith("rocksdb:"))


def bytes_read(peers: Peers, action: Callable[[], object]) -> tuple[int, ...]:
    rest(pids_of(peers))
    before = {pid: read_so_far(pid) for pid in pids_of(peers)}
    action()
    time.sleep(3)  # background jobs begin at their next tick
    rest(pids_of(peers))
    return tuple(sum(read_so_far(pid)[i] - before.get(pid, (0, 0))[i] for pid in pids_of(peers))
                 for i in range(2))


def in_volumes(peers: Peers) -> int:
    return sum(path.stat().st_blocks * 512 for path in Path(peers.work).glob("*/db/*.vol"))


def operations(peers: Peers, step: int, keys: int) -> dict[str, Any]:
    port, doomed = peers[0]["http"], [50 * MB] + [MB] * 50
    row: dict[str, Any] = {}

    def restart() -> None:
        peers.stop()
        peers.start_again()

    def crash() -> None:
        peers.stop(is_killed=True)
        row["ready"] = peers.start_again()

    def repair() -> None:
        peers.stop()
        for i in range(100):
            send(port, "PUT", f"/v1/kv/bench/missed/{step}/{i}", b"v" * VALUE)
        peers.start_again()
        until(lambda: metric(peers[-1], "gossamer_sync_keys_repaired_total") >= 100)

    def delete() -> None:
        goal = in_volumes(peers) - 3 * sum(doomed) * 0.99
        for i in range(len(doomed)):
            peers.ask("DELETE", f"/v1/files/{BUCKET}/doomed/{i}")
        while in_volumes(peers) > goal:
            time.sleep(1)

    def listing() -> None:
        found = json.loads(peers.ask("GET", f"/v1/files/{BUCKET}?prefix=photos/&limit={LISTED}"))
        if len(found["files"]) != LISTED:
            sys.exit("size: the listing is incomplete")

    for i, size in enumerate(doomed):
        upload(port, f"doomed/{i}", size)
    for peer in list(peers):  # so that all caches are cold and all logs empty, at both sizes
        peers.append(peers.pop(peers.index(peer)))
        restart()
        rest(pids_of(peers))
    for name, action in (
            ("create a bucket", lambda: peers.ask("PUT", f"/v1/namespaces/empty-{step}",
                                                  {"conflict": "strong"})),
            ("change a setting",
             lambda: peers.ask("PUT", "/v1/namespaces/bench",
                               {"balance": ("rr", "hcl")[step % 2]})),
            ("list 1,000 objects", listing), ("restart", restart), ("repair 100 keys", repair),
            ("delete 100 MB", delete), ("an idle minute", lambda: time.sleep(60))):
        row[name] = bytes_read(peers, action)
    peers.load("--verb", "put", "--keys", keys, "--count", 20000)
    row["restart after `kill -9`"] = bytes_read(peers, crash)
    return row


def reads() -> None:
    rows, keys, files = [], 0, LISTED * PHOTO
    with Peers(BUILD, 3, *SETTINGS, "hints.count_max=0") as peers:
        for i in range(LISTED):
            upload(peers[0]["http"], f"photos/{i}", PHOTO, PHOTO)
        for step, size in enumerate(SIZES):
            first, keys = keys, int(size * GB / 2 / VALUE)
            peers.load("--verb", "fill", "--first", first, "--keys", keys, "--connections", 192)
            while files < size * GB / 2:
                upload(peers[0]["http"], f"videos/{files}", 100 * MB)
                files += 100 * MB
            rows.append(operations(peers, step, keys))
            print(f"size: {size:g} GB: {rows[-1]}", file=sys.stderr, flush=True)
    ready = [row.pop("ready") for row in rows]
    for name, (small, small_compacted) in rows[0].items():
        large, compacted = rows[-1][name]
        apart = (f"; {(large - compacted) / (small - small_compacted):.2f} without compactions"
                 if compacted or small_compacted else "")
        report(f"Bytes read at {SIZES[-1]:g} GB against {SIZES[0]:g} GB: {name}",
               f"{large / small:.2f} ({large / MB:.2f} and {small / MB:.2f} MB){apart}",
               "at most 1.5")
    report("From the restart after `kill -9` until repair can run", f"{max(ready):.1f} s", "3 s")


# --- files


def join() -> None:
    out = 'gossamer_mesh_bytes_total{dir="out"}'
    with Peers(BUILD, 3, *SETTINGS) as peers:
        for i in range(10):
            upload(peers[i % 3]["http"], str(i), 100 * MB)
        cpu, disk = rest(pids_of(peers)), written(pids_of(peers))
        sent, begun = sum(metric(peer, out) for peer in peers), time.monotonic()
        peers.add()
        until(peers.is_settled)
        took, moved = time.monotonic() - begun, metric(peers[-1], "gossamer_store_bytes")
        until(lambda: in_volumes(peers) < 3.05 * GB)  # the former replicas have dropped theirs
        cpu = rest(pids_of(peers)) - cpu
        report("A join with files: bytes written, and bytes sent, for each byte moved",
               f"{(written(pids_of(peers)) - disk) / moved:.2f}; "
               f"{(sum(metric(peer, out) for peer in peers) - sent) / moved:.2f}", "1.5; 1.3")
        report("The same, MB per CPU second",
               f"{moved / MB / cpu:.0f} ({moved / MB:.0f} MB in {took:.0f} s)", "60")


def put_signed(port: str, path: str, body: bytes, digest: str) -> None:
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    scope = f"{now[:8]}/us-east-1/s3/aws4_request"
    headers = {"host": f"127.0.0.1:{port}", "x-amz-content-sha256": digest, "x-amz-date": now}
    names, lines = ";".join(headers), "".join(f"{k}:{v}\n" for k, v in headers.items())
    request = hashlib.sha256(f"PUT\n{path}\n\n{lines}\n{names}\n{digest}".encode()).hexdigest()
    signature = f"AWS4{SECRET}".encode()
    for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{request}"):
        signature = hmac.digest(signature, part.encode(), "sha256")
    headers["authorization"] = (f"AWS4-HMAC-SHA256 Credential={KEY}/{scope}, "
                                f"SignedHeaders={names}, Signature={signature.hex()}")
    with contextlib.closing(objects.connect(port)) as link:
        with contextlib.suppress(ConnectionError):  # the response names the cause
            link.request("PUT", path, body, headers)
        if (reply := link.getresponse()).status != 200:
            sys.exit(f"size: PUT {path}: {reply.read()!r}")


def loop_s(pid: int) -> float:
    fields = Path(f"/proc/{pid}/task/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICKS


def upload_signed(system: System, row: objects.Row, turn: int, body: bytes) -> list[float]:
    """Returns MB per CPU second, bytes written per byte, and the entry peer's loop ms per MB."""
    digest = hashlib.sha256(body).hexdigest()
    paths = [f"/{BUCKET}/{row.size}/{turn}-{client}-{i}"
             for client in range(row.clients) for i in range(row.each)]
    cpu, disk, loop = rest(system.pids), written(system.pids), loop_s(system.pids[0])
    with ThreadPoolExecutor(row.clients) as pool:
        list(pool.map(lambda path: put_signed(system.ports[0], path, body, digest), paths))
    size = len(paths) * len(body)
    return [size / MB / (rest(system.pids) - cpu), (written(system.pids) - disk) / size,
            1000 * (loop_s(system.pids[0]) - loop) / (size / MB)]


def files() -> None:
    row, body = objects.ROWS[1], os.urandom(objects.ROWS[1].size)
    with contextlib.ExitStack() as stack:
        work = stack.enter_context(tempfile.TemporaryDirectory(dir=os.environ.get("BENCH_DIR")))
        os.mkdir(f"{work}/site")
        Path(f"{work}/site/page.html").write_text("page")
        Path(f"{work}/site/index.html").touch()
        Path(f"{work}/{row.size}").write_bytes(body)
        ours, nginx = (stack.enter_context(start(work))
                       for start in (objects.gossamer, objects.nginx))
        weed = objects.WEED and stack.enter_context(objects.seaweedfs(work, objects.WEED))
        with contextlib.suppress(SystemExit):  # its first concurrent uploads can fail
            upload_signed(weed or ours, row, ROUNDS, body)
        rounds = []
        for turn in range(ROUNDS):
            put = upload_signed(ours, row, turn, body)
            rounds.append([*put, put[0] / upload_signed(weed, row, turn, body)[0] if weed else 0,
                           objects.measure(work, ours, row, turn)
                           / objects.measure(work, nginx, row, turn)])
    rate, disk, loop, put_ratio, get_ratio = map(statistics.median, zip(*rounds, strict=True))
    report("Signed `PUT` of 64 MB against SeaweedFS with three copies, per CPU second",
           f"{f'{put_ratio:.2f}' if weed else 'not installed'} ({rate:.0f} MB)", "2.5")
    report("`GET` of 64 MB against nginx", f"{get_ratio:.2f}", "0.45")
    report("Bytes written for each byte uploaded", f"{disk:.2f}", "3.3")
    report("Event loop time of the entry peer for each uploaded MB", f"{loop:.1f} ms", "3 ms")


# --- keys


def compare(a: Callable[[], float], b: Callable[[], float]) -> str:
    pairs = [(a(), b()) for _ in range(ROUNDS)]
    first, second = map(statistics.median, zip(*pairs, strict=True))
    return f"{statistics.median(x / y for x, y in pairs):.2f} ({first:,.0f} and {second:,.0f})"


def cold() -> None:
    keys = GB // VALUE
    with Peers(BUILD, 3, *SETTINGS) as new, Peers(OLD, 3, *SETTINGS) as old:
        for peers in (new, old):
            peers.load("--verb", "fill", "--keys", keys, "--connections", 192)
        get = ("--verb", "get", "--keys", keys)
        report("Quorum `GET` of cold keys against 0.2.0, per CPU second",
               compare(lambda: new.rate(*get), lambda: old.rate(*get)), "2")


def strong() -> None:
    with Peers(BUILD, 3, *SETTINGS) as many, Peers(BUILD, 3, *SETTINGS) as few:
        for peers, keys in ((many, 10**6), (few, 10**4)):
            peers.ask("PUT", "/v1/namespaces/bench", {"conflict": "strong"})
            time.sleep(5)
            peers.load("--verb", "fill", "--keys", keys, "--size", 100, "--connections", 192)
        put = ("--verb", "put", "--size", 100, "--keys")
        report("Overwrites among a million `spread` strong keys against 10,000, per CPU second",
               compare(lambda: many.rate(*put, 10**6), lambda: few.rate(*put, 10**4)), "0.7")


def sql() -> None:
    with Peers(BUILD, 5, *SETTINGS) as peers:
        peers.ask("PUT", "/v1/namespaces/past", {"history": "1d"})
        time.sleep(5)
        for i in range(10):
            peers.ask("PUT", f"/v1/kv/past/{i}", {"n": i})
        time.sleep(2)
        moment = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())

        def cost(parameters: str) -> float:
            """Returns CPU microseconds per query."""
            cpu, end, count = rest(pids_of(peers)), time.monotonic() + 3, 0
            while time.monotonic() < end:
                answer = peers.ask("POST", f"/v1/sql{parameters}",
                                   {"sql": "SELECT count(*) FROM past"})
                if json.loads(answer)["rows"] != [[10]]:
                    sys.exit(f"size: the query returns {answer!r}")
                count += 1
            return 1e6 * (cpu_s(pids_of(peers)) - cpu) / count

        report("SQL at a past time over ten keys, five peers, against the present, CPU µs",
               compare(lambda: cost(f"?at={moment}"), lambda: cost("")), "at most 3")


def main() -> None:
    print("| Measurement | Result | Target |\n|---|--:|--:|", flush=True)
    for part in (reads, join, files, cold, strong, sql):
        if part.__name__ in PARTS and (OLD or part is not cold):
            part()


if __name__ == "__main__":
    main()
