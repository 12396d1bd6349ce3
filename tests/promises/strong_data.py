"""The data that a20300c did not have: strong keys, tables, Redis collections and proxy routes."""

import json
from collections.abc import Iterator

from promises import Peer, facts, hash_of

NAMESPACE = "strong"
LARGE = 3000  # elements of 40 bytes: several chunks beside the key's row
READS = [
    "GET string", "GET count", "EXISTS deleted", "PEXPIRETIME expiring", "PFCOUNT hll",
    "MGET paid owed", "XPENDING stream-small workers",
    *(command.format(size) for size in ("small", "large") for command in (
        "LRANGE list-{} 0 -1", "SMEMBERS set-{}", "HGETALL hash-{}",
        "ZRANGE zset-{} 0 -1 WITHSCORES", "XRANGE stream-{} - +")),
]


def run(peer: Peer, *commands: str) -> bytes:
    """The replies to Redis commands in the strong namespace, none of which may fail."""
    replies = peer.redis(f"SELECT {NAMESPACE}", *commands)
    assert b"\r\n-" not in b"\r\n" + replies, replies[-300:]
    return replies.split(b"\r\n", 2 if peer.token else 1)[-1]


def send(peer: Peer, method: str, path: str, body: object) -> None:
    status, _, text = peer.ask(method, path, json.dumps(body), {"Content-Type": "application/json"})
    assert 200 <= status < 300, f"{method} {path}: {status} {text!r}"


def write_collections(peer: Peer, name: str, count: int) -> None:
    for first in range(0, count, 500):
        items = [f"element-{i:032}" for i in range(first, min(first + 500, count))]
        pairs = " ".join(f"{first + i} {item}" for i, item in enumerate(items))
        run(peer, f"RPUSH list-{name} {' '.join(items)}", f"SADD set-{name} {' '.join(items)}",
            f"HSET hash-{name} {pairs}", f"ZADD zset-{name} {pairs}",
            *(f"XADD stream-{name} {first + i + 1}-0 item {item}" for i, item in enumerate(items)))
    run(peer, f"LPOP list-{name}", f"HDEL hash-{name} 1", f"ZREMRANGEBYRANK zset-{name} 1 1")


def write_strong(peers: list[Peer]) -> None:
    first, second, third = peers
    send(first, "PUT", f"/v1/namespaces/{NAMESPACE}", {"conflict": "strong"})
    send(first, "PUT", f"/v1/kv/{NAMESPACE}/value", "written over HTTP")
    send(second, "POST", f"/v1/txn/{NAMESPACE}/table",
         {"then": [{"put": "stock", "data": "10"}, {"put": "order/7", "data": "chair"}]})
    run(second, "SET string one", "INCRBY count 42", "SET deleted x", "DEL deleted",
        "SET expiring x EX 300000000", "PFADD hll a b c",
        "MULTI", "SET paid 30", "SET owed 70", "EXEC")
    write_collections(third, "small", 5)
    write_collections(first, "large", LARGE)
    run(third, "XGROUP CREATE stream-small workers 0",
        "XREADGROUP GROUP workers ann COUNT 2 STREAMS stream-small >")
    send(first, "PUT", "/v1/routes/shop",
         {"service": "shop", "host": "shop.example", "path": "/api", "policy": "round_robin",
          "rate": "100/s", "cache_bytes": 1 << 20, "sticky": True})
    send(second, "PUT", "/v1/routes/any", {"service": "web"})


def read_strong(peer: Peer) -> Iterator[str]:
    yield f"conflict {peer.json(f'/v1/namespaces/{NAMESPACE}')['conflict']}"
    status, head, body = peer.ask("GET", f"/v1/kv/{NAMESPACE}/value")
    yield f"value {status} {head.get('content-type')} {body!r}"
    for entry in peer.json(f"/v1/txn/{NAMESPACE}/table")["entries"]:
        yield from facts(f"table {entry['name']}", entry)
    for command in READS:
        reply = run(peer, command)
        yield f"{command} = {repr(reply) if len(reply) < 100 else hash_of(reply)}"


def read_routes(peer: Peer) -> Iterator[str]:
    for route in peer.json("/v1/routes")["routes"]:
        yield from facts(f"route {route['id']}", route)


def change_strong(peer: Peer) -> None:
    """Old keys take new writes: a counter, a large list, and a transaction over two keys."""
    replies = run(peer, "INCR count", "RPUSH list-large more",
                  "MULTI", "INCRBY paid 5", "DECRBY owed 5", "EXEC")
    assert replies.startswith(b":43\r\n:%d\r\n" % LARGE), replies
    assert replies.endswith(b"*2\r\n:35\r\n:65\r\n"), replies
