"""A make-believe peer for the page at /ui/: serves the files of src/ui and answers as a cluster of
any size would."""

import json
import math
import queue
import threading
import time
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

FILES = Path(__file__).resolve().parents[2] / "src" / "ui"
TYPES = {".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; "
    "frame-ancestors 'none'; base-uri 'none'; form-action 'none'; connect-src 'self'"
)
SAMPLE_S = 10


@dataclass
class Scene:
    """What is made up."""

    peers: int = 50
    zones: int = 5
    dead: tuple[int, ...] = ()
    suspect: tuple[int, ...] = ()
    joining: tuple[int, ...] = ()
    keys: dict[str, int] | None = None
    jobs: list[dict[str, Any]] = field(default_factory=list)
    conflicts: list[dict[str, Any]] = field(default_factory=list)
    hot: list[dict[str, Any]] = field(default_factory=list)
    certificates: list[dict[str, Any]] = field(default_factory=list)
    calm: bool = False  # no request in the last moments
    idle: bool = False  # nor in the last hour
    sql: queue.Queue[bytes] = field(default_factory=queue.Queue)  # see Answer.do_POST

    def state(self, i: int) -> str:
        """How the others see a peer."""
        return "dead" if i in self.dead else "suspect" if i in self.suspect else "alive"

    def busy(self, i: int, sample: int) -> float:
        """Requests a second through a peer at some time: a wave of its own."""
        if i in self.dead and sample > now() - 12:
            return 0
        wave = 1 + 0.6 * math.sin(sample / 9 + i) + 0.3 * math.sin(sample * 1.7 + 2 * i)
        return round(40 * wave * (1 + i % 4), 1)

    def half(self, i: int, sample: int) -> float | None:
        """How long half of its requests take."""
        if self.idle:
            return None
        jump = 1.6 if (sample * 7 + i * 13) % 41 == 0 else 0
        return round(0.2 + 0.06 * math.sin(sample * 2.3 + i) + jump, 2)


def now() -> int:
    """The number of the sample that runs."""
    return int(time.time() / SAMPLE_S)


def at(seconds_ago: float = 0) -> str:
    """A time as answers have it."""
    moment = time.gmtime(time.time() - seconds_ago)
    return time.strftime("%Y-%m-%dT%H:%M:%S.000Z", moment)


def member(scene: Scene, i: int) -> dict[str, Any]:
    """An entry of GET /v1/members."""
    return {
        "id": f"{i:016x}" + "0" * 48,
        "name": f"peer-{i + 1}",
        "state": scene.state(i),
        "place": "joining" if i in scene.joining else "active",
        "http": None,
        "host": f"machine-{i + 1}",
        "zone": f"zone-{'abcdefgh'[i % scene.zones]}",
        "weight": 1,
        "tags": {},
        "since": at(130 if i in scene.dead else 86400),
        "self": i == 0,
        "hints": 1204 if i in scene.dead else 0,
        "lag_s": 0.0,
    }


def mesh(scene: Scene, since: int | None) -> dict[str, Any]:
    """GET /v1/mesh."""
    peers: list[dict[str, Any]] = []
    sample = now()
    for i in range(scene.peers):
        peer = {key: member(scene, i)[key] for key in ("name", "zone", "state")}
        peer |= {"id": f"{i:016x}", "answered": i not in scene.dead}
        if peer["answered"]:
            total = scene.busy(i, sample)
            peer |= {"keys": 40000 + i, "bytes": 9123456, "conflicts": 0, "errors": 0.0}
            peer |= {"reads": total, "writes": round(total / 8, 1)}
            peer |= {"p50_ms": None if scene.calm else scene.half(i, sample), "p99_ms": 2.4}
            peer |= {"rtt_ms": [None if i == k else 0.4 for k in range(scene.peers)]}
        if i == 0:  # the others report no usage
            peer |= {"cpu_percent": 12.5, "memory_bytes": 48_000_000}
            peer |= {"disk_free_bytes": 20 * 10**9, "disk_size_bytes": 80 * 10**9}
        peers.append(peer)
    flows = []
    for i in range(scene.peers):
        for step in (1, 2, 7, 11, 19):
            end = (i + step) % scene.peers
            if end == i or {i, end} & set(scene.dead):
                continue
            part = scene.busy(i, sample) / (step + 1)
            flow = {"from": i, "to": end, "reads": part, "writes": part / 8, "moved": 0}
            flows.append(flow | {"repairs": 0.0})
    for end in scene.joining:
        for i in range(scene.peers):
            if i not in scene.joining:
                flow = {"from": i, "to": end, "reads": 0.0, "writes": 0.0, "moved": 1_600_000}
                flows.append(flow | {"repairs": 0.0})
    doubts = [
        {"by": i, "of": of, "state": scene.state(of), "accuser": (of + 1) % scene.peers}
        for of in (*scene.dead, *scene.suspect)
        for i in range(scene.peers)
        if i not in scene.dead and i != of
    ]
    return {
        "at": at(),
        "sample": sample,
        "sample_s": SAMPLE_S,
        "peers": peers,
        "doubts": doubts,
        "flows": flows[:256],
        "conflicts": {"total": len(scene.conflicts), "keys": scene.conflicts},
        "hot": scene.hot,
        "history": history(scene, since, sample) if since is not None else None,
    }


def history(scene: Scene, since: int, sample: int) -> dict[str, Any]:
    """The samples behind `since`, at most 90 at once."""
    begin = max(since + 1, sample - 360)
    span = range(begin, min(begin + 90, sample))
    peers = [
        {
            "reads": [scene.busy(i, n) for n in span],
            "writes": [round(scene.busy(i, n) / 8, 1) for n in span],
            "errors": [],
            "p50_ms": [scene.half(i, n) for n in span],
            "p99_ms": [2.4 for _ in span],
        }
        for i in range(scene.peers)
    ]
    views = [[sample - 12, 1, of, "dead", 2] for of in scene.dead if sample - 12 in span]
    return {
        "from": begin,
        "count": len(span),
        "more": begin + 90 < sample,
        "peers": peers,
        "flows": [],
        "views": views,
    }


def cluster(scene: Scene) -> dict[str, Any]:
    """GET /v1/cluster, as far as the page reads it."""
    alive = scene.peers - len(scene.dead) - len(scene.suspect)
    total = 63752
    few = min(total, round(total * 3 * len(scene.dead) / scene.peers))
    keys = {"total": total, "full": total - few, "fewer": few, "single": 0, "none": 0}
    return {
        "health": "healthy",
        "ready": True,
        "members": {
            "alive": alive,
            "active": scene.peers - len(scene.joining),
            "joining": len(scene.joining),
        },
        "replicas": 3,
        "parted": False,
        "keys": scene.keys or keys,
        "partitions": {"total": 16384, "moving": 0, "unavailable": 0, "under_replicated": 0},
        "ring_version": "1",
        "digest": str(len(scene.dead)),
        "siblings": len(scene.conflicts),
        "warnings": [],
    }


def answer(scene: Scene, path: str, since: int | None) -> dict[str, Any] | None:
    """What a path is answered with."""
    if path == "/v1/cluster":
        return cluster(scene)
    if path == "/v1/mesh":
        return mesh(scene, since)
    if path == "/v1/members":
        return {"members": [member(scene, i) for i in range(scene.peers)]}
    if path == "/v1/ring":
        part = min(1.0, 3 / scene.peers)
        return {"peers": [{"id": f"{i:016x}", "share": part} for i in range(scene.peers)]}
    if path == "/v1/ring/preview":
        return {"partitions": 0, "of": 49152, "bytes": 0, "moves": []}
    if path in ("/v1/services", "/v1/routes", "/v1/events"):
        return {path.removeprefix("/v1/"): []}
    if path == "/v1/certificates":
        return {"certificates": scene.certificates}
    if path == "/v1/jobs":
        return {"jobs": scene.jobs, "peers_silent": 0}
    return {"version": "0.1.0"} if path == "/version" else None


class Answer(BaseHTTPRequestHandler):
    """One request."""

    protocol_version = "HTTP/1.1"
    scene = Scene()

    def log_message(self, format: str, *args: object) -> None:
        """Says nothing."""

    def do_GET(self) -> None:
        """Sends a file or an answer."""
        path, _, query = self.path.partition("?")
        if path.startswith("/ui/"):
            found = FILES / (path[4:] or "index.html")
            if found.parent == FILES and found.is_file():
                return self.put(200, found.read_bytes(), TYPES.get(found.suffix, "text/html"))
        since = int(query[6:]) if query.startswith("since=") else None
        body = answer(self.scene, path, since)
        if body is None:
            return self.put(404, b'{"detail":"made up"}', "application/problem+json")
        return self.put(200, json.dumps(body).encode(), "application/json")

    def do_POST(self) -> None:
        """Answers a query with the chunks in scene.sql. An empty chunk ends the response."""
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(200)
        self.send_header("Content-Type", "application/x-ndjson")
        self.send_header("Connection", "close")
        self.end_headers()
        while chunk := self.scene.sql.get():
            self.wfile.write(chunk)

    def put(self, status: int, body: bytes, kind: str) -> None:
        """Writes an answer."""
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Content-Security-Policy", POLICY)
        self.end_headers()
        self.wfile.write(body)


class Fake:
    """A running one, at an own port of this machine."""

    def __init__(self, scene: Scene) -> None:
        kind = type("Answer", (Answer,), {"scene": scene})
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), kind)
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self) -> None:
        """Ends it."""
        self.server.shutdown()
        self.server.server_close()
