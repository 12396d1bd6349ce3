"""The errors of a soak test, its certificate authority, and its HTTPS connections."""
import http.client
import select
import ssl
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from redis.exceptions import RedisError

PATIENCE_S = 900  # for anything that must happen eventually, also on a busy machine
TIMEOUT_S = 70


class UnavailableError(Exception):
    """A request has failed in a way that faults explain. A write may have been applied."""


class ViolationError(Exception):
    """The cluster has broken a promise."""


FAILURES = (UnavailableError, OSError, http.client.HTTPException, RedisError)


def retry(what: str, action: Callable[[], Any]) -> Any:
    """Returns the first true result of an action."""
    began, last, minutes = time.monotonic(), None, 0
    while (waited := time.monotonic() - began) < PATIENCE_S:
        if waited // 180 > minutes // 3:
            minutes = int(waited // 60)
            print(time.strftime("%H:%M:%S"), f"waiting for {minutes} min: {what}: {last}",
                  flush=True)
        try:
            if result := action():
                return result
        except FAILURES as error:
            last = error
        time.sleep(min(0.3 + waited / 10, 3))
    raise ViolationError(f"{what}: no success within {PATIENCE_S} s; last error: {last}")


class Authority:
    def __init__(self, folder: Path) -> None:
        self.folder, self.file = folder, folder / "ca.crt"
        self.create("ca", "-addext", "keyUsage=keyCertSign")
        self.trust = ssl.create_default_context(cafile=self.file)

    def create(self, name: str, *options: str | Path) -> tuple[Path, Path]:
        chain, key = self.folder / f"{name}.crt", self.folder / f"{name}.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-days", "90", "-subj", f"/CN={name}",
                        "-keyout", key, "-out", chain, *options], check=True, capture_output=True)
        return chain, key

    def issue(self, name: str, alternatives: str) -> tuple[Path, Path]:
        """Returns the files of a new certificate and of its key."""
        return self.create(name, "-CA", self.file, "-CAkey", self.folder / "ca.key", "-addext",
                           "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={alternatives}")


class Endpoint:
    """An HTTPS port. Threads share its idle connections. No request is ever repeated."""

    def __init__(self, port: int, trust: ssl.SSLContext) -> None:
        self.port, self.trust = port, trust
        self.idle: list[http.client.HTTPSConnection] = []

    def connect(self) -> http.client.HTTPSConnection:
        try:
            link = self.idle.pop()
        except IndexError:
            return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=TIMEOUT_S,
                                               context=self.trust)
        if link.sock:
            closing = select.poll()
            closing.register(link.sock, select.POLLIN)
            if closing.poll(0):
                link.close()  # the next request opens it again
        return link

    def fetch(self, method: str, path: str, body: bytes | None, token: str) -> tuple[int, bytes]:
        link = self.connect()
        try:
            link.request(method, path, body, {"Authorization": f"Bearer {token}"} if token else {})
            reply = link.getresponse()
            status, data = reply.status, reply.read()
        except FAILURES:
            link.close()
            raise
        self.idle.append(link)
        if status >= 500 or status == 408:
            raise UnavailableError(f"{method} {path}: {status} {data[:300]!r}")
        return status, data
