"""Whether two servers said the same, but for clocks, chance, and the order of what has none."""

import math
from collections.abc import Callable

from resp import Failure, Pairs, Status, Unordered

# WORDS: both refused for the same kind of reason, in other words. KNOWN: see is_known().
SAME, WORDS, KNOWN, OTHER = range(4)

TIMES = "TTL PTTL EXPIRETIME PEXPIRETIME"
ANY_ORDER = "KEYS SMEMBERS SINTER SUNION SDIFF HKEYS HVALS COMMAND"
ANY_PAIRS = "HGETALL"
SCANS = "SCAN SSCAN"
SCANS_PAIRS = "HSCAN ZSCAN"
CHANCE = "SPOP SRANDMEMBER HRANDFIELD ZRANDMEMBER RANDOMKEY TIME DUMP MEMORY"
FLOATS = "INCRBYFLOAT HINCRBYFLOAT GEODIST GEOPOS GEOSEARCH"
ESTIMATES = "PFCOUNT"
ARGUMENT_ERRORS = (b"ERR syntax error", b"ERR value is not an integer", b"ERR invalid expire time")
# What of XINFO depends on the clock or on how the server keeps streams.
OWN_FIELDS = {b"radix-tree-keys", b"radix-tree-nodes", b"idle", b"inactive", b"active-time"}


def plain(value: object) -> object:
    """Numbers as numbers, so that 0.1 is 0.10000000000000001."""
    if isinstance(value, bytes) and not isinstance(value, Failure | Status):
        try:
            number = float(value)
        except ValueError:
            return value
        return value if math.isnan(number) else number
    return [plain(item) for item in value] if isinstance(value, list) else value


def in_order(value: object) -> object:
    return sorted(value, key=repr) if isinstance(value, list) else value


def pairs_in_order(value: object) -> object:
    if not isinstance(value, list) or len(value) % 2:
        return value
    return sorted(([value[i], value[i + 1]] for i in range(0, len(value), 2)), key=repr)


def page(inner: Callable[[object], object]) -> Callable[[object], object]:
    def apply(value: object) -> object:
        is_page = isinstance(value, list) and len(value) == 2
        return [value[0], inner(value[1])] if is_page and isinstance(value, list) else value

    return apply


def shape(value: object) -> object:
    return [shape(item) for item in value] if isinstance(value, list) else type(value).__name__


def length(value: object) -> object:
    return len(value) if isinstance(value, list) else shape(value)


def up_to_zero(value: object) -> object:
    """Texts as C compares them: those that are equal then may stand in any order."""
    if isinstance(value, list):
        return [up_to_zero(item) for item in value]
    return value.split(b"\0")[0] if isinstance(value, bytes) else value


def without_own(value: object) -> object:
    if not isinstance(value, list):
        return value
    kept, i = [], 0
    while i < len(value):
        if isinstance(value[i], bytes) and value[i] in OWN_FIELDS:
            i += 2
        else:
            kept.append(without_own(value[i]))
            i += 1
    return kept


def without_idle(value: object) -> object:
    """The entries of XPENDING without how long ago each was delivered."""
    if not isinstance(value, list):
        return value
    return [e[:2] + e[3:] if isinstance(e, list) and len(e) == 4 else e for e in value]


RULES: dict[str, Callable[[object], object]] = {
    **dict.fromkeys(ANY_ORDER.split(), in_order),
    **dict.fromkeys(ANY_PAIRS.split(), pairs_in_order),
    **dict.fromkeys(SCANS.split(), page(in_order)),
    **dict.fromkeys(SCANS_PAIRS.split(), page(lambda value: pairs_in_order(plain(value)))),
    **dict.fromkeys(CHANCE.split(), shape),
    **dict.fromkeys(FLOATS.split(), plain),
    "XINFO": without_own,
    "XPENDING": without_idle,
}


def is_near(left: object, right: object, part: float, least: float) -> bool:
    if not isinstance(left, int) or not isinstance(right, int) or min(left, right) < 0:
        return left == right
    return abs(left - right) <= max(least, part * max(left, right))


def kinds_match(left: object, right: object) -> bool:
    """A number is no text, OK as a status no OK as a value; the classes of protocol 3 count too."""
    if isinstance(left, list) and isinstance(right, list) and len(left) == len(right):
        return type(left) is type(right) and all(map(kinds_match, left, right, strict=True))
    return type(left) is type(right)


def is_known(command: list[bytes], redis: object, peer: object) -> bool:
    """Whether the peer follows Valkey 9 instead of Redis 7.0, or has reached a documented limit."""
    name = command[0].decode().upper()
    ours, theirs = [bytes(r) if isinstance(r, Failure) else b"" for r in (peer, redis)]
    if name == "BITCOUNT" and len(command) == 3 and theirs == b"ERR syntax error":
        return isinstance(peer, int)  # the end of the range is optional
    if name in ("BITCOUNT", "BITPOS", "GETEX"):  # the arguments are checked before the key
        is_about_key = redis in (None, 0, -1) or theirs.startswith(b"WRONGTYPE")
        return is_about_key and ours.startswith(ARGUMENT_ERRORS)
    if name in ("ZRANK", "ZREVRANK"):  # a third argument may be WITHSCORE
        return len(command) > 3 and theirs.startswith(b"ERR wrong number") and peer == b"QUEUED"
    return name.endswith("INCRBYFLOAT") and not theirs and ours.endswith(b"at most 10^20")


def compare(command: list[bytes], redis: object, peer: object) -> int:
    """SAME, WORDS, KNOWN or OTHER."""
    name = command[0].decode().upper()
    if is_known(command, redis, peer):
        return KNOWN
    if isinstance(redis, Failure) and isinstance(peer, Failure):
        if redis == peer:
            return SAME
        return WORDS if redis.split()[0] == peer.split()[0] else OTHER
    if name in TIMES.split():
        is_millis = name.startswith("P")
        return SAME if is_near(redis, peer, 0, 5000 if is_millis else 5) else OTHER
    if name in ESTIMATES.split():
        return SAME if is_near(redis, peer, 0.02, 0) else OTHER
    if name == "OBJECT" and isinstance(redis, bytes | int):
        return SAME if type(redis) is type(peer) else OTHER
    rule = RULES.get(name, lambda value: value)
    if name.startswith("SORT") and b"BY" in command and b"ALPHA" in command:
        # Elements of equal weights may come in any order, and GET finds nil for some of them.
        rule = length if b"GET" in command else shape
    elif name.startswith("SORT") and b"nosort" in command:
        rule = in_order  # sets have none
    elif name.startswith("SORT") and b"ALPHA" in command:
        rule = up_to_zero
    if name.startswith("Z"):
        rule = RULES.get(name, plain)
    is_loose = name in CHANCE.split() or rule is length
    is_same = rule(redis) == rule(peer) and (is_loose or kinds_match(redis, peer))
    return SAME if is_same else OTHER


def has_rounded(command: list[bytes], redis: object, peer: object) -> bool:
    """Redis counts in binary fractions, peers in decimal ones: now the value has other digits."""
    return command[0] in (b"INCRBYFLOAT", b"HINCRBYFLOAT") and redis != peer


def compare_queued(queued: list[list[bytes]], redis: object, peer: object) -> int:
    """The replies of EXEC: each as that of its command."""
    if not isinstance(redis, list) or not isinstance(peer, list) or len(redis) != len(peer):
        return compare([b"EXEC"], redis, peer)
    grade = SAME
    for three in zip(queued, redis, peer, strict=False):
        grade = max(grade, compare(*three))
        if has_rounded(*three):
            break
    return grade


def shown(value: object, indent: str = "") -> str:
    """A reply as redis-cli would write it, on few lines."""
    if isinstance(value, Failure):
        return f"(error) {value.decode(errors='replace')}"
    if isinstance(value, Status):
        return value.decode(errors="replace")
    if isinstance(value, bytes):
        return word_shown(value, always=True)
    if isinstance(value, list):
        kind = {Pairs: "map ", Unordered: "set "}.get(type(value), "")
        return kind + "[" + ", ".join(shown(item) for item in value) + "]"
    return "(nil)" if value is None else f"(integer) {value}" if type(value) is int else str(value)


def word_shown(word: bytes, always: bool = False) -> str:
    """A word as redis-cli takes it."""
    if word and not always and all(33 <= c < 127 and c not in b"\"'\\" for c in word):
        return word.decode()
    text = "".join(
        f"\\{chr(c)}" if c in b'"\\' else chr(c) if 32 <= c < 127 else f"\\x{c:02x}" for c in word
    )
    return f'"{text}"'


def command_shown(command: list[bytes]) -> str:
    return " ".join(word_shown(word) for word in command)
