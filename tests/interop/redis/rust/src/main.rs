//! redis-rs: a pipeline that is one change, a hash, a script, keys one by one. Usage: redis_rs PORT
use redis::{Commands, RedisResult};
use std::collections::HashMap;

fn main() -> RedisResult<()> {
    let port = std::env::args().nth(1).expect("PORT");
    let mut client = redis::Client::open(format!("redis://127.0.0.1:{port}/"))?.get_connection()?;

    let (visits,): (i64,) = redis::pipe()
        .atomic()
        .set("visits", 5)
        .ignore()
        .incr("visits", 1)
        .query(&mut client)?;
    assert_eq!(visits, 6);

    let fields = [("user", "ann"), ("cart", "3")];
    let _: () = client.hset_multiple("session", &fields)?;
    let found: HashMap<String, String> = client.hgetall("session")?;
    assert_eq!(found["cart"], "3");

    let _: () = client.zadd("board", "ann", 7.5)?;
    let board: Vec<(String, f64)> = client.zrange_withscores("board", 0, -1)?;
    assert_eq!(board, [("ann".to_string(), 7.5)]);

    let sum: i64 = redis::Script::new("return redis.call('INCRBY', KEYS[1], ARGV[1])")
        .key("visits")
        .arg(4)
        .invoke(&mut client)?;
    assert_eq!(sum, 10);

    let keys: Vec<String> = client.scan_match("v*")?.collect::<Result<_, _>>()?;
    assert_eq!(keys, ["visits"]);
    Ok(())
}
