"""Redis collections and maps in the web UI: listing, paging, editing and concurrent changes."""

import json
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import quote

from browser import Browser
from peers import Cluster, ask, wait

ROWS = (
    "[...document.querySelectorAll('.entries tbody tr')]"
    ".map((row) => [...row.querySelectorAll('.data')].map((cell) => cell.textContent))"
)


class Key:
    """A key in a strong namespace, as another client sees it."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.url = f"{cluster.peers[1].url}/v1/redis/redis/{name}"
        self.view = f"{cluster.peers[0].url}/ui/#/key/redis/{name}"
        cluster.configure("redis", "strong")
        wait("it is strong", lambda: ask(self.url, "POST", b'{"do":[["DEL"]]}')[0] == 200)

    def __call__(self, *command: Any) -> Any:
        """Runs a command and returns its reply."""
        status, _, body = ask(self.url, "POST", json.dumps({"do": [command]}).encode())
        assert status == 200, body
        return json.loads(body)["results"][0]


def see_rows(browser: Browser, rows: list[list[str]]) -> None:
    """Waits until the table has exactly these rows."""
    browser.wait(f"JSON.stringify({ROWS}) === JSON.stringify({json.dumps(rows)})")


def begin(browser: Browser, button: str) -> None:
    """Opens a dialog with the button that has this id."""
    browser.click_on(f'[data-id="{button}"]')


def submit(browser: Browser, refusal: str = "", **fields: str) -> None:
    """Fills in the dialog and submits it. It closes, or shows the refusal."""
    browser.wait("document.querySelector('dialog[open] .end :last-child')?.disabled === false")
    for label, text in fields.items():
        field = f"document.querySelector('dialog[open] [aria-label^={label}]')"
        browser.run(f"void ({field}.value = {json.dumps(text)})")
    browser.click_on("dialog .end :last-child")
    if refusal:
        browser.see(refusal)
    else:
        browser.wait("!document.querySelector('dialog')")


def quiet(browser: Browser, *statuses: int) -> None:
    """The console has no errors other than responses with these statuses."""
    expected = [f"status of {status}" for status in statuses]
    browser.errors = [one for one in browser.errors if not any(text in one for text in expected)]
    browser.quiet()


def test_hash(browser: Browser, cluster: Cluster) -> None:
    """Markup stays text, binary data survives, and a concurrent change is not overwritten."""
    key = Key(cluster, "user")
    key("HSET", "<b>f", "<img src=x>", "lines", "a\r\nb", {"b64": "/w=="}, {"b64": "AP8="})
    browser.open(key.view)
    see_rows(browser, [["<b>f", "<img src=x>"], ["lines", "a\\x0d\\x0ab"], ["hexff", "hex00 ff"]])
    begin(browser, "edit 1")
    submit(browser)
    assert key("HGET", "lines") == "a\r\nb"
    begin(browser, "edit 2")
    submit(browser, "two hex digits", Value="00 f")
    submit(browser, Value="00 ff fe")
    assert key("HGET", {"b64": "/w=="}) == {"b64": "AP/+"}
    begin(browser, "edit 0")
    key("HSET", "<b>f", "theirs")
    submit(browser, "Another client changed this field", Value="mine")
    browser.see("theirs")
    assert key("HGET", "<b>f") == "theirs"
    key("HSET", "other", "x")  # a change of another field is no conflict
    submit(browser)
    assert key("HGET", "<b>f") == "mine"
    begin(browser, "add")
    submit(browser, "This field already exists", Field="other", Value="")
    submit(browser, Field="new")
    assert key("HMGET", "other", "new") == ["x", ""]
    begin(browser, "ttl")
    submit(browser, TTL="600")
    browser.see("10 minutes")
    browser.run("location.hash = '#/keys/redis/user'")
    browser.see(f"user\nhash\n5 entries, {key('MEMORY', 'USAGE')} bytes\n10 minutes")
    quiet(browser, 412)


def test_list(browser: Browser, cluster: Cluster) -> None:
    """A list is created; an element is removed by position, and not after the list has shifted."""
    key = Key(cluster, "jobs")
    browser.open(key.view)
    browser.click("New list")
    submit(browser, Value="a")
    see_rows(browser, [["0", "a"]])
    key("RPUSH", "b", "a")
    begin(browser, "add")
    submit(browser, Value="c")
    see_rows(browser, [["0", "a"], ["1", "b"], ["2", "a"], ["3", "c"]])
    begin(browser, "remove 2")
    submit(browser)
    see_rows(browser, [["0", "a"], ["1", "b"], ["2", "c"]])
    begin(browser, "remove 1")
    key("LPOP")
    submit(browser, "Another client changed this element")
    browser.click("Cancel")
    see_rows(browser, [["0", "b"], ["1", "c"]])
    begin(browser, "edit 1")
    submit(browser, Value="d")
    assert key("LRANGE", 0, -1) == ["b", "d"]
    quiet(browser, 412)


def test_sorted_set(browser: Browser, cluster: Cluster) -> None:
    """Scores keep all their digits, and a refused edit changes nothing."""
    key = Key(cluster, "ranks")
    key("ZADD", "0.30000000000000004", "a", "1766734684.123", "b", "inf", "c")
    browser.open(key.view)
    see_rows(browser, [["a", "0.30000000000000004"], ["b", "1766734684.123"], ["c", "inf"]])
    begin(browser, "edit 0")
    submit(browser, "not a valid float", Score="x")
    submit(browser, Score="2")
    see_rows(browser, [["a", "2"], ["b", "1766734684.123"], ["c", "inf"]])
    begin(browser, "remove 1")
    key("ZADD", 7, "b")
    submit(browser, "Another client changed this member")
    assert key("ZSCORE", "b") == 7
    submit(browser)
    see_rows(browser, [["a", "2"], ["c", "inf"]])
    begin(browser, "edit 1")
    key("ZREM", "c")
    submit(browser, "no longer exists", Score="3")
    assert key("ZRANGE", 0, -1) == ["a"]
    quiet(browser, 412)


def test_paging(browser: Browser, cluster: Cluster) -> None:
    """The pages of each type hold every entry once, also where a scan needs several requests."""
    names = [f"{i:03}" for i in range(250)]
    pad = "x" * 400
    commands: dict[str, list[list[Any]]] = {
        "list": [["RPUSH", *(name + pad for name in names)]],
        "set": [["SADD", *(name + pad for name in names)]],
        "hash": [["HSET", *(part for name in names for part in (name, "v"))]],
        "zset": [["ZADD", *(part for name in names for part in (name, name + pad))]],
        "stream": [["XADD", f"{i + 1}-0", name, "v"] for i, name in enumerate(names)],
    }
    for kind, fill in commands.items():
        key = Key(cluster, f"long-{kind}")
        assert ask(key.url, "POST", json.dumps({"do": fill}).encode())[0] == 200
        browser.open(key.view)
        browser.see(f"long-{kind}")
        seen: list[str] = []
        for page in range(1, 10):
            browser.see(f"Page {page}:")
            rows = browser.run(ROWS)
            assert len(rows) <= 100, kind
            seen += [row[kind in ("list", "stream")][:3] for row in rows]
            if browser.run("document.querySelector('[data-id=next]').disabled"):
                break
            browser.click("Next")
        assert seen == (names[::-1] if kind == "stream" else names), kind
    key = Key(cluster, "huge")  # more than fits into one response
    for _ in range(10):
        key("RPUSH", "y" * 1_000_000)
    browser.open(key.view)
    browser.see("(1.0 MB)")
    quiet(browser, 413)


def test_set_and_map(browser: Browser, cluster: Cluster) -> None:
    """A Redis set is filtered and edited, and so is a map of an eventually consistent namespace."""
    key = Key(cluster, "tags")
    key("SADD", "red", "rose", "blue")
    browser.open(key.view)
    begin(browser, "add")
    submit(browser, Member="ruby")
    browser.run("document.querySelector('.toolbar input').focus()")
    browser.type("r*")
    browser.press("Enter")
    see_rows(browser, [["red"], ["rose"], ["ruby"]])
    begin(browser, "remove 0")
    submit(browser)
    assert key("SMEMBERS") == ["blue", "rose", "ruby"]
    url = f"{cluster.peers[0].url}/v1/crdt/desk/map"
    update = '{"map":{"update":{"name":{"register":{"set":"%s"}},"n":{"counter":{"add":1}}}}}'
    ask(url, "POST", (update % "first").encode())
    browser.run("location.hash = '#/key/desk/map'")
    see_rows(browser, [["n", "1"], ["name", "first"]])
    begin(browser, "edit 1")
    ask(url, "POST", (update % "theirs").encode())
    submit(browser, "Another client changed this field", Value="mine")
    submit(browser)
    see_rows(browser, [["n", "2"], ["name", "mine"]])
    begin(browser, "remove 0")
    submit(browser)
    assert json.loads(ask(url)[2])["value"] == {"name": "mine"}
    browser.quiet()


def test_read_only(browser: Browser) -> None:
    """A token with only the read scope shows a collection and cannot change it, even by GET."""
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home:
        cluster = Cluster(Path(home))
        try:
            url = cluster.add().url
            cluster.configure("redis", "strong")
            ask(f"{url}/v1/redis/redis/k", "POST", b'{"do":[["RPUSH","kept"]]}')
            bearer: dict[str, str] = {}
            for scope in ("admin", "read"):  # the first token must be an admin's
                body = json.dumps({"name": scope, "scopes": [scope]}).encode()
                token = json.loads(ask(f"{url}/v1/tokens", "POST", body, bearer)[2])["token"]
                bearer = {"Authorization": f"Bearer {token}"}
            write = quote('[["LLEN"],["LPOP"]]')
            assert ask(f"{url}/v1/redis/redis/k?do={write}", fields=bearer)[0] == 400
            browser.open(f"{url}/ui/#/key/redis/k")
            browser.see("requires an API token")
            browser.run(f"document.getElementById('token').value = {json.dumps(token)}")
            browser.click("Sign in")
            see_rows(browser, [["0", "kept"]])
            begin(browser, "remove 0")
            submit(browser, "scope")
        finally:
            cluster.close()
    browser.errors = [error for error in browser.errors if "net::ERR_" not in error]
    quiet(browser, 401, 403)


ALONE: list[Callable[[Browser], None]] = [test_read_only]
SHARED: list[Callable[[Browser, Cluster], None]] = [
    test_hash,
    test_list,
    test_sorted_set,
    test_paging,
    test_set_and_map,
]
