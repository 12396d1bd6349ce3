"""What `write` and `check` share: peers on this machine, the lists programs print, and a reading of
everything a cluster holds, as lines of text that can be compared."""

import contextlib
import hashlib
import http.client
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import tarfile
import time
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
PEERS = 3
NAMESPACES = ["app", "default"]
SET_NAMESPACES = ["everything", "newest"]  # they have settings of their own
PATIENCE = 60  # seconds until a loaded machine has started some peers
RESERVATIONS: list[socket.socket] = []


def free_ports(count: int) -> list[int]:
    """Reserves ports that are free for TCP and UDP. A bound socket that does not listen keeps the
    kernel from assigning the port again, and still lets a peer listen on it."""
    ports: list[int] = []
    while len(ports) < count:
        RESERVATIONS.append(tcp := socket.socket())
        tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        tcp.bind(("127.0.0.1", 0))
        with socket.socket(type=socket.SOCK_DGRAM) as udp, contextlib.suppress(OSError):
            udp.bind(tcp.getsockname())
            ports.append(tcp.getsockname()[1])
    return ports


class Peer:
    """A daemon of one build, with a data directory of its own."""

    def __init__(self, build: Path, directory: Path, number: int) -> None:
        self.build = build
        self.directory = directory
        self.number = number
        self.http, self.mesh, self.resp, self.s3 = free_ports(4)
        self.token = ""
        self.settings: list[str] = []
        self.ca: Path | None = None  # if set, clients use TLS and trust only this CA
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, seeds: list[Peer], key: Path | None = None) -> None:
        sets = [f"resp.listen=127.0.0.1:{self.resp}", "mesh.profile=local",
                f"node.host=host-{self.number}", "storage.min_free=64MiB", *self.settings]
        if key:
            sets.append(f"mesh.secret_file={key}")
        command: list[str | Path] = [self.build / "gossamerd", "--name", f"peer-{self.number}",
                   "--data", self.directory, "--http", f"127.0.0.1:{self.http}",
                   "--mesh", f"127.0.0.1:{self.mesh}"]
        command += [word for one in sets for word in ("--set", one)]
        if seeds:
            command += ["--join", ",".join(f"127.0.0.1:{peer.mesh}" for peer in seeds)]
        with open(f"{self.directory}.log", "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)

    def stop(self, number: int = signal.SIGTERM) -> None:
        if self.process:
            self.process.send_signal(number)
            self.process.wait(PATIENCE)
            self.process = None

    def url(self, port: int) -> str:
        return f"{'https' if self.ca else 'http'}://127.0.0.1:{port}"

    def connect(self, port: int) -> socket.socket:
        link = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # as http.client does
        if not self.ca:
            return link
        context = ssl.create_default_context(cafile=self.ca)
        return context.wrap_socket(link, server_hostname="127.0.0.1")

    def tool(self, *words: str | Path) -> str:
        """Runs `gossamer` against this peer, and returns its output."""
        environment = {**os.environ, "GOSSAMER_ADDR": self.url(self.http),
                       "GOSSAMER_TOKEN": self.token, "GOSSAMER_CA": str(self.ca or "")}
        done = subprocess.run([self.build / "gossamer", *words], env=environment, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True)
        assert done.returncode == 0, done
        return done.stdout

    def ask(self, method: str, path: str, body: bytes | str | None = None,
            fields: dict[str, str] | None = None) -> tuple[int, dict[str, str], bytes]:
        """One request. While the peers find each other 503 is asked again."""
        head = dict(fields or {})
        if self.token:
            head["Authorization"] = f"Bearer {self.token}"
        end = time.monotonic() + PATIENCE
        while True:
            try:
                link = http.client.HTTPConnection("127.0.0.1", self.http)
                link.sock = self.connect(self.http)
                link.request(method, path, body, head)
                answer = link.getresponse()
                told = {name.lower(): text for name, text in answer.getheaders()}
                text = answer.read()
                link.close()
                if answer.status != 503 or time.monotonic() > end:
                    return answer.status, told, text
            except OSError:
                if time.monotonic() > end or (self.process and self.process.poll() is not None):
                    raise
            time.sleep(0.05)

    def json(self, path: str) -> Any:
        status, _, body = self.ask("GET", path)
        assert status == 200, f"GET {path}: {status} {body!r}"
        return json.loads(body)

    def redis(self, *commands: str) -> bytes:
        """What the peer answers to commands of a Redis client, their words between spaces."""
        text = b""
        for command in ([f"AUTH {self.token}"] if self.token else []) + list(commands):
            words = [word.encode() for word in command.split(" ")]
            text += b"*%d\r\n" % len(words)
            text += b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
        with self.connect(self.resp) as link:
            link.sendall(text)
            link.shutdown(socket.SHUT_WR)
            return b"".join(iter(lambda: link.recv(1 << 16), b""))


def await_full(peers: list[Peer]) -> None:
    """Waits until each peer serves and sees the others."""
    end = time.monotonic() + PATIENCE
    for peer in peers:
        peer.ask("GET", "/readyz")
        while len(peer.json("/v1/members?state=alive")["members"]) != len(peers):
            assert time.monotonic() < end, "the peers do not find each other"
            time.sleep(0.05)


def pack(peers: list[Peer], into: Path) -> None:
    """Archives the data directories, without RocksDB's text logs."""
    def wanted(info: tarfile.TarInfo) -> tarfile.TarInfo | None:
        info.uid = info.gid = 0
        info.uname = info.gname = ""
        return None if "/db/LOG" in info.name else info

    with tarfile.open(into, "w:xz") as packed:
        for peer in peers:
            packed.add(peer.directory, f"peer-{peer.number}", filter=wanted)


def keep(into: Path, lines: set[str]) -> None:
    into.write_text("".join(line + "\n" for line in sorted(lines)))


def kept(then: Path, name: str) -> set[str]:
    return set((then / f"{name}.txt").read_text().splitlines())


# --- lists


def words_of(line: str) -> str:
    """`kv put NS/KEY [VALUE]   store a value` is the command `kv put`."""
    words = []
    for word in line.split("  ")[0].split():
        if not re.fullmatch(r"[a-z-]+", word):
            break
        words.append(word)
    return " ".join(words)


def helped(program: Path, *command: str) -> Iterator[str]:
    """Commands and options that a program's help names, `command` before each option."""
    whole = ["--all"] if program.name == "gossamer" and not command else []
    text = subprocess.run([program, *command, "--help", *whole], capture_output=True,
                          text=True).stdout
    for line in text.splitlines():
        if option := re.match(r"  (?:-\w, )?(--[a-z-]+)", line):
            yield " ".join([*command, option[1]])
        elif (re.match(r"  [a-z]", line) and not command and program.name not in line
              and (words := words_of(line.strip()))):
            yield words


def tool(build: Path) -> Iterator[str]:
    for line in set(helped(build / "gossamer")):
        yield line
        if not line.startswith("--"):
            yield from helped(build / "gossamer", *line.split())


def keyed(text: str) -> Iterator[tuple[str, str, str]]:
    """Of each setting as the daemon prints it: key with its groups, value, comment above."""
    groups: list[str] = []
    comment = ""
    for line in text.splitlines():
        depth = (len(line) - len(line.lstrip())) // 2
        if found := re.fullmatch(r" *(?:# (?=\S+ ?\S*$))?((?!true|false)[a-z_]+):( .*)?", line):
            if found[2] is None:
                groups = [*groups[:depth], found[1]]
            else:
                yield ".".join([*groups[:depth], found[1]]), found[2].strip(), comment
        comment = "" if found else comment + line


def settings(build: Path) -> Iterator[str]:
    """Keys, and the words that each may be."""
    example = subprocess.run([build / "gossamerd", "config", "example"], capture_output=True,
                             text=True, check=True).stdout
    for key, _, comment in keyed(example):
        yield key
        if words := re.search(r"(?:: |\()([a-z0-9_]+(\|[a-z0-9_]+)+)", comment):
            yield from (f"{key} {word}" for word in words[1].split("|"))


def values(build: Path, file: Path) -> Iterator[str]:
    """What the daemon understands of a file of settings."""
    dump = subprocess.run([build / "gossamerd", "config", "dump", "--config", file],
                          capture_output=True, text=True, check=True).stdout
    for key, value, _ in keyed(dump):
        if value.endswith(f"  # {file}"):
            yield f"{key} {value.removesuffix(f'  # {file}')}"


def problems(peer: Peer) -> Iterator[str]:
    yield from re.findall(r"/problems/([a-z-]+)", peer.ask("GET", "/problems")[2].decode())


def routes(peer: Peer) -> Iterator[str]:
    for path, methods in peer.json("/openapi.json")["paths"].items():
        for method, route in methods.items():
            yield f"{method.upper()} {path}"
            for one in route.get("parameters", []):
                if one["in"] != "path":
                    yield f"{method.upper()} {path} {one['in']} {one['name']}"


def metrics(peer: Peer) -> Iterator[str]:
    for line in peer.ask("GET", "/metrics")[2].decode().splitlines():
        if line.startswith("# TYPE "):
            yield line[len("# TYPE "):]


def redis(peer: Peer) -> Iterator[str]:
    for name in re.findall(rb"\*(?:6|10)\r\n\$\d+\r\n([a-z]+)\r\n", peer.redis("COMMAND")):
        yield name.decode()


def lists(build: Path, peer: Peer) -> dict[str, set[str]]:
    """Everything a program may have been written against, by the name of its file."""
    return {
        "routes": set(routes(peer)),
        "problems": set(problems(peer)),
        "tool": set(tool(build)),
        "daemon": set(helped(build / "gossamerd")),
        "settings": set(settings(build)),
        "metrics": set(metrics(peer)),
        "redis": set(redis(peer)),
    }


# --- reading


def facts(what: str, value: object) -> Iterator[str]:
    """A line for each leaf, so that additions are no difference."""
    if isinstance(value, dict):
        for name, part in value.items():
            yield from facts(f"{what} {name}", part)
    else:
        yield f"{what} = {json.dumps(value, sort_keys=True)}"


def read_values(peer: Peer, what: str, path: str) -> Iterator[str]:
    status, head, body = peer.ask("GET", path + "?siblings=all")
    if status == 300:
        for value in json.loads(body)["values"]:
            yield from facts(f"{what} value {value['etag']}", value)
        return
    yield f"{what} status {status}"
    for name in ("etag", "content-type", "gossamer-modified", "gossamer-expires"):
        yield f"{what} {name} {head.get(name)}"
    yield f"{what} body {body.hex() if len(body) < 100 else hash_of(body)}"


def hash_of(body: bytes) -> str:
    return f"{len(body)} bytes, SHA-256 {hashlib.sha256(body).hexdigest()}"


def read_keys(peer: Peer, gone: list[str]) -> Iterator[str]:
    for ns in NAMESPACES + SET_NAMESPACES:
        for item in peer.json(f"/v1/kv/{ns}?limit=1000")["items"]:
            key = urllib.parse.quote(item["key"], safe="")
            what = f"{ns}/{key if len(key) < 100 else hash_of(key.encode())}"
            for name in ("etag", "type", "modified", "expires", "siblings"):
                yield f"{what} {name} {item.get(name)}"
            if item["type"] == "value":
                yield from read_values(peer, what, f"/v1/kv/{ns}/{key}")
            else:
                held = peer.json(f"/v1/crdt/{ns}/{key}")
                yield from facts(what, {"type": held["type"], "value": held["value"]})
    for key in gone:
        yield f"{key} status {peer.ask('GET', '/v1/kv/' + key)[0]}"


def read_settings(peer: Peer) -> Iterator[str]:
    for ns in SET_NAMESPACES:
        held = peer.json(f"/v1/namespaces/{ns}")
        yield from facts(f"namespace {ns}", {name: held[name] for name in [*held["set"], "set"]})


def fields(what: str, value: object) -> Iterator[str]:
    """The names in an answer, for programs that look for them."""
    if isinstance(value, list):
        for part in value:
            yield from fields(what + "[]", part)
    elif isinstance(value, dict):
        for name, part in value.items():
            yield f"{what} {name}"
            yield from fields(f"{what} {name}", part)


def read_fields(peer: Peer) -> Iterator[str]:
    for path in ("/v1/self", "/v1/members", "/v1/members/peer-1", "/v1/cluster", "/v1/ring",
                 "/v1/ring/lookup?ns=app&key=text", "/v1/namespaces", "/v1/rtt", "/v1/tokens",
                 "/v1/cluster/keys", "/v1/debug/gossip", "/v1/debug/connections", "/version",
                 "/v1/kv/app?limit=2&values=true", "/v1/crdt/app/set"):
        # A namespace has `counting` only for a moment after the start.
        yield from (name for name in fields(path, peer.json(path))
                    if not name.endswith("namespaces[] counting"))


def read_cluster(peer: Peer) -> Iterator[str]:
    yield from read_settings(peer)
    for token in peer.json("/v1/tokens")["tokens"]:
        yield from facts(f"token {token['id']}", token)


def missing(then: set[str], now: set[str], what: str) -> int:
    """Prints what is there no more; returns how much."""
    for line in sorted(then - now):
        print(f"{what}: no longer there: {line}")
    return len(then - now)


def build_of(checkout: str) -> Path:
    return Path(checkout, os.environ.get("BUILD", "build")).resolve()
