"""Obtains certificates from Pebble at three peers, with validation switched on.

The peers' proxies listen on 127.0.0.1 to 127.0.0.3, and Pebble's DNS names one of them. A relay in
front of Pebble records the requests, and can refuse one or kill the peer that has sent it.
"""
import base64
import contextlib
import http.client
import http.server
import json
import os
import re
import shlex
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

from daemons import BUILD, daemon, free_port, wait_until

EAB_KEY = base64.urlsafe_b64encode(b"thirty-two bytes of a shared key").decode().rstrip("=")


def self_signed(folder, name, *alternatives):
    chain, key = folder / f"{name}.crt", folder / f"{name}.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-days", "30", "-subj", f"/CN={name}",
                    "-addext", "subjectAltName=" + ",".join(alternatives), "-keyout", key,
                    "-out", chain], check=True, capture_output=True)
    return chain, key


def accepts(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Cluster:
    def __init__(self, stack, folder, settings=(), **pebble):
        self.stack, self.folder = stack, folder
        self.plain, self.tls, self.dns_admin = free_port(), free_port(), free_port()
        self.ca, ca_key = self_signed(folder, "authority", "IP:127.0.0.1")
        self.requests: list[tuple[float, str]] = []
        self.before: Any = lambda *_: None
        self.start_pebble(ca_key, pebble)
        self.settings = [f"acme.directory=https://127.0.0.1:{self.start_relay(ca_key)}/dir",
                         f"acme.ca_file={self.ca}", "acme.email=admin@example.org", *settings]
        self.peers: list[Any] = [None] * 3
        for i in range(3):
            self.start(i)
        wait_until("the peers have joined", lambda: all(
            self.api("/v1/cluster", peer=i)[1]["members"]["active"] == 3 for i in range(3)))

    def run(self, *command, **variables):
        process = subprocess.Popen(
            command, env=os.environ | variables, stderr=subprocess.STDOUT,
            stdout=self.stack.enter_context((self.folder / f"{command[0]}.log").open("wb")))
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)

    def start_pebble(self, key, options):
        self.pebble, admin, dns = free_port(), free_port(), f"127.0.0.1:{free_port()}"
        if lifetime := options.get("certificateValidityPeriod"):  # Pebble 2.7 ignores this option
            options["profiles"] = {"default": {"validityPeriod": lifetime}}
        (config := self.folder / "pebble.json").write_text(json.dumps({"pebble": {
            "listenAddress": f"127.0.0.1:{self.pebble}", "certificate": str(self.ca),
            "managementListenAddress": f"127.0.0.1:{admin}", "privateKey": str(key),
            "httpPort": self.plain, "tlsPort": self.tls, **options}}))
        self.run("pebble-challtestsrv", "-dns01", dns, "-defaultIPv4", "127.0.0.3", "-defaultIPv6",
                 "", "-http01", "", "-https01", "", "-tlsalpn01", "", "-management",
                 f"127.0.0.1:{self.dns_admin}")
        self.run("pebble", "-strict", "-config", config, "-dnsserver", dns, PEBBLE_VA_NOSLEEP="1",
                 PEBBLE_WFE_NONCEREJECT="30", PEBBLE_AUTHZREUSE="0")
        ports = self.pebble, admin, self.dns_admin
        wait_until("Pebble listens", lambda: all(map(accepts, ports)))
        self.to_pebble = ssl.create_default_context(cafile=self.ca)
        self.trust = ssl.create_default_context(cadata=urllib.request.urlopen(
            f"https://127.0.0.1:{admin}/roots/0", context=self.to_pebble).read().decode())

    def start_relay(self, key):
        c = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def forward(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                link = http.client.HTTPSConnection("127.0.0.1", c.pebble, context=c.to_pebble)
                refusal = c.before(self.path, self.client_address[1], False)
                if refusal:
                    status, headers, reply = refusal
                else:
                    link.request(self.command, self.path, body or None, dict(self.headers))
                    response = link.getresponse()
                    status, headers, reply = response.status, response.getheaders(), response.read()
                if b"badNonce" not in reply:
                    c.requests.append((time.monotonic(), self.path))
                    c.before(self.path, self.client_address[1], True)
                with contextlib.suppress(OSError):
                    self.send_response_only(status)
                    for name, value in headers:
                        if name.lower() not in ("content-length", "transfer-encoding"):
                            self.send_header(name, value)
                    self.send_header("Transfer-Encoding", "chunked")
                    self.end_headers()
                    if status != 204:
                        self.wfile.write(b"%x\r\n%s\r\n0\r\n\r\n" % (len(reply), reply))
            protocol_version = "HTTP/1.1"
            do_GET = do_POST = forward

        server = self.stack.enter_context(
            http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.ca, key)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        self.stack.callback(server.shutdown)
        return server.server_port

    def start(self, i):
        old, seeds = self.peers[i], [p.mesh for p in self.peers if p]
        self.peers[i] = self.stack.enter_context(daemon(
            self.folder, f"peer-{i}", f"proxy.listen=127.0.0.{i + 1}:{self.plain}",
            f"proxy.tls_listen=127.0.0.{i + 1}:{self.tls}", "cluster.partitions=1024",
            *self.settings, *[f"mesh.seeds=127.0.0.1:{port}" for port in seeds[:1] if not old],
            ports=old and (old.http, old.mesh)))

    def kill(self, i):
        self.peers[i].process.kill()
        self.peers[i].process.wait()

    def sender(self, port):
        """Returns the index of the peer that has a connection from this port."""
        sockets = {f"socket:[{row.split()[9]}]"
                   for row in Path("/proc/net/tcp").read_text().splitlines()
                   if row.split()[1].endswith(f":{port:04X}")}
        for i, peer in enumerate(self.peers):
            for fd in Path(f"/proc/{peer.process.pid}/fd").glob("*"):
                with contextlib.suppress(OSError):
                    if os.readlink(fd) in sockets:
                        return i
        raise AssertionError("no peer has this connection")

    def point_dns_at(self, i):
        urllib.request.urlopen(f"http://127.0.0.1:{self.dns_admin}/set-default-ipv4",
                               json.dumps({"ip": f"127.0.0.{i + 1}"}).encode()).close()

    def api(self, path, method="GET", body=None, peer=0):
        request = urllib.request.Request(f"http://127.0.0.1:{self.peers[peer].http}{path}",
                                         body and json.dumps(body).encode(), method=method)
        try:
            response = urllib.request.urlopen(request)
        except urllib.error.HTTPError as error:
            response = error
        return response.status, json.loads(response.read() or "null")

    def tool(self, *words):
        subprocess.run([BUILD / "gossamer", "--addr", f"127.0.0.1:{self.peers[0].http}", *words],
                       check=True, capture_output=True, cwd=self.folder)

    def add(self, name):
        self.tool("route", "add", name, "shop", "--https")

    def row(self, name):
        rows = self.api("/v1/certificates")[1].get("certificates", [])
        return next((row for row in rows if row["name"] == name), {})

    def serial(self, name, peer, context=None):
        """Returns the serial number of a peer's certificate, or None if it is not valid."""
        try:
            with socket.create_connection((f"127.0.0.{peer + 1}", self.tls), 10) as link, \
                    (context or self.trust).wrap_socket(link, server_hostname=name) as secure:
                return (secure.getpeercert() or {})["serialNumber"]
        except OSError:
            return None

    def await_certificate(self, name, peers=(0, 1, 2), context=None):
        wait_until(f"the peers serve {name}",
                   lambda: all(self.serial(name, i, context) for i in peers))
        assert len({self.serial(name, i, context) for i in peers}) == 1

    def times(self, prefix):
        return [when for when, path in self.requests if path.startswith(prefix)]


def test_one_order_serves_all_peers_also_without_a_quorum(start):
    c = start()
    c.tool("route", "add", "plain.example", "shop")
    c.add("shop.example")
    c.await_certificate("shop.example")
    seconds = time.monotonic() - c.times("/certZ/")[0]
    print(f"all peers serve the certificate {seconds:.1f} s after its download")
    assert seconds < 5
    assert [len(c.times(path)) for path in ("/sign-me-up", "/order-plz", "/finalize")] == [1, 1, 1]
    assert (c.row("shop.example")["state"], c.row("plain.example")) == ("valid", {})
    assert c.api("/v1/kv/_certs/key")[0] == 403
    assert "_certs" not in json.dumps(c.api("/v1/namespaces?sizes=true")[1])
    for i in range(3):
        c.kill(i)
    assert not any(b"PRIVATE KEY" in path.read_bytes()
                   for path in c.folder.glob("peer-*/**/*") if path.is_file())
    c.start(1)
    c.await_certificate("shop.example", [1])


def test_a_renewal_under_load_fails_no_handshake(start):
    c = start(certificateValidityPeriod=36)
    c.add("shop.example")
    c.await_certificate("shop.example")
    seen: list[list[Any]] = [[], [], []]
    while any(len(set(serials)) < 3 for serials in seen):
        for i, serials in enumerate(seen):
            serials.append(c.serial("shop.example", i))
            assert serials[-1], f"handshake {len(serials)} at peer {i} has failed"
        assert len(c.times("/order-plz")) <= 3
    print(f"{sum(map(len, seen))} handshakes during two renewals")


def test_a_certificate_is_replaced_when_the_authority_asks_for_it(start):
    c = start()
    directory = json.load(urllib.request.urlopen(f"https://127.0.0.1:{c.pebble}/dir",
                                                 context=c.to_pebble))
    if "renewalInfo" not in directory:
        print("skipped: this version of Pebble has no renewal information")
        return
    prefix = "/" + directory["renewalInfo"].split("/", 3)[3]
    window = b'{"suggestedWindow":{"start":"2020-01-01T00:00:00Z","end":"2020-01-02T00:00:00Z"}}'
    c.before = lambda path, *_: (path.startswith(prefix) and not c.times(prefix)
                                 and (200, [], window))
    c.add("shop.example")
    wait_until("the second certificate is checked", lambda: len(c.times(prefix)) == 2)
    # Pebble knows both identifiers, and has accepted the first in `replaces`.
    for path in {path for _, path in c.requests if path.startswith(prefix)}:
        urllib.request.urlopen(f"https://127.0.0.1:{c.pebble}{path}", context=c.to_pebble).close()
    assert [len(c.times(path)) for path in ("/order-plz", "/certZ/")] == [2, 2]


def kill_the_holder_after(c, step):
    name, orders = f"{step.strip('/').lower()}.example", len(c.times("/order-plz"))
    killed: list[int] = []

    def before(path, port, is_answered):
        if not killed and not is_answered:
            c.point_dns_at((c.sender(port) + 1) % 3)
        if not killed and is_answered and path.startswith(step):
            killed.append(c.sender(port))
            c.kill(killed[0])

    c.before = before
    c.add(name)
    wait_until(f"a peer is killed at {step}", lambda: killed)
    c.await_certificate(name, [i for i in range(3) if i != killed[0]])
    assert len(c.times("/order-plz")) - orders == (2 if step == "/order-plz" else 1), step
    c.start(killed[0])
    c.await_certificate(name)


def test_another_peer_finishes_the_order_after_each_step(start):
    c = start()
    for step in ("/sign-me-up", "/dir", "/nonce-plz", "/order-plz", "/authZ/", "/chalZ/",
                 "/my-order/", "/finalize-order/", "/certZ/"):
        kill_the_holder_after(c, step)


def test_tls_alpn_with_external_account_binding(start):
    with tempfile.NamedTemporaryFile("w") as key:
        key.write(EAB_KEY + "\n")
        key.flush()
        c = start(["acme.challenge=tls-alpn-01", "acme.eab_id=kid",
                   f"acme.eab_key_file={key.name}"],
                  externalAccountBindingRequired=True, externalAccountMACKeys={"kid": EAB_KEY},
                  httpPort=free_port())
    names = [f"shop{i}.example" for i in range(6)]
    for name in names:
        c.add(name)
    for name in names:
        c.await_certificate(name)
    assert len(c.times("/order-plz")) == len(names)


def test_an_authority_that_is_down_or_busy_is_left_alone(start):
    c = start()
    c.before = lambda *_: (502, [], b"")
    c.add("shop.example")
    wait_until("two attempts have failed", lambda: c.row("shop.example").get("failures") == 2)
    c.before = lambda path, *_: path == "/order-plz" and not c.times(path) and (
        429, [("Retry-After", "25")],
        b'{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many orders"}')
    wait_until("the limit is reported", lambda: "too many" in str(c.row("shop.example")))
    c.await_certificate("shop.example")
    orders = c.times("/order-plz")
    attempts = [when for when in c.times("/dir") if when < orders[1]]
    assert len(attempts) == 4 and attempts[2] - attempts[1] > 5.9 and orders[1] - orders[0] > 24.9
    assert (c.row("shop.example")["failures"], c.row("shop.example")["error"]) == (0, None)


def test_a_failed_validation_is_explained_and_the_other_challenge_is_tried(start):
    c = start(httpPort=free_port())
    c.add("shop.example")
    wait_until("the order has failed", lambda: c.row("shop.example").get("failures"))
    assert "http-01 has failed" in (error := c.row("shop.example")["error"]) and "refused" in error
    c.await_certificate("shop.example")


def test_own_certificates_need_no_order_and_survive_a_rotation_of_the_cluster_key(start):
    c = start()
    chain, key = self_signed(c.folder, "own", "DNS:*.own.example", "DNS:Own.example")
    own = ssl.create_default_context(cafile=chain)
    body = {"chain": chain.read_text(), "key": key.read_text()}
    assert c.api("/v1/certificates", "POST", body | {"chain": c.ca.read_text()})[0] == 400
    unrelated = body["chain"] + self_signed(c.folder, "other", "DNS:other.example")[0].read_text()
    assert c.api("/v1/certificates", "POST", body | {"chain": unrelated})[0] == 400
    assert c.api("/v1/certificates", "POST", body) == (
        200, {"names": ["*.own.example", "own.example"]})
    assert "*.own.example, own.example" in str(c.api("/v1/audit")[1])
    c.add("www.own.example")
    c.await_certificate("www.own.example", context=own)
    old, = (row["id"] for row in c.api("/v1/cluster/keys")[1]["keys"])
    new, = {row["id"] for row in c.api("/v1/cluster/keys", "POST")[1]["keys"]} - {old}
    wait_until("the key is used", lambda: c.api(f"/v1/cluster/keys/{new}/use", "PUT")[0] < 300)
    wait_until("the old is gone", lambda: c.api(f"/v1/cluster/keys/{old}", "DELETE")[0] < 300)
    c.kill(2)
    for path in (c.folder / "peer-2/certificates").iterdir():
        path.unlink()
    c.start(2)
    c.await_certificate("own.example", context=own)
    assert not c.requests
    assert [c.api("/v1/certificates/*.own.example", "DELETE")[0] for _ in range(2)] == [204, 404]
    c.await_certificate("www.own.example")


def test_a_host_moves_to_a_wildcard_instead_of_being_renewed(start):
    c = start(certificateValidityPeriod=18)
    c.add("www.own.example")
    c.await_certificate("www.own.example")
    chain, key = self_signed(c.folder, "own", "DNS:*.own.example")
    c.tool("cert", "add", chain, key)
    c.await_certificate("www.own.example", context=ssl.create_default_context(cafile=chain))
    assert not c.row("www.own.example")


def test_a_peer_without_local_certificates_is_ready_only_when_it_serves_them(start):
    c = start()
    names = [f"{i}.own.example" for i in range(100)]
    chain, key = self_signed(c.folder, "own", *(f"DNS:{name}" for name in names))
    own = ssl.create_default_context(cafile=chain)
    c.tool("cert", "add", chain, key)
    c.await_certificate(max(names), context=own)
    c.kill(2)
    for path in (c.folder / "peer-2/certificates").iterdir():
        path.unlink()
    c.start(2)
    c.tool("--addr", f"127.0.0.1:{c.peers[2].http}", "health", "--wait", "30s")
    assert all(c.serial(name, 2, own) for name in sorted(names, reverse=True))


class Application(http.server.BaseHTTPRequestHandler):
    """Responds with the path. After an upgrade, it echoes one WebSocket frame without its mask."""
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.headers["Upgrade"]:
            self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n"
                             b"Connection: Upgrade\r\n\r\n")
            self.wfile.write(b"\x81\x02" + self.rfile.read(8)[6:])
            self.close_connection = True
        else:
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s"
                             % (len(self.path), self.path.encode()))


def test_the_site_of_the_manual(start):
    c = start()
    application = c.stack.enter_context(
        http.server.ThreadingHTTPServer(("127.0.0.1", 0), Application))
    threading.Thread(target=application.serve_forever, args=(0.05,)).start()
    c.stack.callback(application.shutdown)
    (c.folder / "public").mkdir()
    (c.folder / "public/index.html").write_text("<h1>Shop</h1>")
    page = (Path(__file__).parents[2] / "docs/how-to/https.md").read_text()
    for line in re.findall(r"^gossamer (.*)", page, re.MULTILINE):
        c.tool(*shlex.split(line.replace("8080", str(application.server_port))))
    for name in ("shop.example", "www.shop.example"):
        c.await_certificate(name)

    @contextlib.contextmanager
    def get(peer, host, path, headers="", is_tls=True):
        address = f"127.0.0.{peer + 1}", c.tls if is_tls else c.plain
        with socket.create_connection(address) as raw, \
                c.trust.wrap_socket(raw, server_hostname=host) if is_tls else raw as link:
            link.sendall(f"GET {path} HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n".encode())
            response = http.client.HTTPResponse(link)
            response.begin()
            yield link, response

    for peer in range(3):
        with get(peer, "shop.example", "/") as (_, response):
            assert response.read() == b"<h1>Shop</h1>"
        with get(peer, "shop.example", "/api/users?a") as (_, response):
            assert response.read() == b"/users?a"
        with get(peer, "www.shop.example", "/a?b") as (_, response):
            assert response.headers["Location"] == "https://shop.example/a?b"
        with get(peer, "shop.example", "/api/a", is_tls=False) as (_, response):
            assert response.headers["Location"] == f"https://shop.example:{c.tls}/api/a"
        with get(peer, "shop.example", "/api/chat",
                 "Connection: Upgrade\r\nUpgrade: websocket\r\n") as (link, response):
            link.sendall(b"\x81\x82\0\0\0\0hi")
            assert (response.status, link.recv(4)) == (101, b"\x81\x02hi")


def main():
    tests = [test for name, test in globals().items()
             if name.startswith("test_") and all(word in name for word in sys.argv[1:])]
    failed = 0
    for test in tests:
        with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
            try:
                test(lambda *settings, folder=folder, stack=stack, **pebble: Cluster(
                    stack, Path(folder), *settings, **pebble))
            except Exception:
                failed += 1
                print("FAIL", test.__name__, traceback.format_exc())
                for log in sorted(Path(folder).glob("*.log")):
                    print(log.name, log.read_text()[-1200:], sep="\n")
    print(f"{len(tests) - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
