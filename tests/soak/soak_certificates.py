"""The proxy's certificates: one that the operator replaces, and one that Pebble issues."""
import json
import os
import socket
import ssl
import subprocess
from functools import partial
from typing import Any

from soak_cluster import ACME_PORT, PORTS, Client, Cluster, Peer
from soak_net import TIMEOUT_S, Endpoint, UnavailableError, ViolationError, retry

MANAGEMENT_PORT, DNS_PORT, DNS_MANAGEMENT_PORT = ACME_PORT + 1, ACME_PORT + 2, ACME_PORT + 3
LIFETIME_S = 180
EXPIRED = 10  # OpenSSL's X509_V_ERR_CERT_HAS_EXPIRED


class Certificates(Client):
    """Once a peer has served a valid certificate for the host, it must always have one when it is
    ready, and a process must never return to an earlier one."""

    def __init__(self, cluster: Cluster, name: str, host: str, trust: ssl.SSLContext) -> None:
        super().__init__(cluster, name, "handshakes", "replacements")
        self.host, self.trust = host, trust
        self.served: dict[str, tuple[object, int]] = {}  # each peer's last process and version

    def version(self, certificate: Any) -> int:
        """Returns a number that is greater for a later certificate."""
        raise NotImplementedError

    def visit(self, peer: Peer) -> int:
        process = peer.process
        if not peer.is_ready():
            raise UnavailableError(f"{peer.name} is not ready")
        try:
            with socket.create_connection(("127.0.0.1", peer.port["proxy"]), TIMEOUT_S) as plain, \
                    self.trust.wrap_socket(plain, server_hostname=self.host) as link:
                version = self.version(link.getpeercert())
        except ssl.SSLCertVerificationError as error:
            if error.verify_code != EXPIRED and peer.name in self.served \
                    and peer.process is process and not peer.is_leaving:
                raise ViolationError(f"{self.name}: {peer.name}: {error}") from error
            raise
        last_process, last = self.served.get(peer.name, (None, 0))
        if peer.process is process:
            if last_process is process and version < last:
                raise ViolationError(f"{self.name}: {peer.name} serves {version} after {last}")
            self.served[peer.name] = process, version
        self.count("handshakes")
        return version

    def await_version(self, least: int) -> None:
        def serves(peer: Peer) -> bool:
            return peer not in self.cluster.peers or self.visit(peer) >= least

        for peer in list(self.cluster.peers):
            retry(f"{self.name}: {peer.name} serves version {least}", partial(serves, peer))


class OwnCertificates(Certificates):
    """Every peer must come to serve the certificate that was added last."""

    pause_s = 5

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "certificates", "own.test", cluster.authority.trust)
        self.steps = self.added = 0

    def version(self, certificate: Any) -> int:
        return int(certificate["subject"][0][0][1].removeprefix("own-"))

    def step(self) -> None:
        self.steps += 1
        if self.steps % 8 != 1:
            self.visit(self.cluster.any())
            return
        self.added += 1
        files = self.cluster.authority.issue(f"own-{self.added}", f"DNS:{self.host}")
        self.cluster.administer("certificate.add", self.host, "cert", "add", *files)
        self.await_version(self.added)
        self.count("replacements")

    def finish(self) -> None:
        self.await_version(self.added)


def start_pebble(cluster: Cluster) -> ssl.SSLContext:
    """Returns a context that trusts Pebble, which validates all names at the first peer."""
    folder, dns = cluster.folder, f"127.0.0.1:{DNS_PORT}"
    (folder / "pebble.json").write_text(json.dumps({"pebble": {
        "listenAddress": f"127.0.0.1:{ACME_PORT}", "certificate": f"{folder}/peer.crt",
        "managementListenAddress": f"127.0.0.1:{MANAGEMENT_PORT}",
        "privateKey": f"{folder}/peer.key", "httpPort": PORTS["challenge"] + 1,
        "tlsPort": PORTS["proxy"] + 1, "certificateValidityPeriod": LIFETIME_S,
        "profiles": {"default": {"validityPeriod": LIFETIME_S}}}}))
    with (folder / "pebble.log").open("ab") as log:
        cluster.helpers += [
            subprocess.Popen(command, stdout=log, stderr=log,
                             env=os.environ | {"PEBBLE_VA_NOSLEEP": "1"})
            for command in (
                ["pebble-challtestsrv", "-dns01", dns, "-defaultIPv6", "", "-http01", "",
                 "-https01", "", "-tlsalpn01", "", "-management",
                 f"127.0.0.1:{DNS_MANAGEMENT_PORT}"],
                ["pebble", "-config", f"{folder}/pebble.json", "-dnsserver", dns])]
    management = Endpoint(MANAGEMENT_PORT, cluster.authority.trust)
    _, root = retry("Pebble starts", lambda: management.fetch("GET", "/roots/0", None, ""))
    return ssl.create_default_context(cadata=root.decode())


class AcmeCertificates(Certificates):
    """Faults can delay a renewal beyond the short lifetime, so expiry counts as unavailability."""

    pause_s = 5

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "ACME", "acme.test", start_pebble(cluster))
        self.first = self.latest = 0
        cluster.configure("route", "add", self.host, "web", "--https")

    def version(self, certificate: Any) -> int:
        version = int(ssl.cert_time_to_seconds(certificate["notAfter"]))
        if version > self.latest > 0:
            self.count("replacements")
        self.first, self.latest = self.first or version, max(self.latest, version)
        return version

    def step(self) -> None:
        self.visit(self.cluster.any())

    def finish(self) -> None:
        self.await_version(1)
        self.await_version(max(self.latest, self.first + 1))
