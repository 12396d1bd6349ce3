"""Races create(), If-Match and change() through three peers, in a namespace without settings, while
peers are killed, paused and restarted. RACES sets the number of races of each kind."""
import collections
import contextlib
import http.client
import json
import os
import random
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from daemons import daemon, free_port, wait_until

sys.path.insert(0, str(Path(__file__).parents[2] / "src/client/python"))
from gossamer import Error, Store

RACES = int(os.environ.get("RACES") or 200)
LANES = 8  # races that run at the same time
PEERS = range(3)
PORTS = [(free_port(), free_port()) for _ in PEERS]
WON, LOST, UNKNOWN = "won", "lost", "unknown"
local = threading.local()


def request(peer: int, method: str, path: str, body: str | None = None,
            etag: str = "") -> tuple[int, http.client.HTTPMessage, bytes]:
    """Makes one attempt. The status is 0 if there was no response."""
    connection = http.client.HTTPConnection("127.0.0.1", PORTS[peer][0], timeout=30)
    try:
        connection.request(method, path, body, {"If-Match": etag} if etag else {})
        answer = connection.getresponse()
        return answer.status, answer.headers, answer.read()
    except (OSError, http.client.HTTPException):
        return 0, http.client.HTTPMessage(), b""
    finally:
        connection.close()


def store_at(peer: int) -> Store:
    """Returns this thread's client, which tries `peer` first."""
    if not hasattr(local, "store"):
        local.store = Store("races", [http for http, _ in PORTS])
    local.store._at = peer
    return local.store


def attempt(call: Callable[[], object]) -> str:
    try:
        return LOST if call() is False else WON
    except Error as error:
        return LOST if error.outcome == "not-stored" else UNKNOWN


def race(action: Callable[[int], str]) -> list[str]:
    gate = threading.Barrier(len(PEERS))

    def run(peer: int) -> str:
        gate.wait()
        return action(peer)

    if not hasattr(local, "racers"):
        local.racers = ThreadPoolExecutor(len(PEERS))
    return list(local.racers.map(run, PEERS))


def race_create(key: str) -> list[str]:
    return race(lambda peer: attempt(lambda: store_at(peer).create(key, str(peer))))


def race_if_match(key: str) -> list[str]:
    path, etag = f"/v1/kv/races/{key}", None
    while not etag:
        attempt(lambda: store_at(random.choice(PEERS)).create(key, ""))
        etag = request(random.choice(PEERS), "GET", path)[1]["ETag"]

    def swap(peer: int) -> str:
        status = request(peer, "PUT", path, str(peer), etag)[0]
        assert status in (0, 204, 412) or status >= 500, status
        return {204: WON, 412: LOST}.get(status, UNKNOWN)

    return race(swap)


def race_change(key: str) -> list[str]:
    return race(lambda peer: attempt(
        lambda: store_at(peer).change(key, lambda old: (old or b"") + b"%d" % peer)))


def check(key: str, outcomes: list[str]) -> None:
    """The key holds the number of each peer that has won, and of none that has lost."""
    status, body = 0, b""

    def is_read() -> bool:
        nonlocal status, body
        status, _, body = request(0, "GET", f"/v1/kv/races/{key}?siblings=all&consistency=all")
        return 0 < status < 500

    wait_until(f"{key} is read", is_read)
    found = f"{key}: the outcomes were {outcomes}, and a read returns {status} {body!r}"
    assert status in (200, 404), found
    assert key.startswith("race_change") or outcomes.count(WON) <= 1, found
    for peer, outcome in enumerate(outcomes):
        count = body.count(b"%d" % peer) if status == 200 else 0
        assert (outcome == WON) <= count <= (outcome != LOST), found


def is_ready(peer: int) -> bool:
    status = request(peer, "GET", "/v1/kv/races/probe?consistency=all")[0]
    members = request(peer, "GET", "/v1/members")
    return status == 404 and members[0] == 200 and len(json.loads(members[2])["members"]) == 3


def main(folder: Path) -> None:
    stacks = [contextlib.ExitStack() for _ in PEERS]
    seeds = "mesh.seeds=" + ",".join(f"127.0.0.1:{mesh}" for _, mesh in PORTS)
    keys = [(kind, f"{kind.__name__}/{n}") for n in range(RACES)
            for kind in (race_create, race_if_match, race_change)]
    faults: collections.Counter[str] = collections.Counter()

    def start(peer: int) -> int:
        return stacks[peer].enter_context(
            daemon(folder, f"peer-{peer}", seeds, ports=PORTS[peer])).process.pid

    with stacks[0], stacks[1], stacks[2], ThreadPoolExecutor(LANES) as lanes:
        pids = [start(peer) for peer in PEERS]
        wait_until("the cluster has formed", lambda: all(map(is_ready, PEERS)))
        races = [lanes.submit(kind, key) for kind, key in keys]
        done = 0
        while (done := done + max(50, len(races) // 150)) < len(races):
            races[done].result()
            victim, fault = random.choice(PEERS), "pauses" if faults.total() % 4 == 3 else "kills"
            faults[fault] += 1
            if fault == "pauses":
                os.kill(pids[victim], signal.SIGSTOP)
                time.sleep(random.uniform(0.1, 1.5))
                os.kill(pids[victim], signal.SIGCONT)
            else:
                stacks[victim].close()
                time.sleep(random.uniform(0, 0.5))
                pids[victim] = start(victim)
            wait_until("the peer is back", lambda: all(map(is_ready, PEERS)))
            done = max(done, sum(one.done() for one in races))
        results = [one.result() for one in races]
        list(lanes.map(check, [key for _, key in keys], results))
    for at, name in enumerate(("create()", "If-Match", "change()")):
        counts = collections.Counter(outcome for one in results[at::3] for outcome in one)
        print(f"ok {RACES} races of {name}: {dict(counts)}")
        assert counts[WON] >= RACES // 2, "too few requests have succeeded to show anything"
    print(f"under {dict(faults)}\n3 passed, 0 failed")


with tempfile.TemporaryDirectory() as name:
    main(Path(name))
