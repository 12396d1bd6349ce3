"""visitor.py STATE login|once|forever: a user of Gitea, behind a load balancer.

`forever` prints a line for each request: its start, its duration, the machine and the outcome.
"""

import base64
import http.client
import json
import random
import re
import ssl
import struct
import sys
import threading
import time
import urllib.parse
import zlib
from pathlib import Path

STATE = Path(sys.argv[1])
PATIENCE_S = 4
ready: set[int] = set()


def request(
    machine: int, path: str, headers: dict[str, str], body: str | None = None
) -> tuple[http.client.HTTPResponse, bytes]:
    connection = http.client.HTTPConnection(f"10.0.0.{machine}", timeout=PATIENCE_S)
    try:
        connection.request("POST" if body else "GET", path, body, {"Host": "git.example"} | headers)
        response = connection.getresponse()
        return response, response.read()
    finally:
        connection.close()


def picture() -> bytes:
    def chunk(kind: bytes, data: bytes) -> bytes:
        return len(data).to_bytes(4) + kind + data + zlib.crc32(kind + data).to_bytes(4)

    rows = b"".join(b"\0" + random.randbytes(3 * 128) for _ in range(128))
    head = chunk(b"IHDR", struct.pack(">IIBBBBB", 128, 128, 8, 2, 0, 0, 0))
    return b"\x89PNG\r\n\x1a\n" + head + chunk(b"IDAT", zlib.compress(rows)) + chunk(b"IEND", b"")


def login() -> None:
    basic = {"Authorization": "Basic " + base64.b64encode(b"ada:correct-horse").decode()}
    image = json.dumps({"image": base64.b64encode(picture()).decode()})
    request(1, "/api/v1/user/avatar", {**basic, "Content-Type": "application/json"}, image)
    avatar = urllib.parse.urlsplit(json.loads(request(2, "/api/v1/user", basic)[1])["avatar_url"])
    form = {"Content-Type": "application/x-www-form-urlencoded"}
    response, _ = request(3, "/user/login", form, "user_name=ada&password=correct-horse")
    cookie = re.findall(r"i_like_gitea=\w+", response.getheader("Set-Cookie", ""))[-1]
    checksum = zlib.crc32(request(1, avatar.path, {})[1])
    STATE.write_text(json.dumps([cookie, avatar.path, checksum]), encoding="utf-8")


def visit(machine: int) -> str:
    cookie, avatar, checksum = json.loads(STATE.read_text(encoding="utf-8"))
    try:
        response, page = request(machine, "/user/settings", {"Cookie": cookie})
        if response.status != http.HTTPStatus.OK or b"ada@git.example" not in page:
            return f"page:{response.status}"
        response, image = request(machine, avatar, {})
    except (OSError, http.client.HTTPException) as error:
        return type(error).__name__
    is_right = response.status == http.HTTPStatus.OK and zlib.crc32(image) == checksum
    return "ok" if is_right else f"avatar:{response.status}"


def check_health(machine: int) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    while True:
        check = http.client.HTTPSConnection(f"10.0.0.{machine}", 7480, timeout=0.5, context=context)
        try:
            check.request("GET", "/readyz?exclude=quorum")
            is_ready = check.getresponse().status == http.HTTPStatus.OK
        except (OSError, http.client.HTTPException):
            is_ready = False
        check.close()
        (ready.add if is_ready else ready.discard)(machine)
        time.sleep(0.25)


def keep_visiting() -> None:
    while True:
        time.sleep(0.02)
        if machines := list(ready):
            start, machine = time.time(), random.choice(machines)
            outcome = visit(machine)
            sys.stdout.write(f"{start:.3f} {time.time() - start:.3f} {machine} {outcome}\n")
            sys.stdout.flush()


def main() -> int:
    if sys.argv[2] == "forever":
        for machine in range(1, 5):
            threading.Thread(target=check_health, args=(machine,)).start()
            threading.Thread(target=keep_visiting).start()
        return 0
    if sys.argv[2] == "login":
        login()
    outcomes = [visit(machine) for machine in (1, 2, 3)]
    print(*outcomes)
    return outcomes != ["ok"] * 3


if __name__ == "__main__":
    sys.exit(main())
