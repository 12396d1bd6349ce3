"""A cluster of peers in memory for a benchmark, with its own ports and directories.

    with cluster.Cluster("build", 5) as peers:      # dicts: process; ports http, mesh, proxy, s3
        ...

It is there when every peer counts all of them and nothing moves any more. In a setting, {s3} stands
for that port.
"""
import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from typing import Any


def pinned(core, command):
    """The command on one core, so that servers and load do not disturb each other."""
    return (["taskset", "-c", str(core)] if (os.cpu_count() or 1) > 1 else []) + command


def free_ports(build, count):
    return subprocess.run([f"{build}/bench/load", "--free-ports", str(count)], check=True,
                          capture_output=True, text=True).stdout.split()


class Cluster(list[dict[str, Any]]):
    def __init__(self, build, size, *settings):
        super().__init__()
        self.build, self.size, self.settings = build, size, settings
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
        ports = free_ports(self.build, 4 * self.size)
        subprocess.run([f"{self.build}/gossamerd", "keygen", f"{self.work}/key"], check=True,
                       stdout=subprocess.DEVNULL)
        for i in range(self.size):
            http, mesh, proxy, s3 = ports[4 * i:4 * i + 4]
            args = [f"{self.build}/gossamerd", "--data", f"{self.work}/{i}", "--name",
                    f"peer-{i + 1}", "--http", f"127.0.0.1:{http}", "--mesh", f"127.0.0.1:{mesh}"]
            for setting in (f"node.host=host-{i + 1}", f"mesh.secret_file={self.work}/key",
                            "mesh.profile=local", "storage.engine=memory",
                            f"proxy.listen=127.0.0.1:{proxy}", *self.settings):
                args += ["--set", setting.replace("{s3}", s3)]
            if self:
                args += ["--join", f"127.0.0.1:{self[0]['mesh']}"]
            with open(f"{self.work}/{i}.log", "w", encoding="utf-8") as log:
                self.append({"http": http, "mesh": mesh, "proxy": proxy, "s3": s3, "process":
                             subprocess.Popen(pinned(0, args), stdout=log, stderr=log)})
            time.sleep(0.2)
        end = time.time() + 60
        while not self.is_settled():
            if time.time() > end:
                sys.exit("bench: the cluster does not form")
            time.sleep(0.2)

    def is_settled(self):
        for peer in self:
            try:
                with urllib.request.urlopen(f"http://127.0.0.1:{peer['http']}/v1/cluster") as reply:
                    summary = json.load(reply)
            except OSError:
                return False
            if summary["members"]["active"] != self.size or summary["partitions"]["moving"]:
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
