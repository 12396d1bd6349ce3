"""Prints generated orders for demo-sql as KEY<tab>JSON lines, the same ones on every run.

usage: demo_orders.py COUNT
"""

import json
import random
import sys
from datetime import date, timedelta

CITIES = ["Tokyo", "São Paulo", "Lagos", "Berlin", "Toronto", "Mumbai", "Sydney", "Zürich"]
PRICES = {"tea": 4.5, "notebook": 7, "umbrella": 18, "lamp": 35, "kettle": 49, "chair": 120}

draw = random.Random(1)
for number in range(1, int(sys.argv[1]) + 1):
    product = draw.choices(list(PRICES), weights=range(len(PRICES), 0, -1))[0]
    quantity = draw.randint(1, 4)
    city = draw.choices(range(len(CITIES)), weights=range(len(CITIES), 0, -1))[0]
    order = {
        "day": str(date(2025, 1, 1) + timedelta(days=int(draw.triangular(0, 181, 181)))),
        "city": CITIES[city],
        "product": product,
        "quantity": quantity,
        "total": quantity * PRICES[product],
        "shipping": {"days": 1 + int(draw.expovariate(1 / (1 + city % 3))),
                     "method": draw.choice(["post", "courier"])},
    }
    if draw.random() < 0.02 + PRICES[product] / 1000:  # most orders do not have this field
        order["returned"] = True
    print(f"order-{number:07}\t{json.dumps(order, ensure_ascii=False)}")
