"""Random commands of Redis 7.0, a list for each group, written as its manual writes them.

Capitals and signs stand for themselves, small words are drawn from WORDS, [a|b] may be left out,
(a|b) may not, `...` repeats what is before it. Keys begin with @, which who sends them replaces.
"""

import random
import re
from collections.abc import Callable, Iterable, Sequence

Command = list[bytes]
Node = Callable[[random.Random], Command]

WORDS: dict[str, Sequence[str]] = {
    "key": ["@a", "@a", "@b", "@c"],
    "value": ["a", "b", "10", "3.5", "", "two words", "-7", "\0\udcff\r\n", "9223372036854775807"],
    "member": ["a", "b", "c", "d", "1", "2", "", "\udc80\n", "ü"],
    "field": ["f", "g", "h", "1", ""],
    "index": ["0", "0", "1", "2", "3", "-1", "-1", "-2", "-3", "7", "-100"],
    "count": ["0", "1", "1", "2", "3", "100"],
    "either": ["-3", "-1", "1", "2", "100"],
    "int": ["1", "2", "-1", "5", "-3", "100", "9223372036854775807"],
    "float": ["1", "0.5", "-2.25", "3.0e2", "0.1", "1e17"],
    "score": ["1", "2", "2", "3", "-1", "1.5", "0.1", "inf", "-inf", "1e20"],
    "low": ["-inf", "-inf", "1", "(1", "2", "-1"],
    "high": ["+inf", "+inf", "3", "(3", "2", "(1.5"],
    "lexlow": ["-", "-", "[a", "(a", "[b"],
    "lexhigh": ["+", "+", "[c", "(c", "[b"],
    "bit": ["0", "1", "7", "8", "9", "40"],
    "bits": ["u8", "i8", "u4", "i5", "u1", "i64", "u63", "u64"],
    "place": ["0", "1", "8", "#1", "#2"],
    "seconds": ["100", "1000", "200", "0", "-1"],
    "millis": ["100000", "1000000", "0", "-1"],
    "time": ["4102444800", "4102444900", "1"],
    "timems": ["4102444800000", "4102444900000", "1"],
    "pattern": ["@*", "@a", "@?", "@[ab]", "@[^a]", "@\\a"],
    "like": ["*", "a*", "?", "[a-c]", "[^a]", "f"],
    "type": ["string", "list", "hash", "set", "zset", "stream", "none"],
    "id": ["1-1", "1-2", "2-0", "3-5", "5", "0-1"],
    "idlow": ["-", "-", "1-1", "2", "(1-1", "0"],
    "idhigh": ["+", "+", "3", "2", "(3-5"],
    "group": ["g1", "g1", "g2"],
    "who": ["ann", "bob"],
    "script": [
        "return redis.call('GET',KEYS[1])",
        "return redis.call('SET',KEYS[1],ARGV[1])",
        "return redis.call('INCRBY',KEYS[1],2)",
        "return {redis.call('EXISTS',KEYS[1]),redis.call('TYPE',KEYS[1])}",
        "return redis.pcall('LPUSH',KEYS[1],ARGV[1])",
        "redis.call('SET',KEYS[1],'before') return redis.call('LPUSH',KEYS[1],'x')",
        "redis.call('SET',KEYS[1],'before') error('my own')",
        "return {1,2.9,'x',false,true,nil,7}",
        "return {ok='FINE'}",
        "return {err='MINE it is'}",
        "return redis.error_reply('MINE it is')",
        "return redis.status_reply('FINE')",
        "return cjson.encode({a={1,2},b='x'}['a'])",
        "return cjson.decode(ARGV[1])",
        "return #KEYS..':'..#ARGV..':'..tostring(ARGV[2])",
        "return redis.sha1hex(ARGV[1])",
        "return cmsgpack.unpack(cmsgpack.pack({1,ARGV[1]}))",
        "return {struct.unpack('>I2',struct.pack('>I2',513))}",
        "return bit.band(7,tonumber(ARGV[1]) or 5)",
        "x=1 return x",
        "return nowhere",
        "return redis.call('nonsense')",
        "local t=redis.call('HGETALL',KEYS[1]) table.sort(t) return t",
        "return #redis.call('SMEMBERS',KEYS[1])",
        "return redis.call('ZADD',KEYS[1],1,ARGV[1])",
        "local t=redis.call('TIME') return #t",
        "return tostring(redis.call('GET','@missing'))",
        "this is no lua",
    ],
}

GROUPS: dict[str, str] = {
    "strings": """
        SET key value [NX|XX] [GET] [EX seconds|PX millis|EXAT time|PXAT timems|KEEPTTL]
        SET key int
        GET key
        GETDEL key
        GETSET key value
        GETEX key [EX seconds|PX millis|EXAT time|PXAT timems|PERSIST]
        SETEX key seconds value
        PSETEX key millis value
        SETNX key value
        APPEND key value
        STRLEN key
        GETRANGE key index index
        SUBSTR key index index
        SETRANGE key (0|1|3|20|-1) value
        INCR key
        DECR key
        INCRBY key int
        DECRBY key int
        INCRBYFLOAT key float
        MGET key...
        MSET (key value)...
        MSETNX (key value)...
        LCS key key [LEN|IDX [MINMATCHLEN count] [WITHMATCHLEN]]""",
    "keys": """
        DEL key...
        UNLINK key...
        EXISTS key...
        TOUCH key...
        TYPE key
        EXPIRE key seconds [NX|XX|GT|LT]
        PEXPIRE key millis [NX|XX|GT|LT]
        EXPIREAT key time [NX|XX|GT|LT]
        PEXPIREAT key timems [NX|XX|GT|LT]
        TTL key
        PTTL key
        EXPIRETIME key
        PEXPIRETIME key
        PERSIST key
        RENAME key key
        RENAMENX key key
        COPY key key [REPLACE]
        KEYS pattern
        SCAN 0 MATCH pattern COUNT 1000 [TYPE type]
        OBJECT ENCODING key
        OBJECT REFCOUNT key
        SORT key [LIMIT index count] [ASC|DESC] [ALPHA] [STORE key]
        SORT_RO key [LIMIT index count] [ASC|DESC] [ALPHA]
        SORT key BY (nosort|@*|@*->f) [LIMIT index count] [ALPHA] [GET (#|@*|@*->f)] [STORE key]
        SORT_RO key [BY nosort] GET (#|@*|x) GET @*->1""",
    "hashes": """
        HSET key (field value)...
        HSET key field int
        HMSET key (field value)...
        HSETNX key field value
        HGET key field
        HMGET key field...
        HGETALL key
        HKEYS key
        HVALS key
        HLEN key
        HSTRLEN key field
        HEXISTS key field
        HDEL key field...
        HINCRBY key field int
        HINCRBYFLOAT key field float
        HRANDFIELD key [either [WITHVALUES]]
        HSCAN key 0 [MATCH like] [COUNT 100]""",
    "lists": """
        LPUSH key value...
        RPUSH key value...
        LPUSHX key value...
        RPUSHX key value...
        LPOP key [count]
        RPOP key [count]
        LLEN key
        LRANGE key index index
        LINDEX key index
        LSET key index value
        LINSERT key (BEFORE|AFTER) value value
        LREM key (0|1|-1|2|-2) value
        LTRIM key index index
        LPOS key value [RANK index] [COUNT count] [MAXLEN count]
        LMOVE key key (LEFT|RIGHT) (LEFT|RIGHT)
        RPOPLPUSH key key
        LMPOP 1 key (LEFT|RIGHT) [COUNT count]
        LMPOP 2 key key (LEFT|RIGHT) [COUNT count]
        BLPOP key... 0.01
        BRPOP key... 0.01
        BLMOVE key key (LEFT|RIGHT) (LEFT|RIGHT) 0.01
        BRPOPLPUSH key key 0.01
        BLMPOP 0.01 2 key key (LEFT|RIGHT) [COUNT count]""",
    "sets": """
        SADD key member...
        SREM key member...
        SMEMBERS key
        SISMEMBER key member
        SMISMEMBER key member...
        SCARD key
        SPOP key [count]
        SRANDMEMBER key [either]
        SMOVE key key member
        SINTER key...
        SUNION key...
        SDIFF key...
        SINTERSTORE key key...
        SUNIONSTORE key key...
        SDIFFSTORE key key...
        SINTERCARD 2 key key [LIMIT count]
        SSCAN key 0 [MATCH like] [COUNT 100]""",
    "zsets": """
        ZADD key (score member)...
        ZADD key [NX|XX] [GT|LT] [CH] (score member)...
        ZADD key [NX|XX|GT|LT] INCR score member
        ZINCRBY key score member
        ZREM key member...
        ZSCORE key member
        ZMSCORE key member...
        ZRANK key member
        ZREVRANK key member
        ZCARD key
        ZCOUNT key low high
        ZLEXCOUNT key lexlow lexhigh
        ZRANGE key index index [REV] [WITHSCORES]
        ZRANGE key low high BYSCORE [LIMIT index count] [WITHSCORES]
        ZRANGE key high low BYSCORE REV [LIMIT index count] [WITHSCORES]
        ZRANGE key lexlow lexhigh BYLEX [LIMIT index count]
        ZREVRANGE key index index [WITHSCORES]
        ZRANGEBYSCORE key low high [WITHSCORES] [LIMIT index count]
        ZREVRANGEBYSCORE key high low [WITHSCORES] [LIMIT index count]
        ZRANGEBYLEX key lexlow lexhigh [LIMIT index count]
        ZREVRANGEBYLEX key lexhigh lexlow [LIMIT index count]
        ZREMRANGEBYRANK key index index
        ZREMRANGEBYSCORE key low high
        ZREMRANGEBYLEX key lexlow lexhigh
        ZPOPMIN key [count]
        ZPOPMAX key [count]
        ZMPOP 2 key key (MIN|MAX) [COUNT count]
        BZPOPMIN key... 0.01
        BZMPOP 0.01 2 key key (MIN|MAX) [COUNT count]
        BZPOPMAX key... 0.01
        ZRANDMEMBER key [either [WITHSCORES]]
        ZRANGESTORE key key index index [REV]
        ZRANGESTORE key key low high BYSCORE [LIMIT index count]
        ZRANGESTORE key key lexlow lexhigh BYLEX
        ZUNION 2 key key [WEIGHTS score float] [AGGREGATE (SUM|MIN|MAX)] [WITHSCORES]
        ZINTER 2 key key [WEIGHTS score float] [AGGREGATE (SUM|MIN|MAX)] [WITHSCORES]
        ZDIFF 2 key key [WITHSCORES]
        ZUNIONSTORE key 2 key key [WEIGHTS score float] [AGGREGATE (SUM|MIN|MAX)]
        ZINTERSTORE key 2 key key [WEIGHTS score float] [AGGREGATE (SUM|MIN|MAX)]
        ZDIFFSTORE key 2 key key
        ZINTERCARD 2 key key [LIMIT count]
        ZSCAN key 0 [MATCH like] [COUNT 100]""",
    "streams": """
        XADD key [NOMKSTREAM] [MAXLEN [=] count|MINID id] id (field value)...
        XADD key id field value
        XADD key 7-* field value
        XLEN key
        XRANGE key idlow idhigh [COUNT count]
        XREVRANGE key idhigh idlow [COUNT count]
        XDEL key id...
        XTRIM key (MAXLEN [=] count|MINID [=] id)
        XREAD [COUNT count] STREAMS key (0|id)
        XREAD BLOCK 10 STREAMS key key (0|id|$) $
        XREAD [BLOCK 10] STREAMS key $
        XGROUP CREATE key group (0|$|id) [MKSTREAM]
        XGROUP DESTROY key group
        XGROUP CREATECONSUMER key group who
        XGROUP DELCONSUMER key group who
        XGROUP SETID key group (0|$|id)
        XREADGROUP GROUP group who [COUNT count] [NOACK] STREAMS key (>|>|0)
        XREADGROUP GROUP group who [BLOCK 10] [COUNT count] STREAMS @a @b > (>|0)
        XREADGROUP GROUP group who BLOCK 10 STREAMS key >
        XACK key group id...
        XPENDING key group [- + 10 [who]]
        XCLAIM key group who 0 id... [FORCE] [JUSTID]
        XAUTOCLAIM key group who 0 (0|id) [COUNT 5] [JUSTID]
        XSETID key id
        XINFO STREAM key
        XINFO GROUPS key
        XINFO CONSUMERS key group""",
    "hyperloglogs": """
        PFADD key member...
        PFADD key
        PFCOUNT key...
        PFMERGE key key...""",
    "bitmaps": """
        SETBIT key bit (0|1)
        GETBIT key bit
        BITCOUNT key [index index [BYTE|BIT]]
        BITPOS key (0|1) [index [index [BYTE|BIT]]]
        BITOP (AND|OR|XOR) key key...
        BITOP NOT key key
        BITFIELD key [OVERFLOW (WRAP|SAT|FAIL)] (GET bits place|(SET|INCRBY) bits place int)...
        BITFIELD_RO key (GET bits place)...""",
    "geo": """
        GEOADD key [NX|XX] [CH] (13.361389 38.115556|15.087269 37.502669|2.35 48.85) member
        GEODIST key member member [m|km|mi|ft]
        GEOPOS key member...
        GEOHASH key member...
        GEOSEARCH key FROMLONLAT 15 37 BYRADIUS 200 km ASC [COUNT 2] [WITHDIST]
        GEOSEARCH key FROMMEMBER member BYBOX 400 400 km DESC [WITHCOORD]
        GEOSEARCHSTORE key key FROMLONLAT 15 37 BYRADIUS 200 km [COUNT 2] [STOREDIST]
        GEORADIUS key 15 37 200 km ASC [COUNT 2] [WITHDIST] [STORE key|STOREDIST key]
        GEORADIUS_RO key 15 37 200 km DESC [COUNT 2] [WITHDIST] [WITHHASH]
        GEORADIUSBYMEMBER key member 200 km ASC [STORE key]
        GEORADIUSBYMEMBER_RO key member 200 km ASC [WITHCOORD]""",
    "scripts": """
        EVAL script 0
        EVAL script 1 key
        EVAL script 1 key value
        EVAL script 2 key key value value
        EVAL_RO script 1 key value
        EVALSHA 0123456789012345678901234567890123456789 1 key
        EVALSHA_RO 0123456789012345678901234567890123456789 1 key
        SCRIPT LOAD script
        SCRIPT EXISTS 0123456789012345678901234567890123456789 x""",
    "connection": """
        PING [value]
        ECHO value
        TIME
        WATCH key...
        UNWATCH
        DISCARD
        EXEC
        SELECT 0
        SELECT (16|-1)
        RESET
        ROLE
        HELLO (1|x)
        ACL WHOAMI
        CLIENT GETNAME
        CLIENT SETNAME (ann|bob)
        CLIENT GETREDIR
        CLIENT KILL (0|x:1)
        CLIENT KILL (ID|TYPE|USER|ADDR|SKIPME) (0|x)
        CLIENT NO-EVICT on
        CLIENT UNBLOCK 0
        CONFIG GET (maxmemory|maxmemory-policy|databases|save|nothing)
        CONFIG (GET|FOO)
        PUBLISH key value
        SPUBLISH key value
        PUBSUB CHANNELS @*
        PUBSUB (NUMSUB|SHARDNUMSUB) key...
        PUBSUB SHARDCHANNELS @*
        COMMAND LIST FILTERBY PATTERN (get|xre*)
        MEMORY USAGE key [SAMPLES count]
        OBJECT FREQ key
        DUMP key
        RESTORE key 0 value [REPLACE]
        LATENCY (LATEST|RESET)
        SLOWLOG RESET""",
}

# What fills keys: between the commands of a group, so that these find something, or a wrong type.
FILL = """
    SET key value
    SET key int
    HSET key (field value)...
    RPUSH key value value member
    SADD key member...
    ZADD key (score member)...
    XADD key id field value"""

WRONG = [b"", b"x", b"-1", b"0", b"1.5", b"nan", b"9223372036854775807", b"9223372036854775808"]


def node_word(word: str) -> Node:
    if word not in WORDS:
        return lambda _: [word.encode()]
    choices = [choice.encode("utf-8", "surrogateescape") for choice in WORDS[word]]
    return lambda rng: [rng.choice(choices)]


def node_repeated(node: Node) -> Node:
    return lambda rng: [word for _ in range(rng.choice((1, 1, 2, 3))) for word in node(rng)]


def node_choice(choices: list[list[Node]], optional: bool) -> Node:
    def draw(rng: random.Random) -> Command:
        if optional and rng.random() < 0.65:
            return []
        return [word for node in rng.choice(choices) for word in node(rng)]

    return draw


def parse(tokens: list[str], end: str) -> list[list[Node]]:
    """Alternatives up to `end`, each a list of nodes; takes them off `tokens`."""
    choices: list[list[Node]] = [[]]
    while (token := tokens.pop(0) if tokens else "") != end:
        if token == "|":
            choices.append([])
        elif token == "...":
            choices[-1].append(node_repeated(choices[-1].pop()))
        elif token in ("[", "("):
            is_optional = token == "["
            choices[-1].append(node_choice(parse(tokens, "]" if is_optional else ")"), is_optional))
        else:
            choices[-1].append(node_word(token))
    return choices


def compile_lines(text: str, known: Iterable[str]) -> list[Node]:
    """Those of the lines whose command is known."""
    return [
        node_choice(parse(re.findall(r"\.\.\.|[][()|]|[^][()|\s.]+(?:\.\d+)?", line), ""), False)
        for line in text.strip().splitlines()
        if line.split()[0] in known
    ]


def names_of(groups: Iterable[str]) -> set[str]:
    return {line.split()[0] for group in groups for line in GROUPS[group].strip().splitlines()}


# What a peer takes alone, and not between MULTI and EXEC: docs/reference/redis.md names it.
ALONE = (
    "KEYS SCAN SELECT RESET ROLE HELLO ACL CLIENT CONFIG PUBSUB COMMAND MEMORY LATENCY SLOWLOG "
    "SCRIPT UNWATCH"
)


# Commands that only one of the two counts as a change of a watched key (docs/reference/redis.md).
UNLIKE_CHANGES = "PFCOUNT XGROUP XACK XREADGROUP XCLAIM XAUTOCLAIM"


class Source:
    """Draws the commands of one session."""

    def __init__(self, groups: Iterable[str], known: Iterable[str]) -> None:
        self.can_queue = "MULTI" in known
        self.groups = [lines for g in groups if (lines := compile_lines(GROUPS[g], known))]
        self.fill = compile_lines(FILL, known)

    def one(self, rng: random.Random, lines: list[Node], is_queued: bool = False) -> Command:
        is_fill = self.fill and rng.random() < 0.15
        command = rng.choice(self.fill if is_fill else lines)(rng)
        is_waiting = command[0][:2] in (b"BL", b"BR", b"BZ") or b"BLOCK" in command
        # Others would do harm, or are names here; HELLO alone tells who answers.
        is_fixed = command[0] in (b"SELECT", b"CLIENT", b"HELLO")
        # Redis counts the arguments behind a subcommand at once, a peer at EXEC.
        is_fixed |= is_queued and command[0] in (b"OBJECT", b"XGROUP", b"XINFO")
        if rng.random() < 0.05 and not is_waiting and not is_fixed:
            # Behind the last key: no other keys than those with @ are ever written.
            first = max(i for i, word in enumerate(command) if i == 0 or word[:1] == b"@") + 1
            at = rng.randrange(first, len(command) + 1)
            command[at : at + rng.randrange(2)] = [] if rng.random() < 0.3 else [rng.choice(WRONG)]
        return command

    def session(self, rng: random.Random, length: int) -> list[Command]:
        lines = rng.choice(self.groups)
        commands: list[Command] = []
        while len(commands) < length:
            if self.can_queue and rng.random() < 0.03:
                if rng.random() < 0.3:
                    commands.append([b"WATCH", b"@a"])
                    between = self.one(rng, lines)
                    if rng.random() < 0.5 and between[0].decode() not in UNLIKE_CHANGES.split():
                        commands.append(between)
                inner = [self.one(rng, lines, is_queued=True) for _ in range(rng.randrange(4))]
                inner = [command for command in inner if command[0].decode() not in ALONE.split()]
                commands += [[b"MULTI"], *inner, [rng.choice((b"EXEC", b"EXEC", b"DISCARD"))]]
            else:
                commands.append(self.one(rng, lines))
        return commands
