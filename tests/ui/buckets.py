"""The Files view of the web UI."""

import hashlib
import json
import os
import random
import tempfile
import urllib.parse
from collections.abc import Callable
from pathlib import Path

from browser import Browser
from console import texts
from peers import Cluster, ask, wait

PICTURES = Path(os.environ.get("BUILD", "build")) / "ui"
LARGE = random.Random(1).randbytes(3_000_000)
SCRIPT = b"<script>localStorage.ran = 1</script>"
SVG = (b'<svg xmlns="http://www.w3.org/2000/svg" width="200" height="90">'
       b'<circle cx="45" cy="45" r="40" fill="teal"/>' + SCRIPT + b"</svg>")
ADMIN = "open-sesame-open-sesame-open-sesame"


def quote(path: str) -> str:
    return urllib.parse.quote(path, safe="")


def choose(browser: Browser, *paths: Path) -> None:
    """Selects files for the upload, as the browser's dialog would."""
    picker = "document.querySelector('#view [type=file]')"
    browser.wait(f"Boolean({picker})")
    element = browser.ask("Runtime.evaluate", expression=picker)["result"]["objectId"]
    browser.ask("DOM.setFileInputFiles", objectId=element, files=[str(path) for path in paths])


def download(browser: Browser, name: str) -> bytes:
    """Clicks Download in the view of a file, and returns what the browser has saved."""
    with tempfile.TemporaryDirectory() as folder:
        browser.ask("Browser.setDownloadBehavior", behavior="allow", downloadPath=folder)
        browser.click_on(".title button", "one.innerText === 'Download'")
        wait(f"{name} is saved", lambda: os.listdir(folder) == [name])
        return Path(folder, name).read_bytes()


def quiet(browser: Browser, *statuses: int) -> None:
    """Checks that the console has no errors other than responses with these statuses."""
    browser.errors = [error for error in browser.errors
                      if not any(f"status of {status}" in error for status in statuses)]
    browser.quiet()


def test_files_browse(browser: Browser, cluster: Cluster) -> None:
    """Buckets, folders and pages. Names stay text, and a delete spares a newer version."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/kv/app/k", "PUT", b"v")
    names = ["<img src=x>", "a b+%41?#", "z/../up", ".."]
    for path in [*names, *(f"many/{i:03}" for i in range(201))]:
        assert ask(f"{url}/v1/files/browse/{quote(path)}", "PUT", path.encode())[0] == 201
    browser.open(f"{url}/ui/#/files")
    browser.see("browse")
    assert "app" not in texts(browser, "tbody th")
    browser.shoot(PICTURES / "buckets.png")
    browser.click("browse")
    browser.see("<img src=x>")
    assert texts(browser, "tbody th") == ["many/", "z/", "..", *names[:2]]
    browser.resize(320, 900)
    assert browser.run("document.documentElement.scrollWidth") <= 320
    browser.resize(1400, 880)
    for link in ("z/", "../", "up"):
        browser.click_on("tbody a", f"one.innerText === '{link}'")
    browser.wait("document.querySelector('#view pre')?.textContent === 'z/../up'")
    browser.run("location.hash = '#/files/browse/many'")
    browser.see("Showing the first 200 ")
    browser.click("Load more")
    browser.wait("document.querySelectorAll('tbody th').length > 200")
    assert texts(browser, "tbody th") == [f"{i:03}" for i in range(201)]
    assert "Load more" not in browser.text()

    browser.click_on(".trail a", "one.innerText === 'browse'")
    browser.see("<img src=x>")
    first, second = (f"{url}/v1/files/browse/{quote(name)}" for name in names[:2])
    ask(first, "PUT", b"newer")
    browser.click_on("[aria-label='Delete <img src=x>']")
    browser.click_on("dialog .danger")
    browser.see("Another client has replaced this file")
    browser.click("Cancel")
    browser.click_on("[aria-label^='Delete a b']")
    browser.see("Delete a b+%41?#?")
    assert ask(second)[0] == 200
    browser.click_on("dialog .danger")
    browser.wait("document.querySelectorAll('tbody th').length === 4")
    assert (ask(first)[2], ask(second)[0]) == (b"newer", 404)
    browser.click_on("tbody a", "one.innerText === '..'")
    browser.wait("document.querySelector('#view pre')?.textContent === '..'")
    quiet(browser, 412)


def test_files_preview(browser: Browser, cluster: Cluster) -> None:
    """HTML is shown as text and SVG as an image. Only the beginning of a large file is read."""
    url = cluster.peers[0].url

    def show(path: str, content: bytes, kind: str = "application/octet-stream") -> None:
        ask(f"{url}/v1/files/preview/{path}", "PUT", content, {"Content-Type": kind})
        browser.open(f"{url}/ui/#/file/preview/{path}")

    show("page.html", SCRIPT, "text/html")
    browser.see(SCRIPT.decode())
    assert download(browser, "page.html") == SCRIPT
    browser.open(f"{url}/ui/#/key/preview/page.html")
    browser.click("Edit")
    browser.run("document.querySelector('textarea').value = 'edited'")
    browser.click("Save")
    browser.see("This key is a file")
    assert ask(f"{url}/v1/files/preview/page.html")[2] == SCRIPT
    show("logo.svg", SVG)
    browser.wait("document.querySelector('.picture img')?.naturalWidth === 200")
    browser.shoot(PICTURES / "file.png")
    show("long", "€".encode() * 1_000_000)
    browser.see("Showing the first 262 kB of 3.0 MB.")
    assert texts(browser, "#view pre") == ["€" * (262144 // 3)]
    show("random.bin", LARGE)
    browser.see("Showing the first 1024 bytes of 3.0 MB.")
    assert download(browser, "random.bin") == LARGE
    browser.open(f"{url}/ui/#/key/preview/random.bin")
    browser.see("This key lists the chunks of a large file.")
    assert "Delete" not in browser.text()
    browser.click("Open the file")
    browser.see("Showing the first 1024 bytes of 3.0 MB.")
    show("empty", b"")
    browser.see("This file is empty.")
    browser.click("Delete …")
    browser.click_on("dialog .danger")
    browser.see("random.bin")
    assert "empty" not in texts(browser, "tbody th")
    assert browser.run("localStorage.ran") is None
    browser.quiet()


def test_files_upload(browser: Browser, cluster: Cluster) -> None:
    """Uploads create a bucket, show their progress, can be cancelled and ask before replacing."""
    url = cluster.peers[0].url
    folder = f"{url}/v1/files/uploads/2026"
    large, small = cluster.home / "large.bin", cluster.home / "<b>ä #1.txt"
    large.write_bytes(LARGE)
    small.write_text("one")
    browser.open(f"{url}/ui/#/files")
    browser.see("Open or create")
    field = "document.querySelector('#view input')"
    for name in ("a/../y", "a/ ", "/x", "a//b", "a/.", "a b/.c/", "uploads/2026"):
        is_valid = browser.run(f"{field}.value = '{name}'; {field}.checkValidity()")
        assert is_valid == (name in ("a b/.c/", "uploads/2026")), name
    browser.click("Open or create")
    browser.see("This bucket does not exist.")
    browser.ask("Network.enable")
    speed = {"offline": False, "latency": 0, "downloadThroughput": -1}
    browser.ask("Network.emulateNetworkConditions", **speed, uploadThroughput=100_000)
    try:
        choose(browser, large, small)
        browser.see("Uploaded 3 bytes.")
        browser.see("kB of 3.0 MB")
        browser.shoot(PICTURES / "files.png")
        browser.click("Cancel")
        browser.see("Cancelled.")
    finally:
        browser.ask("Network.emulateNetworkConditions", **speed, uploadThroughput=-1)
    assert ask(f"{folder}/large.bin")[0] == 404
    browser.click("Retry")
    browser.wait("document.querySelectorAll('tbody th').length === 2")
    assert texts(browser, "tbody th") == [small.name, large.name]
    assert ask(f"{folder}/large.bin")[1]["etag"] == f'"{hashlib.md5(LARGE).hexdigest()}"'
    browser.click("Clear finished")
    assert "Transfers" not in browser.text()

    small.write_text("three")
    choose(browser, small)
    browser.see("A file with this name already exists.")
    assert ask(f"{folder}/{quote(small.name)}")[2] == b"one"
    browser.click("Replace")
    browser.see("Uploaded 5 bytes.")
    _, fields, body = ask(f"{folder}/{quote(small.name)}")
    assert (body, fields["content-type"]) == (b"three", "text/plain")
    quiet(browser, 404, 412)


def test_a_site_is_not_shown_as_an_outage(browser: Browser, cluster: Cluster) -> None:
    """The route of a static site has no instances."""
    url = cluster.peers[0].url
    route = {"host": "site.example", "deployment": "0123456789abcdef"}
    ask(f"{url}/v1/routes/site", "PUT", json.dumps(route).encode())
    try:
        browser.open(f"{url}/ui/#/services")
        browser.see("static site (0123456789abcdef)")
        assert "_sites" not in browser.text()
    finally:
        ask(f"{url}/v1/routes/site", "DELETE")
    browser.quiet()


def test_files_tokens(browser: Browser) -> None:
    """Transfers send the token. A read-only token downloads, and is refused any change."""
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home:
        secret, page, huge = (Path(home, name) for name in ("token", "page.html", "huge"))
        secret.write_text(ADMIN)
        secret.chmod(0o600)
        page.write_bytes(SCRIPT)
        huge.touch()
        os.truncate(huge, 1 << 36)  # it must be refused before it is sent
        cluster = Cluster(Path(home))

        def sign_in(token: str) -> None:
            browser.see("requires an API token")
            browser.run(f"document.getElementById('token').value = {json.dumps(token)}")
            browser.click("Sign in")

        def new_token(**fields: object) -> str:
            reply = ask(f"{url}/v1/tokens", "POST", json.dumps(fields).encode(),
                        {"Authorization": f"Bearer {ADMIN}"})
            return str(json.loads(reply[2])["token"])

        try:
            url = cluster.add(f"http.admin_token_file={secret}").url
            browser.open(f"{url}/ui/#/files/private")
            sign_in(ADMIN)
            choose(browser, page)
            browser.see("Uploaded 37 bytes.")
            browser.reload()
            sign_in(new_token(name="reader", scopes=["read"]))
            choose(browser, huge)
            browser.wait("document.querySelector('.transfers .bad')?.innerText.includes('write')")
            browser.click("page.html")
            browser.see(SCRIPT.decode())
            browser.run("const make = URL.createObjectURL;"
                        "URL.createObjectURL = (blob) => (window.type = blob.type, make(blob)); 0")
            assert download(browser, "page.html") == SCRIPT
            assert browser.run("window.type") == "application/octet-stream"
            browser.click("Delete …")
            browser.click_on("dialog .danger")
            browser.wait("document.querySelector('dialog .bad')?.innerText.includes('write')")
            browser.open(f"{url}/ui/#/files/private/mine")
            browser.reload()
            sign_in(new_token(name="limited", scopes=["read", "write"], prefix="private/mine/"))
            choose(browser, page)
            browser.wait("document.querySelector('tbody th')?.innerText === 'page.html'")
        finally:
            cluster.close()
    quiet(browser, 401, 403, 404)


ALONE: list[Callable[[Browser], None]] = [test_files_tokens]
SHARED: list[Callable[[Browser, Cluster], None]] = [
    test_files_browse,
    test_files_preview,
    test_files_upload,
    test_a_site_is_not_shown_as_an_outage,
]
