"""What is typed into the page at /ui/ stays until it is saved or thrown away."""

import json
import tempfile
from collections.abc import Callable
from pathlib import Path

from browser import Browser
from peers import Cluster, ask

TYPED = "document.querySelector('#view textarea')?.value"


def write(browser: Browser, text: str) -> None:
    """Has a text in the field for the value, as if it was typed."""
    browser.wait(f"{TYPED} !== undefined")
    browser.run(f"void (document.querySelector('#view textarea').value = {json.dumps(text)})")
    browser.run("void document.querySelector('#view textarea').focus()")
    browser.type("!")  # at the end


def test_draft(browser: Browser, cluster: Cluster) -> None:
    """Another view, the way back, a reload and another key: the text is there again."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/kv/desk/a", "PUT", b"one\r\ntwo\r\n")
    ask(f"{url}/v1/kv/desk/b", "PUT", b"other")
    browser.open(f"{url}/ui/#/keys/desk")
    browser.click("a\n")
    browser.click("Edit")
    write(browser, "one\ntwo\nthree")
    browser.run("history.back()")
    browser.see("Unsaved changes: desk/a")
    browser.click("b\n")
    browser.see("other")
    browser.click("desk/a")
    browser.wait(f"{TYPED} === 'one\\ntwo\\nthree!'")
    browser.see("You have unsaved changes.")
    assert "Unsaved changes:" not in browser.text()
    browser.reload()
    browser.see("You have unsaved changes.")
    assert browser.questions == ["beforeunload"]
    browser.tab("Save")
    browser.press("Enter")
    browser.see("Stored on")
    browser.wait("document.activeElement.innerText === 'Edit'")
    assert ask(f"{url}/v1/kv/desk/a")[2] == b"one\r\ntwo\r\nthree!"
    browser.click("Edit")
    write(browser, "nothing")
    browser.click("Cancel")
    browser.see("Discard your changes?")
    browser.press("Escape")
    assert browser.run(TYPED) == "nothing!"
    browser.click("Cancel")
    browser.click("Discard")
    browser.wait(f"{TYPED} === undefined")
    browser.run("location.hash = '#/keys/desk'")
    browser.see("b\n")
    assert "Unsaved changes" not in browser.text()
    browser.quiet()


def test_overtaken(browser: Browser, cluster: Cluster) -> None:
    """Somebody else writes meanwhile: both texts are shown before one replaces the other."""
    url = cluster.peers[0].url
    cluster.configure("firm", "strong")
    for ns in ("desk", "firm"):
        browser.open(f"{url}/ui/#/key/{ns}/new")
        write(browser, "mine")
        ask(f"{url}/v1/kv/{ns}/new", "PUT", b"theirs")
        browser.click("Save")
        browser.see("Another client changed this key while you were editing it.")
        browser.see("theirs")
        assert browser.run(TYPED) == "mine!"
        ask(f"{url}/v1/kv/{ns}/new", "PUT", b"theirs too")
        browser.run("location.hash = '#/keys'")
        browser.click(f"{ns}/new")
        browser.see("theirs too")
        browser.click("Save")
        browser.wait(f"{TYPED} === undefined")
        assert ask(f"{url}/v1/kv/{ns}/new")[2] == b"mine!"
    browser.errors = [error for error in browser.errors if "status of 412" not in error]
    browser.quiet()


def test_last_write_wins(browser: Browser, cluster: Cluster) -> None:
    """Where no two values stay side by side, an edit replaces nothing that was not shown."""
    url = cluster.peers[0].url
    for ns, conflict in (("last", "lww"), ("firm", "strong")):
        cluster.configure(ns, conflict)
        ask(f"{url}/v1/kv/{ns}/k", "PUT", b"first")
        browser.open(f"{url}/ui/#/key/{ns}/k")
        browser.click("Edit")
        write(browser, "mine")
        ask(f"{url}/v1/kv/{ns}/k", "PUT", b"theirs")
        browser.click("Save")
        browser.see("Another client changed this key while you were editing it.")
        assert ask(f"{url}/v1/kv/{ns}/k")[2] == b"theirs"
        browser.click("Save")
        browser.wait(f"{TYPED} === undefined")
        assert ask(f"{url}/v1/kv/{ns}/k")[2] == b"mine!"
    browser.errors = [error for error in browser.errors if "status of 412" not in error]
    browser.quiet()


def test_member(browser: Browser, cluster: Cluster) -> None:
    """A member that was typed is there after another one was removed."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/crdt/desk/set", "POST", b'{"set":{"add":["x","y"]}}')
    browser.open(f"{url}/ui/#/key/desk/set")
    browser.see("\u00d7")
    browser.run("document.querySelector('[data-id=member]').focus()")
    browser.type("zeta")
    browser.click_on(".members button")
    browser.wait("document.querySelectorAll('.members button').length === 1")
    assert browser.run("document.querySelector('[data-id=member]').value") == "zeta"
    browser.click("Add")
    browser.see("zeta")
    assert browser.run("document.querySelector('[data-id=member]').value") == ""
    browser.quiet()


def test_double_click(browser: Browser, cluster: Cluster) -> None:
    """Each of several quick changes reloads the key, and the key is still shown only once."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/crdt/desk/count", "POST", b'{"counter":{"add":1}}')
    browser.open(f"{url}/ui/#/key/desk/count")
    browser.see("+ 1")
    browser.run("for (let i = 0; i < 4; i++) document.querySelector('[data-id=\"+ 1\"]').click()")
    outputs = "[...document.querySelectorAll('#view output')].map((one) => one.innerText).join()"
    browser.wait(f"{outputs} === '5'")
    browser.quiet()


def test_long_set(browser: Browser, cluster: Cluster) -> None:
    """All members of a long set are in reach."""
    url = cluster.peers[0].url
    for begin in (0, 1000):
        members = [f"m{i:04}" for i in range(begin, begin + 1000)]
        body = json.dumps({"set": {"add": members}}).encode()
        assert ask(f"{url}/v1/crdt/desk/long", "POST", body)[0] == 204
    browser.open(f"{url}/ui/#/key/desk/long")
    browser.see("m0000")
    assert "m1999" not in browser.text()
    browser.click("Load more")
    browser.see("m1999")
    browser.quiet()


# Texts that are no JSON: line, column, and what is said.
FAULTS = [
    ('{"a":1,}', 1, 8, "a name in quotes is missing"),
    ('{"a":1\n "b":2}', 2, 2, '"," or "}" is missing'),
    ('{"a":"x\ny"}', 1, 8, "a closing quote is missing"),
    ("[1,2", 1, 5, '"," or "]" is missing'),
    ("{'a':1}", 1, 2, 'a name in quotes or "}" is missing'),
    ('["ü😀" 1]', 1, 7, '"," or "]" is missing'),
    ("1 2", 1, 3, "unexpected text after the end"),
    ("", 1, 1, "a value is missing"),
]


def test_json(browser: Browser, cluster: Cluster) -> None:
    """Broken JSON is saved as text or not at all; whole JSON loses nothing."""
    url, own = cluster.peers[0].url, {"Content-Type": "application/json"}
    exact = b'{"id":12345678901234567890,"x":1.0,"x":2}'
    ask(f"{url}/v1/kv/desk/exact", "PUT", exact, own)
    ask(f"{url}/v1/kv/desk/json", "PUT", b'{"a":1}', own)
    browser.open(f"{url}/ui/#/key/desk/exact")
    browser.click("Edit")
    assert browser.run(TYPED) == exact.decode()
    browser.run("location.hash = '#/key/desk/json'")
    browser.see('"a": 1')
    faults = browser.run(
        f"""import("/ui/value.js").then(({{ faultOf }}) =>
        {json.dumps([fault[0] for fault in FAULTS])}.map(faultOf)
          .map(({{ line, column, text }}) => [line, column, text]))"""
    )
    assert faults == [list(fault[1:]) for fault in FAULTS], faults
    browser.click("Edit")
    write(browser, '{"a":1')
    browser.click("Save")
    browser.see('This is not valid JSON. Line 1, column 7: "," or "}" is missing.')
    assert ask(f"{url}/v1/kv/desk/json")[2] == b'{"a":1}'
    browser.click("Save as text")
    browser.wait(f"{TYPED} === undefined")
    _, fields, body = ask(f"{url}/v1/kv/desk/json")
    assert (fields["content-type"], body) == ("text/plain; charset=utf-8", b'{"a":1!')
    browser.run("location.hash = '#/key/desk/fresh'")
    write(browser, '{"b":')
    browser.click("Save")
    browser.see("This is not valid JSON. Line 1, column 6: a value is missing.")
    browser.click("Cancel")
    browser.click("Discard")
    browser.wait(f"{TYPED} === ''")
    browser.quiet()


def test_bytes(browser: Browser, cluster: Cluster) -> None:
    """What cannot be seen in a text is there after an edit: its mark, and the ends of lines."""
    url, own = cluster.peers[0].url, {"Content-Type": "application/json"}
    for end in (b"\r", b"\r\n", b"\n"):
        begin = b"\xef\xbb\xbf[1," + end
        ask(f"{url}/v1/kv/desk/bytes", "PUT", begin + b"2]", own)
        browser.open(f"{url}/ui/#/key/desk/bytes")
        browser.click("Edit")
        browser.wait(f"{TYPED} === '\\ufeff[1,\\n2]'")
        browser.run("void (document.querySelector('#view textarea').value += '\\n')")
        browser.click("Save")
        browser.wait(f"{TYPED} === undefined")
        assert ask(f"{url}/v1/kv/desk/bytes")[2] == begin + b"2]" + end
        browser.open("about:blank")
    ask(f"{url}/v1/kv/desk/bytes", "PUT", b"a\nb\r\n")
    browser.open(f"{url}/ui/#/key/desk/bytes")
    browser.click("Edit")
    write(browser, "a\nb\n")
    browser.see("mixed line endings")
    browser.click("Save")
    browser.wait(f"{TYPED} === undefined")
    browser.quiet()


def test_file(browser: Browser, cluster: Cluster) -> None:
    """Nor does a file become JSON by taking the place of some."""
    url = cluster.peers[0].url
    ask(f"{url}/v1/kv/desk/file", "PUT", b"[1]", {"Content-Type": "application/json"})
    browser.open(f"{url}/ui/#/key/desk/file")
    browser.see("Stored on")
    browser.run(
        """void (() => {
        const field = document.querySelector("input[type=file]"), files = new DataTransfer();
        files.items.add(new File(["a,b"], "list.csv", { type: "text/csv" }));
        field.files = files.files;
        field.dispatchEvent(new Event("change"));
        })()"""
    )
    browser.see("This is not valid JSON.")
    browser.click("Save as text/csv")
    browser.see("a,b")
    _, fields, body = ask(f"{url}/v1/kv/desk/file")
    assert (fields["content-type"], body) == ("text/csv", b"a,b")
    browser.quiet()


def test_last(browser: Browser) -> None:
    """One peer of three is left: values and lists are there, and what is typed waits."""
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home:
        cluster = Cluster(Path(home))
        try:
            cluster.grow(3)
            url = cluster.peers[0].url
            ask(f"{url}/v1/kv/desk/last?consistency=all", "PUT", b"one")
            browser.open(f"{url}/ui/#/key/desk/last")
            browser.click("Edit")
            write(browser, "two")
            for peer in cluster.peers[1:]:
                peer.kill()
            browser.click("Save")
            browser.see("Your changes are kept here.")
            browser.run("location.hash = '#/keys/desk'")
            browser.see("may be out of date")
            browser.click("last")
            browser.see("may be out of date")
            browser.wait(f"{TYPED} === 'two!'")
        finally:
            cluster.close()
    browser.errors = [error for error in browser.errors if "status of 503" not in error]
    browser.errors = [error for error in browser.errors if "net::ERR_" not in error]
    browser.quiet()


ALONE: list[Callable[[Browser], None]] = [test_last]
SHARED: list[Callable[[Browser, Cluster], None]] = [
    test_draft,
    test_overtaken,
    test_last_write_wins,
    test_member,
    test_double_click,
    test_long_set,
    test_json,
    test_bytes,
    test_file,
]
