"""The part `families` of queues.py: commands of every type, on keys of three sizes."""
import os
import re
from collections.abc import Iterator

from queue_clients import redis_benchmark
from queue_costs import redis_cli
from queue_servers import Target

SIZES = [int(size) for size in os.environ.get("SIZES", "100 10000 300000").split()]
SELECTED = re.compile(os.environ.get("COMMANDS", ""))
SECONDS = 0.1  # for which a command must run
LONG_RUNS = 3  # the first ones may read the key from the disk
PER_COMMAND = 500  # elements, when a key is filled

# How each key is filled. `@` stands for the number of an element, or below for a random one.
KEYS = {"HSET hash": "m:@ value-@", "SADD set": "m:@", "ZADD zset": "@ m:@", "RPUSH list": "m:@",
        "GEOADD places": "13.@ 52.@ m:@", "PFADD visitors": "m:@"}
# The writes leave the size of their key about the same. HALF is the number of the middle element.
COMMANDS = """
GET text; GETRANGE text HALF HALF; STRLEN text; SETRANGE text HALF @; APPEND journal @
GETBIT text HALF; BITCOUNT text; BITPOS text 1 HALF; BITFIELD text INCRBY u8 HALF 1
PFADD visitors m:@; PFCOUNT visitors; PFMERGE everyone visitors; PFCOUNT visitors everyone
HGET hash m:@; HMGET hash m:@ m:@ m:@ m:@; HSET hash m:@ @; HINCRBY hash visits 1; HLEN hash
HRANDFIELD hash 5; HSCAN hash 0 COUNT 2000; HGETALL hash; HDEL hash absent
SISMEMBER set m:@; SADD set m:@; SRANDMEMBER set 5; SSCAN set 0 COUNT 2000; SMEMBERS set
SINTER set few; SDIFF few set; SINTERCARD 2 set set LIMIT 10; SINTERSTORE out set few
SMOVE set few absent; SUNIONSTORE out set few; SORT set ALPHA LIMIT 0 10
ZSCORE zset m:@; ZRANK zset m:@; ZINCRBY zset 1 m:@; ZCOUNT zset @ +inf; ZRANDMEMBER zset 5
ZREVRANGE zset 0 9 WITHSCORES; ZRANGEBYSCORE zset @ +inf LIMIT 0 10; ZRANGE zset 0 -1
ZRANGEBYSCORE zset -inf +inf LIMIT HALF 10; ZREMRANGEBYSCORE zset -inf -1; ZSCAN zset 0 COUNT 2000
ZINTER 2 zset few; ZINTERSTORE out 2 zset few; ZRANGESTORE out zset 0 9; ZDIFF 2 few zset
ZUNIONSTORE out 2 zset few
LINDEX list HALF; LSET list HALF @; LRANGE list 0 9; LRANGE list 0 -1; LMOVE list list LEFT RIGHT
LPOS list m:@; LREM list 1 absent; LTRIM list 0 -1; LINSERT list BEFORE absent x
XLEN stream; XRANGE stream @ + COUNT 10; XREVRANGE stream + - COUNT 10; XINFO GROUPS stream
XREAD COUNT 10 STREAMS stream @; XREADGROUP GROUP group c COUNT 10 STREAMS stream @
XPENDING stream group; XPENDING stream group @ + 10; XPENDING stream group - + 10 nobody
XCLAIM stream group d 0 @-1 JUSTID; XAUTOCLAIM stream group d 3600000 0; XINFO STREAM stream
XINFO CONSUMERS stream group; XADD stream MAXLEN ~ SIZE * field @
GEOPOS places m:@; GEODIST places m:@ m:@; GEOSEARCH places FROMLONLAT 14 53 BYRADIUS 1 km
EXISTS hash; TYPE zset; EXPIRE hash 100000; TTL hash; MEMORY USAGE zset; OBJECT ENCODING set
COPY hash out REPLACE; DUMP list; RANDOMKEY
"""


def commands() -> list[str]:
    return [command for command in re.split("; |\n", COMMANDS.strip()) if SELECTED.search(command)]


def filling(size: int) -> Iterator[str]:
    numbers = [f"{number:012}" for number in range(size)]
    yield "FLUSHDB"
    yield "SADD few " + " ".join(f"m:{number}" for number in numbers[::size // 20])
    for start in range(0, size, PER_COMMAND):
        some = numbers[start:start + PER_COMMAND]
        yield from (f"{command} " + " ".join(element.replace("@", number) for number in some)
                    for command, element in KEYS.items())
        yield "APPEND text " + "".join(some)
        yield from (f"XADD stream {number}-1 field {number}" for number in some)
    yield "XGROUP CREATE stream group 0"
    yield from ["XREADGROUP GROUP group c COUNT 1000 STREAMS stream >"] * (size // 1000 + 1)


def fill(target: Target, size: int) -> None:
    redis_cli(target.urls[0], "--pipe", commands="".join(f"{line}\r\n" for line in filling(size)))


def rate(target: Target, command: str, size: int) -> float:
    """Returns the commands per second of four connections, with pipelines of up to 16."""
    words = (command.replace("HALF", str(size // 2)).replace("SIZE", str(size))
             .replace("@", "__rand_int__").split())
    count, long_runs = 4, 0
    while True:
        pipeline = min(16, count // 4)
        per_second = redis_benchmark(
            target, count, ["-c", "4", "-P", str(pipeline), "-r", str(size), *words]).per_second
        if count / per_second < SECONDS:
            count *= 8
        elif (long_runs := long_runs + 1) == LONG_RUNS:
            return per_second
