"""A cluster of peers in memory for a benchmark, with its own ports and directories.

    with cluster.Cluster("build", 5) as peers:      # dicts: name, process, and the PORTS
        ...

The block starts when every peer sees all the others and no data is moving. In a setting, {s3} and
{resp} are replaced with those ports.
"""
import json
import os
import random
import resource
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from typing import Any

PORTS = ("http", "mesh", "proxy", "s3", "resp")


def pinned(core, command):
    """The command on one core, so that servers and load do not disturb each other."""
    return (["taskset", "-c", str(core)] if (os.cpu_count() or 1) > 1 else []) + command


def free_ports(build, count):
    return subprocess.run([f"{build}/bench/load", "--free-ports", str(count)], check=True,
                          capture_output=True, text=True).stdout.split()


def port_range(count):
    """Consecutive unused ports, below the kernel's range of ephemeral ports."""
    while True:
        first = random.randrange(20000, 32000 - count)
        try:
            for port in range(first, first + count):
                socket.create_server(("127.0.0.1", port)).close()
            return list(range(first, first + count))
        except OSError:
            continue


class Cluster(list[dict[str, Any]]):
    scheme = "http"

    def __init__(self, build, size, *settings):
        super().__init__()
        self.build, self.size, self.settings = build, size, settings
        self.token = ""
        self.work = tempfile.mkdtemp(prefix="bench.", dir=os.environ.get("BENCH_DIR", "/tmp"))

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for peer in self:
            peer["process"].kill()  # a stopped one, too
            peer["process"].wait()
        shutil.rmtree(self.work, ignore_errors=True)

    def start(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))  # servers and load inherit it
        subprocess.run([f"{self.build}/gossamerd", "keygen", f"{self.work}/key"], check=True,
                       stdout=subprocess.DEVNULL)
        for _ in range(self.size):
            self.add()
            time.sleep(0.2)
        self.settle()

    def add(self) -> dict[str, Any]:
        """Starts one more peer."""
        i, ports = len(self), map(str, port_range(len(PORTS)))
        peer: dict[str, Any] = {"name": f"peer-{i + 1}", **dict(zip(PORTS, ports, strict=True))}
        args = [f"{self.build}/gossamerd", "--data", f"{self.work}/{i}", "--name", peer["name"],
                "--http", f"127.0.0.1:{peer['http']}", "--mesh", f"127.0.0.1:{peer['mesh']}"]
        for setting in (f"node.host=host-{i + 1}", f"mesh.secret_file={self.work}/key",
                        "mesh.profile=local", "storage.engine=memory",
                        f"proxy.listen=127.0.0.1:{peer['proxy']}", *self.settings):
            args += ["--set", setting.replace("{s3}", peer["s3"]).replace("{resp}", peer["resp"])]
        if self:
            args += ["--join", f"127.0.0.1:{self[0]['mesh']}"]
        peer |= {"command": self.wrap(args), "log": f"{self.work}/{i}.log"}
        self.launch(peer)
        self.append(peer)
        return peer

    def wrap(self, command):
        return pinned(0, command)

    def launch(self, peer):
        """Starts a peer, or restarts one that has exited."""
        with open(peer["log"], "a", encoding="utf-8") as log:
            peer["process"] = subprocess.Popen(peer["command"], stdout=log, stderr=log)

    def get(self, peer, path):
        request = urllib.request.Request(f"{self.scheme}://127.0.0.1:{peer['http']}{path}")
        if self.token:
            request.add_header("Authorization", f"Bearer {self.token}")
        with urllib.request.urlopen(request, timeout=30) as reply:
            return json.load(reply)

    def settle(self):
        end = time.time() + 60
        while not self.is_settled():
            if time.time() > end:
                sys.exit("bench: the cluster does not form")
            time.sleep(0.2)

    def is_settled(self):
        for peer in self:
            try:
                summary = self.get(peer, "/v1/cluster")
            except OSError:
                return False
            members = summary["members"]
            if min(members["active"], members["alive"]) != len(self):
                return False
            if summary["partitions"]["moving"]:
                return False
        return True


STOPPED_S, RUNNING_S = 0.040, 0.010


class Slow:
    """While it is entered, the process runs in short bursts: at a fifth of its speed."""

    def __init__(self, process):
        self.process, self.is_over = process, threading.Event()
        self.thread = threading.Thread(target=self.pulse)

    def pulse(self):
        while not self.is_over.wait(RUNNING_S):
            self.process.send_signal(signal.SIGSTOP)
            time.sleep(STOPPED_S)
            self.process.send_signal(signal.SIGCONT)

    def __enter__(self):
        self.thread.start()

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()
