"""redis-py's cluster client, before and after its first peer is killed (cluster_mode.py)."""

import sys

from redis.cluster import RedisCluster

client = RedisCluster(host="127.0.0.1", port=int(sys.argv[1]), decode_responses=True)
keys = [f"py:{i}" for i in range(50)]
pipeline = client.pipeline()
for key in keys:
    pipeline.set(key, key)
assert all(pipeline.execute())
assert sorted(client.scan_iter("py:*")) == sorted(keys)
assert client.dbsize() == len(keys)
assert client.eval("return redis.call('INCR', KEYS[1])", 1, "count") == 1
client.xadd("log", {"a": "1"})
client.xgroup_create("log", "readers", "0")
assert client.xreadgroup("readers", "one", {"log": ">"})
client.zadd("{z}a", {"x": 1})
assert client.zunionstore("{z}b", ["{z}a"]) == 1
assert client.publish("news", "hello") == 0
print("ready", flush=True)

sys.stdin.readline()
assert [client.get(key) for key in keys] == keys
assert client.incr("count") == 2
