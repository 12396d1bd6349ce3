import java.time.Duration;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;

/** Spring's cache as @Cacheable and @CacheEvict use it. Usage: SpringCache PORT */
public class SpringCache {
    static void check(Object found, Object wanted) {
        if (found == null ? wanted != null : !found.equals(wanted)) {
            throw new IllegalStateException(found + " is not " + wanted);
        }
    }

    public static void main(String[] args) {
        var factory = new LettuceConnectionFactory("127.0.0.1", Integer.parseInt(args[0]));
        factory.afterPropertiesSet();
        factory.start();
        var settings = RedisCacheConfiguration.defaultCacheConfig().entryTtl(Duration.ofMinutes(5));
        // By default a write returns before it is done, so the next read could miss it.
        var writer = RedisCacheWriter.create(factory, options -> options.immediateWrites());
        var manager = RedisCacheManager.builder(writer).cacheDefaults(settings).build();
        manager.afterPropertiesSet();
        var cache = manager.getCache("books");
        cache.put("a", "one");
        check(cache.get("a", String.class), "one");
        check(cache.putIfAbsent("a", "two").get(), "one");
        check(cache.get("b", () -> "loaded"), "loaded");
        cache.evict("a");
        check(cache.get("a"), null);
        cache.clear();
        check(cache.get("b"), null);
        factory.destroy();
    }
}
