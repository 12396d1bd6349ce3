"""Starts peers for the tests in this folder that need their own cluster."""
import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

BUILD = Path(os.environ.get("BUILD", "build")).resolve()
RESERVATIONS: list[socket.socket] = []


@dataclass
class Daemon:
    http: int
    mesh: int
    process: subprocess.Popen[bytes]


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.05)


def free_port() -> int:
    """Reserves a port until the test exits. The kernel assigns a bound port to no other socket,
    but a server with SO_REUSEADDR can listen on it, because the reservation does not listen."""
    while True:
        RESERVATIONS.append(tcp := socket.socket())
        tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        tcp.bind(("127.0.0.1", 0))
        with socket.socket(type=socket.SOCK_DGRAM) as udp, contextlib.suppress(OSError):
            udp.bind(tcp.getsockname())
            return int(tcp.getsockname()[1])


@contextlib.contextmanager
def daemon(folder: Path, name: str, *settings: str,
           ports: tuple[int, int] | None = None) -> Iterator[Daemon]:
    """Runs a peer until the block ends, on free ports unless `ports` gives those for HTTP and the
    mesh. Peers in one folder share a cluster key."""
    key = folder / "cluster.key"
    if not key.exists():
        key.touch(0o600)
        key.write_bytes(subprocess.check_output([BUILD / "gossamerd", "keygen"]))
    http, mesh = ports or (free_port(), free_port())
    command = [str(BUILD / "gossamerd"), "--name", name, "--data", str(folder / name),
               "--http", f"127.0.0.1:{http}", "--mesh", f"127.0.0.1:{mesh}"]
    for setting in ("mesh.profile=local", f"node.host={name}", f"mesh.secret_file={key}",
                    *settings):
        command += ["--set", setting]
    log = folder / f"{name}.log"
    with log.open("wb") as output:
        process = subprocess.Popen(command, stdout=output, stderr=output)

    def listens() -> bool:
        assert process.poll() is None, log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", http)) == 0

    try:
        wait_until(f"{name} listens", listens)
        yield Daemon(http, mesh, process)
    finally:
        process.kill()
        process.wait()
