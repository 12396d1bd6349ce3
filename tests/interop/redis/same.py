#!/usr/bin/env python3
"""Sends the same random commands to Redis and to a peer, and prints each reply that differs.

The shortest lists of commands that show a difference come first. Writes only keys that begin with
`same:`, and removes them. Without --redis it starts a server of its own. Exits 1 if more than the
words of errors differ, apart from the known differences of replies.is_known().
"""

import argparse
import os
import random
import sys
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from commands import GROUPS, Command, Source, names_of
from replies import (
    KNOWN,
    OTHER,
    SAME,
    WORDS,
    command_shown,
    compare,
    compare_queued,
    has_rounded,
    shown,
)
from resp import Connection, Failure, RedisServer

CHANCE_THAT_TAKES = (b"SPOP",)  # what is left differs, so the session ends here
KEYS = [b"@a", b"@b", b"@c"]


@dataclass
class Difference:
    """A reply that differs, and the commands that led to it, itself the last."""

    commands: list[Command]
    redis: object
    peer: object
    grade: int

    def kind(self) -> tuple[str, ...]:
        """What differences of one cause have in common."""
        name = self.commands[-1][0].decode()
        return (name, kind_of(self.redis), kind_of(self.peer), str(self.grade))


def kind_of(reply: object) -> str:
    if isinstance(reply, Failure):
        return " ".join(shown(reply).split()[:4])  # what follows may name the arguments
    return type(reply).__name__


@dataclass
class Session:
    """Some commands about keys of their own, sent one after the other."""

    commands: list[Command]
    prefix: bytes = b""
    done: int = 0
    differences: list[Difference] = field(default_factory=list)
    queued: list[Command] | None = None

    def judge(self, redis: object, peer: object) -> bool:
        """Notes the replies to the next command; returns whether the session goes on."""
        command = self.commands[self.done]
        self.done += 1
        if command[0] == b"EXEC" and self.queued is not None:
            grade = compare_queued(self.queued, redis, peer)
        else:
            grade = compare(command, redis, peer)
        if grade != SAME:
            seen = self.commands[: self.done]
            self.differences.append(Difference(seen, redis, peer, grade))
        if command[0] == b"MULTI":
            self.queued = self.queued or []
        elif command[0] in (b"EXEC", b"DISCARD"):
            self.queued = None
        elif self.queued is not None and redis == b"QUEUED":
            self.queued.append(command)
        has_lost = command[0] in CHANCE_THAT_TAKES and type(redis) is not Failure
        has_lost |= has_rounded(command, redis, peer)
        has_lost |= command[0] == b"EXEC" and redis != peer
        return grade < KNOWN and not has_lost and self.done < len(self.commands)


def renamed(reply: object, old: bytes, new: bytes) -> object:
    """The reply with the keys named as the commands name them."""
    if isinstance(reply, bytes):
        return type(reply)(reply.replace(old, new))
    if isinstance(reply, list):
        return type(reply)(renamed(item, old, new) for item in reply)
    return reply


class Lane:
    """A connection to each of the two servers, on which one session at a time goes on."""

    def __init__(self, redis: str, peer: str, protocol: int) -> None:
        self.addresses, self.protocol = (redis, peer), protocol
        self.pair = [Connection(address, protocol) for address in self.addresses]
        self.session: Session | None = None

    def send(self, command: Command) -> None:
        assert self.session
        prefix = self.session.prefix
        words = [prefix + word[1:] if word[:1] == b"@" else word for word in command]
        for connection in self.pair:
            connection.send(words)

    def read(self) -> tuple[object, object]:
        assert self.session
        redis, peer = [renamed(c.read(), self.session.prefix, b"@") for c in self.pair]
        return redis, peer

    def end(self) -> None:
        """Removes the session's keys; a connection that may be in MULTI or WATCH is replaced."""
        assert self.session
        if any(c[0] in (b"MULTI", b"WATCH") for c in self.session.commands[: self.session.done]):
            for connection in self.pair:
                connection.close()
            self.pair = [Connection(address, self.protocol) for address in self.addresses]
        self.send([b"DEL", *KEYS])
        self.read()
        self.session = None


class Runner:
    """Keeps as many sessions going at a time as there are lanes."""

    def __init__(self, lanes: list[Lane], hash_tags: bool = False) -> None:
        self.lanes, self.hash_tags = lanes, hash_tags
        self.count = self.sent = 0
        self.run_name = os.urandom(3).hex()

    def run(self, sessions: Iterable[Session]) -> Iterator[Session]:
        """Yields each session when it has ended."""
        waiting = iter(sessions)
        while True:
            for lane in self.lanes:
                if not lane.session and (session := next(waiting, None)):
                    self.count += 1
                    name = f"same:{self.run_name}:{self.count}:"
                    session.prefix = (f"{{{name}}}" if self.hash_tags else name).encode()
                    lane.session = session
            busy = [lane for lane in self.lanes if lane.session]
            if not busy:
                return
            for lane in busy:
                if lane.session:
                    lane.send(lane.session.commands[lane.session.done])
                    self.sent += 1
            for lane in busy:
                session = lane.session
                if session and not session.judge(*lane.read()):
                    lane.end()
                    yield session


def smaller(runner: Runner, found: Difference) -> Difference:
    """The same kind of difference with fewer commands: leaves out whatever it does without."""
    while len(found.commands) > 1:
        last, rest = found.commands[-1], found.commands[:-1]
        tries = [rest[:i] + rest[i + 1 :] for i in range(len(rest))]
        alone = [Session([*commands, last]) for commands in tries]
        list(runner.run(alone))
        works = [i for i, session in enumerate(alone) if shows(session, found)]
        if not works:
            return found
        # Often all of them can go at once; if not, one at least.
        together = [c for i, c in enumerate(rest) if i not in works]
        half = [c for i, c in enumerate(rest) if i not in works[: len(works) // 2 + 1]]
        best = [Session([*commands, last]) for commands in (together, half, tries[works[0]])]
        good = [s for s in runner.run(best) if shows(s, found)]
        if not good:
            return found
        found = shows(min(good, key=lambda s: len(s.commands)), found) or found
    return found


def is_late(runner: Runner, found: Difference) -> bool:
    """A listing lagged a transaction (docs/reference/redis.md) and does not when repeated."""
    again = Session(found.commands)
    if found.commands[-1][0] not in (b"KEYS", b"SCAN"):
        return False
    list(runner.run([again]))
    return not shows(again, found)


def shows(session: Session, wanted: Difference) -> Difference | None:
    """The difference at the session's end, if it is one of that kind."""
    last = session.differences[-1] if session.differences else None
    is_it = last and len(last.commands) == len(session.commands) and last.kind() == wanted.kind()
    return last if is_it else None


def known_commands(address: str) -> set[str]:
    """What COMMAND lists."""
    connection = Connection(address)
    reply = connection.ask(b"COMMAND")
    connection.close()
    assert isinstance(reply, list)
    return {row[0].decode().upper() for row in reply if isinstance(row, list)}


def report(found: list[tuple[Difference, int]], missing: set[str]) -> None:
    for difference, times in found:
        if difference.grade == OTHER:
            print(f"\n{difference.commands[-1][0].decode()}, seen {times} times")
            for command in difference.commands:
                print(f"  > {command_shown(command)}")
            print(f"  redis  {shown(difference.redis)}\n  peer   {shown(difference.peer)}")
    titles = {WORDS: "Only the words of these errors differ", KNOWN: "These differences are known"}
    for grade, title in titles.items():
        some = [(d, times) for d, times in found if d.grade == grade]
        if some:
            print(f"\n{title}:")
        for difference, times in some:
            print(f"  {command_shown(difference.commands[-1])}   ({times} times)")
            print(f"      redis  {shown(difference.redis)}\n      peer   {shown(difference.peer)}")
    if missing:
        print(f"\nThe peer does not have: {' '.join(sorted(missing))}")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--peer", required=True, help="address of a peer's resp.listen")
    parser.add_argument("--redis", help="address of a redis-server; without it one is started")
    parser.add_argument("--group", action="append", choices=GROUPS, help="only these groups")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--commands", type=int, default=10000, help="how many to send (10000)")
    parser.add_argument("--length", type=int, default=20, help="commands of one session (20)")
    parser.add_argument("--lanes", type=int, default=64, help="sessions at a time (64)")
    parser.add_argument("--protocol", type=int, default=2, choices=(2, 3))
    parser.add_argument("--hash-tags", action="store_true", help="all keys of a session have one")
    return parser.parse_args()


def main() -> int:
    options = parse_arguments()
    server = None if options.redis else RedisServer()
    try:
        return compare_servers(options, server.address if server else options.redis)
    finally:
        if server:
            server.stop()


def compare_servers(options: argparse.Namespace, redis: str) -> int:
    groups = options.group or list(GROUPS)
    known = known_commands(options.peer)
    source = Source(groups, known)
    if not source.groups:
        print(f"The peer has no command of {' '.join(groups)}")
        return 1
    lanes = [Lane(redis, options.peer, options.protocol) for _ in range(options.lanes)]
    runner = Runner(lanes, options.hash_tags)

    def sessions() -> Iterator[Session]:
        number = 0
        while runner.sent < options.commands:
            number += 1
            rng = random.Random(f"{options.seed}/{number}")
            yield Session(source.session(rng, options.length))

    begun = time.monotonic()
    kinds: dict[tuple[str, ...], list[Difference]] = {}
    for session in runner.run(sessions()):
        for difference in session.differences:
            kinds.setdefault(difference.kind(), []).append(difference)
    sent, took = runner.sent, time.monotonic() - begun
    found = [(min(some, key=lambda d: len(d.commands)), len(some)) for some in kinds.values()]
    found = [pair for pair in found if not is_late(runner, pair[0])]
    found = [(smaller(runner, d) if d.grade == OTHER else d, times) for d, times in found]
    found.sort(key=lambda pair: (len(pair[0].commands), -pair[1]))
    report(found, names_of(groups) - known)
    differ = sum(difference.grade == OTHER for difference, _ in found)
    print(f"\n{sent} commands in {took:.1f} s, {differ} kinds of differences (seed {options.seed})")
    return 1 if differ else 0


if __name__ == "__main__":
    sys.exit(main())
