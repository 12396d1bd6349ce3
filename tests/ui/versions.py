"""The versions of a key and the history settings of a namespace in the web UI."""

from collections.abc import Callable

from browser import Browser
from buckets import PICTURES
from peers import Cluster, ask


def test_versions(browser: Browser, cluster: Cluster) -> None:
    """A user turns history on, sees what a write has changed, and restores the earlier version."""
    peer = cluster.peers[0]
    cluster.configure("ledger", "lww")
    browser.open(f"{peer.url}/ui/#/keys/ledger")
    browser.see("History is off.")
    browser.click("History settings …")
    browser.wait("document.activeElement.id === 'kept'")
    browser.run("document.activeElement.select()")
    browser.type("7d")
    browser.click("Save")
    browser.see("History is kept for 7d")
    assert peer.get("/v1/namespaces/ledger")["conflict"] == "lww"

    # Another client changes the duration before the dialog opens, and again before it is saved.
    ask(f"{peer.url}/v1/namespaces/ledger", "PATCH", b'{"history":"8d"}')
    browser.click("History settings …")
    browser.wait("document.querySelector('dialog[open] #kept')?.value === '8d'")
    ask(f"{peer.url}/v1/namespaces/ledger", "PATCH", b'{"history":"9d"}')
    browser.run("document.querySelector('dialog[open] #most').value = 90000000")
    browser.click("Save")
    browser.see("History is kept for 9d")

    for text in (b"same\n<b>right", b"same\nwrong"):
        ask(f"{peer.url}/v1/kv/ledger/note", "PUT", text)
    browser.open(f"{peer.url}/ui/#/key/ledger/note")
    browser.click("Versions")
    marks = "[...document.querySelectorAll('mark')].map((mark) => mark.textContent).join()"
    browser.wait(f"{marks} === '<b>right,wrong'")
    browser.shoot(PICTURES / "versions.png")
    browser.click("Restore …")
    browser.click_on("dialog button.first")
    browser.wait(f"{marks} === 'wrong,<b>right'")
    assert len(peer.get("/v1/history/ledger/note")["versions"]) == 3
    browser.quiet()


SHARED: list[Callable[[Browser, Cluster], None]] = [test_versions]
