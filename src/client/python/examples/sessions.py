#!/usr/bin/env python3
"""One login for two web applications, which ask different peers.

    python3 sessions.py http://n1:7480 http://n2:7480

The cookie holds the number of the login, and what its browser has `seen`: the second application
finds the login, even a millisecond after the first has written it, and sees the logout as quickly.
"""
import secrets
import sys
import threading
import urllib.request
from http.cookies import BaseCookie, SimpleCookie
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))
from gossamer import Store


def application(peers: list[str]) -> str:
    """Starts a web application and returns its address."""
    class Pages(BaseHTTPRequestHandler):
        def do_GET(self) -> None:  # pylint: disable=invalid-name
            cookie: BaseCookie[str] = SimpleCookie(self.headers.get("Cookie", ""))
            login = cookie["login"].value if "login" in cookie else ""
            seen = cookie["seen"].value if "seen" in cookie else ""
            store = Store("logins", peers).session(seen or "new")
            if self.path.startswith("/login/"):
                login = secrets.token_urlsafe(16)
                store.put(login, self.path[len("/login/"):], ttl="30m")
            elif self.path == "/logout":
                store.delete(login)
            user = store.get(login) if login else None
            self.send_response(200)
            self.send_header("Set-Cookie", f"login={login}; HttpOnly; SameSite=Lax; Path=/")
            self.send_header("Set-Cookie", f"seen={store.seen}; HttpOnly; SameSite=Lax; Path=/")
            self.end_headers()
            self.wfile.write(b"hello " + user if user else b"please log in")

        def log_message(self, format: str, *args: object) -> None:  # pylint: disable=redefined-builtin
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Pages)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"http://127.0.0.1:{server.server_port}"


def main(peers: list[str]) -> None:
    shop, forum = application(peers[:1]), application(peers[-1:])
    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                          urllib.request.HTTPCookieProcessor())
    for page in (shop + "/login/ada", forum + "/", forum + "/logout", shop + "/"):
        with browser.open(page) as answer:
            print(answer.read().decode())


main(sys.argv[1:])
