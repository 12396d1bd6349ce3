"""The page at /ui/ without a mouse, on its way back and on a small screen;
and the JavaScript client in a browser."""

import json
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from browser import Browser
from fake import Fake, Scene
from peers import DAEMON, Cluster, ask, wait

SECRET = "open-sesame-open-sesame-open-sesame"
CLIENT = Path(__file__).resolve().parents[2] / "src" / "client" / "js"


def test_keyboard(browser: Browser) -> None:
    """From the token to a value and its end by Tab, Enter and Escape; the focus is never lost."""
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home:
        secret = Path(home) / "token"
        secret.write_text(SECRET)
        secret.chmod(0o600)
        cluster = Cluster(Path(home))
        try:
            browser.open(f"{cluster.add(f'http.admin_token_file={secret}').url}/ui/")
            browser.see("requires an API token")
            browser.type("wrong")
            browser.press("Enter")
            browser.see("That token is not valid")
            browser.type(SECRET)
            browser.press("Enter")
            browser.see("Ready for your data.")
            browser.tab("Add a peer")
            browser.press("Enter")
            browser.see("Add a peer to the cluster")
            time.sleep(2.5)  # the overview is drawn anew meanwhile
            browser.press("Escape")
            browser.wait("!document.querySelector('dialog')")
            assert browser.focus() == "Add a peer"
            browser.press("Tab", back=True)
            assert browser.focus() == "New key"
            browser.press("Enter")
            browser.wait("document.activeElement.placeholder === 'app/greeting'")
            write_alone(browser)
        finally:
            cluster.close()
    browser.errors = [error for error in browser.errors if "status of 401" not in error]
    browser.quiet()


def write_alone(browser: Browser) -> None:
    """Writes, changes and deletes a value where the field for a new key has the focus."""
    browser.type("app/greeting")
    browser.press("Enter")
    browser.see("This key does not exist yet. Enter a value to create it.")
    browser.wait("document.activeElement.tagName === 'TEXTAREA'")
    browser.type("hello")
    browser.tab("Save", 1)
    browser.press("Enter")
    browser.see("Stored on")
    browser.wait("document.activeElement.innerText === 'Edit'")
    browser.press("Enter")
    browser.wait("document.activeElement.tagName === 'TEXTAREA'")
    browser.tab("Cancel", 2)
    browser.press("Enter")
    browser.wait("document.activeElement.innerText === 'Edit'")
    browser.tab("Delete …", 4)
    browser.press("Enter")
    browser.see("Delete greeting?")
    browser.press("Escape")
    browser.wait("document.activeElement.innerText === 'Delete …'")
    browser.press("Enter")
    browser.see("Delete greeting?")
    browser.tab("Delete", 2)
    browser.press("Enter")
    browser.see("No keys have this prefix.")
    browser.wait("document.activeElement.id === 'view'")


def test_times(browser: Browser) -> None:
    """Response times are there at once, also when nobody has asked in the last moments."""
    fake = Fake(Scene(3, 1, calm=True))
    browser.open(f"{fake.url}/ui/")
    browser.see("Your data is safe.")
    cells = "[...document.querySelectorAll('tbody td:nth-child(3)')]"
    shown = browser.run(f"{cells}.map((one) => one.innerText)")
    assert len(shown) == 3 and all(text.endswith(" ms") for text in shown), shown
    browser.run("location.hash = '#/peer/peer-3'")
    browser.click("Decommission …")
    browser.see("Every key would have two replicas instead of three")
    idle = Fake(Scene(3, 1, idle=True))
    browser.open(f"{idle.url}/ui/")
    fake.close()  # only now, because the previous page kept polling it
    browser.see("idle\t")
    idle.close()
    browser.quiet()


# Delays the last response of the next poll until finishPoll(), and returns the button's position.
# The page's limit on the length of a press is disabled, because a loaded machine may exceed it.
HOLD_POLL = """new Promise((held) => {
  const { fetch, setTimeout } = window;
  window.setTimeout = (act, ms) => (ms === 1000 ? 0 : setTimeout(act, ms));
  window.fetch = async (path, options) => {
    const reply = await fetch(path, options);
    if (!path.startsWith("/v1/mesh")) return reply;
    window.fetch = fetch;
    const body = await reply.json();
    reply.json = async () => body;
    const { x, y } = document.querySelector("[data-id=leave]").getBoundingClientRect();
    held([x + 5, y + 5]);
    return new Promise((done) => { window.finishPoll = () => done(reply); });
  };
})"""


def test_slow_click(browser: Browser) -> None:
    """A click counts although new data arrives between the press and the release."""
    fake = Fake(Scene(3, 1))
    browser.open(f"{fake.url}/ui/#/peer/peer-3")
    browser.see("Decommission …")
    x, y = browser.run(HOLD_POLL)
    mouse = {"x": x, "y": y, "button": "left", "clickCount": 1}
    browser.ask("Input.dispatchMouseEvent", type="mousePressed", **mouse)
    browser.run("finishPoll()")
    browser.ask("Input.dispatchMouseEvent", type="mouseReleased", **mouse)
    browser.see("Decommission peer-3?")
    fake.close()
    browser.quiet()


def test_back(browser: Browser, cluster: Cluster) -> None:
    """The way back leads to the same keys, and to the link that was followed."""
    url = cluster.peers[0].url
    for i in range(60):
        ask(f"{url}/v1/kv/walk/a{i:02}", "PUT", b"x")
        ask(f"{url}/v1/kv/walk/b{i:02}", "PUT", b"x")
    browser.open(f"{url}/ui/#/keys/walk")
    browser.see("a00")
    browser.run("document.querySelector('.filter input').focus()")
    browser.type("b")
    browser.wait("!document.querySelector('.keys').innerText.includes('a00')")
    browser.tab("b40", 50)
    scrolled = browser.run("scrollY")
    browser.press("Enter")
    browser.see("Stored on")
    assert scrolled > 0 and browser.run("scrollY") == 0
    browser.click("Delete …")
    browser.run("history.back()")
    browser.wait("document.activeElement.innerText?.startsWith('b40')")
    assert browser.run("[scrollY, document.querySelector('dialog[open]')]") == [scrolled, None]
    browser.wait("!document.querySelector('dialog')")  # its "close" event comes later
    assert "a00" not in browser.text()
    browser.run("history.forward()")
    browser.see("Stored on")
    browser.quiet()


def test_fast(browser: Browser, cluster: Cluster) -> None:
    """Enter means what was typed, and not what was found before."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/kv/app/img/seven", "PUT", b"7")
    ask(f"{url}/v1/kv/app/img/six", "PUT", b"6")
    browser.open(f"{url}/ui/")
    browser.see("Your data is safe.")
    browser.type("/app/img/se")
    browser.see("app/img/seven")
    browser.run("document.activeElement.value = 'app/img/si'")
    browser.press("Enter")
    browser.wait("location.hash === '#/key/app/img%2Fsix'")
    browser.wait("document.activeElement.id === 'view'")
    browser.type("/app/img/")
    browser.see("app/img/seven")
    browser.press("ArrowDown")
    browser.press("Escape")
    browser.wait("document.getElementById('found').hidden")
    browser.run("document.activeElement.value = ''")
    browser.type("invite")
    browser.see("Invite a peer")
    browser.press("Enter")
    browser.see("Add a peer to the cluster")
    browser.press("Escape")
    browser.wait("document.activeElement.id === 'view'")
    browser.quiet()


def test_everywhere(browser: Browser, cluster: Cluster) -> None:
    """A key is found by its name alone; who finds none is told what to do."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/kv/depot/wheel-7", "PUT", b"round")
    browser.open(f"{url}/ui/")
    browser.see("Your data is safe.")
    browser.type("/wheel")
    browser.see("depot/wheel-7")
    browser.press("Enter")
    browser.see("round")
    browser.type("/dep")
    browser.see("depot/\n")
    browser.press("Enter")
    browser.wait("location.hash === '#/keys/depot'")
    browser.type("/no such key")
    browser.see("choose a namespace")
    browser.press("Enter")
    browser.wait("location.hash === '#/keys'")
    browser.quiet()


def test_long_names(browser: Browser, cluster: Cluster) -> None:
    """A key as long as may be takes a line or two, and differs from its neighbour."""
    url = cluster.peers[0].url
    for end in ("one", "two"):
        ask(f"{url}/v1/kv/long/{'n' * 1000}-{end}", "PUT", b"x")
    browser.open(f"{url}/ui/#/keys/long")
    for end in ("nn-one", "nn-two"):
        browser.see(end)
    assert browser.run("document.querySelector('.keys li').offsetHeight") < 80
    browser.click("nn-one")
    browser.see("n" * 1000 + "-one")
    browser.quiet()


def test_narrow(browser: Browser, cluster: Cluster) -> None:
    """All views are in reach on a telephone."""
    browser.open(f"{cluster.peers[0].url}/ui/")
    browser.see("Events")
    for width in (320, 380, 600):
        browser.resize(width, 800)
        ends = browser.run(
            "[...document.querySelectorAll('#nav a')].map((one) => one.getBoundingClientRect())"
            ".map(({ right, top }) => [right, top])"
        )
        assert len(ends) == 9 and max(right for right, _ in ends) <= width, ends
        assert len({top for _, top in ends}) == 1, f"{width}: more than one line"
        nav = "document.getElementById('nav')"
        assert browser.run(f"{nav}.scrollWidth <= {nav}.clientWidth"), width
    browser.resize(1400, 880)
    browser.quiet()


def test_islands(browser: Browser) -> None:
    """Fifty peers on a telephone: names of zones neither cover each other nor leave the page."""
    fake = Fake(Scene(50, 5, dead=(7, 31), suspect=(23,)))
    browser.resize(320, 800)
    browser.open(f"{fake.url}/ui/")
    browser.see("zone-e")
    boxes = browser.run(
        "[...document.querySelectorAll('.zone span')].map((one) => one.getBoundingClientRect())"
        ".map(({ left, right, top, bottom }) => [left, right, top, bottom])"
    )
    assert len(boxes) == 5 and all(box[0] >= 0 and box[1] <= 320 for box in boxes), boxes
    for i, one in enumerate(boxes):
        for two in boxes[:i]:
            beside = one[1] <= two[0] or two[1] <= one[0] or one[3] <= two[2] or two[3] <= one[2]
            assert beside, (one, two)
    browser.resize(1400, 880)
    fake.close()
    browser.quiet()


def test_ended(browser: Browser) -> None:
    """A deletion that is over is told by the API for a while, and is nothing that moves."""
    job = {"kind": "delete", "peer": "peer-1", "prefix": "app/", "done": 17, "total": None}
    job |= {"unit": "keys", "rate": 1500, "eta_s": None}
    states = ("done", "failed", "cancelled", "running")
    fake = Fake(Scene(3, 1, jobs=[{**job, "id": state, "state": state} for state in states]))
    browser.open(f"{fake.url}/ui/")
    browser.see("peer-1 is deleting keys under app/")
    assert browser.run("document.querySelectorAll('.task').length") == 1
    fake.close()
    browser.quiet()


def test_sizes(browser: Browser, cluster: Cluster) -> None:
    """The page and the tool count alike."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/kv/weighed/a?consistency=all", "PUT", b"x" * 700)
    tool = [str(DAEMON.with_name("gossamer")), "--addr", url, "namespaces", "list", "--all"]

    def told() -> list[str]:
        said = subprocess.run(tool, capture_output=True, text=True, check=True).stdout
        return next((row.split() for row in said.splitlines() if row.startswith("weighed")), [])

    wait("it is counted", lambda: told() and told()[-2] == "1")
    browser.open(f"{url}/ui/#/keys")
    browser.see(f"{told()[-1]} bytes")


# All that the client does, told as one list.
CALLS = """(async () => {
  const { Store, GossamerError } = await import("/gossamer.mjs"), told = [];
  const merge = (values) => [...new Set(values.flatMap((one) => one.split(",")))].sort().join();
  const shop = new Store("shop", { peers: PEERS, merge });
  const stop = new AbortController(), seen = [];
  const watching = (async () => {
    for await (const [key, value] of shop.watch("w/", stop)) {
      if (seen.at(-1) !== `${key}=${value}`) seen.push(`${key}=${value}`); // some are told twice
      if (value === null) stop.abort();
    }
  })();
  await shop.put("greeting", "grüezi");
  told.push(await shop.get("greeting"), await shop.get("none"));
  told.push(await shop.create("greeting", "x"), await shop.create("new", "x"));
  told.push(await shop.change("list", (now) => (now ?? "") + "tea"));
  told.push(await shop.add("visits"), await shop.add("visits", 2));
  const session = shop.session();
  await session.put("mine", "1");
  told.push(await shop.session(session.seen).get("mine"), session.seen !== "new");
  await shop.put("w/a", "1");
  for (let i = 0; !seen.length && i < 100; i++) await new Promise((done) => setTimeout(done, 100));
  await shop.delete("w/a");
  await watching;
  told.push(seen.join(" "));
  const keys = [];
  for await (const [key] of shop.items()) keys.push(key);
  told.push(keys.join(" "));
  const binary = new Store("shop", { peers: PEERS, binary: true });
  await binary.put("bytes", new Uint8Array([0, 255]));
  told.push([...(await binary.get("bytes"))].join());
  const lost = new Store("a/b", { peers: PEERS, patience: 100 });
  told.push(await lost.get("x").catch((error) => error instanceof GossamerError && error.status));
  return told;
})()"""


def test_client(browser: Browser) -> None:
    """gossamer.mjs in a page of another origin that the peers permit; one of them is dead."""
    quiet = {"log_message": lambda *_: None}
    kind = type("Files", (SimpleHTTPRequestHandler,), quiet)
    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(kind, directory=str(CLIENT)))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    site = f"http://127.0.0.1:{server.server_address[1]}"
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home:
        cluster = Cluster(Path(home))
        try:
            for _ in range(3):
                cluster.add(f"http.cors_origins={site}")
            wait("all have their share", lambda: cluster.active() == 3)
            peers = [peer.url for peer in cluster.peers]
            cluster.peers[2].kill()
            browser.open(f"{site}/")
            told = browser.run(CALLS.replace("PEERS", json.dumps(peers)))
        finally:
            cluster.close()
            server.shutdown()
    assert told == [
        *("grüezi", None, False, True, "tea", 1, 3, "1", True, "w/a=1 w/a=null"),
        *("greeting list mine new visits", "0,255", 400),
    ], told
    # The dead one, and answers that are no good news, stand on the console.
    expected = ("ERR_CONNECTION_REFUSED", "status of 4")
    browser.errors = [one for one in browser.errors if not any(word in one for word in expected)]
    browser.quiet()


ALONE: list[Callable[[Browser], None]] = [
    test_keyboard,
    test_times,
    test_slow_click,
    test_islands,
    test_ended,
    test_client,
]
SHARED: list[Callable[[Browser, Cluster], None]] = [
    test_back,
    test_fast,
    test_everywhere,
    test_long_names,
    test_narrow,
    test_sizes,
]
