"""The servers that queues.py compares. Both kinds require a password and sync every write."""
import atexit
import json
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from cluster import Cluster, port_range

DATABASES = (1, 2, 3, 4)
IDLE_SHARE = 0.15  # of one core
HISTORY = os.environ.get("HISTORY", "1d")
# The settings that `gossamer app add` gives a Redis database.
SETTINGS = ["conflict=strong",
            *([] if HISTORY == "off" else [f"history={HISTORY}", "history_bytes=1GiB"])]


def make_certificate() -> str:
    """Returns a file with a self-signed certificate and its key, which all clients then trust."""
    directory = tempfile.mkdtemp(prefix="bench.")
    atexit.register(shutil.rmtree, directory)
    path = f"{directory}/tls.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "group:P-256", "-noenc",
                    "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1",
                    "-keyout", path, "-out", path], check=True, capture_output=True)
    os.environ.update(SSL_CERT_FILE=path, NODE_EXTRA_CA_CERTS=path, GOSSAMER_CA=path)
    return path


CERTIFICATE = make_certificate() if os.environ.get("TLS") else ""
TLS_OPTIONS = ["--tls", "--cacert", CERTIFICATE] if CERTIFICATE else []  # of Redis' own tools


@dataclass
class Target:
    """Server processes, and the URLs at which clients use one of their databases."""

    processes: list[subprocess.Popen[bytes]]
    urls: list[str]
    checkpoint: Callable[[], object] = lambda: None  # returns when all changes are in rows

    def cpu_seconds(self) -> float:
        """Includes children that have exited, such as a rewrite of Redis' append-only file."""
        ticks = 0
        for process in self.processes:
            with open(f"/proc/{process.pid}/stat", encoding="ascii") as file:
                ticks += sum(map(int, file.read().rpartition(")")[2].split()[11:15]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def await_idle(self) -> float:
        """Waits until deferred work has ended, and returns the servers' CPU time."""
        self.checkpoint()
        before = self.cpu_seconds()
        while True:
            time.sleep(1)
            if (now := self.cpu_seconds()) - before < IDLE_SHARE:
                return now
            before = now


class Peers(Cluster):
    """A cluster with default settings, a token, and DATABASES with the given placement."""

    def __init__(self, build: str, size: int, placement: str, environment: tuple[str, ...] = ()):
        super().__init__(build, size, "storage.engine=rocksdb", "mesh.profile=lan",
                         "resp.listen=127.0.0.1:{resp}", "resp.namespace=redis",
                         "resp.conflict=strong")
        if CERTIFICATE:
            self.scheme = "https"
            self.settings += ("resp.tls=true", f"http.tls.cert_file={CERTIFICATE}",
                              f"http.tls.key_file={CERTIFICATE}")
        self.placement, self.environment = placement, environment

    def wrap(self, command):
        return ["env", *self.environment, *command]

    def cli(self, *words: str) -> subprocess.CompletedProcess[str]:
        address = f"{self.scheme}://127.0.0.1:{self[0]['http']}"
        return subprocess.run([f"{self.build}/gossamer", "--addr", address, "-o", "json", *words],
                              env=os.environ | {"GOSSAMER_TOKEN": self.token},
                              capture_output=True, text=True, check=False)

    def start(self):
        super().start()
        for database in DATABASES:
            result = self.cli("namespaces", "set", f"db{database}", *SETTINGS,
                              f"placement={self.placement}")
            if result.returncode:
                raise SystemExit(f"{self.build}: {result.stdout}{result.stderr}")
        result = self.cli("token", "add", "bench", "read,write,admin")
        self.token = json.loads(result.stdout)["token"]
        for peer in self:
            wait_for_reply(peer["resp"], self.token, "PONG", "PING")

    def owners(self, database: int, key: str = "counter"):
        """The owners of a key. In a `together` database, the first one is the sequencer."""
        found = self.get(self[0], f"/v1/ring/lookup?ns=db{database}&key={key}")["owners"]
        by_name = {peer["name"]: peer for peer in self}
        return [by_name[owner["peer"]] for owner in found]

    def target(self, database: int, entries) -> Target:
        return Target([peer["process"] for peer in self],
                      [url(peer["resp"], self.token, database) for peer in entries],
                      lambda: self.get(entries[0], f"/v1/kv/db{database}?limit=1&timeout=60s"))

    def at_sequencer(self, database: int) -> Target:
        return self.target(database, self.owners(database)[:1])

    def at_follower(self, database: int) -> Target:
        return self.target(database, self.owners(database)[1:2])


def url(port: int | str, password: str, database: int) -> str:
    return f"{'rediss' if CERTIFICATE else 'redis'}://:{password}@127.0.0.1:{port}/{database}"


def wait_for_reply(port: int | str, password: str, wanted: str, *command: str) -> None:
    """Repeats a command until the password is accepted and the reply contains `wanted`."""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        result = subprocess.run(["redis-cli", *TLS_OPTIONS, "-p", str(port), *command], check=False,
                                env=os.environ | {"REDISCLI_AUTH": password}, text=True,
                                capture_output=True)
        if wanted in result.stdout and not result.stderr:
            return
        time.sleep(0.1)
    raise SystemExit(f"port {port} does not answer {command[0]} with {wanted}")


def listen_options(port: int) -> list[str]:
    if not CERTIFICATE:
        return ["--port", str(port)]
    return ["--port", "0", "--tls-port", str(port), "--tls-replication", "yes",
            "--tls-auth-clients", "no", "--tls-cert-file", CERTIFICATE,
            "--tls-key-file", CERTIFICATE, "--tls-ca-cert-file", CERTIFICATE]


@contextmanager
def replicated_redis(program: str = "redis-server"):
    """Runs a primary with two replicas, and yields a function from a database to its Target."""
    password, ports, processes = "bench", port_range(3), []
    with ExitStack() as stack:
        for port in ports:
            work = stack.enter_context(
                tempfile.TemporaryDirectory(prefix="bench.", dir=os.environ.get("BENCH_DIR")))
            process = subprocess.Popen(
                [program, "--bind", "127.0.0.1", *listen_options(port), "--dir", work,
                 "--save", "", "--appendonly", "yes", "--appendfsync", "always",
                 "--requirepass", password, "--masterauth", password,
                 "--repl-diskless-sync-delay", "0",
                 *(["--replicaof", "127.0.0.1", str(ports[0])] if processes else [])],
                stdout=subprocess.DEVNULL)
            stack.callback(process.wait)
            stack.callback(process.kill)
            processes.append(process)
            wait_for_reply(port, password, "master_link_status:up" if port != ports[0] else "role",
                           "INFO", "replication")
        yield lambda database: Target(processes, [url(ports[0], password, database)])
