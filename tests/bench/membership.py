#!/usr/bin/env python3
"""Membership beside serf: the same things happen to both, one after the other, in one run.

    tests/bench/membership.py [BUILD]     a build directory with gossamerd, default build

    PEERS=50          processes of each side; 5,20,50: one after the other, and drawn against their
                      number in BUILD/membership.svg
    SIDES=serf-lan,gossamer-lan,gossamer-local    what is measured: a program and its profile
    SETTLE_SECONDS=180 until all have met and what that took has ended; nothing is measured yet
    IDLE_SECONDS=60   of quiet, in which bytes and CPU are counted and nobody may be declared dead
    TRIALS=3          peers killed (SIGKILL), and as many stopped (SIGSTOP)
    NEWS=30           events told to one peer: how long until the last of all has heard
    LOSS=0            percent of all datagrams that are dropped from the time of quiet on (nft)
    STARVED=0         peers that run for 10 ms at a time and stand still for up to a second between
    STORE=memory      engine of gossamerd
    STARTS=0          start all so often and measure nothing but how long views took to be complete

    PEERS=50 IDLE_SECONDS=600 TRIALS=0 NEWS=0 LOSS=10   ten minutes without a wrong death

Each side runs in a network namespace of its own, all processes on its loopback device: what that
device sends is what all peers send, headers of IP included, and nothing else goes over it (clients
use a unix socket). Deaths are read from the logs as they are written. For each side it prints how
long all views took to be complete after the last start; bytes sent per peer and second, and CPU,
at rest; how long an event took to reach the last peer (serf: a user event; gossamer: settings of a
namespace); how long until the first, half of and all survivors declared a killed peer dead, and a
stopped one; how often a peer that was well was declared dead. The last line is JSON: all figures,
and serf's over ours. Needs root, iproute2 and serf.
"""
import abc
import contextlib
import ctypes
import http.client
import json
import os
import random
import re
import selectors
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time

import plot

BUILD = sys.argv[1] if len(sys.argv) > 1 else "build"
COUNTS = [int(n) for n in os.environ.get("PEERS", "50").split(",")]
PEERS = COUNTS[0]  # of the side that runs
IDLE = float(os.environ.get("IDLE_SECONDS", 60))
TRIALS = int(os.environ.get("TRIALS", 3))
NEWS = int(os.environ.get("NEWS", 30))
LOSS = int(os.environ.get("LOSS", 0))
STARVED = int(os.environ.get("STARVED", 0))
SIDES = os.environ.get("SIDES", "serf-lan,gossamer-lan,gossamer-local").split(",")
STORE = os.environ.get("STORE", "memory")
STARTS = int(os.environ.get("STARTS", 0))
SETTLE = int(os.environ.get("SETTLE_SECONDS", 180))
LONGEST = 180  # seconds for anything to happen
PORT = 20000
TICK = os.sysconf("SC_CLK_TCK")


def wait_until(condition, seconds, what):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise SystemExit(f"membership: {what} took more than {seconds} s")
        time.sleep(0.02)


def in_space(space, function, *arguments):
    """Calls a function in a network namespace, as one thread of this process."""
    result = []

    def inside():
        libc = ctypes.CDLL(None, use_errno=True)
        with open(f"/run/netns/{space}") as there:
            if libc.setns(there.fileno(), 0) != 0:
                raise OSError(ctypes.get_errno(), "setns")
        result.append(function(*arguments))

    thread = threading.Thread(target=inside)
    thread.start()
    thread.join()
    return result[0]


class Peer:
    def __init__(self, name, process):
        self.name, self.process = name, process
        self.joined = set()  # serf: names of members it has seen
        self.dead = {}       # name of a member -> when this peer declared it dead
        self.news = {}       # an event -> when it was heard
        self.suspected = 0


class Side(abc.ABC):
    """The processes of one side, and a thread that reads what they log."""

    def __init__(self, profile, work):
        self.profile, self.work = profile, work
        self.space = f"membership-{os.getpid()}"
        self.peers, self.selector, self.is_over = [], selectors.DefaultSelector(), False
        subprocess.run(["ip", "netns", "add", self.space], check=True)
        subprocess.run(["ip", "-n", self.space, "link", "set", "lo", "up"], check=True)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    @abc.abstractmethod
    def command(self, number: int, name: str) -> list[str]:
        """What starts a peer."""

    @abc.abstractmethod
    def heard(self, peer: Peer, line: str, when: float) -> None:
        """Notes what a peer has logged."""

    @abc.abstractmethod
    def is_complete(self) -> bool:
        """Whether every peer knows all others."""

    def spawn(self, number):
        name = f"peer-{number}"
        process = subprocess.Popen(
            ["ip", "netns", "exec", self.space, *self.command(number, name)],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL)
        peer = Peer(name, process)
        os.set_blocking(peer.process.stdout.fileno(), False)
        self.peers.append(peer)
        self.selector.register(peer.process.stdout, selectors.EVENT_READ, [peer, b""])
        return peer

    def read(self):
        while not self.is_over:
            for key, _ in self.selector.select(0.2):
                peer, rest = key.data
                data = peer.process.stdout.read()
                if not data:
                    self.selector.unregister(key.fileobj)
                    continue
                lines = (rest + data).split(b"\n")
                key.data[1] = lines.pop()
                for line in lines:
                    self.heard(peer, line.decode(errors="replace"), time.monotonic())

    def sent(self):
        """Bytes that all peers have sent."""
        text = subprocess.run(["ip", "netns", "exec", self.space, "cat", "/proc/net/dev"],
                              check=True, capture_output=True, text=True).stdout
        return int(text.partition("lo:")[2].split()[8])

    def cpu(self):
        """Seconds of CPU that all peers have used."""
        total = 0
        for peer in self.peers:
            with open(f"/proc/{peer.process.pid}/stat") as stat:
                fields = stat.read().rsplit(")", 1)[1].split()
            total += int(fields[11]) + int(fields[12])
        return total / TICK

    def close(self):
        for peer in self.peers:
            peer.process.kill()
            peer.process.wait()
        self.is_over = True
        self.reader.join()
        subprocess.run(["ip", "netns", "del", self.space], check=True)


class Serf(Side):
    def command(self, number, name):
        seed = [] if number == 0 else [f"-join=127.0.0.1:{PORT}"]
        return ["serf", "agent", f"-node={name}", f"-profile={self.profile}",
                f"-bind=127.0.0.1:{PORT + number}", f"-rpc-addr=127.0.0.1:{PORT + 1000 + number}",
                "-log-level=info", *seed]

    def tell(self, peer, number):
        """Sends a user event; the client speaks to the agent in msgpack (serf's "RPC")."""
        def text(value):
            return bytes([0xA0 + len(value)]) + value.encode()

        name = f"news-{number}"
        address = "127.0.0.1", PORT + 1000 + self.peers.index(peer)
        with in_space(self.space, socket.create_connection, address) as client:
            client.sendall(b"\x82" + text("Command") + text("handshake") + text("Seq") + b"\x00" +
                           b"\x81" + text("Version") + b"\x01")
            client.recv(4096)
            start = time.monotonic()
            client.sendall(b"\x82" + text("Command") + text("event") + text("Seq") + b"\x01" +
                           b"\x83" + text("Name") + text(name) + text("Payload") + b"\xA0" +
                           text("Coalesce") + b"\xC2")
            client.recv(4096)
        return name, start

    def heard(self, peer, line, when):
        news = re.search(r"user-event: (\S+)", line)
        if news:
            peer.news.setdefault(news.group(1), when)
        event = re.search(r"serf: EventMember(Join|Failed): (\S+)", line)
        if event and event.group(1) == "Join":
            peer.joined.add(event.group(2))
        elif event:
            peer.dead.setdefault(event.group(2), when)
        peer.suspected += "Suspect" in line

    def is_complete(self):
        return all(len(peer.joined) == PEERS for peer in self.peers)

    def meet(self):
        pass


class Gossamer(Side):
    def command(self, number, name):
        key, directory = f"{self.work}/key", f"{self.work}/{number}"
        if not os.path.exists(key):
            subprocess.run([f"{BUILD}/gossamerd", "keygen", key], check=True,
                           stdout=subprocess.DEVNULL)
        os.mkdir(directory, 0o700)
        seed = [] if number == 0 else ["--join", f"127.0.0.1:{PORT}"]
        return [f"{BUILD}/gossamerd", "--data", directory, "--name", name, "--store", STORE,
                "--http", f"unix:{directory}/http", "--mesh", f"127.0.0.1:{PORT + number}",
                "--set", f"node.host={name}", "--set", f"mesh.profile={self.profile}",
                "--set", f"mesh.secret_file={key}", *seed]

    def tell(self, peer, number):
        """Sets something for a namespace: a record that everybody has to know."""
        for other in self.peers:
            other.news.clear()
        start = time.monotonic()
        self.ask(peer, f"/v1/namespaces/news-{number}", "PUT", '{"consistency":"one"}')
        return "settings", start

    def heard(self, peer, line, when):
        if "settings of a namespace changed" in line:
            peer.news.setdefault("settings", when)
        event = re.search(r"member (\S+) is (dead|suspect)", line)
        if event and event.group(2) == "dead":
            peer.dead.setdefault(event.group(1), when)
        elif event:
            peer.suspected += 1

    def ask(self, peer, path, method="GET", body=None):
        number = peer.name.split("-")[1]
        connection = http.client.HTTPConnection("localhost", timeout=10)
        connection.sock = socket.socket(socket.AF_UNIX)
        try:
            connection.sock.connect(f"{self.work}/{number}/http")
            connection.request(method, path, body)
            return json.loads(connection.getresponse().read())
        except (OSError, ValueError):
            return {}
        finally:
            connection.close()

    def is_complete(self):
        for peer in self.peers:
            if peer.joined:
                continue
            if self.ask(peer, "/v1/cluster").get("members", {}).get("alive") != PEERS:
                return False
            peer.joined.add(peer.name)
        return True

    def meet(self):
        """Waits until data rests where it belongs."""
        wait_until(lambda: all(
            c.get("members", {}).get("active") == PEERS and c["partitions"]["moving"] == 0
            for c in (self.ask(p, "/v1/cluster") for p in self.peers)), LONGEST, "settling")


def trial(side, survivors, victim, sign):
    """Seconds until each survivor declared the victim dead, ascending."""
    victim.process.send_signal(sign)
    start = time.monotonic()
    wait_until(lambda: all(victim.name in p.dead for p in survivors), LONGEST,
               f"the death of {victim.name}")
    times = sorted(p.dead[victim.name] - start for p in survivors)
    if sign == signal.SIGSTOP:
        victim.process.kill()
        time.sleep(3)
    return times


def lose(side):
    """Drops a share of the datagrams that arrive."""
    rules = f"""table inet lossy {{ chain arrive {{ type filter hook input priority 0;
        meta l4proto udp numgen random mod 100 < {LOSS} drop; }}; }}"""
    subprocess.run(["ip", "netns", "exec", side.space, "nft", "-f", "-"], input=rules, text=True,
                   check=True)


def starve(peer, is_over):
    """A process that others leave no CPU."""
    while not is_over.is_set():
        peer.process.send_signal(signal.SIGSTOP)
        time.sleep(random.uniform(0.1, 1))
        peer.process.send_signal(signal.SIGCONT)
        time.sleep(0.01)


def rest(side, row):
    """A time of quiet: nobody who is well may be declared dead by another who is."""
    is_over, hungry = threading.Event(), side.peers[:STARVED]
    if LOSS:
        lose(side)
    threads = [threading.Thread(target=starve, args=(p, is_over)) for p in hungry]
    for thread in threads:
        thread.start()
    sent, cpu, start = side.sent(), side.cpu(), time.monotonic()
    time.sleep(IDLE)
    took = time.monotonic() - start
    row["bytes"] = round((side.sent() - sent) / took / PEERS)
    row["cpu_percent"] = round((side.cpu() - cpu) / took / PEERS * 100, 3)
    is_over.set()
    for thread in threads:
        thread.join()
    names = {p.name for p in hungry}
    row["false"] = sum(len(set(p.dead) - names) for p in side.peers if p not in hungry)


def spread(side, number):
    """Seconds until the last peer has heard of an event told to one of them."""
    event, start = side.tell(side.peers[number % PEERS], number)
    wait_until(lambda: all(event in p.news for p in side.peers), LONGEST, f"spreading {event}")
    time.sleep(1)
    return max(p.news[event] for p in side.peers) - start


def summary(trials):
    return trials and {"first": round(statistics.median(t[0] for t in trials), 2),
            "half": round(statistics.median(t[len(t) // 2] for t in trials), 2),
            "all": round(statistics.median(t[-1] for t in trials), 2),
            "worst": round(max(t[-1] for t in trials), 2)}


@contextlib.contextmanager
def started(name):
    """All peers of a side, and the seconds from the last start until every view was complete."""
    kind, profile = name.split("-")
    work = tempfile.mkdtemp(prefix="membership.", dir="/tmp")
    side = (Serf if kind == "serf" else Gossamer)(profile, work)
    try:
        side.spawn(0)
        time.sleep(1)
        for number in range(1, PEERS):
            side.spawn(number)
        start = time.monotonic()
        wait_until(side.is_complete, LONGEST, "complete views")
        yield side, time.monotonic() - start
    finally:
        side.close()
        shutil.rmtree(work)


def start_often(name):
    times = []
    for _ in range(STARTS):
        with started(name) as (_, seconds):
            times.append(round(seconds, 2))
    print(f"{name}, {PEERS} peers: complete after {statistics.median(times):.2f} s (median), "
          f"{max(times)} s at most, of {STARTS} starts")


def measure(name):
    with started(name) as (side, seconds):
        row = {"side": name, "peers": PEERS, "complete_s": round(seconds, 2)}
        side.meet()
        time.sleep(SETTLE)
        rest(side, row)
        news = sorted(spread(side, number) * 1000 for number in range(NEWS))
        row["news_ms"] = {"median": round(news[len(news) // 2], 1),
                          "p99": round(news[len(news) * 99 // 100], 1)} if news else {}
        trials: dict[int, list[list[float]]] = {signal.SIGKILL: [], signal.SIGSTOP: []}
        victims: list[Peer] = []
        for number in range(2 * TRIALS):
            sign = signal.SIGKILL if number % 2 == 0 else signal.SIGSTOP
            victims.append(side.peers[PEERS - 1 - number])
            survivors = [p for p in side.peers if p not in victims]
            trials[sign].append(trial(side, survivors, victims[-1], sign))
            time.sleep(2)
        names = {v.name for v in victims}
        if victims:
            row["false"] = sum(len(set(p.dead) - names) for p in side.peers if p not in victims)
        row["suspected"] = sum(p.suspected for p in side.peers)
        row["kill_s"], row["stop_s"] = (summary(trials[s]) for s in trials)
        return row


def cells(figures, names, width):
    return "".join(f"{figures[n]:{width}.2f}" if figures else f"{'-':>{width}}" for n in names)


def show(rows):
    print(f"{str(PEERS) + ' peers':15}{'complete':>9}{'B/s per':>9}{'CPU per':>9}"
          f"   event at all, ms   killed: dead at, s      stopped: dead at, s      false")
    print(f"{'':15}{'s':>9}{'peer':>9}{'peer %':>9}{'median':>10}{'p99':>9}"
          f"{'first':>8}{'half':>8}{'all':>8}{'first':>9}{'half':>8}{'all':>8}{'deaths':>11}")
    for row in rows:
        killed, stopped = (cells(row[k], ("first", "half", "all"), 8) for k in ("kill_s", "stop_s"))
        print(f"{row['side']:15}{row['complete_s']:9.2f}{row['bytes']:9}{row['cpu_percent']:9.2f}"
              f"{cells(row['news_ms'], ('median', 'p99'), 10)}{killed} {stopped}{row['false']:11}")


def ratios(rows):
    """Serf's figure over ours, each side of ours against the first of serf's."""
    base = next((r for r in rows if r["side"].startswith("serf")), None)
    figures = {"killed": ("kill_s", "all"), "stopped": ("stop_s", "all"),
               "event": ("news_ms", "p99")}
    if not base:
        return {}
    return {row["side"]: {
        name: round(base[key][part] / row[key][part], 2)
        for name, (key, part) in figures.items() if row[key]
    } | {"bytes": round(base["bytes"] / row["bytes"], 2)}
            for row in rows if row["side"].startswith("gossamer")}


def draw(rows):
    def lines(value):
        return {side: [(r["peers"], value(r)) for r in rows if r["side"] == side] for side in SIDES}

    charts = [plot.Chart("bytes per peer and second", lines(lambda r: r["bytes"])),
              plot.Chart("CPU per peer, %", lines(lambda r: r["cpu_percent"]))]
    if NEWS:
        charts.append(plot.Chart("event at all, p99, ms", lines(lambda r: r["news_ms"]["p99"])))
    if TRIALS:
        charts.append(plot.Chart("killed peer dead at all, s", lines(lambda r: r["kill_s"]["all"])))
    plot.write(f"{BUILD}/membership.svg", charts)
    print(f"drawn in {BUILD}/membership.svg")


def main():
    global PEERS
    if os.geteuid() != 0 or not shutil.which("ip"):
        sys.exit("membership: needs root and iproute2, for network namespaces")
    if any(s.startswith("serf") for s in SIDES) and not shutil.which("serf"):
        sys.exit("membership: needs serf: apt-get install serf")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # through `finally`
    every = []
    for PEERS in COUNTS:
        if STARTS:
            for name in SIDES:
                start_often(name)
            continue
        rows = []
        for name in SIDES:
            print(f"{time.strftime('%T')} {name}, {PEERS} peers", file=sys.stderr)
            rows.append(measure(name))
        show(rows)
        print(json.dumps({"rows": rows, "serf_over_ours": ratios(rows)}), flush=True)
        every += rows
    if every and len(COUNTS) > 1:
        draw(every)


main()
