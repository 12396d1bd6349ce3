"""Clients that write keys through each protocol, and check every read against their writes."""
import json
import random
import threading
from dataclasses import dataclass, field
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from soak_cluster import FAILURES, WEB_PORT, Cluster, ViolationError, fetch, retry

KEYS = 300


@dataclass
class Register:
    """One client writes it. A write whose outcome is unknown may take effect at any later time."""

    acknowledged: int | None = None  # None: deleted
    unknown: set[int | None] = field(default_factory=set)


def encode(number: int) -> bytes:
    size = 150_000 if number % 97 == 0 else 2000 if number % 5 == 0 else 40
    return json.dumps({"n": number, "pad": random.Random(number).randbytes(size).hex()}).encode()


class Keys:
    """Uses an HTTP API at a random peer. `path` contains {} for the key."""

    may_evict = False

    def __init__(self, cluster: Cluster, name: str, listener: str, path: str) -> None:
        self.cluster, self.name, self.listener, self.path = cluster, name, listener, path
        self.registers = [Register() for _ in range(KEYS)]
        self.writes = 0

    def request(self, method: str, key: int, body: bytes | None = None) -> bytes | None:
        status, reply = fetch(self.cluster.any().port[self.listener], method,
                              self.path.format(key), body)
        if status == 404 and method != "PUT":
            return None
        if status > 299:
            raise ViolationError(f"{self.name}: {method} of {key} got {status} {reply[:300]!r}")
        return reply

    def check(self, key: int) -> bool:
        value, register = self.request("GET", key), self.registers[key]
        number = None if value is None else json.loads(value)["n"]
        if number is not None and value != encode(number):
            raise ViolationError(f"{self.name}: key {key} is corrupt")
        if number != register.acknowledged and number not in register.unknown \
                and not (number is None and self.may_evict):
            raise ViolationError(f"{self.name}: key {key} is {number}, but it is {register}")
        self.cluster.counts[f"{self.name} reads"] += 1
        return True

    def step(self) -> None:
        key = random.randrange(KEYS)
        self.check(key)  # so no acknowledged write is replaced unchecked
        self.writes += 1
        register, number = self.registers[key], None if random.random() < 0.2 else self.writes
        try:
            if number is None:
                self.request("DELETE", key)
            else:
                self.request("PUT", key, encode(number))
        except FAILURES:
            register.unknown.add(number)
            raise
        register.acknowledged = number
        self.cluster.counts[f"{self.name} writes"] += 1

    def finish(self) -> None:
        for key in range(KEYS):
            retry(f"{self.name}: read", partial(self.check, key))


class Cache(Keys):
    """Uses Redis commands in a namespace that evicts."""

    may_evict = True

    def request(self, method: str, key: int, body: bytes | None = None) -> Any:
        with self.cluster.any().redis("cache") as link:
            if method == "PUT":
                return link.set(key, body, ex=600)
            return link.get(key) if method == "GET" else link.delete(key)


def serve_notes(cluster: Cluster) -> None:
    """Starts the web application behind the proxy. It keeps its notes in an eventual namespace."""
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def answer(self) -> tuple[int, bytes]:
            body = self.rfile.read(int(self.headers["Content-Length"] or 0))
            if self.path == "/health":
                return 200, b"ok"
            try:
                status, reply = fetch(cluster.any().port["http"], self.command,
                                      "/v1/kv" + self.path, body or None)
            except FAILURES as error:
                return 503, str(error).encode()
            return 200 if status < 300 else status, reply

        def do_GET(self) -> None:
            status, reply = self.answer()
            self.send_response(status)
            self.send_header("Content-Length", str(len(reply)))
            self.end_headers()
            self.wfile.write(reply)

        do_PUT = do_DELETE = do_GET

        def log_message(self, *_: object) -> None:
            pass

    class Server(ThreadingHTTPServer):
        def handle_error(self, *_: object) -> None:
            pass  # a peer was killed

    threading.Thread(target=Server(("127.0.0.1", WEB_PORT), Handler).serve_forever,
                     daemon=True).start()
