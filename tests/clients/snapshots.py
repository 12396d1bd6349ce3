"""Takes backups of a cluster during bank transfers and faults, and restores each into a new peer.

BACKUPS=N sets the number of backups. They form an incremental series.
"""
import contextlib
import http.client
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from backups import TOOL, fetch, relay
from daemons import daemon, free_port, wait_until

BACKUPS = int(os.environ.get("BACKUPS", "4"))
ACCOUNTS = [f"account{i}" for i in range(24)]
FIELDS = [f"{i:0200}" for i in range(600)]  # of the hash `ledger`, which is stored in chunks
TOTAL = 100 * (len(ACCOUNTS) + len(FIELDS))
SCRIPT = """redis.call('DECRBY', KEYS[1], ARGV[2])
            return redis.call('HINCRBY', KEYS[2], ARGV[1], ARGV[2])"""
FAILURES = (OSError, http.client.HTTPException)


class RedisError(OSError):
    pass


def read_reply(stream):
    line = stream.readline().strip()
    if line[:1] in (b"", b"-"):
        raise RedisError(line)
    if line[:1] == b"*":
        return [read_reply(stream) for _ in range(int(line[1:]))]
    if line[:1] == b"$":
        return None if line == b"$-1" else stream.read(int(line[1:]) + 2)[:-2].decode()
    return line[1:].decode()


class Peer:
    def __init__(self, folder, name, *settings):
        self.folder, self.name, self.stack = folder, name, contextlib.ExitStack()
        self.http, self.mesh, self.resp = free_port(), free_port(), free_port()
        self.settings = (f"resp.listen=127.0.0.1:{self.resp}", "resp.namespace=bank",
                         "resp.conflict=none",
                         "cluster.partitions=1024", *settings)

    def start(self):
        self.process = self.stack.enter_context(daemon(
            self.folder, self.name, *self.settings, ports=(self.http, self.mesh))).process
        wait_until("the peer is ready", lambda: fetch(self.http, "GET", "/readyz")[0] == 200)

    def api(self, method, path, body=None, headers=None):
        status, _, reply = fetch(self.http, method, path, body and json.dumps(body), headers)
        if status >= 500:
            raise OSError(reply)
        assert status < 300, (path, status, reply)
        return json.loads(reply or "null")

    def redis(self, *commands):
        """Returns the reply to the last command."""
        with socket.create_connection(("127.0.0.1", self.resp)) as link:
            for words in commands:
                parts = (f"${len(str(word))}\r\n{word}\r\n" for word in words)
                link.sendall(f"*{len(words)}\r\n{''.join(parts)}".encode())
            with link.makefile("rb") as stream:
                return [read_reply(stream) for _ in commands][-1]

    def rows(self):
        """Returns all pages of an ordinary backup."""
        pages, query = [], ""
        while True:
            status, headers, page = fetch(self.http, "POST", "/v1/backup" + query)
            assert status == 200, page
            pages.append(page)
            if not headers["Gossamer-Next"]:
                return b"".join(pages)
            query = "?after=" + headers["Gossamer-Next"]


def count_idempotency_keys(rows):
    """Counts those with an expiry time (crdt_object.c). An attempt that has not committed
    leaves a row without one."""
    count = 0
    for name in re.finditer(rb"once-[0-9a-f]{32}....", rows, re.DOTALL):
        row = rows[name.end():name.end() + 32]
        if row[0] & 0x80:
            count += row[1 + (8 if row[0] & 4 else 6) + 5 + (row[0] & 3)] >> 7
        elif row[values := 19 if row[10] & 1 else 11]:
            count += row[values + 9] >> 7
    return count


def tool(ports, *words):
    addresses = ",".join(f"127.0.0.1:{port}" for port in ports)
    done = subprocess.run([TOOL, "--addr", addresses, "-o", "json", *words], check=False,
                          capture_output=True, text=True, stdin=subprocess.DEVNULL)
    assert done.returncode == 0, done
    return json.loads(done.stdout)


class Bank:
    def __init__(self, stack, folder):
        self.stack, self.folder, self.is_open = stack, folder, True
        self.peers: list[Peer] = []
        self.done = {"http": 0, "multi": 0, "lua": 0}  # acknowledged transfers
        for _ in range(3):
            self.add_peer()
        wait_until("the peers have joined", lambda: all(
            peer.api("GET", "/v1/cluster")["members"]["active"] == 3 for peer in self.peers))
        self.peers[0].api("PUT", "/v1/namespaces/bank", {"conflict": "strong"})
        wait_until("the namespace is known", lambda: all(
            fetch(peer.http, "GET", "/v1/namespaces/bank")[0] == 200 for peer in self.peers))
        self.peers[0].redis(
            ["MSET", "requests", 0, *(word for name in ACCOUNTS for word in (name, 100))],
            ["HSET", "ledger", *(word for name in FIELDS for word in (name, 100))])
        for i in range(40):  # these spread the accounts over several pages of a backup
            self.peers[0].api("PUT", f"/v1/kv/padding/{i}", "x" * 60_000)

    def add_peer(self):
        seeds = [f"mesh.seeds=127.0.0.1:{peer.mesh}" for peer in self.peers[:1]]
        peer = Peer(self.folder, f"peer-{len(self.peers)}", *seeds)
        self.stack.callback(peer.stack.close)
        peer.start()
        self.peers.append(peer)

    def total(self):
        reply = self.peers[0].redis(["MULTI"], ["MGET", *ACCOUNTS], ["HVALS", "ledger"], ["EXEC"])
        return sum(map(int, reply[0] + reply[1]))

    def http(self, source, target, amount):
        """Retries with one idempotency key, so `requests` counts these keys."""
        old = random.choice(self.peers).redis(["MGET", source, target])
        number = str(self.done["http"] + 1)
        count = {"put": "requests", "data": number}
        body = {"if": [{"name": source, "data": old[0]}, {"name": target, "data": old[1]}],
                "then": [{"put": source, "data": str(int(old[0]) - amount)},
                         {"put": target, "data": str(int(old[1]) + amount)}, count],
                "else": [count]}
        while self.is_open:
            with contextlib.suppress(*FAILURES):
                random.choice(self.peers).api("POST", "/v1/txn/bank", body,
                                              {"Idempotency-Key": number})
                return

    def multi(self, source, target, amount):
        random.choice(self.peers).redis(
            ["MULTI"], ["DECRBY", source, amount], ["INCRBY", target, amount], ["EXEC"])

    def lua(self, source, _, amount):
        random.choice(self.peers).redis(
            ["EVAL", SCRIPT, 2, source, "ledger", random.choice(FIELDS), amount])

    def transfer(self, kind):
        while self.is_open:
            with contextlib.suppress(*FAILURES):
                getattr(self, kind)(*random.sample(ACCOUNTS, 2), random.randint(1, 50))
                self.done[kind] += 1

    def await_transfers(self):
        before = dict(self.done)
        wait_until("transfers of each kind succeed",
                   lambda: all(self.done[kind] > count for kind, count in before.items()))

    # Each fault returns the function that ends it.

    def kill(self, victim):
        victim.stack.close()
        return victim.start

    def pause(self, victim):
        victim.process.send_signal(signal.SIGSTOP)
        timer = threading.Timer(1, victim.process.send_signal, [signal.SIGCONT])
        timer.start()
        return timer.join

    def isolate(self, victim):
        others = [peer.name for peer in self.peers if peer != victim]
        victim.api("PUT", "/v1/self/block", {"peers": others})
        return lambda: victim.api("DELETE", "/v1/self/block")

    def restart(self, victim):
        self.kill(victim)()
        return lambda: None

    def join(self, _):
        self.add_peer()
        return lambda: None


def back_up(bank, fault, is_early, series):
    """Starts a fault before a backup, or else before its second page. Transfers commit between the
    first pages. If the fault hits the peer that serves the backup, the others take over."""
    victim, entry = random.choice(bank.peers), random.choice(bank.peers)
    others = [peer for peer in bank.peers if peer != victim]
    repairs, pages = [fault(victim)] if is_early else [], []
    entry = others[0] if is_early else entry

    def interfere(_, path):
        if "snapshot=" in path:
            pages.append(path)
            if len(pages) <= 2:
                bank.await_transfers()
            if len(pages) == 2 and not is_early:
                repairs.append(fault(victim))
        return (503, "Down") if repairs and entry == victim else None

    with relay(entry.http, interfere) as port:
        done = tool([port, *(peer.http for peer in others)], "backup", series, "--incremental")
    repairs[0]()
    return done


def check(folder, backup, acknowledged, counts_keys):
    """Restores a backup into a new peer, and returns what is wrong with it."""
    if not backup["snapshot"]:
        return "it is not a snapshot"
    peer = Peer(folder, "target", "storage.engine=memory")
    with peer.stack:
        peer.start()
        tool([peer.http], "restore", backup["file"])
        balances = peer.redis(["MGET", *ACCOUNTS]) + peer.redis(["HVALS", "ledger"])
        total, requests = sum(map(int, balances)), int(peer.redis(["GET", "requests"]))
        keys = count_idempotency_keys(peer.rows())
    if total != TOTAL:
        return f"the total is {total} instead of {TOTAL}"
    if requests < acknowledged:
        return f"it has {requests} of {acknowledged} acknowledged requests"
    if counts_keys and keys != requests:
        return f"it has {keys} idempotency keys for {requests} requests"
    return None


def main():
    started, failed = time.monotonic(), 0
    with tempfile.TemporaryDirectory() as name, contextlib.ExitStack() as stack:
        pool = stack.enter_context(ThreadPoolExecutor())
        series = Path(name, "series")
        series.mkdir()
        bank = Bank(stack, Path(name))
        stack.callback(setattr, bank, "is_open", False)
        clients = [pool.submit(bank.transfer, kind) for kind in bank.done]
        faults = [bank.kill, bank.pause, bank.isolate, bank.restart] * BACKUPS
        faults[BACKUPS - 1 - BACKUPS // 10] = bank.join  # late, because scans then take longer
        for number, fault in enumerate(faults[:BACKUPS]):
            for client in clients:
                assert not client.done(), client.result()
            bank.await_transfers()
            acknowledged = bank.done["http"]
            backup = back_up(bank, fault, number % 3 == 1, series)
            with tempfile.TemporaryDirectory() as target:  # idempotency keys last ten minutes
                wrong = check(Path(target), backup, acknowledged, time.monotonic() - started < 500)
            if wrong:
                failed += 1
                print(f"FAIL backup {number + 1} ({fault.__name__}): {wrong}", flush=True)
                print(f"the cluster's own total is {bank.total()}; the backups are kept in",
                      shutil.copytree(series, tempfile.mkdtemp(), dirs_exist_ok=True))
    print(f"{BACKUPS - failed} backups are right, {failed} are wrong; transfers: {bank.done}")
    raise SystemExit(failed > 0)


if __name__ == "__main__":
    main()
