"""fastapi-cache: `clear` removes one namespace, by KEYS in a script.

Usage: fastapi_cache_app.py PORT
"""

import asyncio
import sys

from fastapi_cache import FastAPICache
from fastapi_cache.backends.redis import RedisBackend
from fastapi_cache.decorator import cache
from redis.asyncio import Redis

made = []


@cache(namespace="pages", expire=60)
async def page(number: int) -> str:
    made.append(number)
    return f"page {number}"


@cache(namespace="users", expire=60)
async def user(name: str) -> str:
    made.append(name)
    return name.upper()


async def read_all() -> None:
    assert [await page(i) for i in range(20)] == [f"page {i}" for i in range(20)]
    assert await user("ada") == "ADA"


async def main() -> None:
    redis = Redis(port=int(sys.argv[1]), host="127.0.0.1")
    FastAPICache.init(RedisBackend(redis), prefix="app")
    await read_all()
    await read_all()
    assert made == [*range(20), "ada"]
    made.clear()
    await FastAPICache.clear(namespace="pages")
    await read_all()
    assert made == list(range(20))
    await redis.aclose()


asyncio.run(main())
