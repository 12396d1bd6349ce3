"""Proxies requests to the HTTPS and HTTP/2 servers of Node.js in backends.mjs."""
import contextlib
import functools
import http.client
import json
import os
import random
import socket
import subprocess
import sys
import tempfile
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from daemons import BUILD, Daemon, daemon, free_port, wait_until

LARGE = random.Random(1).randbytes((1 << 20) + 123)
PROTOCOLS: dict[str, list[str]] = {
    "http": [], "https": ["--backend-tls"], "h2c": ["--backend-http2"],
    "h2": ["--backend-tls", "--backend-http2"]}


def make_certificates(folder):
    """Routes trust `ca`, the system trusts `system`, and `other` is an unknown authority."""
    def openssl(words, age=0):
        subprocess.run(["faketime", "-f", f"-{age}d", "openssl", *words.split()], cwd=folder,
                       check=True, capture_output=True)

    new = "req -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
    for name in ("ca", "system", "other"):
        openssl(f"{new} -x509 -subj /CN={name} -keyout {name}.key -out {name}.crt")
    right = "DNS:app.test,DNS:localhost,IP:127.0.0.1"
    for name, issuer, names, age in (
            ("good", "ca", right, 0), ("misnamed", "ca", "DNS:other.test", 0),
            ("foreign", "other", right, 0), ("expired", "ca", right, 2),
            ("public", "system", right, 0)):
        openssl(f"{new} -subj /CN={name} -addext subjectAltName={names} -keyout {name}.key "
                f"-out {name}.csr")
        openssl(f"x509 -req -in {name}.csr -CA {issuer}.crt -CAkey {issuer}.key -days 1 "
                f"-copy_extensions copy -out {name}.crt", age)


def fetch(port, host, path="/", body=None, method=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as client:
        client.request(method or ("POST" if body else "GET"), path, body, {"Host": host})
        response = client.getresponse()
        return response.status, response.read()


class Setup:
    def __init__(self, stack, folder):
        self.folder, self.port, self.count = folder, free_port(), 0
        make_certificates(folder)
        node = stack.enter_context(subprocess.Popen(
            ["node", Path(__file__).with_suffix(".mjs"), folder],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert node.stdout
        self.servers = json.loads(node.stdout.readline())
        os.environ["SSL_CERT_FILE"] = str(folder / "system.crt")
        self.peer = stack.enter_context(
            daemon(folder, "peer", f"proxy.listen=127.0.0.1:{self.port}"))
        wait_until("the peer is ready",
                   lambda: fetch(self.peer.http, "localhost", "/readyz")[0] == 200)

    def unique(self, prefix):
        self.count += 1
        return f"{prefix}{self.count}"

    def put(self, path, fields):
        status, body = fetch(self.peer.http, "localhost", path, json.dumps(fields), "PUT")
        assert status == 201, body

    def service(self, *servers, address="127.0.0.1"):
        name = self.unique("service")
        for server in servers:
            self.put(f"/v1/services/{name}/{name}-{server}",
                     {"address": address, "port": self.servers[server]})
        return name

    def route(self, service, protocol="https", name="app.test", ca="ca", flags=()):
        """Adds a route, and returns its host."""
        host = self.unique("host")
        flags = [*flags, *PROTOCOLS[protocol]]
        if name and "--backend-tls" in flags:
            flags += ["--backend-name", name]
        if ca and "--backend-tls" in flags:
            flags += ["--backend-ca", self.folder / f"{ca}.crt"]
        subprocess.run([BUILD / "gossamer", "--addr", f"127.0.0.1:{self.peer.http}", "route", "add",
                        host, service, *flags], check=True, capture_output=True)
        return host

    def seen(self, host):
        """Returns what the instance knows about a request."""
        status, body = fetch(self.port, host)
        assert status == 200, body
        return json.loads(body)

    def log(self):
        return (self.folder / "peer.log").read_text()

    def assert_fails(self, host, cause):
        """The client gets 502, and only the log has the cause. The log is rate-limited."""
        start = len(self.log())

        def is_logged():
            status, body = fetch(self.port, host, body=b"secret")
            assert status == 502 and cause.encode() not in body, (status, body)
            return cause in self.log()[start:]

        wait_until(f"the log says {cause}", is_logged)

    def curl(self, host, path, *flags, body=None):
        return subprocess.run(
            ["curl", "-sSf", "--noproxy", "*", "-m", "60", "-H", f"Host: {host}", *flags,
             *(["--data-binary", "@-"] if body else []), f"http://127.0.0.1:{self.port}{path}"],
            input=body, stdout=subprocess.PIPE, check=True).stdout


def test_the_name_is_verified_and_sent(s):
    host = s.route(s.service("good"))
    seen = s.seen(host)
    assert (seen["sni"], seen["host"], seen["version"]) == ("app.test", host, "1.1")
    assert s.seen(s.route(s.service("good"), name=None))["sni"] is None
    assert s.seen(s.route(s.service("good", address="localhost"), name=None))["sni"] == "localhost"
    s.assert_fails(s.route(s.service("misnamed"), name=None), "IP address mismatch")


def test_a_ca_bundle_replaces_the_system_roots(s):
    public, private = s.service("public"), s.service("good")
    s.seen(s.route(public, ca=None))
    s.assert_fails(s.route(public), "unable to get local issuer")
    s.assert_fails(s.route(private, ca=None), "unable to get local issuer")


def test_an_unverified_instance_gets_no_request(s):
    causes = {"misnamed": "hostname mismatch", "foreign": "unable to get local issuer",
              "expired": "certificate has expired", "plain": "probably does not use TLS",
              "silent": "handshake timed out"}
    for server, cause in causes.items():
        flags = ["--connect-timeout", "200ms"] if server == "silent" else []
        s.assert_fails(s.route(s.service(server), flags=flags), cause)
    requests = json.loads(fetch(s.port, s.route(s.service("good")), "/requests")[1])
    assert not requests.keys() & causes.keys(), requests


def test_a_post_is_retried_after_a_failed_handshake(s):
    service = s.service("expired", "good", "foreign")
    host = s.route(service, flags=["--policy", "round_robin"])

    def both_were_tried():
        assert fetch(s.port, host, body=b"once") == (200, b"once")
        return all(f"{service}-{server}" in s.log() for server in ("expired", "foreign"))

    wait_until("both bad instances were tried", both_were_tried)


def test_only_routes_with_the_same_options_share_connections(s):
    service = s.service("good")
    first, same = s.route(service), s.route(service)
    others = [s.route(service, name="other.test"), s.route(service, ca="other"),
              s.route(service, ca=None), s.route(service, "http"), s.route(service, "h2")]
    for other in others:
        assert s.seen(first)["connection"] == s.seen(same)["connection"]
        assert fetch(s.port, other)[0] == 502


def test_http2_is_required_if_the_route_says_so(s):
    for server, scheme in (("h2", "https"), ("h2c", "http")):
        host = s.route(s.service(server), server)
        seen = s.seen(host)
        assert (seen["version"], seen["scheme"], seen["host"]) == ("2.0", scheme, host)
        assert json.loads(s.curl(host, "/", "--http2")) == seen  # asks for an upgrade to h2c
    s.assert_fails(s.route(s.service("h2"), "h2", name="other.test"), "hostname mismatch")
    s.assert_fails(s.route(s.service("closing"), "h2"), "did not select HTTP/2")


def test_a_post_is_retried_only_if_http2_has_refused_it(s):
    host = s.route(s.service("refusing"), "h2c")
    for path, status in ("/", 200), ("/goaway", 200), ("/refuse", 200), ("/reset", 502):
        assert fetch(s.port, host, path, b"body")[0] == status, path
    seen = json.loads(fetch(s.port, s.route(s.service("h2c"), "h2c"), "/requests")[1])
    assert (seen["/goaway"], seen["/refuse"], seen["/reset"]) == (2, 2, 1), seen


def test_large_bodies_arrive_with_every_protocol(s):
    for server, protocol in (("good", "https"), ("h2", "h2"), ("h2c", "h2c")):
        host = s.route(s.service(server), protocol)
        for version in ("--http1.1", "--http2-prior-knowledge"):
            assert s.curl(host, "/", version, body=LARGE) == LARGE
            assert s.curl(host, "/chunked", version, body=LARGE) == LARGE


def test_a_slow_client_gets_the_end_of_a_response(s):
    """The last TLS record may not fit into the proxy's buffer, and no socket event announces the
    rest of it."""
    host = s.route(s.service("good"))
    with contextlib.closing(http.client.HTTPConnection(host)) as client:
        client.sock = socket.socket()
        client.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        client.sock.settimeout(20)
        client.sock.connect(("127.0.0.1", s.port))
        for size in range(400_000, 440_000, 2_000):
            client.request("POST", "/", LARGE[:size])
            response = client.getresponse()
            assert b"".join(iter(functools.partial(response.read, 512), b"")) == LARGE[:size]


def test_grpc_trailers_arrive(s):
    host = s.route(s.service("h2"), "h2")
    for extra in ("x-other: 1", "x-length: 7"):
        frames = subprocess.check_output(
            ["nghttp", "-v", "-t", "60", "-d", "-", "-H", f":authority: {host}", "-H", extra,
             "-H", "te: trailers", f"http://127.0.0.1:{s.port}/grpc"], input=b"message")
        trailers = frames.partition(b"message[")[2]
        assert b"grpc-status: 5" in trailers and b"x-te: trailers" in trailers, frames


def test_a_cancelled_http2_request_is_cancelled_at_the_instance(s):
    def waiting():
        return json.loads(fetch(s.port, host, "/requests")[1]).get("waiting", 0)

    for server, protocol in ("h2", "h2"), ("good", "https"):
        host = s.route(s.service(server), protocol)
        for path in "/wait", "/wait/begun":
            with subprocess.Popen(["nghttp", "-n", "-H", f":authority: {host}",
                                   f"http://127.0.0.1:{s.port}{path}"]) as client:
                wait_until("the request has arrived", lambda: waiting() == 1)
                client.kill()
            wait_until("the request is cancelled", lambda: waiting() == 0)


def test_websockets_use_http1_over_tls(s):
    for protocol in ("https", "h2"):
        host = s.route(s.service("good"), protocol)
        link = socket.create_connection(("127.0.0.1", s.port), 60)
        with link, link.makefile("rb") as reader:
            link.sendall(f"GET / HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\n"
                         "Upgrade: websocket\r\n\r\n".encode())
            assert reader.readline().startswith(b"HTTP/1.1 101")
            while reader.readline().strip():
                pass
            for size in (1, 16385, 100_000):
                link.sendall(LARGE[:size])
                assert reader.read(size) == LARGE[:size]
            link.shutdown(socket.SHUT_WR)
            assert reader.read() == b"bye"


def test_a_truncated_response_does_not_look_complete(s):
    host = s.route(s.service("closing"))
    assert fetch(s.port, host) == (200, b"body")

    def is_logged():
        with contextlib.suppress(http.client.IncompleteRead):
            raise AssertionError(fetch(s.port, host, "/cut"))
        return "without close_notify" in s.log()

    wait_until("the truncation is logged", is_logged)


def test_a_burst_waits_for_a_busy_instance(s):
    host, start = s.route(s.service("busy")), len(s.log())
    with ThreadPoolExecutor(28) as pool:
        replies = [pool.submit(fetch, s.port, host) for _ in range(28)]
    assert {reply.result()[0] for reply in replies} == {200}
    assert "timed out" not in s.log()[start:]


def test_certificates_outlive_their_only_replica_and_leave_no_file_behind(s):
    folder, names = s.folder / "cluster", [f"{i}.test" for i in range(24)]
    folder.mkdir()

    def tool(*words, at=0):
        return subprocess.run([BUILD / "gossamer", "--addr", f"127.0.0.1:{peers[at].http}", *words],
                              capture_output=True, text=True, check=False)

    def files(name):
        return len(list(folder.glob(f"{name}/certificates/*.json")))

    subprocess.run(["openssl", "req", "-nodes", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-x509", "-subj", "/CN=all", "-keyout", "key",
                    "-out", "chain", "-addext", "subjectAltName=DNS:" + ",DNS:".join(names)],
                   cwd=folder, check=True, capture_output=True)
    with contextlib.ExitStack() as stack:
        def start(name):
            seeds = [f"mesh.seeds=127.0.0.1:{peer.mesh}" for peer in peers[:1]]
            settings = ["defaults.replicas=1", f"proxy.listen=127.0.0.1:{free_port()}", *seeds]
            peers.append(stack.enter_context(daemon(folder, name, *settings)))
            wait_until("ready", lambda: fetch(peers[-1].http, "localhost", "/readyz")[0] == 200)

        peers: list[Daemon] = []
        start("a")
        start("b")
        wait_until("both are active",
                   lambda: b'"active":2' in fetch(peers[0].http, "localhost", "/v1/cluster")[1])
        assert tool("cert", "add", folder / "chain", folder / "key").returncode == 0
        wait_until("both have the files", lambda: files("a") == files("b") == 24)
        assert tool("cert", "rm", "0.test", at=1).returncode == 0
        assert "no certificate" in tool("cert", "rm", "0.test", at=1).stderr
        wait_until("one is removed", lambda: files("a") == 23)
        peers[1].process.kill()
        wait_until("b is gone", lambda: tool("forget", "b", "--yes", "--force").returncode == 0)
        start("c")
        wait_until("c has all certificates", lambda: files("c") == 23)
        assert tool("leave", "--yes", at=2).returncode == 0
        peers[2].process.wait(60)
        assert files("a") == 23 and not (folder / "c/certificates").exists()


def main():
    tests = [test for name, test in globals().items() if name.startswith("test_")]
    failed = 0
    with tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack:
        setup = Setup(stack, Path(folder))
        for test in tests:
            try:
                test(setup)
            except Exception:
                failed += 1
                print("FAIL", test.__name__, traceback.format_exc())
        setup.peer.process.terminate()
        if setup.peer.process.wait() != 0:  # a clean exit shows that nothing has leaked
            failed += 1
            print("FAIL", setup.log()[-4000:])
    print(f"{len(tests) - failed} passed, {failed} failed")
    sys.exit(failed > 0)


if __name__ == "__main__":
    main()
