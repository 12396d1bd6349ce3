"""A headless Chromium that a test drives by its DevTools protocol, over a pair of pipes, so that no
port is opened. It talks to this machine alone."""

import base64
import json
import os
import select
import shutil
import subprocess
import tempfile
import time
from pathlib import Path
from typing import Any

FLAGS = [
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--hide-scrollbars",
    "--disable-popup-blocking",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]

# The address changes at once, but the page draws the new view in a later task, on "hashchange".
# Until then the previous view is still there, so Browser.run() waits while this count is positive.
COUNT_NAVIGATIONS = """window.pendingNavigations = 0;
window.navigation?.addEventListener("navigate", (event) => {
  if (event.hashChange) pendingNavigations++;
});
addEventListener("hashchange", () => pendingNavigations--);"""
PENDING = "a navigation is pending"

KEYS = {"Tab": 9, "Enter": 13, "Escape": 27, "ArrowUp": 38, "ArrowDown": 40}


def program() -> str | None:
    """Where Chromium is, if it is installed."""
    return shutil.which("chromium")


class Browser:
    """One page. `errors` gathers what its console says is wrong, `questions` what it asked by
    a dialog of the browser."""

    def __init__(self, width: int = 1400, height: int = 880) -> None:
        found = program()
        assert found
        self.home = tempfile.mkdtemp(prefix="gossamer-ui-")
        self.errors: list[str] = []
        self.questions: list[str] = []
        self.last = 0
        self.rest = b""
        orders, self.orders = os.pipe()
        self.answers, answers = os.pipe()
        flags = [*FLAGS, f"--user-data-dir={self.home}", "--remote-debugging-pipe"]
        flags += ["--no-sandbox"] if os.geteuid() == 0 else []

        def place() -> None:  # where the browser looks for its pipes
            low, high = os.dup(orders), os.dup(answers)
            os.dup2(low, 3)
            os.dup2(high, 4)

        self.process = subprocess.Popen(
            [found, *flags, "about:blank"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            pass_fds=(3, 4),
            preexec_fn=place,
        )
        os.close(orders)
        os.close(answers)
        self.session: str | None = None
        pages = self.ask("Target.getTargets")["targetInfos"]
        target = next(page["targetId"] for page in pages if page["type"] == "page")
        self.session = self.ask("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for room in ("Page", "Runtime", "Log"):
            self.ask(f"{room}.enable")
        self.ask("Page.addScriptToEvaluateOnNewDocument", source=COUNT_NAVIGATIONS)
        self.resize(width, height)

    def close(self) -> None:
        """Ends it and removes what it wrote."""
        self.session = None
        try:
            self.ask("Browser.close")
            self.process.wait(5)
        except (OSError, TimeoutError, subprocess.TimeoutExpired):
            self.process.kill()
            self.process.wait()
        shutil.rmtree(self.home, ignore_errors=True)

    def _read(self, end: float) -> dict[str, Any]:
        while b"\0" not in self.rest:
            ready, _, _ = select.select([self.answers], [], [], max(0.0, end - time.monotonic()))
            if not ready:
                raise TimeoutError("the browser does not answer")
            part = os.read(self.answers, 1 << 20)
            if not part:
                raise OSError("the browser has ended")
            self.rest += part
        text, self.rest = self.rest.split(b"\0", 1)
        message: dict[str, Any] = json.loads(text)
        self._note(message)
        return message

    def _note(self, message: dict[str, Any]) -> None:
        given = message.get("params", {})
        match message.get("method"):
            case "Runtime.exceptionThrown":
                details = given["exceptionDetails"]
                self.errors.append(details.get("exception", {}).get("description", details["text"]))
            case "Runtime.consoleAPICalled" if given["type"] == "error":
                self.errors.append(" ".join(str(arg.get("value")) for arg in given["args"]))
            case "Page.javascriptDialogOpening":  # it may go, whatever is typed
                self.questions.append(given["type"])
                self._send(0, "Page.handleJavaScriptDialog", accept=True)
            case "Log.entryAdded" if given["entry"]["level"] == "error":
                entry = given["entry"]
                self.errors.append(f"{entry['text']} {entry.get('url', '')}")

    def _send(self, number: int, method: str, **params: Any) -> None:
        order: dict[str, Any] = {"id": number, "method": method, "params": params}
        if self.session:
            order["sessionId"] = self.session
        os.write(self.orders, json.dumps(order).encode() + b"\0")

    def ask(self, method: str, seconds: float = 30, **params: Any) -> dict[str, Any]:
        """Has the browser do something and returns what it says."""
        self.last += 1
        self._send(self.last, method, **params)
        end = time.monotonic() + seconds
        while (message := self._read(end)).get("id") != self.last:
            pass
        if "error" in message:
            raise RuntimeError(f"{method}: {message['error']['message']}")
        result: dict[str, Any] = message["result"]
        return result

    def resize(self, width: int, height: int) -> None:
        """Gives the page another size."""
        self.ask(
            "Emulation.setDeviceMetricsOverride",
            width=width,
            height=height,
            deviceScaleFactor=1,
            mobile=False,
        )
        self.wait(f"innerWidth === {width} && innerHeight === {height}")

    def paint(self, colors: str) -> None:
        """Has it prefer "dark" or "light"."""
        feature = {"name": "prefers-color-scheme", "value": colors}
        self.ask("Emulation.setEmulatedMedia", features=[feature])

    def open(self, url: str) -> None:
        """Goes to an address, and returns when the previous page or view is gone."""
        self.ask("Page.navigate", url=url)
        self._arrive(f"location.href === {json.dumps(url)}")

    def reload(self) -> None:
        """Loads the page anew, and returns when the old one is gone."""
        self.run("window.isOld = true")
        self.ask("Page.reload")
        self._arrive("!window.isOld")

    def _arrive(self, script: str) -> None:
        end = time.monotonic() + 20
        while time.monotonic() < end:
            try:
                if self.run(script):
                    return
            except RuntimeError:  # asked while one page gave way to the other
                pass
            time.sleep(0.1)
        raise AssertionError(f"never true: {script}")

    def run(self, script: str) -> Any:
        """Evaluates a script in the view of the current address, and awaits its result."""
        guarded = f"if (window.pendingNavigations > 0) '{PENDING}'; else {{ {script} }}"
        end = time.monotonic() + 20
        while time.monotonic() < end:
            answer = self.ask(
                "Runtime.evaluate", expression=guarded, awaitPromise=True, returnByValue=True
            )
            if "exceptionDetails" in answer:
                raise RuntimeError(answer["exceptionDetails"]["exception"]["description"])
            if (value := answer["result"].get("value")) != PENDING:
                return value
            time.sleep(0.01)
        raise AssertionError(PENDING)

    def busy(self) -> float:
        """Seconds of processor time that the page's thread has taken (after Performance.enable)."""
        metrics = self.ask("Performance.getMetrics")["metrics"]
        return next(float(one["value"]) for one in metrics if one["name"] == "TaskDuration")

    def text(self) -> str:
        """What a reader sees."""
        return str(self.run("document.body?.innerText ?? ''"))

    def wait(self, script: str, seconds: float = 20) -> None:
        """Until an expression is true in the page."""
        end = time.monotonic() + seconds
        while not self.run(script):
            if time.monotonic() > end:
                raise AssertionError(f"never true: {script}\n{self.text()[:3000]}")
            time.sleep(0.1)

    def see(self, words: str, seconds: float = 20) -> None:
        """Until some words are on the page."""
        self.wait(f"document.body?.innerText.includes({json.dumps(words)})", seconds)

    def click(self, words: str) -> None:
        """Clicks the button or link that says this."""
        self.click_on("button, a, summary", f"one.innerText.includes({json.dumps(words)})")

    def click_on(self, selector: str, condition: str = "true") -> None:
        """Clicks the first match, named `one` in the condition, as soon as a user could: it is
        visible, enabled and not behind a dialog."""
        find = (
            "[...(document.querySelector('dialog[open]') ?? document)"
            f".querySelectorAll({json.dumps(selector)})]"
            f".find((one) => !one.disabled && one.checkVisibility() && {condition})"
        )
        # One evaluation, because the page may be redrawn between two.
        self.wait(f"((found) => (found?.click(), Boolean(found)))({find})")

    def type(self, text: str) -> None:
        """Presses a key for each letter, where the focus is."""
        for letter in text:
            key = "Enter" if letter == "\r" else letter
            self.ask("Input.dispatchKeyEvent", type="keyDown", key=key, text=letter)
            self.ask("Input.dispatchKeyEvent", type="keyUp", key=key)

    def press(self, key: str, back: bool = False) -> None:
        """Presses a key that writes nothing; `back` with Shift."""
        order: dict[str, Any] = {"key": key, "code": key, "windowsVirtualKeyCode": KEYS[key]}
        order["modifiers"] = 8 if back else 0
        text: dict[str, Any] = {"text": "\r"} if key == "Enter" else {}
        down = "keyDown" if text else "rawKeyDown"
        self.ask("Input.dispatchKeyEvent", type=down, **order, **text)
        self.ask("Input.dispatchKeyEvent", type="keyUp", **order)

    def focus(self) -> str:
        """What has the focus: its words, or what it is called."""
        return str(
            self.run(
                "((one) => one.innerText?.trim() || one.getAttribute('aria-label') || one.id ||"
                " one.tagName)(document.activeElement)"
            )
        )

    def tab(self, words: str, most: int = 60) -> None:
        """Presses Tab until what says this has the focus, and looks that each stop can be seen."""
        seen = []
        for _ in range(most):
            self.press("Tab")
            seen.append(self.focus())
            style = "getComputedStyle(document.activeElement).outlineStyle"
            assert seen[-1] == "BODY" or self.run(style) != "none", f"not seen: {seen[-1]}"
            if words in seen[-1]:
                return
        raise AssertionError(f'Tab never comes to "{words}": {seen}')

    def quiet(self) -> None:
        """No error was told on the console."""
        assert not self.errors, "\n".join(self.errors)

    def shoot(self, path: Path, full: bool = False) -> None:
        """Keeps a picture of the page."""
        picture = self.ask("Page.captureScreenshot", captureBeyondViewport=full)
        path.write_bytes(base64.b64decode(picture["data"]))
