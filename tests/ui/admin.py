"""The Admin views of the web UI."""

import json
import re
import tempfile
from collections.abc import Callable
from pathlib import Path

from browser import Browser
from buckets import PICTURES
from peers import Cluster, ask

TOKEN = "open-sesame-open-sesame-open-sesame"


def submit(browser: Browser, label: str, **fields: str) -> None:
    browser.click(f"{label} …")
    for name, text in fields.items():
        selector = f"document.querySelector('dialog[open] [name={name}]')"
        browser.wait(f"Boolean({selector})")
        browser.run(f"{selector}.value = {json.dumps(text)}")
    browser.click(label)


def shown_secret(browser: Browser, pattern: str) -> str:
    browser.wait("Boolean(document.querySelector('dialog[open] pre'))")
    found = re.search(pattern, browser.run("document.querySelector('dialog pre').innerText"))
    assert found
    browser.click("Close")
    return found[0]


def manage(browser: Browser, url: str) -> None:
    def status(token: str, path: str = "/v1/kv/shop_kv/a") -> int:
        return ask(url + path, fields={"Authorization": f"Bearer {token}"})[0]

    submit(browser, "Add application", name="shop", quota="5")
    old = shown_secret(browser, r"gos_\w+")
    browser.see("5.0 MB")
    browser.shoot(PICTURES / "applications.png")
    submit(browser, "Rotate")
    new = shown_secret(browser, r"gos_\w+")
    assert (status(old), status(new)) == (404, 404)
    submit(browser, "Finish rotation")
    browser.wait("!document.querySelector('dialog[open]')")
    assert (status(old), status(new)) == (401, 404)

    browser.click("Files")
    browser.see("shop\t")
    assert "shop_" not in browser.text()

    browser.run("location.hash = '#/admin/tokens'")
    submit(browser, "Add token", name="<b>ci")
    reader = shown_secret(browser, r"gos_\w+")
    assert status(reader) == 404
    browser.click_on("button", "one.closest('tr')?.innerText.includes('<b>ci')")
    browser.click("Revoke")
    browser.wait("!document.querySelector('dialog[open]')")
    assert status(reader) == 401

    browser.click("Routes")
    submit(browser, "Add route", host="shop.example", service="shop")
    browser.see("shop.example/\tshop")
    submit(browser, "Remove")
    browser.see("No routes are defined.")

    browser.click("Backups")
    submit(browser, "Set destination", destination="/srv/backups")
    key = shown_secret(browser, "[0-9a-f]{64}")
    browser.see("/srv/backups")
    submit(browser, "Set destination", keep="3")
    assert shown_secret(browser, "[0-9a-f]{64}") == key
    submit(browser, "Turn off")
    browser.see("Daily backups are off.")

    browser.click("Applications")
    submit(browser, "Delete", confirm="shop")
    browser.see("There are no applications.")
    browser.click("Audit log")
    browser.see("token.add\t<b>ci")
    browser.see("app.remove\tshop")


def test_admin(browser: Browser) -> None:
    """Each section changes the cluster, and the audit log shows that."""
    with tempfile.TemporaryDirectory(prefix="gossamer-ui-") as home:
        secret = Path(home) / "token"
        secret.write_text(TOKEN)
        secret.chmod(0o600)
        cluster = Cluster(Path(home))
        try:
            url = cluster.add(f"http.admin_token_file={secret}").url
            browser.open(f"{url}/ui/#/admin")
            browser.see("requires an API token")
            browser.run(f"document.getElementById('token').value = '{TOKEN}'")
            browser.click("Sign in")
            manage(browser, url)
            browser.open("about:blank")
        finally:
            cluster.close()
    browser.errors = [error for error in browser.errors if "status of 401" not in error]
    browser.quiet()


ALONE: list[Callable[[Browser], None]] = [test_admin]
