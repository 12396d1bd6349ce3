"""The Cron view of the web UI."""

import json
import subprocess
from collections.abc import Callable

from browser import Browser
from buckets import PICTURES
from peers import DAEMON, Cluster, ask, wait


def test_cron(browser: Browser, cluster: Cluster) -> None:
    """The view shows what a real runner has recorded, and notices when that runner dies."""
    url = cluster.peers[0].url
    cluster.configure("timers", "strong")
    ask(f"{url}/v1/kv/timers/.cron/other", "PUT", b"null")
    script = "test -e ran && touch again && exec sleep 600; touch ran; exit 9"
    tool = [str(DAEMON.with_name("gossamer").resolve()), "--addr", url, "cron"]
    command = [*tool, "timers/<b>", "* * * * * *", "--ttl", "1m", "--max-delay", "1s"]
    command += ["--", "sh", "-c", script]
    with subprocess.Popen(command, cwd=cluster.home, stderr=subprocess.DEVNULL) as runner:
        try:
            wait("the second run starts", (cluster.home / "again").exists)
            browser.open(f"{url}/ui/#/cron")
            for text in ("exit 9", "timers/<b> running", "* * * * * * (UTC)", "other unreadable"):
                browser.see(text)
        finally:
            runner.kill()
    lock = f"{url}/v1/locks/timers/.cron/%3Cb%3E.lock"
    token = json.loads(ask(lock)[2])["holders"][0]["token"]
    ask(f"{lock}?token={token}", "DELETE")  # as if it had expired
    wait("the job is overdue", lambda: b"overdue" in subprocess.check_output([*tool, "list"]))
    browser.reload()
    browser.see("timers/<b> overdue")
    browser.see("interrupted")
    browser.shoot(PICTURES / "cron.png")
    browser.open(f"{url}/ui/#/cron/timers/none")
    browser.see("No jobs are scheduled.")
    browser.quiet()


SHARED: list[Callable[[Browser, Cluster], None]] = [test_cron]
