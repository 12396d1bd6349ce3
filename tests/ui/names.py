"""Keys with unusual names in the page at /ui/: each looks different, and leads to its own value."""

import http.client
import json
from collections.abc import Callable

from browser import Browser
from peers import Cluster, ask

# Escaped, and as people see it.
NAMES = [
    ("%01a", "\\x01a"),
    ("%02a", "\\x02a"),
    ("%2501a", "%01a"),
    ("%5Cx01a", "\\x5cx01a"),
    ("a", "a"),
    ("a%20", "a\\x20"),
    ("a%20%20b", "a\\x20 b"),
    ("a%0Ab", "a\\x0ab"),
    ("a%E2%80%8B", "a\\u{200b}"),
    ("%FF%C3%BC", "\\xffü"),
    (".", "."),
    ("..", ".."),
]
FOLDED = [("b/./c", "b/./c"), ("b//c", "b//c"), ("%06/c", "\\x06/c"), ("%2506/c", "%06/c")]


def send(url: str, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
    """Asks for a path as it is, with its dots."""
    peer = http.client.HTTPConnection(url.removeprefix("http://"), timeout=10)
    peer.request(method, path, body)
    reply = peer.getresponse()
    said = reply.status, reply.read()
    peer.close()
    return said


def test_names(browser: Browser, cluster: Cluster) -> None:
    """From the list to the value, the editor and the end of each."""
    url = cluster.peers[0].url
    for path, name in NAMES + FOLDED:
        assert send(url, "PUT", f"/v1/kv/odd/{path}", f"<{name}>".encode())[0] == 201, path
    browser.open(f"{url}/ui/#/keys/odd")
    browser.see("\\xffü")
    rows = "[...document.querySelectorAll('.keys b')].map((one) => one.textContent)"
    folders = {"b/", "\\x06/", "%06/"}
    assert set(browser.run(rows)) == {name for _, name in NAMES} | folders, browser.run(rows)
    for _, name in NAMES + FOLDED:
        folder = next((one for one in folders if name.startswith(one)), None)
        for link in [folder, folder + "/" if folder and "//" in name else None, name]:
            if link == "b/./c":
                browser.click_on(".keys li:first-child a", "one.title === 'b/./'")
            if link:
                browser.click_on(".keys a", f"one.title === {json.dumps(link)}")
        browser.see(f"<{name}>")
        browser.see("(in sync)")
        browser.run("location.hash = '#/keys/odd'")
    for path in ("..", "b/./c", "%FF%C3%BC"):
        browser.run(f"location.hash = '#/key/odd/{path.replace('/', '%2F')}'")
        browser.click("Edit")
        browser.run("void (document.querySelector('#view textarea').value = 'new')")
        browser.click("Save")
        browser.wait("document.querySelector('.value pre')?.textContent === 'new'")
        assert send(url, "GET", f"/v1/kv/odd/{path}") == (200, b"new")
        browser.click("Delete …")
        browser.click_on("dialog .danger")
        browser.wait("!document.querySelector('dialog')")
        assert send(url, "GET", f"/v1/kv/odd/{path}")[0] == 404
        browser.run("location.hash = '#/keys/odd'")
        browser.wait("document.querySelector('h1')?.textContent === 'odd'")
    assert ask(f"{url}/v1/kv/odd/a")[2] == b"<a>"
    browser.quiet()


def test_typed_name(browser: Browser, cluster: Cluster) -> None:
    """A name is found as it is shown."""
    url = cluster.peers[0].url
    send(url, "PUT", "/v1/kv/odd/%07bell", b"ding")
    browser.open(f"{url}/ui/#/keys/odd")
    browser.see("\\x07bell")
    browser.run("document.querySelector('.filter input').focus()")
    browser.type("\\x07")
    browser.wait("document.querySelectorAll('.keys li').length === 1")
    browser.run("document.activeElement.blur()")
    browser.type("/odd/\\x07b")
    browser.see("odd/\\x07bell")
    browser.press("Enter")
    browser.see("ding")
    browser.quiet()


SHARED: list[Callable[[Browser, Cluster], None]] = [test_names, test_typed_name]
