#!/usr/bin/env python3
"""Runs redis-py's own tests at a peer, and counts those that pass at redis-server.

The tests come from redis-py's source package. Tests of commands that the peer does not have are
counted apart. They can reach no other address than that of the server under test.
"""

import argparse
import os
import re
import subprocess
import sys
import xml.etree.ElementTree as ElementTree
from collections import Counter
from pathlib import Path

from programs import PYTHON, ROOM, cluster
from resp import RedisServer

HERE = os.path.dirname(os.path.abspath(__file__))
FILES = ["commands", "encoding", "keyspace_notifications", "lock", "pipeline", "pubsub"]
FILES += ["scripting"]
# What a peer says of a command, or of a part of one, that it does not have.
LACK = re.compile(r"unknown (sub)?command '([^']*)'(?:\. Try (\w+) HELP)?")
# What it refuses, and why: docs/reference/redis.md says so of each under "What differs".
REFUSED = {
    "API tokens in place of users": "ACL SETUSER",
    "REDIRECT is not supported": "CLIENT TRACKING REDIRECT",
    "For other settings, edit the peer": "CONFIG SET",
}


def version() -> str:
    with open(f"{HERE}/python/requirements.txt") as lines:
        return next(line.strip() for line in lines if line.startswith("redis=="))


def source() -> str:
    """Where the unpacked source of redis-py is."""
    room = ROOM / "own-tests"
    place = room / version().replace("==", "-")
    if not place.exists():
        room.mkdir(parents=True, exist_ok=True)
        download = ["-m", "pip", "download", "-q", "--no-deps", "--no-binary", "redis", version()]
        subprocess.run([*PYTHON, *download], cwd=room, check=True)
        subprocess.run(["tar", "-xzf", f"{place.name}.tar.gz"], cwd=room, check=True)
    return str(place)


def run(place: str, server: str, name: str, more: list[str]) -> dict[str, tuple[str, str]]:
    """What became of each test, and why."""
    port, report = server.rpartition(":")[2], ROOM / "own-tests" / f"{name}.xml"
    url = f"redis://127.0.0.1:{port}"
    words = ["-m", "pytest", "-q", "-p", "only_here", "-p", "no:cacheprovider", "--tb=native"]
    words += [f"--redis-url={url}/0", f"--redis-mod-url={url}", f"--redis-ssl-url={url}"]
    words += ["--timeout=30", f"--junitxml={report}"]
    words += ["-m", "not redismod and not onlycluster and not ssl", *more]
    words += [f"tests/test_{file}.py" for file in FILES]
    environment = os.environ | {"PYTHONPATH": f"{HERE}:{place}", "ONLY_PORT": port}
    with open(report.with_suffix(".log"), "w") as log:
        subprocess.run([*PYTHON, *words], cwd=place, env=environment, stdout=log, stderr=log)
    return read(report)


def read(report: Path) -> dict[str, tuple[str, str]]:
    found = {}
    for case in ElementTree.parse(report).iter("testcase"):
        bad = [part for part in case if part.tag in ("failure", "error", "skipped")]
        text = " ".join((bad[0].get("message") or "").split()) if bad else ""
        found[f"{case.get('classname')}.{case.get('name')}"] = (bad[0].tag if bad else "", text)
    return found


def at_redis(place: str) -> dict[str, tuple[str, str]]:
    """What passes at redis-server: asked once for each version of redis-py."""
    report = Path(place) / "redis.xml"
    if not report.exists():
        redis = RedisServer()
        try:
            run(place, redis.address, "redis", [])
        finally:
            redis.stop()
        (ROOM / "own-tests" / "redis.xml").rename(report)
    return read(report)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--peer", help="address of a peer's resp.listen; without it three start")
    parser.add_argument("-k", help="only tests whose names match, as pytest has it")
    options = parser.parse_args()
    place, more = source(), ["-k", options.k] if options.k else []
    usual = at_redis(place)
    if options.peer:
        here = run(place, options.peer, "peer", more)
    else:
        with cluster() as peers:
            here = run(place, peers[0], "peer", more)
    if options.k:
        usual = {test: usual[test] for test in here}
    return count(usual, here)


def lacked(text: str) -> str:
    """The command that a test has failed for want of; none: it has failed for another reason."""
    if lack := LACK.search(text):
        return " ".join(word for word in (lack[3], lack[2]) if word).upper()
    return next((command for why, command in REFUSED.items() if why in text), "")


def count(usual: dict[str, tuple[str, str]], here: dict[str, tuple[str, str]]) -> int:
    wanted = [test for test, (state, _) in usual.items() if not state]
    lacking: Counter[str] = Counter()
    passed, failed = 0, []
    for test in wanted:
        state, text = here.get(test, ("error", "it was not run"))
        if not state:
            passed += 1
        elif lack := lacked(text):
            lacking[lack] += 1
        else:
            failed.append(f"{test.rpartition('.')[2]}: {text[:150]}")
    print("\n".join(failed))
    print("tests of commands that are not there:", *(f"{c} {n}," for c, n in lacking.most_common()))
    part = 100 * passed / max(1, passed + len(failed))
    print(f"{part:.1f} % of the tests of commands that are there")
    print(f"{passed} passed, {len(failed)} failed")
    return 0 if part >= 98 else 1


if __name__ == "__main__":
    sys.exit(main())
