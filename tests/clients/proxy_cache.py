"""Checks revalidation in the proxy's cache, with a real peer in front of a small application."""
import contextlib
import http.server
import json
import queue
import tempfile
import threading
from pathlib import Path

from daemons import daemon, free_port, wait_until
from sites import fetch

POLICIES = {
    "/private": {"Cache-Control": "private, no-cache"},
    "/no-cache": {"Cache-Control": "no-cache"},
    "/cdn": {"Cache-Control": "no-store", "CDN-Cache-Control": "max-age=600"},
    "/cdn-private": {"Cache-Control": "max-age=600", "CDN-Cache-Control": "private"},
    "/stale": {"Cache-Control": "max-age=600, stale-while-revalidate=600", "Age": "600"},
}
NEW = b"new" * 400000  # larger than the buffers of the proxy and of its sockets
conditions: dict[str, list[str | None]] = {path: [] for path in POLICIES}
releases: queue.Queue[None] = queue.Queue()


class Application(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        condition = self.headers["If-None-Match"]
        status, body = (304, b"") if condition else (200, b"old")
        fields = {"ETag": '"1"', **POLICIES[self.path]}
        conditions[self.path].append(condition)
        if self.path == "/stale" and condition:
            releases.get()
            status, body, fields = 200, NEW, {"Cache-Control": "max-age=600"}
        self.send_response(status)
        for name, value in {**fields, "Content-Length": str(len(body))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def check(port, prefix):
    def get(path, method="GET", **headers):
        return fetch(port, "a.example", prefix + path, method, **headers)[::2]

    for _ in range(3):
        assert get("/private", If_None_Match='"1"') == (304, b"")
        for path in ("/no-cache", "/cdn", "/cdn-private"):
            assert get(path) == (200, b"old")
    assert conditions["/no-cache"] == [None, '"1"', '"1"'], conditions
    assert (len(conditions["/cdn"]), len(conditions["/cdn-private"])) == (1, 3), conditions

    assert get("/stale") == (200, b"old")
    assert get("/stale", Range="bytes=0-0") == (206, b"o")
    wait_until("the background request arrives", lambda: len(conditions["/stale"]) == 2)
    for _ in range(20):  # the application is still holding that request
        assert get("/stale") == (200, b"old")
    releases.put(None)
    wait_until("the new response is cached", lambda: get("/stale") == (200, NEW))
    assert conditions["/stale"] == [None, '"1"'], conditions


def main():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Application)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    port = free_port()
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        peer = stack.enter_context(daemon(folder, "peer", f"proxy.listen=127.0.0.1:{port}"))
        wait_until("the peer is ready", lambda: fetch(peer.http, "localhost", "/readyz")[0] == 200)
        for path, body in (
                ("/v1/services/app/app", {"address": "127.0.0.1", "port": server.server_port}),
                ("/v1/routes/app", {"service": "app", "cache_bytes": 1 << 24, "path": "/app",
                                    "strip_prefix": True})):
            assert fetch(peer.http, "localhost", path, "PUT", json.dumps(body))[0] == 201
        check(port, "/app")  # background requests must get the options of the route too
        peer.process.terminate()  # a clean exit shows that nothing has leaked
        assert peer.process.wait() == 0, (folder / "peer.log").read_text()[-4000:]
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main()
