"""Checks the audit log against the operations that the peers have acknowledged."""
from collections import Counter
from functools import partial

from soak_cluster import Audited, Client, Cluster
from soak_net import FAILURES, ViolationError, retry


class AuditLog(Client):
    """A peer stores an entry after its reply, so the entry may be lost if the peer stops first. It
    must be in the log for good once the same process reports that no entry is pending."""

    pause_s = 20  # a peer merges the targets after 60 entries of one action in an hour

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "audit log", "operations found")
        self.stored: Counter[tuple[str, str, str]] = Counter()
        self.writes = 0

    def settle(self, operation: Audited) -> bool:
        """Returns whether the entry of an operation is stored or excused."""
        action, target, peer, process = operation
        try:
            is_stored = peer.metric("gossamer_audit_pending") == 0
        except FAILURES:
            is_stored = False
        if not process or peer.process is not process:
            self.count("excused by a stop")
            return True
        self.stored[action, target, peer.name] += is_stored
        return is_stored

    def check(self) -> bool:
        while self.cluster.audited:
            retry("an audit entry is stored", partial(self.settle, self.cluster.audited.pop(0)))
        found: Counter[tuple[str, str, str]] = Counter()
        for entry in self.cluster.any().tool("audit", "--since", "30d")["entries"]:
            if entry["outcome"] == "ok" and entry["auth"] == "admin-token":
                found[entry["action"], entry["target"], entry["peer"]] += entry["count"]
        for (action, target, peer), count in (self.stored - found).items():
            found[action, "*", peer] -= count
            if found[action, "*", peer] < 0:
                raise ViolationError(f"the audit log lacks {action} of {target!r} at {peer}")
        self.cluster.counts[f"{self.name}: operations found"] = self.stored.total()
        return True

    def step(self) -> None:
        self.writes += 1
        peer, prefix = self.cluster.any(), f"{self.writes}-"
        operation = Audited("prefix.delete", f"scratch/{prefix}", peer, peer.process)
        peer.api("DELETE", f"/v1/kv/scratch?prefix={prefix}&confirm=scratch")
        self.cluster.audited.append(operation)
        self.check()

    def finish(self) -> None:
        retry("read the audit log", self.check)
