#!/usr/bin/env python3
"""Sends the same random commands to Redis and to a peer, and compares their keyspace events.

The peer's database 0 must be strong. Events are compared for each key, in order. Writes only keys
that begin with `events:`, and removes them. Exits 1 if any events differ.
"""

import argparse
import random
import sys

from commands import GROUPS, Command, Source
from replies import KNOWN, command_shown, compare
from resp import Connection, RedisServer
from same import KEYS, known_commands, renamed

PREFIX = b"events:"
SCRIPT = b"redis.call('EXISTS', KEYS[2]) return redis.pcall(unpack(ARGV))"
Events = dict[bytes, list[bytes]]


class Server:
    """A connection for commands, and a subscriber that may be at another peer."""

    def __init__(self, address: str, subscriber_address: str) -> None:
        self.client, self.subscriber = Connection(address), Connection(subscriber_address)
        self.subscriber.ask(b"CONFIG", b"SET", b"notify-keyspace-events", b"KA")
        self.subscriber.ask(b"PSUBSCRIBE", b"__keyspace@0__:" + PREFIX + b"*")

    def run(self, command: Command) -> object:
        words = [PREFIX + word[1:] if word[:1] == b"@" else word for word in command]
        return renamed(self.client.ask(*words), PREFIX, b"@")

    def finish(self) -> Events:
        """Returns the events since the last call. A final RESTORE marks their end in each key."""
        self.run([b"SET", b"@end", b"1"])
        dump = self.client.ask(b"DUMP", PREFIX + b"end")
        assert isinstance(dump, bytes)
        self.run([b"DEL", *KEYS])
        for key in KEYS:
            self.run([b"RESTORE", key, b"0", dump])
            self.run([b"DEL", key])
        events: Events = {key: [] for key in KEYS}
        while any(names[-2:] != [b"restore", b"del"] for names in events.values()):
            message = self.subscriber.read()
            assert isinstance(message, list)
            events.get(b"@" + message[2].partition(PREFIX)[2], []).append(message[3])
        return events


def in_script(command: Command) -> Command:
    """Wraps a command in a script of two keys, which runs at the client's peer."""
    return [b"EVAL", SCRIPT, b"2", *KEYS[:2], *command]


def is_usable(command: Command) -> bool:
    """Leaves out transactions, the end marker, and what depends on chance or on the time."""
    if command[0] in (b"MULTI", b"EXEC", b"DISCARD", b"WATCH", b"UNWATCH", b"RESTORE", b"SPOP"):
        return False
    # Redis reports no event if BITFIELD creates a key and then fails with an overflow.
    return not {word.upper() for word in command} & {b"EXAT", b"PXAT", b"PX", b"PSETEX", b"FAIL"}


def run_session(servers: list[Server], commands: list[Command], form: int) -> bool:
    """Runs commands alone, in scripts or in MULTI. Returns whether their events are the same."""
    sent = [commands, [in_script(c) for c in commands], [[b"MULTI"], *commands, [b"EXEC"]]][form]
    done, has_diverged = 0, False
    while done < len(sent) and not has_diverged:
        redis, peer = [server.run(sent[done]) for server in servers]
        has_diverged = redis != b"QUEUED" and compare(sent[done], redis, peer) >= KNOWN
        done += 1
    if form == 2 and done < len(sent):
        for server in servers:
            server.run([b"DISCARD"])
    expected, found = [server.finish() for server in servers]
    if expected == found or has_diverged:  # same.py compares the replies
        return True
    print("".join(f"\n  > {command_shown(command)}" for command in sent))
    for key in KEYS:
        if expected[key] != found[key]:
            print(f"  {key!r}\n    redis {expected[key][:-2]}\n    peer  {found[key][:-2]}")
    return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--peer", required=True, help="address of a peer's resp.listen")
    parser.add_argument("--subscriber", help="address of the peer to subscribe at (--peer)")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--sessions", type=int, default=1000, help="how many to run (1000)")
    options = parser.parse_args()
    redis = RedisServer()
    try:
        servers = [
            Server(redis.address, redis.address),
            Server(options.peer, options.subscriber or options.peer),
        ]
        source = Source(list(GROUPS), known_commands(options.peer))
        failures = 0
        for number in range(options.sessions):
            commands = source.session(random.Random(f"{options.seed}/{number}"), 12)
            failures += not run_session(servers, list(filter(is_usable, commands)), number % 3)
    finally:
        redis.stop()
    print(f"{failures} of {options.sessions} sessions differ (seed {options.seed})")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
