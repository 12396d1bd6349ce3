"""Faults and operator commands. Each ends what it has begun. Only `cut_all` stops the first peer,
so that a leak in that process has time to show."""
import random
import signal
import time
from collections.abc import Callable
from functools import partial

from soak_cluster import PAUSE_MAX_S, Cluster, Peer
from soak_net import retry

RUSH_S = 1.5
Fault = Callable[[Cluster, Peer], None]


def kill(cluster: Cluster, victim: Peer) -> None:
    victim.stop()
    time.sleep(random.uniform(0, 25))
    cluster.start(victim)


def kill_majority(cluster: Cluster, _: Peer) -> None:
    for peer in cluster.peers[1:]:
        peer.stop()
    time.sleep(random.uniform(0, 10))
    cluster.start(*cluster.peers[1:])


def cut_power(cluster: Cluster, peers: list[Peer]) -> None:
    """The clients make no pauses just before the cut, so that it interrupts writes."""
    cluster.is_rushing.set()
    time.sleep(RUSH_S)
    for peer in peers:
        assert peer.process
        peer.process.send_signal(signal.SIGSTOP)  # no peer sees another one fail first
    cluster.is_rushing.clear()
    for peer in peers:
        peer.stop()
    for peer in peers:
        assert peer.disk
        cluster.counts["unsynced bytes lost"] += peer.disk.cut()
    time.sleep(random.uniform(0, 10))
    cluster.start(*peers)


def cut_one(cluster: Cluster, victim: Peer) -> None:
    cut_power(cluster, [victim])


def cut_majority(cluster: Cluster, _: Peer) -> None:
    cut_power(cluster, cluster.peers[1:])


def cut_all(cluster: Cluster, _: Peer) -> None:
    cut_power(cluster, cluster.peers)


def restart(cluster: Cluster, victim: Peer) -> None:
    victim.stop(signal.SIGTERM)
    cluster.start(victim)


def pause(_: Cluster, victim: Peer) -> None:
    assert victim.process
    victim.process.send_signal(signal.SIGSTOP)
    time.sleep(random.uniform(0.5, PAUSE_MAX_S))
    victim.process.send_signal(signal.SIGCONT)


def set_block(peer: Peer, method: str, body: object) -> bool:
    peer.api(method, "/v1/self/block", body)
    return True


def partition(cluster: Cluster, _: Peer) -> None:
    minority = random.sample(cluster.peers, random.randint(1, 2))
    others = {"peers": [peer.name for peer in cluster.peers if peer not in minority]}
    for peer in minority:
        retry("block", partial(set_block, peer, "PUT", others))
    time.sleep(random.uniform(1, 30))
    for peer in minority:
        retry("unblock", partial(set_block, peer, "DELETE", None))


def lose_machine(cluster: Cluster, victim: Peer) -> None:
    cluster.remove(victim)
    cluster.configure("forget", victim.name, "--yes")
    cluster.await_health()
    cluster.add()


def replace(cluster: Cluster, victim: Peer) -> None:
    cluster.add()
    victim.is_leaving = True
    retry("leave", lambda: victim.exit_code() is not None or victim.tool("leave", "--yes"))
    retry("the peer that has left exits", lambda: victim.exit_code() == 0)
    cluster.remove(victim)


def change_weight(cluster: Cluster, victim: Peer) -> None:
    """Returning to the first weight keeps the first peer's size on disk comparable."""
    for weight in 2, 1:
        cluster.configure("weight", victim.name, weight)
        time.sleep(5)
        cluster.await_health()


def set_replicas(cluster: Cluster, name: str, count: int) -> None:
    cluster.configure("namespaces", "set", name, f"replicas={count}", "--yes")
    cluster.await_health()


def change_replicas(cluster: Cluster, victim: Peer) -> None:
    """Runs another fault with five replicas. Returning to three keeps the disk size comparable."""
    name = random.choice(["bank", "notes", "strong", "together"])
    set_replicas(cluster, name, 5)
    run(random.choice(OUTAGES + MEMBER_CHANGES), cluster, victim)
    set_replicas(cluster, name, 3)


def move(cluster: Cluster, victim: Peer) -> None:
    """Moves a namespace to the other placement, and interrupts that with an outage."""
    placement = "spread" if cluster.counts["move"] % 2 else "together"
    retry("move", lambda: cluster.any().api("PATCH", "/v1/namespaces/moving?move=true",
                                            {"placement": placement}))
    run(random.choice(OUTAGES), cluster, victim)
    cluster.configure("namespaces", "move", "moving", placement, "--yes")


def run(fault: Fault, cluster: Cluster, victim: Peer) -> None:
    print(time.strftime("%H:%M:%S"), fault.__name__, victim.name, flush=True)
    fault(cluster, victim)
    cluster.await_health()
    cluster.counts[fault.__name__] += 1


OUTAGES: list[Fault] = [kill, kill_majority, cut_one, cut_one, cut_majority, cut_majority, restart,
                        pause, pause, partition, partition]
MEMBER_CHANGES: list[Fault] = [lose_machine, replace, change_weight]
FAULTS: list[Fault] = [*OUTAGES, *MEMBER_CHANGES, change_replicas, move]
