"""Runs unmodified programs that take locks through Consul's API, each against three new peers.

Arguments name the tests to run; without any, all run.
"""
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import consul
from daemons import Daemon, daemon, free_port, wait_until


def status(port, method, path, body=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as link:
        try:
            link.request(method, path, body)
            return link.getresponse().status
        except (OSError, http.client.HTTPException):
            return 0


class Cluster:
    def __init__(self, stack, folder):
        self.stack, self.folder = stack, folder
        self.ports: list[int] = []
        self.peers: list[Daemon] = []
        for i in range(3):
            self.ports.append(free_port())
            seeds = [f"mesh.seeds=127.0.0.1:{peer.mesh}" for peer in self.peers[:1]]
            self.peers.append(stack.enter_context(daemon(
                folder, f"peer-{i}", f"consul.listen=127.0.0.1:{self.ports[i]}", *seeds)))
        wait_until("the peers have joined", lambda: all(self.is_ready(i) for i in range(3)))

    def is_ready(self, peer):
        return (status(self.peers[peer].http, "GET", "/readyz") == 200
                and status(self.ports[peer], "PUT", "/v1/txn", "[]") == 200
                and len(self.client(peer).status.peers()) == 3)

    def client(self, peer):
        # mypy takes this folder for the package of the same name.
        return consul.Consul("127.0.0.1", self.ports[peer])  # type: ignore[attr-defined]

    def start(self, command, log, **options):
        """Starts a program, which is killed with its children when the test ends."""
        with (self.folder / log).open("wb") as output:
            process = subprocess.Popen(command, stdout=output, stderr=output,
                                       start_new_session=True, **options)
        self.stack.callback(kill, process)
        return process


def kill(process):
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def test_py_consul_counts_under_a_lock(cluster):
    def count(worker):
        client = cluster.client(worker % 3)
        session = client.session.create(ttl=30, lock_delay=0)
        for _ in range(10):
            while not client.kv.put("lock", str(worker), acquire=session):
                index, key = client.kv.get("lock")
                if key.get("Session"):
                    started = time.monotonic()
                    assert client.kv.get("lock", index=index, wait="10s")[0] != index
                    assert time.monotonic() < started + 9, "the release did not end the wait"
            total = int(client.kv.get("total")[1]["Value"])
            assert client.kv.put("total", str(total + 1))
            assert client.kv.put("lock", None, release=session)
            client.session.renew(session)
        assert client.session.destroy(session)

    client = cluster.client(0)
    client.kv.put("total", "0")
    with ThreadPoolExecutor(6) as pool:
        list(pool.map(count, range(6)))
    assert client.kv.get("total")[1]["Value"] == b"60"
    assert client.kv.get("lock")[1]["LockIndex"] == 60
    assert client.session.list()[1] == []


def test_py_consul_loses_a_lock_with_its_node(cluster):
    holder, waiter = cluster.client(2), cluster.client(1)
    session = holder.session.create(behavior="delete", lock_delay=1)
    assert holder.kv.put("service/leader", "holder", acquire=session)
    assert [row["ID"] for row in waiter.session.node("peer-2")[1]] == [session]
    index, _ = waiter.kv.get("service/", recurse=True)
    cluster.peers[2].process.kill()
    assert waiter.kv.get("service/", recurse=True, index=index, wait="60s")[1] is None
    assert waiter.session.info(session)[1] is None
    session = waiter.session.create()
    wait_until("the lock delay is over",
               lambda: waiter.kv.put("service/leader", "waiter", acquire=session))


TOFU_MODULE = """
terraform {
  backend "consul" {
    address = "127.0.0.1:%d"
    path    = "tofu/demo"
  }
}
variable "size" { default = 1 }
resource "terraform_data" "%s" {
  input = [for i in range(var.size) : format("%%01000d", i)]
  provisioner "local-exec" {
    command = "touch started; until [ -e proceed ]; do sleep 0.1; done"
  }
}
"""


def test_opentofu_runs_compete_for_the_state_lock(cluster):
    (cluster.folder / "tofurc").touch()
    env = dict(os.environ, TF_CLI_CONFIG_FILE=str(cluster.folder / "tofurc"))
    tofu, client = os.environ["TOFU"], cluster.client(2)
    apply = [tofu, "apply", "-auto-approve", "-no-color"]
    first, second = cluster.folder / "first", cluster.folder / "second"

    def state():
        return json.loads(subprocess.check_output([tofu, "state", "pull"], cwd=first, env=env))

    for port, folder in zip(cluster.ports, (first, second), strict=False):
        folder.mkdir()
        (folder / "main.tf").write_text(TOFU_MODULE % (port, folder.name))
        subprocess.run([tofu, "init"], cwd=folder, env=env, check=True, capture_output=True)
    (second / "proceed").touch()
    holder = cluster.start(apply, "first.log", cwd=first, env=env)
    wait_until("the first run has the lock", (first / "started").exists)
    refused = subprocess.run(apply, cwd=second, env=env, capture_output=True, text=True,
                             check=False)
    assert refused.returncode == 1 and "Error acquiring the state lock" in refused.stderr, refused
    assert client.kv.get("tofu/demo/.lock")[1]["Session"] in refused.stderr

    # This state has more than 1 MiB, so OpenTofu must split it.
    sessions = {row["ID"] for row in client.session.list()[1]}
    waiter = cluster.start([*apply, "-lock-timeout=60s", "-var", "size=600"], "second.log",
                           cwd=second, env=env)
    wait_until("the second run tries",
               lambda: {row["ID"] for row in client.session.list()[1]} - sessions)
    assert not (second / "started").exists()
    (first / "proceed").touch()
    assert holder.wait(60) == 0 and waiter.wait(90) == 0
    assert "1 added, 0 changed, 1 destroyed" in (cluster.folder / "second.log").read_text()
    assert [resource["name"] for resource in state()["resources"]] == ["second"]
    assert b"chunks" in client.kv.get("tofu/demo")[1]["Value"]
    assert client.kv.get("tofu/demo/.lock")[1] is None


class Patroni:
    """A PostgreSQL server with the configuration of the manual, and with a peer of its own."""

    def __init__(self, cluster, index, home):
        page = Path("docs/reference/etcd.md").read_text()
        text = re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)[0]
        page = Path("docs/reference/consul.md").read_text()
        text = re.sub(r"etcd3:\n.*\n", re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)[0], text)
        self.rest, self.data = free_port(), home / f"node{index}"
        for old, new in (("/tmp/node1", self.data), ("name: node1", f"name: node{index}"),
                         (":20001", f":{cluster.ports[index]}"), (":8008", f":{self.rest}"),
                         (":5433", f":{free_port()}")):
            assert old in text, old
            text = text.replace(old, str(new))
        (home / f"node{index}.yml").write_text(text)
        cluster.stack.callback(self.kill_server)
        self.process = cluster.start(["patroni", home / f"node{index}.yml"], f"node{index}.log",
                                     user="postgres" if os.geteuid() == 0 else None,
                                     env=dict(os.environ, HOME=str(home)))

    def has_role(self, role):
        return status(self.rest, "GET", f"/{role}") == 200

    def kill_server(self):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            pid = self.data / "postmaster.pid"
            os.kill(int(pid.read_text().split()[0]), signal.SIGKILL)
            pid.unlink()


def test_patroni_fails_over(cluster):
    folder = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
    home = Path(cluster.stack.enter_context(folder))
    if os.geteuid() == 0:
        shutil.chown(home, "postgres")
    old = Patroni(cluster, 0, home)
    wait_until("there is a primary", lambda: old.has_role("primary"))
    new = Patroni(cluster, 1, home)
    wait_until("there is a replica", lambda: new.has_role("replica"))
    client = cluster.client(1)
    wait_until("the primary is in the catalog",
               lambda: client.health.service("demo", passing=True, tag="primary")[1])

    cluster.peers[2].process.kill()
    for _ in range(35):  # longer than a session lasts without renewals
        assert old.has_role("primary") and not new.has_role("primary")
        time.sleep(1)
    assert "ERROR: watch" not in (cluster.folder / "node1.log").read_text()
    kill(old.process)
    old.kill_server()
    wait_until("the replica is promoted", lambda: new.has_role("primary"))
    assert client.kv.get("service/demo/leader")[1]["Value"] == b"node1"
    assert client.kv.get("service/demo/members/", keys=True)[1] == ["service/demo/members/node1"]


def run(test):
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        try:
            test(Cluster(stack, Path(folder)))
        except Exception:
            traceback.print_exc()
            for log in sorted(Path(folder).glob("*.log")):
                print(f"--- {log.name}\n{log.read_text()[-3000:]}")
            print(f"FAIL {test.__name__}")
            return False
    print(f"ok   {test.__name__}", flush=True)
    return True


if __name__ == "__main__":
    results = [run(test) for name, test in list(globals().items())
               if name.startswith("test_") and (name in sys.argv or len(sys.argv) == 1)]
    print(f"{sum(results)} passed, {len(results) - sum(results)} failed")
    sys.exit(0 if all(results) else 1)
