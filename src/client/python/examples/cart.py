#!/usr/bin/env python3
"""A shared cart: a phone and a laptop change it at the same moment, and nothing is lost.

    python3 cart.py http://n1:7480 http://n2:7480
"""
import json
import sys
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))
from gossamer import Store


def put_in(article: str) -> Callable[[bytes | None], str]:
    def update(now: bytes | None) -> str:
        cart = json.loads(now or b"{}")
        cart[article] = cart.get(article, 0) + 1
        return json.dumps(cart, sort_keys=True)
    return update


def main(peers: list[str]) -> None:
    phone = Store("carts", peers[:1])
    laptop = Store("carts", peers[-1:])
    phone.delete("ada")
    phone.change("ada", put_in("tea"))

    def meanwhile(now: bytes | None) -> str:
        if b"milk" not in (now or b""):  # the phone has read the cart, and not yet written it
            laptop.change("ada", put_in("milk"))  # so it will call this function again
        return put_in("bread")(now)

    phone.change("ada", meanwhile)
    for article, number in sorted(json.loads(laptop.get("ada") or b"{}").items()):
        print(number, article)


main(sys.argv[1:])
