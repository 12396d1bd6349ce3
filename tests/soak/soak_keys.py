"""Clients that write keys through each protocol, and check every read against their writes."""
import random
import threading
from dataclasses import dataclass, field
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from soak_cluster import WEB_PORT, Client, Cluster
from soak_net import FAILURES, ViolationError, retry


@dataclass
class Register:
    """One client writes it. A write whose outcome is unknown may take effect at any later time."""

    acknowledged: int | None = None  # None: deleted
    unknown: set[int | None] = field(default_factory=set)


def encode(client: str, number: int, size: int) -> bytes:
    return f"{number} {client} ".encode() + random.Random(number).randbytes(size)


class Keys(Client):
    """A subclass supplies the protocol. Each request goes to a random peer."""

    keys, may_evict, rushes = 100, False, True

    def __init__(self, cluster: Cluster, name: str) -> None:
        super().__init__(cluster, name, "reads", "large reads", "writes")
        self.registers = [Register() for _ in range(self.keys)]
        self.writes = 0

    def size(self, key: int, number: int) -> int:
        """A value of 32 KiB or more is stored outside RocksDB, in a volume."""
        return 300_000 if number % 97 == 0 else 33_000 if number % 7 == 0 else \
            4000 if number % 5 == 0 else 80

    def value(self, key: int, number: int) -> bytes:
        return encode(self.name, number, self.size(key, number))

    def request(self, method: str, key: int, body: bytes | None = None) -> Any:
        """Returns None for a GET of an absent key."""
        raise NotImplementedError

    def fetch(self, listener: str, method: str, path: str, body: bytes | None,
              token: str | None = None) -> bytes | None:
        peer = self.cluster.any()
        status, reply = peer.fetch(listener, method, path, body, token)
        if status == 404 and method != "PUT":
            return None
        if status > 299:
            raise ViolationError(f"{self.name}: {method} {path} at {peer.name} got {status} "
                                 f"{reply[:300]!r}")
        return reply

    def check(self, key: int) -> bool:
        value, register = self.request("GET", key), self.registers[key]
        number = None if value is None else int(value.partition(b" ")[0])
        if number is not None and value != self.value(key, number):
            raise ViolationError(f"{self.name}: key {key} is corrupt: {value[:40]!r}")
        if number != register.acknowledged and number not in register.unknown \
                and not (number is None and self.may_evict):
            raise ViolationError(f"{self.name}: key {key} is {number}, but it is {register}")
        self.count("reads")
        if value and len(value) >= 32768:
            self.count("large reads")
        return True

    def step(self) -> None:
        key = random.randrange(self.keys)
        self.check(key)  # so no acknowledged write is replaced unchecked
        self.writes += 1
        register, number = self.registers[key], None if random.random() < 0.2 else self.writes
        try:
            if number is None:
                self.request("DELETE", key)
            else:
                self.request("PUT", key, self.value(key, number))
        except FAILURES:
            register.unknown.add(number)
            raise
        register.acknowledged = number
        self.count("writes")

    def finish(self) -> None:
        for key in range(self.keys):
            retry(f"{self.name}: read", partial(self.check, key))


class HttpKeys(Keys):
    """`path` contains {} for the key."""

    def __init__(self, cluster: Cluster, name: str, listener: str, path: str) -> None:
        super().__init__(cluster, name)
        self.listener, self.path = listener, path

    def request(self, method: str, key: int, body: bytes | None = None) -> Any:
        return self.fetch(self.listener, method, self.path.format(key), body)


def redis_request(link: Any, method: str, key: int, body: bytes | None, **options: int) -> Any:
    if method == "PUT":
        return link.set(key, body, **options)
    return link.get(key) if method == "GET" else link.delete(key)


class RedisKeys(Keys):
    """Uses the namespace that has the client's name."""

    def request(self, method: str, key: int, body: bytes | None = None) -> Any:
        return redis_request(self.cluster.any().redis(self.name), method, key, body)


class Cache(Keys):
    """Uses Redis commands in a namespace that evicts."""

    may_evict = True

    def request(self, method: str, key: int, body: bytes | None = None) -> Any:
        return redis_request(self.cluster.any().redis(self.name), method, key, body, ex=600)


def serve_notes(cluster: Cluster) -> None:
    """Starts the web application behind the proxy. It keeps its notes in an eventual namespace."""
    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def answer(self) -> tuple[int, bytes]:
            body = self.rfile.read(int(self.headers["Content-Length"] or 0))
            if self.path == "/health":
                return 200, b"ok"
            try:
                status, reply = cluster.any().fetch("http", self.command, "/v1/kv" + self.path,
                                                    body or None)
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
