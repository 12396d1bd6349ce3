"""Breaks what runs on a peer, and checks that `status` and `doctor` report it until it is fixed."""
import http.client
import json
import re
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

from daemons import BUILD, daemon, free_port, wait_until


class Peer:
    def __init__(self, port):
        self.port, self.token = port, None

    def api(self, method, path, body=None, token=None):
        token = token or self.token
        with closing(http.client.HTTPConnection("127.0.0.1", self.port)) as link:
            link.request(method, path, body and json.dumps(body),
                         {"Authorization": f"Bearer {token}"} if token else {})
            response = link.getresponse()
            return response.status, response.read().decode()

    def run(self, *words):
        return subprocess.run([BUILD / "gossamer", "--addr", f"127.0.0.1:{self.port}", *words],
                              capture_output=True, text=True, check=False).stdout

    def expect(self, code, text, *repair):
        wait_until(code, lambda: f"[{code}]" in self.run("status"))
        assert re.search(text, self.run("doctor")), self.run("doctor")
        assert self.api(*repair)[0] < 300
        wait_until(f"{code} ends", lambda: f"[{code}]" not in self.run("status"))


def test_critical_instances(peer):
    peer.api("PUT", "/v1/services/web/up", {"port": free_port()})
    peer.api("PUT", "/v1/services/web/down", {"port": free_port(), "checks": [{"http": "/"}]})
    peer.expect("service-critical", "web is critical at 1 of its 2 instances",
                "DELETE", "/v1/services/web/down")


def test_a_route_without_instances(peer):
    peer.api("PUT", "/v1/routes/shop", {"host": "shop.example", "service": "shop"})
    peer.expect("route-unserved", "service shop, which has no instances",
                "PUT", "/v1/services/shop/1", {"port": free_port()})


def test_a_full_quota(peer):
    peer.api("PUT", "/v1/namespaces/small", {"quota_bytes": 10000})
    for number in range(200):
        peer.api("PUT", f"/v1/kv/small/{number}", "x" * 100)
    peer.expect("quota-full", "small has used 95 %",
                "PATCH", "/v1/namespaces/small", {"quota_bytes": 10**6})


def test_a_history_at_its_size_limit(peer):
    peer.api("PUT", "/v1/namespaces/busy", {"history": "1d", "history_bytes": 100000})
    for number in range(300):
        peer.api("PUT", "/v1/kv/busy/key", str(number) * 500)
    peer.expect("history-short", r"reaches back \d+s instead of 1d",
                "PATCH", "/v1/namespaces/busy", {"history_bytes": 10**9})


def test_a_scheduled_job_without_a_runner(peer):
    peer.api("PUT", "/v1/namespaces/jobs", {"conflict": "strong"})
    peer.api("PUT", "/v1/kv/jobs/.cron/report", {"next": 1700000000})
    peer.expect("cron-overdue", "jobs/report was due at 2023",
                "DELETE", "/v1/kv/jobs/.cron/report")


def test_a_failed_backup(peer):
    failure = {"state": "failed", "peer": "one", "error": "/mnt/secret is full"}
    peer.api("PUT", "/v1/backups/plan", {"destination": "/mnt/secret"})
    peer.api("PUT", "/v1/backups/attempt", failure)
    peer.expect("backup-failed", "failed on one: /mnt/secret is full",
                "PUT", "/v1/backups/attempt", {"state": "ok"})
    peer.api("PUT", "/v1/backups/attempt", failure)
    for scope in "admin", "read":
        token = json.loads(peer.api("POST", "/v1/tokens", {"name": scope, "scopes": [scope]})[1])
        peer.token = peer.token or token["token"]
    summary = peer.api("GET", "/v1/cluster", token=token["token"])[1]
    assert "backup-failed" in summary and "/mnt/secret" not in summary, summary


def main():
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    with tempfile.TemporaryDirectory() as folder, daemon(
            Path(folder), "one", "storage.engine=memory", "cluster.partitions=1024") as running:
        peer = Peer(running.http)
        wait_until("the peer is ready", lambda: peer.api("GET", "/readyz")[0] == 200)
        for test in tests:
            test(peer)
    print(f"{len(tests)} passed, 0 failed")


if __name__ == "__main__":
    main()
