"""Faults and operator commands. Each ends what it has begun. None stops the first peer, so that a
leak in that process has time to show."""
import random
import signal
import time
from collections.abc import Callable

from soak_cluster import BUILD, Cluster, Peer, retry


def upgrade(cluster: Cluster) -> None:
    for peer in cluster.peers:
        time.sleep(5)
        peer.stop(signal.SIGTERM)
        peer.build = BUILD
        cluster.start(peer)
        cluster.await_health()


def kill(cluster: Cluster, victim: Peer) -> None:
    victim.stop()
    time.sleep(random.uniform(0, 25))
    cluster.start(victim)


def kill_majority(cluster: Cluster, _: Peer) -> None:
    for peer in cluster.peers[1:]:
        peer.stop()
    time.sleep(random.uniform(0, 10))
    cluster.start(*cluster.peers[1:])


def restart(cluster: Cluster, victim: Peer) -> None:
    victim.stop(signal.SIGTERM)
    cluster.start(victim)


def pause(_: Cluster, victim: Peer) -> None:
    assert victim.process
    victim.process.send_signal(signal.SIGSTOP)
    time.sleep(random.uniform(0.5, 20))
    victim.process.send_signal(signal.SIGCONT)


def partition(cluster: Cluster, _: Peer) -> None:
    minority = random.sample(cluster.peers, random.randint(1, 2))
    others = {"peers": [peer.name for peer in cluster.peers if peer not in minority]}
    for peer in minority:
        peer.api("PUT", "/v1/self/block", others)
    time.sleep(random.uniform(1, 30))
    for peer in minority:
        peer.api("DELETE", "/v1/self/block")


def lose_machine(cluster: Cluster, victim: Peer) -> None:
    cluster.remove(victim)
    retry("forget", lambda: cluster.any().tool("forget", victim.name, "--yes"))
    cluster.await_health()
    cluster.add()


def replace(cluster: Cluster, victim: Peer) -> None:
    cluster.add()
    victim.is_leaving = True
    retry("leave", lambda: victim.exit_code() is not None or victim.tool("leave", "--yes"))
    retry("the peer that has left exits", lambda: victim.exit_code() == 0, 600)
    cluster.remove(victim)


def change_weight(cluster: Cluster, victim: Peer) -> None:
    retry("weight", lambda: cluster.any().tool("weight", victim.name, random.randint(1, 2)))


def set_replicas(cluster: Cluster, name: str, count: int) -> None:
    words = "namespaces", "set", name, f"replicas={count}", "--yes"
    retry("replicas", lambda: cluster.any().tool(*words), 600)
    cluster.await_health()


def change_replicas(cluster: Cluster, victim: Peer) -> None:
    """Runs another fault with five replicas. Returning to three keeps the disk size comparable."""
    name = random.choice(["bank", "notes", "strong"])
    set_replicas(cluster, name, 5)
    random.choice(FAULTS)(cluster, victim)
    cluster.await_health()
    set_replicas(cluster, name, 3)


FAULTS: list[Callable[[Cluster, Peer], None]] = [
    kill, kill, kill_majority, restart, pause, pause, partition, partition, lose_machine, replace,
    change_weight, change_replicas]
