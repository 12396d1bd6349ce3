import java.util.List;
import java.util.Map;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.SetParams;

/** Jedis: a pool, a transaction, a hash, a sorted set, a queue. Usage: UseJedis PORT */
public class UseJedis {
    static void check(Object found, Object wanted) {
        if (!wanted.equals(found)) {
            throw new IllegalStateException(found + " is not " + wanted);
        }
    }

    public static void main(String[] args) {
        try (var client = RedisClient.create("127.0.0.1", Integer.parseInt(args[0]))) {
            check(client.set("lock", "ann", SetParams.setParams().nx().ex(60)), "OK");
            try (var change = client.multi()) {
                change.set("visits", "5");
                change.incr("visits");
                check(change.exec(), List.of("OK", 6L));
            }
            client.hset("session", Map.of("user", "ann", "cart", "3"));
            check(client.hgetAll("session"), Map.of("user", "ann", "cart", "3"));
            client.zadd("board", Map.of("ann", 7.0, "bob", 9.0));
            check(client.zrevrange("board", 0, -1), List.of("bob", "ann"));
            client.lpush("jobs", "one");
            check(client.brpop(1, "jobs"), List.of("jobs", "one"));
            check(client.eval("return redis.call('GET', KEYS[1])", List.of("visits"), List.of()), "6");
        }
    }
}
