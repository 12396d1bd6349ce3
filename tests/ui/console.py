"""The query console of the web UI."""

import json
import os
import queue
import urllib.parse
from collections.abc import Callable
from pathlib import Path

from browser import Browser
from fake import Fake, Scene
from peers import Cluster, ask

PICTURES = Path(os.environ.get("BUILD", "build")) / "ui"
EDITOR = "document.querySelector('#view textarea')"
STATUS = "document.querySelector('#view [role=status]').textContent"
SERIES = "WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s{}) "


def texts(browser, selector):
    return browser.run(f"[...document.querySelectorAll('{selector}')].map((e) => e.textContent)")


def start(browser, statement):
    """Enters a statement and presses Ctrl+Enter."""
    browser.wait(f"Boolean({EDITOR})")
    browser.run(f"{EDITOR}.value = {json.dumps(statement)}; {EDITOR}.focus()")
    for kind in ("rawKeyDown", "keyUp"):
        browser.ask("Input.dispatchKeyEvent", type=kind, key="Enter", modifiers=2)


def run(browser, statement):
    start(browser, statement)
    browser.wait(f"!{STATUS}.startsWith('Running')")


def test_sql_result(browser: Browser, cluster: Cluster) -> None:
    """A link fills the editor without running it. Cells are exact, and text stays text."""
    url = cluster.peers[0].url
    for i in range(12):
        user = {"city": ["<b>Oslo", "Köln", "Lima"][i % 4 % 3], "age": 20 + i}
        ask(f"{url}/v1/kv/users/{i}", "PUT", json.dumps(user).encode())
    statement = "SELECT city, count(*), avg(age) / 1\nFROM users GROUP BY city ORDER BY city"
    browser.open(f"{url}/ui/#/sql/{urllib.parse.quote(statement, safe='')}")
    browser.wait(f"{EDITOR}?.value === {json.dumps(statement)}")
    assert browser.run(STATUS) == ""
    browser.click("Run")
    browser.see("3 rows in")
    assert " ".join(texts(browser, "td")) == "<b>Oslo 6 25.5 Köln 3 25.0 Lima 3 26.0"
    assert texts(browser, ".chart:first-child span") == ["<b>Oslo", "6", "Köln", "3", "Lima", "3"]
    browser.shoot(PICTURES / "sql-bars.png")
    browser.resize(320, 900)
    assert browser.run("document.documentElement.scrollWidth") <= 320
    browser.resize(1400, 880)

    statement = """SELECT 9007199254740993 AS "<i>", -1.5e-7, '1 "2\\', NULL, x'ff00', '%41/'"""
    run(browser, statement)
    cells = texts(browser, "td")
    assert float(cells.pop(1)) == -1.5e-7
    assert cells == ["9007199254740993", '1 "2\\', "NULL", "x'ff00'", "%41/"], cells
    assert texts(browser, "th")[0] == "<i>" and not texts(browser, ".chart")
    browser.reload()
    browser.wait(f"{EDITOR}?.value === {json.dumps(statement)}")
    browser.quiet()


def test_sql_charts(browser: Browser, cluster: Cluster) -> None:
    """Lines are to scale and have gaps at NULL. Negative bars extend to the left of zero."""
    def attributes(selector, name):
        return browser.run(
            f"[...document.querySelectorAll('{selector}')].map((e) => e.getAttribute('{name}'))")

    browser.open(f"{cluster.peers[0].url}/ui/#/sql")
    run(browser, "VALUES ('2026-01-01', -10), ('2026-01-02', 10), ('2026-01-03', NULL),"
                 " ('2026-01-05', 0)")
    assert attributes("polyline", "points") == [
        "0.0,100.0 0.0,100.0 60.0,0.0", "240.0,50.0 240.0,50.0"]
    assert texts(browser, ".y span") == ["10", "0", "-10"]
    browser.shoot(PICTURES / "sql-line.png")
    run(browser, "VALUES ('a', -10), ('b', 30)")
    assert (attributes("rect", "x"), attributes("rect", "width")) == (["0", "60"], ["60", "180"])
    for rows in ("('a', 1), ('a', 2)", "('a', 1), ('b', 'x')", "('a', 1), ('b', 9e999)"):
        run(browser, f"VALUES {rows}")
        assert len(texts(browser, "td")) == 4 and not texts(browser, ".chart"), rows
    browser.quiet()


def test_sql_limits(browser: Browser, cluster: Cluster) -> None:
    """The console says when it cuts a result or a cell."""
    browser.open(f"{cluster.peers[0].url}/ui/#/sql")
    run(browser, SERIES.format(" LIMIT 1000") + "SELECT n, n FROM s")
    assert browser.run(STATUS).startswith("1,000 rows in") and texts(browser, ".chart")
    run(browser, SERIES.format(" LIMIT 1001") + "SELECT n, n FROM s")
    browser.see("Only the first 1,000 rows are shown.")
    assert len(texts(browser, "tbody tr")) == 1000 and not texts(browser, ".chart")
    run(browser, "SELECT hex(zeroblob(200000))")
    assert texts(browser, "td") == ["0" * 500 + " … (truncated)"]
    browser.quiet()


def test_sql_errors(browser: Browser, cluster: Cluster) -> None:
    """An error marks its place and shows the hint. A query that never ends can be cancelled."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/kv/towns/1", "PUT", b'{"city":"Oslo"}')
    browser.open(f"{url}/ui/#/sql")
    run(browser, "SELECT 1,\n'😀<b>' FROM FROM towns")
    browser.see("line 2, column 13: ")
    assert texts(browser, "pre, mark") == ["'😀<b>' FROM FROM towns", "FROM"]
    assert browser.run(f"{EDITOR}.value.slice({EDITOR}.selectionStart)") == "FROM towns"
    run(browser, "SELECT ctiy FROM towns")
    assert "city" in texts(browser, "#view [role=alert]")[0]
    browser.shoot(PICTURES / "sql-error.png")
    start(browser, SERIES.format("") + "SELECT count(*) FROM s")
    browser.wait(f"{STATUS}.endsWith('%')")
    browser.click("Cancel")
    browser.see("Cancelled.")
    run(browser, "SELECT 7")
    assert texts(browser, "td") == ["7"] and texts(browser, "#view [role=alert]") == [""]
    browser.errors = [error for error in browser.errors if "status of 400" not in error]
    browser.quiet()


def test_sql_stream(browser: Browser) -> None:
    """Progress and warnings are shown. The rows of a failed response are not."""
    lines: queue.Queue[bytes] = queue.Queue()
    fake = Fake(Scene(3, 1, sql=lines))
    browser.open(f"{fake.url}/ui/#/sql")
    for ending, words, cells in (
        (b'{"done":true,"warnings":["<b>careful"]}\n', "<b>careful", ["1"]),
        (b'{"error":{"detail":"too big","hint":"<b>less"}}\n', "too big\n\n<b>less", []),
        (b"[2", "before the result was complete", []),
    ):
        start(browser, "SELECT 1")
        lines.put(b'{"progress":0.42}\n\n{"columns":["n"]}\n[')
        browser.see("42%")
        lines.put(b"1]\n" + ending)
        lines.put(b"")
        browser.see(words)
        assert texts(browser, "td") == cells
    fake.close()
    browser.quiet()


ALONE: list[Callable[[Browser], None]] = [test_sql_stream]
SHARED: list[Callable[[Browser, Cluster], None]] = [
    test_sql_result,
    test_sql_charts,
    test_sql_limits,
    test_sql_errors,
]
