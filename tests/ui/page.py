"""The page at /ui/ in headless Chromium: what it says in good and bad times, and what it can do.
Pictures of all scenes are kept in $BUILD/ui; an error on the console fails the test."""

import gzip
import json
import os
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from contextlib import ExitStack
from functools import cache, partial
from pathlib import Path

import admin
import buckets
import console
import cron
import drafts
import entries
import hands
import names
import versions
from browser import Browser, program
from fake import FILES, Fake, Scene
from peers import Cluster, ask, wait

SIZE_MAX = 150_000  # bytes of all files, each compressed
PICTURES = Path(os.environ.get("BUILD", "build")) / "ui"
CHART = FILES / "icon.svg"


def test_size(_: Browser) -> None:
    """The page is a small part of the program."""
    names = [path for path in FILES.iterdir() if path.suffix != ".S"]
    size = sum(len(gzip.compress(path.read_bytes())) for path in names)
    assert size <= SIZE_MAX, f"{size} bytes"
    listed = (FILES / "embed.S").read_text()
    assert all(path.name in listed for path in names)


SAFE = "Your data is safe. Every key has {} replicas, or the number set for its namespace."
# Keys of 100 by copies, peers that hold data, who is dead: what is said.
CLAIMS: list[tuple[dict[str, int], int, list[str], str]] = [
    ({"full": 100}, 3, [], SAFE.format("three")),
    ({"full": 100}, 2, [], SAFE.format("two")),
    (
        {"full": 90, "fewer": 10},
        3,
        ["b"],
        "Your data is safe. 10% of the keys have a missing replica until b is back.",
    ),
    (
        {"full": 99, "single": 1},
        3,
        ["b", "c"],
        "Your data is at risk. 1% of the keys have only one replica until b and c are back.",
    ),
    (
        {"full": 97, "none": 3},
        3,
        [],
        "Some of your data is unavailable. 3% of the keys cannot be read or written.",
    ),
    ({"total": 0}, 3, [], "Ready for your data. No keys are stored yet."),
    (
        {"full": 100},
        1,
        [],
        "Your data is on one machine. Add two more peers to give every key three replicas.",
    ),
]
# Values of one key, the newest first: what they become together.
MERGES: list[tuple[list[str], str | None]] = [
    (["a,b", "a,c"], "a,b,c"),
    (['{"a":[1,2],"b":1}', '{"a":[2,3],"c":{"d":1}}'], '{"a":[1,2,3],"b":1,"c":{"d":1}}'),
    (["one\ntwo", "one\nthree"], "one\ntwo\nthree"),
    (["{\n  a\n}\n{\n  b\n}", "{\n  a\n}\n"], "{\n  a\n}\n{\n  b\n}\n"),
    (["tea,milk", "milk,tea", "milk,rum"], "tea,milk,rum"),
    (['{"a":[1,1]}', '{"a":[1],"toString":2}'], '{"a":[1,1],"toString":2}'),
    (["same", "same"], "same"),
    # There is nothing that would hold all of both.
    (["new", "old"], None),
    (["Call Ann, then Bob", "Buy milk, and tea"], None),
    (['{"a":1,"b":null}', '{"a":1,"b":2}'], None),
    (['{"a":1}', "a,b"], None),
    (['{"a":10000000000000000001}', '{"b":1}'], None),
]


def test_sentences(browser: Browser) -> None:
    """Claims and merges, asked in the page itself."""
    fake = Fake(Scene(3, 1))
    browser.open(f"{fake.url}/ui/")
    browser.see("Your data is safe.")
    script = f"""(async () => {{
        const {{ sentence }} = await import("/ui/verdict.js");
        const {{ merged }} = await import("/ui/merge.js");
        const none = {{ total: 100, full: 0, fewer: 0, single: 0, none: 0 }};
        const cluster = {{ replicas: 3, ready: true, partitions: {{}} }};
        const claims = {json.dumps([claim[:3] for claim in CLAIMS])}.map(([keys, active, away]) =>
          sentence({{ groups: null, peers: away.map((name) => ({{ name, state: "dead" }})),
            cluster: {{ ...cluster, keys: {{ ...none, ...keys }},
              members: {{ active, joining: 0 }} }} }}).slice(1).join(" "));
        const outages = [{{ namespace: "app", partitions: 10, unreadable: 3, unwritable: 0 }}];
        claims.push(sentence({{ groups: null, peers: [], cluster: {{ ...cluster, outages,
          keys: none, members: {{ active: 3, joining: 0 }} }} }})[2]);
        claims.push(sentence({{ groups: null, peers: [], cluster: {{ ...cluster,
          warnings: [{{ code: "disk-full" }}], keys: {{ ...none, fewer: 100 }},
          members: {{ active: 3, joining: 0 }} }} }})[2]);
        return [claims, {json.dumps([merge[0] for merge in MERGES])}.map(merged)];
        }})()"""
    said, merged = browser.run(script)
    assert said.pop().endswith("a missing replica or one on a full disk.")
    assert said.pop() == "app: 30% of the reads and 0% of the writes fail."
    assert said == [claim[3] for claim in CLAIMS], said
    assert merged == [merge[1] for merge in MERGES], merged
    fake.close()
    browser.quiet()


# Counts frames of the moving beads, and questions, from the first moment on.
COUNT = """(() => {
  const clear = CanvasRenderingContext2D.prototype.clearRect, { fetch } = window;
  window.frames_drawn = window.asked = 0;
  CanvasRenderingContext2D.prototype.clearRect = function (...box) {
    frames_drawn++;
    clear.apply(this, box);
  };
  window.fetch = (...question) => { asked++; return fetch(...question); };
})()"""


def test_fifty(browser: Browser) -> None:
    """50 peers: 30 frames a second; nothing is drawn or asked while the page is hidden."""
    fake = Fake(Scene(50, 5, dead=(7,), suspect=(23,)))
    script = browser.ask("Page.addScriptToEvaluateOnNewDocument", source=COUNT)["identifier"]
    browser.open(f"{fake.url}/ui/")
    browser.see("peer-8 has been unreachable")
    browser.shoot(PICTURES / "fifty.png")
    browser.ask("Performance.enable", timeDomain="threadTicks")
    best, cost, end = 0.0, 0.0, time.monotonic() + 20
    while best < 29 and time.monotonic() < end:  # others may take the processor for a while
        begun, before, busy = time.monotonic(), browser.run("frames_drawn"), browser.busy()
        time.sleep(2)
        frames = browser.run("frames_drawn") - before
        cost = 1000 * (browser.busy() - busy) / max(1, frames)
        best = max(best, frames / (time.monotonic() - begun))
    print(f"50 peers: {best:.0f} frames a second, {cost:.1f} ms of processor time each")
    assert best >= 10, f"{best:.1f} frames a second"
    assert cost <= 16, f"{cost:.1f} ms for a frame: too slow for 30 a second beside anything else"
    browser.run(
        "Object.defineProperty(document, 'hidden', { value: true, configurable: true });"
        "document.dispatchEvent(new Event('visibilitychange'))"
    )
    time.sleep(1)
    before = browser.run("[frames_drawn, asked]")
    time.sleep(4)
    assert browser.run("[frames_drawn, asked]") == before, "a hidden page works"
    browser.ask("Page.removeScriptToEvaluateOnNewDocument", identifier=script)
    fake.close()
    browser.quiet()


def test_certificates(browser: Browser) -> None:
    """Certificates that need attention are alerts, and all of them are listed, as text."""
    usual = {"source": "acme", "not_after": "2030-01-02T03:04:05Z", "issuer": "<i>CA"}
    rows = [
        usual | {"name": "fine.example", "state": "valid"},
        usual | {"name": "stuck.example", "state": "valid", "error": "<b>refused"},
        usual | {"name": "old.example", "state": "expired", "source": "manual"},
        usual | {"name": "off.example", "state": "pending", "error": "ACME is off"},
    ]
    fake = Fake(Scene(3, 1, certificates=rows))
    browser.open(f"{fake.url}/ui/")
    browser.see("The certificate for old.example expired on")
    browser.see("The certificate for stuck.example cannot be renewed")
    browser.see("off.example has no certificate yet")
    assert "fine.example" not in browser.text()
    browser.run("location.hash = '#/services'")
    for words in ("fine.example\tvalid\tACME", "<i>CA", "<b>refused"):
        browser.see(words)
    browser.shoot(PICTURES / "certificates.png")
    browser.open("about:blank")
    fake.close()
    browser.quiet()


def test_charts(browser: Browser) -> None:
    """Charts have labelled axes. A peer that reports no resource usage gets dashes."""
    fake = Fake(Scene(3, 1))
    browser.open(f"{fake.url}/ui/#/peers")
    browser.see("12.5%\t48.0 MB\t20.0 GB (25%)")
    assert browser.run("document.querySelector('tbody').innerText").endswith("\t\u2013" * 3)
    browser.run("location.hash = '#/peer/peer-1'")
    browser.see("Latency (ms)\nmedian (p50)\np99\n3\n1.5\n0\n")  # the p99 is always 2.4 ms
    points = browser.run("document.querySelector('.chart g.move polyline').getAttribute('points')")
    assert {point.split(",")[1] for point in points.split()} == {"20.0"}
    labels = browser.run("document.querySelector('.chart .x').innerText").split()
    first, middle, last = (int(text[3:5]) * 60 + int(text[6:]) for text in labels)
    assert (middle - first) % 3600 == (last - middle) % 3600 == 1795, labels  # 360 samples
    fake.close()
    browser.quiet()


def test_token(browser: Browser) -> None:
    """A peer that wants a token is asked with it, and invites another machine."""
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home:
        secret = Path(home) / "token"
        secret.write_text("open-sesame-open-sesame-open-sesame")
        secret.chmod(0o600)
        cluster = Cluster(Path(home))
        try:
            peer = cluster.add(f"http.admin_token_file={secret}")
            browser.open(f"{peer.url}/ui/")
            browser.see("requires an API token")
            browser.run(
                "document.getElementById('token').value = 'open-sesame-open-sesame-open-sesame'"
            )
            browser.click("Sign in")
            browser.see("Ready for your data.")
            browser.click("Add a peer")
            browser.click("Create invite")
            browser.see("gossamerd --data /srv/gossamer --join ")
        finally:
            cluster.close()
    browser.errors = [error for error in browser.errors if "status of 401" not in error]
    browser.quiet()


def test_keys(browser: Browser, cluster: Cluster) -> None:
    """Text stays text; a picture is one; a value is edited and deleted."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/kv/app/%3Cimg%20src=x%3E", "PUT", b"<b>x</b>", {"Content-Type": "text/html"})
    ask(f"{url}/v1/kv/app/chart", "PUT", CHART.read_bytes(), {"Content-Type": "image/svg+xml"})
    note = {"Content-Type": "application/json", "Gossamer-Meta-Who": "me"}
    note["Cache-Control"] = "max-age=600"
    ask(f"{url}/v1/kv/app/note", "PUT", b'{"a":1}', note)
    browser.open(f"{url}/ui/#/keys/app")
    browser.see("<img src=x>")
    browser.click("<img src=x>")
    browser.see("<b>x</b>")
    browser.run("location.hash = '#/key/app/chart'")
    browser.wait("document.querySelector('.picture img')?.naturalWidth > 0")
    browser.shoot(PICTURES / "picture.png")
    browser.run("location.hash = '#/key/app/note'")
    browser.see('"a": 1')
    browser.click("Edit")
    browser.run("document.querySelector('#view textarea').value = '{\"a\":2}'")
    browser.click("Save")
    browser.see('"a": 2')
    status, fields, body = ask(f"{cluster.peers[1].url}/v1/kv/app/note")
    assert (status, body, fields["gossamer-meta-who"]) == (200, b'{"a":2}', "me")
    assert fields["cache-control"] == "max-age=600"
    browser.click("Delete …")
    browser.see("Delete note?")
    browser.click_on("dialog .danger")
    wait("the key is gone", lambda: ask(f"{url}/v1/kv/app/note")[0] == 404)
    browser.quiet()


def test_trace(browser: Browser, cluster: Cluster) -> None:
    """A read from one peer to another, and where its time went."""
    for i in range(20):
        ask(f"{cluster.peers[0].url}/v1/kv/app/many/{i}", "PUT", b"x")
    browser.open(f"{cluster.peers[0].url}/ui/#/thread/peer-1/peer-2")
    browser.see("No recent request between")
    browser.click("Trace a read now")
    browser.see("HEAD /v1/kv/app/")
    browser.click("HEAD /v1/kv/app/")
    browser.see("Request trace")
    browser.see("replica")
    browser.quiet()


def test_services(browser: Browser, cluster: Cluster) -> None:
    """Instances, tags and routes are shown as text, and an instance is drained and resumed."""
    service = f"{cluster.peers[0].url}/v1/services/%3Cb%3Eshop/%3Ci%3E1"
    ask(service, "PUT", b'{"port":9,"tags":["<s>v2"],"checks":[{"ttl":"10m"}]}')
    ask(f"{service}/health?state=critical&output=%3Cu%3Efull", "PUT")
    route = f"{cluster.peers[0].url}/v1/routes/front"
    ask(route, "PUT", b'{"host":"shop.example","path":"/cart","service":"<b>shop"}')
    # The overview requests the services only every few seconds, and less often under load.
    services = f"{cluster.peers[1].url}/v1/services"
    wait("peer-2 knows the check's output", lambda: b"<u>full" in ask(services)[2])
    browser.open(f"{cluster.peers[1].url}/ui/")
    browser.see("Instance <i>1 of service <b>shop is critical")
    browser.run("location.hash = '#/services'")
    for words in ("Instance\tHealth", "<i>1", "critical", "<u>full", "<s>v2", "shop.example/cart"):
        browser.see(words)

    def is_draining() -> bool:
        return bool(cluster.peers[0].get("/v1/services")["services"][0]["instances"][0]["draining"])

    ask(f"{service}/health?state=passing", "PUT")
    browser.see("passing")
    browser.click("Drain …")
    browser.see("This is the last healthy instance")
    entries.submit(browser, "The instance is drained")
    assert is_draining()
    browser.click("Close")
    browser.click("Resume …")
    entries.submit(browser)
    wait("it is resumed", lambda: not is_draining())
    ask(route, "DELETE")
    ask(service, "DELETE")
    browser.quiet()


def test_find(browser: Browser, cluster: Cluster) -> None:
    """A key is found, and opened, by the keyboard alone."""
    ask(f"{cluster.peers[0].url}/v1/kv/app/img/seven", "PUT", b"7")
    browser.open(f"{cluster.peers[0].url}/ui/")
    browser.see("Your data is safe.")
    browser.type("/")
    browser.type("app/img/s")
    browser.see("app/img/seven")
    browser.type("\r")
    browser.wait("location.hash === '#/key/app/img%2Fseven'")
    browser.see("(in sync)")
    browser.quiet()


def test_conflict(browser: Browser, cluster: Cluster) -> None:
    """Two values side by side become one."""
    one, two, three = (f"{peer.url}/v1/kv/app/cart" for peer in cluster.peers[:3])
    ask(one, "PUT", b"milk")
    seen = {"Gossamer-Context": ask(f"{one}?siblings=all")[1]["gossamer-context"]}
    ask(two, "PUT", b"milk,eggs", seen)
    ask(three, "PUT", b"milk,bread", seen)
    browser.open(f"{cluster.peers[0].url}/ui/#/key/app/cart")
    browser.see("Keep this value")
    browser.shoot(PICTURES / "conflict.png")
    browser.click("Keep the merged value")
    browser.see("(in sync)")
    status, _, body = ask(f"{two}?siblings=all")
    assert (status, sorted(body.split(b","))) == (200, [b"bread", b"eggs", b"milk"])
    browser.quiet()


def test_both(browser: Browser, cluster: Cluster) -> None:
    """Two texts that do not merge: both are there to be edited, and notes stay."""
    url = f"{cluster.peers[0].url}/v1/kv/app/memo"
    ask(url, "PUT", b"call")
    seen = {"Gossamer-Context": ask(f"{url}?siblings=all")[1]["gossamer-context"]}
    ask(url, "PUT", b"call Ann", seen)
    ask(url, "PUT", b"buy milk", seen | {"Gossamer-Meta-Who": "me", "Content-Type": "text/x-memo"})
    browser.open(f"{cluster.peers[0].url}/ui/#/key/app/memo")
    browser.see("cannot be merged automatically")
    assert "Keep the merged value" not in browser.text()
    browser.click("Keep this text")
    browser.see("(in sync)")
    status, fields, body = ask(f"{url}?siblings=all")
    assert (status, body.split(b"\n")) == (200, [b"buy milk", b"call Ann"]), body
    assert (fields["gossamer-meta-who"], fields["content-type"]) == ("me", "text/x-memo")
    assert fields["cache-control"] == "no-store"
    browser.quiet()


def test_tables(browser: Browser, cluster: Cluster) -> None:
    """The entries of a table, and who holds a lock."""
    url = cluster.peers[0].url
    cluster.configure("strong", "strong")
    ask(f"{url}/v1/txn/strong/orders", "POST", b'{"then":[{"put":"<b>7</b>","data":"chair"}]}')
    ask(f"{url}/v1/locks/strong/backup?ttl=10m", "POST", b"host-7")
    browser.open(f"{url}/ui/#/key/strong/orders")
    browser.see("<b>7</b>")
    browser.open(f"{url}/ui/#/key/strong/backup")
    browser.see("host-7")
    browser.quiet()


VIEWS = ["#/", "#/peers", "#/peer/peer-2", "#/thread/peer-1/peer-2", "#/trace/0", "#/keys"]
VIEWS += ["#/keys/app", "#/key/app/chart", "#/conflicts", "#/services", "#/events"]
VIEWS += ["#/admin/apps", "#/admin/backups", "#/admin/audit"]
VIEWS += ["#/keys/redis", "#/key/redis/user", "#/sql", "#/files", "#/file/preview/logo.svg"]


def test_safe(browser: Browser, cluster: Cluster) -> None:
    """All is well, and no view is wider than a small telephone."""
    browser.open(f"{cluster.peers[0].url}/ui/")
    browser.see(SAFE.format("three"))
    usage = "/\\d%\\t[\\d.]+ MB\\t[\\d.]+ [MGT]B/g"  # CPU, memory and free disk
    browser.wait(f"document.body.innerText.match({usage})?.length === 5")
    browser.shoot(PICTURES / "safe.png")
    browser.paint("light")
    browser.resize(320, 1500)
    time.sleep(1)
    browser.shoot(PICTURES / "narrow.png")
    for view in VIEWS:
        browser.run(f"location.hash = {json.dumps(view)}")
        browser.wait("document.querySelector('h1')?.innerText.length > 0")
        assert browser.run("document.documentElement.scrollWidth") <= 320, view
    browser.resize(1400, 880)
    browser.paint("dark")
    browser.quiet()


def test_sixth(browser: Browser, cluster: Cluster) -> None:
    """A sixth peer takes its share."""
    for i in range(40):
        ask(f"{cluster.peers[0].url}/v1/kv/bulk/{i}", "PUT", os.urandom(1_000_000))
    browser.open(f"{cluster.peers[0].url}/ui/")
    browser.see("peer-5")
    # The join takes about as long as one poll, so it is paused until the UI has shown it.
    config = cluster.home / "peer-6.yaml"
    config.write_text("rebalance: { rate_max: 0 }\n")
    peer = cluster.add(config=config)
    browser.see("peer-6 is joining")
    config.write_text("rebalance: { rate_max: 32MiB/s }\n")
    assert ask(f"{peer.url}/v1/config/reload", "POST")[0] < 300
    time.sleep(1)  # the others make room
    browser.shoot(PICTURES / "sixth.png")
    wait("peer-6 has its share", lambda: cluster.active() == 6, 60)
    browser.quiet()


def test_dead(browser: Browser, cluster: Cluster) -> None:
    """One peer dies: nothing is lost, and giving it up asks first."""
    browser.open(f"{cluster.peers[0].url}/ui/")
    browser.see("peer-6")
    cluster.peers.pop().kill()
    browser.see("peer-6 has been unreachable")
    browser.see("Your data is safe.")
    browser.shoot(PICTURES / "dead.png")
    browser.click("Remove peer …")
    browser.see("would move")
    browser.click("Cancel")
    browser.quiet()


def quiet_after_outage(browser: Browser) -> None:
    """Dead peers do not answer, and the list of certificates needs a quorum."""
    browser.errors = [error for error in browser.errors if "net::ERR_" not in error and
                      not ("status of 503" in error and error.endswith("/v1/certificates"))]
    browser.quiet()


def test_cut(browser: Browser, cluster: Cluster) -> None:
    """The page sees both sides of a cut, which no peer can."""
    cluster.part([0, 1], list(range(2, len(cluster.peers))))
    browser.open(f"{cluster.peers[0].url}/ui/")
    browser.see("The network is partitioned.")
    time.sleep(1)
    browser.shoot(PICTURES / "cut.png")
    cluster.heal()
    browser.wait("!document.body.innerText.includes('The network is partitioned.')", 40)
    wait("all peers are reconnected", lambda: all(map(cluster.is_connected, cluster.peers)))
    quiet_after_outage(browser)


def test_moves_on(browser: Browser, cluster: Cluster) -> None:
    """The UI fails over when its peer dies, and returns even if /readyz of that peer fails."""
    browser.open(f"{cluster.peers[0].url}/ui/")
    browser.see("peer-1")
    browser.see("Alerts and activity")
    cluster.peers[0].kill()
    browser.see("peer-1 is not responding.")
    browser.see("peer-1 has been unreachable")
    browser.shoot(PICTURES / "moved.png")
    # /readyz succeeds until the restarted peer learns that peer-6 is dead. The browser is kept away
    # during that interval, so that the test always covers the harder case.
    browser.ask("Network.enable")
    browser.ask("Network.setBlockedURLs", urls=[f"{cluster.peers[0].url}/*"])
    cluster.peers[0].again()
    wait("peer-1 knows which peers are alive", lambda: cluster.is_connected(cluster.peers[0]))
    browser.ask("Network.setBlockedURLs", urls=[])
    browser.wait("!document.body.innerText.includes('peer-1 is not responding.')")
    browser.see("connected to peer-1")
    quiet_after_outage(browser)


def test_silence(browser: Browser) -> None:
    """Nobody answers for a while: each view shows what it has to when somebody does."""
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home:
        cluster = Cluster(Path(home))
        try:
            peer = cluster.add()
            ask(f"{peer.url}/v1/kv/app/note", "PUT", b"here again")
            for view, words in (("key/app/note", "here again"), ("keys", "app\t")):
                browser.open(f"{peer.url}/ui/#/events")
                browser.see("connected to peer-1")
                peer.process.send_signal(signal.SIGSTOP)
                os.waitpid(peer.process.pid, os.WUNTRACED)
                browser.run(f"location.hash = '#/{view}'")
                browser.see("and no other peer is reachable")
                assert words not in browser.text()
                peer.process.send_signal(signal.SIGCONT)
                browser.see(words)
                browser.wait("!document.body.innerText.includes('no other peer is reachable')")
        finally:
            cluster.close()
    browser.errors = [error for error in browser.errors if "net::ERR_" not in error]
    browser.quiet()


def main() -> int:
    """Runs all; ends with how many passed."""
    if not program():
        print("FAIL ui: chromium is not installed; run `make deps`")
        return 1
    PICTURES.mkdir(parents=True, exist_ok=True)
    alone: list[Callable[[Browser], None]] = [test_size, test_sentences, test_token]
    if not os.environ.get("BRIEF"):  # it measures a frame rate, and `make check` fills the machine
        alone += [test_fifty]
    alone += [test_silence, test_charts, test_certificates]
    alone += hands.ALONE + drafts.ALONE + entries.ALONE + console.ALONE + buckets.ALONE
    alone += admin.ALONE
    shared: list[Callable[[Browser, Cluster], None]] = [
        test_keys,
        test_trace,
        test_services,
        test_find,
        test_conflict,
        test_both,
        test_tables,
        *hands.SHARED,
        *drafts.SHARED,
        *entries.SHARED,
        *names.SHARED,
        *console.SHARED,
        *buckets.SHARED,
        *cron.SHARED,
        *versions.SHARED,
        test_safe,
        test_sixth,
        test_dead,
        test_cut,
        test_moves_on,
    ]
    failed = passed = 0
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home, ExitStack() as open_ones:
        browser = Browser()
        open_ones.callback(browser.close)
        browser.paint("dark")

        @cache
        def cluster() -> Cluster:
            made = Cluster(Path(home))
            open_ones.callback(made.close)
            made.grow(5)
            return made

        def on_cluster(test: Callable[[Browser, Cluster], None]) -> None:
            test(browser, cluster())

        runs: list[tuple[str, Callable[[], None]]] = []
        runs += [(test.__name__, partial(test, browser)) for test in alone]
        runs += [(test.__name__, partial(on_cluster, test)) for test in shared]
        for name, run in runs:
            if sys.argv[1:] and name not in sys.argv[1:]:
                continue
            browser.open("about:blank")
            browser.errors.clear()
            browser.questions.clear()
            begun = time.monotonic()
            try:
                run()
                passed += 1
                print(f"ok {name} {time.monotonic() - begun:.1f} s", flush=True)
            except Exception:
                failed += 1
                print(f"FAILED {name}\n{traceback.format_exc()}", flush=True)
                browser.shoot(PICTURES / f"failed-{name}.png")
    print(f"{passed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
