"""The Python client, with the peers that the arguments name."""
import contextlib
import copy
import http.client
import http.server
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from gossamer import Error, Store

PEERS = sys.argv[1:]
AWAY = socket.socket()  # ours, and it refuses whoever connects, for it does not listen
AWAY.bind(("127.0.0.1", 0))
NOBODY = f"http://127.0.0.1:{AWAY.getsockname()[1]}"


def union(values: list[bytes]) -> bytes:
    return b",".join(sorted({part for value in values for part in value.split(b",")}))


def spoiled(*fates: str) -> contextlib.AbstractContextManager[object]:
    """What becomes of the next answers: they are "kept", "lost", or a status in their place."""
    real, left = http.client.HTTPConnection.getresponse, list(fates)

    def getresponse(connection: http.client.HTTPConnection) -> http.client.HTTPResponse:
        answer, fate = real(connection), left.pop(0) if left else "kept"
        if fate == "lost":
            raise ConnectionResetError
        answer.status = answer.status if fate == "kept" else int(fate)
        return answer

    return mock.patch.object(http.client.HTTPConnection, "getresponse", getresponse)


def http_request(method: str, path: str, body: bytes | None = None,
                 **fields: str) -> http.client.HTTPMessage:
    headers = {name.replace("_", "-"): value for name, value in fields.items()}
    with urllib.request.urlopen(urllib.request.Request(PEERS[0] + path, body, headers,
                                                       method=method)) as answer:
        return answer.headers


def make_siblings(key: str, *values: bytes) -> None:
    Store("python", PEERS).put(key, "old")
    context = http_request("GET", f"/v1/kv/python/{key}")["Gossamer-Context"]
    for value in values:
        http_request("PUT", f"/v1/kv/python/{key}", value, Gossamer_Context=context)


class ClientTest(unittest.TestCase):
    def setUp(self) -> None:
        self.store = Store("python", PEERS, merge=union)

    def test_values_are_bytes_of_any_kind_under_any_key(self) -> None:
        for key in ("a", "a b/ü?%#+&", "/slash//", "."):
            for value in (b"", b"\x00\xff\n", "grüße".encode(), b"x" * 100_000):
                self.store.put(key, value)
                self.assertEqual(Store("python", PEERS).get(key), value)
            self.store.delete(key)
            self.assertIsNone(self.store.get(key))
            self.store.delete(key)

    def test_a_change_replaces_the_siblings_that_it_has_merged(self) -> None:
        make_siblings("list", b"a,b", b"a,c")
        plain = Store("python", PEERS)
        self.assertEqual(plain.change("list", lambda value: (value or b"") + b",d"), b"a,c,d")
        self.assertEqual(dict(self.store.items("list")), {"list": b"a,b,c,d"})
        self.store.change("list", lambda value: (value or b"") + b",e")
        self.assertEqual(plain.get("list"), b"a,b,c,d,e")
        self.assertIsNone(http_request("GET", "/v1/kv/python/list")["Gossamer-Siblings"])

    def test_a_change_keeps_the_expiry_and_the_headers(self) -> None:
        for namespace in ("python", "strong"):
            path, store = f"/v1/kv/{namespace}/python/kept", Store(namespace, PEERS)
            http_request("PUT", path + "?ttl=1h", b"1", Content_Type="text/csv",
                         Cache_Control="max-age=5", Gossamer_Meta_Owner="ada")
            before = http_request("GET", path)
            store.change("python/kept", lambda _: "2")
            after = http_request("GET", path)
            for name in ("Gossamer-Expires", "Content-Type", "Cache-Control",
                         "Gossamer-Meta-Owner"):
                self.assertEqual((name, after[name] or "absent"), (name, before[name]))
            store.change("python/kept", lambda _: "3", ttl="none")
            self.assertIsNone(http_request("GET", path)["Gossamer-Expires"])

    def test_listings_and_watches_include_crdts(self) -> None:
        members = [f"{number:04}" for number in range(1500)]  # more than a page
        for part in (members[:750], members[750:]):
            update = {"map": {"update": {"f": {"set": {"add": part}}}}}
            http_request("POST", "/v1/crdt/python/typed/map", json.dumps(update).encode())
        self.store.add("typed/count", 3)
        found = {key: json.loads(value) for key, value in self.store.items("typed/")}
        self.assertEqual(found, {"typed/count": 3, "typed/map": {"f": members}})
        changes = self.store.watch("typed/count")
        self.assertEqual(next(changes), ("typed/count", b"3"))
        self.store.add("typed/count")
        while (change := next(changes)) != ("typed/count", b"4"):
            self.assertEqual(change, ("typed/count", b"3"))

    def test_a_change_loses_no_write_to_a_key_that_is_new_or_old(self) -> None:
        def check(namespace: str, key: str, wanted: list[bytes | None]) -> None:
            store, seen = Store(namespace, PEERS, merge=union), []

            def meanwhile(now: bytes | None) -> bytes:
                seen.append(now)
                if len(seen) == 1:
                    Store(namespace, PEERS).change(key, lambda _: b"milk")
                return b"milk,tea" if now == b"milk" else b"tea"

            store.change(key, meanwhile)
            self.assertEqual((store.get(key), seen), (b"milk,tea", wanted))

        check("python", "new", [None, b"milk"])
        check("python", "new", [b"milk,tea", b"milk"])
        check("strong", "python/new", [None, b"milk"])
        check("strong", "python/new", [b"milk,tea", b"milk"])
        self.store = Store("strong", PEERS, patience=0.2)
        self.store.delete("python/new")
        check("strong", "python/new", [None, b"milk"])

        def always(_: object) -> bytes:
            self.store.put("python/new", "theirs")
            return b"mine"

        with self.assertRaisesRegex(Error, "lost to a concurrent write"):
            self.store.change("python/new", always)

    def test_a_change_whose_answer_is_lost_is_made_once(self) -> None:
        for store in (Store("strong", PEERS), Store("python", PEERS)):
            for wanted in (b"x", b"xx"):
                with spoiled("kept", "lost"):
                    store.change("python/once", lambda now: (now or b"") + b"x")
                self.assertEqual(store.get("python/once"), wanted)

    def test_a_retry_does_not_undo_another_write_to_a_strong_key(self) -> None:
        store, key = Store("strong", PEERS), "python/twice"

        def send(*request: Any) -> object:
            try:
                return Store._send(store, *request)
            except ConnectionResetError:
                Store("strong", PEERS).put(key, "theirs")
                raise

        for call in (lambda: store.put(key, "mine"), lambda: store.delete(key)):
            with spoiled("lost"), mock.patch.object(store, "_send", send):
                call()
            self.assertEqual(store.get(key), b"theirs")

    def test_what_may_be_stored_is_not_called_not_stored(self) -> None:
        for fates in (("lost", "409"), ("502", "409"), ("501",)):
            with spoiled(*fates), self.assertRaises(Error) as caught:
                self.store.put("doubt", "v")
            self.assertEqual(caught.exception.outcome, "unknown")

    def test_concurrent_adds_return_distinct_values(self) -> None:
        with ThreadPoolExecutor(10) as pool:
            values = pool.map(lambda _: Store("strong", PEERS).add("python/ids"), range(20))
        self.assertEqual(sorted(values), list(range(1, 21)))

    def test_an_add_whose_answer_is_lost_counts_once(self) -> None:
        for store in (Store("strong", PEERS), self.store):
            with spoiled("lost"):
                self.assertEqual(store.add("python/counted"), 1)

    def test_a_deleted_sibling_is_no_value(self) -> None:
        self.store.put("gone", "a")
        context = http_request("GET", "/v1/kv/python/gone")["Gossamer-Context"]
        self.store.delete("gone")
        http_request("PUT", "/v1/kv/python/gone", b"b", Gossamer_Context=context)
        self.assertEqual(self.store.change("gone", lambda now: now or b""), b"b")

    def test_create_stores_once(self) -> None:
        self.assertTrue(self.store.create("only", "1"))
        self.assertFalse(self.store.create("only", "2"))
        self.assertEqual(self.store.get("only"), b"1")

    def test_a_life_ends(self) -> None:
        self.store.put("short", "x", ttl="1s")
        end = time.monotonic() + 20
        while self.store.get("short") is not None:
            self.assertLess(time.monotonic(), end)

    def test_the_next_peer_answers_for_one_that_is_away(self) -> None:
        for _ in range(4):
            store = Store("python", [NOBODY, PEERS[0]])
            store.put("k", "v")
            self.assertEqual(store.get("k"), b"v")
        with self.assertRaises(Error) as caught:
            Store("python", [NOBODY], patience=0.2).put("k", "v")
        self.assertEqual((caught.exception.status, caught.exception.outcome), (0, "unknown"))

    def test_addresses_may_be_written_as_people_do(self) -> None:
        self.store.put("here", "v")
        place = PEERS[0].partition("://")[2]
        port = place.partition(":")[2]
        for peers in (PEERS[0], PEERS[0] + "/", place, port, f" {place} ,", [port]):
            self.assertEqual(Store("python", peers).get("here"), b"v", peers)
        self.assertEqual(Store("python", [int(port)]).get("here"), b"v")
        self.assertEqual(Store("python", int(port)).get("here"), b"v")
        for nobody in ("", [], [" "]):
            self.assertRaisesRegex(ValueError, "at least one peer", Store, "python", nobody)
        with self.assertRaisesRegex(Error, NOBODY):
            Store("python", NOBODY, patience=0.1).get("here")

    def test_what_is_no_value_replaces_none(self) -> None:
        self.store.put("kept", "v")
        with self.assertRaises(TypeError):
            self.store.change("kept", lambda _: None)  # type: ignore[arg-type, return-value]
        for other in ({"a": 1}, set(), 5):
            self.assertRaisesRegex(TypeError, "str or bytes", self.store.put, "kept", other)
        self.assertEqual(self.store.get("kept"), b"v")
        for refused in (self.store.get, self.store.delete):
            with self.assertRaisesRegex(Error, "the key is empty"):
                refused("")
            self.assertRaisesRegex(TypeError, "a key must be str", refused, None)

    def test_a_token_leaves_the_machine_in_clear_text_only_for_http(self) -> None:
        for peer, token, kind in (("n1:1", "t", "HTTPS"), ("127.0.0.1.test", "t", "HTTPS"),
                                  ("http://n1", "t", "HTTP"), ("n1", "", "HTTP"),
                                  ("[::1]:1", "t", "HTTP"), ("7480", "t", "HTTP")):
            with mock.patch.object(http.client, "HTTPSConnection", side_effect=KeyError("HTTPS")), \
                    mock.patch.object(http.client, "HTTPConnection", side_effect=KeyError("HTTP")):
                self.assertRaisesRegex(KeyError, f"'{kind}'",
                                       Store("a", peer, token=token).get, "k")

    def test_a_token_may_end_with_a_newline(self) -> None:
        real = http.client.HTTPConnection.request
        with mock.patch.object(http.client.HTTPConnection, "request", autospec=True,
                               side_effect=real) as request, contextlib.suppress(Error):
            Store("python", PEERS, token="gos_a\n").get("k")
        self.assertEqual(request.call_args.args[4]["Authorization"], "Bearer gos_a")
        with self.assertRaisesRegex(ValueError, "^the token must be a single line$"):
            Store("python", PEERS, token="gos_a\nb")

    def test_a_refusal_is_told_at_once(self) -> None:
        begun = time.monotonic()
        with self.assertRaises(Error) as caught:
            self.store.put("big", b"x" * (2 << 20))
        self.assertEqual((caught.exception.status, caught.exception.kind), (413, "too-large"))
        self.assertLess(time.monotonic() - begun, 5)

    def test_threads_share_a_store(self) -> None:
        def work(store: Store, key: str) -> None:
            for number in range(20):
                store.put(key, f"{key} {number}")
                self.assertEqual(store.get(key), f"{key} {number}".encode())

        for store in self.store, self.store.session():
            with ThreadPoolExecutor(6) as pool:
                list(pool.map(work, [store] * 6, [f"thread-{number}" for number in range(6)]))

    def test_a_forked_process_opens_its_own_connection(self) -> None:
        self.store.put("forked", "v")
        port = self.store._pool.idle[-1][1].sock.getsockname()
        if (child := os.fork()) == 0:
            try:
                self.store.get("forked")
                os._exit(self.store._pool.idle[-1][1].sock.getsockname() == port)
            finally:
                os._exit(2)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
        self.assertEqual(copy.deepcopy(self.store).get("forked"), b"v")

    def test_a_session_goes_on_elsewhere(self) -> None:
        first = Store("python", PEERS[:1]).session()
        first.put("mine", "1")
        self.assertNotEqual(first.seen, "new")
        self.assertEqual(Store("python", PEERS[2:]).session(first.seen).get("mine"), b"1")

    def test_a_counter_counts_each_time_once_while_a_peer_hangs(self) -> None:
        run = os.environ["GOSSAMER_RUN"]
        with open(f"{run}/peer-2/pid", encoding="utf-8") as file:
            hung = int(file.read().split()[0])
        store = Store("python", PEERS, patience=30)
        before = store.add("hits", 5)
        os.kill(hung, signal.SIGSTOP)
        try:
            for _ in range(30):
                store.add("hits")
        finally:
            os.kill(hung, signal.SIGCONT)
        self.assertEqual(store.add("hits", 0) - before, 30)

    def test_an_abandoned_attempt_does_not_undo_a_later_write(self) -> None:
        with open(f"{os.environ['GOSSAMER_RUN']}/peer-2/pid", encoding="utf-8") as file:
            hung = int(file.read().split()[0])
        with mock.patch("random.randrange", return_value=1):
            store = Store("python", PEERS, patience=30)
        store.put("late", "first")
        abandoned = socket.socket(fileno=os.dup(store._pool.idle[0][1].sock.fileno()))
        os.kill(hung, signal.SIGSTOP)
        try:
            store.put("late", "old")
            store.put("late", "new")
        finally:
            os.kill(hung, signal.SIGCONT)
        with abandoned:
            abandoned.settimeout(30)
            self.assertEqual(abandoned.recv(12), b"HTTP/1.1 408")
        self.assertEqual(store.get("late"), b"new")

    def test_a_write_whose_connection_broke_does_not_undo_a_later_write(self) -> None:
        def hang_up(server: socket.socket) -> bytes:
            with server.accept()[0] as connection:
                request = b""
                while not request.endswith(b"old"):
                    request += connection.recv(4096)
                return request

        with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as pool:
            delayed = pool.submit(hang_up, server)
            with mock.patch("random.randrange", return_value=0):
                store = Store("python", [server.getsockname()[1], PEERS[0]])
            store.put("broken", "old")
        store.put("broken", "new")
        with socket.create_connection(("127.0.0.1", int(PEERS[0].rpartition(":")[2]))) as late:
            late.sendall(delayed.result())
            self.assertEqual(late.recv(12), b"HTTP/1.1 408")
        self.assertEqual(store.get("broken"), b"new")

    def test_an_idle_connection_that_the_peer_closed_is_not_used(self) -> None:
        self.store.put("idle", "1")
        self.store._pool.idle[-1][1].sock.shutdown(socket.SHUT_RDWR)
        with mock.patch("time.sleep", side_effect=AssertionError("the write was retried")):
            self.store.put("idle", "2")

    def test_the_clock_of_a_failing_peer_is_ignored(self) -> None:
        class CutOff(http.server.BaseHTTPRequestHandler):
            def do_DELETE(self) -> None:
                self.send_response_only(503)
                self.send_header("Date", self.date_time_string(int(time.time()) - 60))
                self.end_headers()

        with http.server.HTTPServer(("127.0.0.1", 0), CutOff) as server:
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            self.addCleanup(server.shutdown)
            self.store.put("slow", "v")
            with mock.patch("random.randrange", return_value=0):
                Store("python", [f"127.0.0.1:{server.server_port}", PEERS[0]]).delete("slow")
        self.assertIsNone(self.store.get("slow"))

    def test_the_client_may_have_a_wrong_clock(self) -> None:
        with mock.patch("time.time", return_value=time.time() - 3600):
            self.store.put("clock", "v")
        self.assertEqual(self.store.get("clock"), b"v")

    def test_a_watch_of_nothing_tells_what_is_written_while_it_begins(self) -> None:
        class Late(Store):
            def items(self, prefix: str = "") -> Iterator[tuple[str, bytes]]:
                yield from super().items(prefix)
                Store("python", PEERS).put("late/a", "1")

        self.assertEqual(next(Late("python", PEERS).watch("late/")), ("late/a", b"1"))

    def test_a_watch_outlasts_a_listing_that_fails(self) -> None:
        store = Store("python", PEERS, patience=0)
        self.store.put("outage/a", "1")
        changes = store.watch("outage/")
        self.assertEqual(next(changes), ("outage/a", b"1"))
        self.store.delete("outage/a")
        with mock.patch.object(store, "_events", return_value=[("reset", "", {})]), spoiled("507"):
            self.assertEqual(next(changes), ("outage/a", None))

    def test_a_watch_that_no_peer_accepts_repeats_the_listing(self) -> None:
        def watch() -> http.client.HTTPResponse:
            connection = http.client.HTTPConnection(PEERS[0].removeprefix("http://"))
            self.addCleanup(connection.close)
            connection.request("GET", "/v1/watch/python?prefix=none/")
            return connection.getresponse()

        held = [watch()]
        while held[-1].status == 200:
            held.append(watch())
        self.assertIn(b"in at most 256 namespaces", held[-1].read())
        self.store.put("polled/a", "1")
        changes = Store("python", PEERS[:1]).watch("polled/")
        self.assertEqual(next(changes), ("polled/a", b"1"))
        self.store.put("polled/a", "2")
        self.assertEqual(next(changes), ("polled/a", b"2"))
        for response in held:
            response.close()

    def test_a_404_of_another_server_is_not_a_missing_key(self) -> None:
        self.store.put("present", "1")
        with spoiled("404"), self.assertRaises(Error):
            self.store.get("present")

    def test_a_large_file_counts_as_absent(self) -> None:
        def put(path: str, body: bytes) -> None:
            request = urllib.request.Request(PEERS[0] + path, body, method="PUT")
            urllib.request.urlopen(request).close()

        put("/v1/namespaces/bucket", b'{"conflict": "strong"}')
        store = Store("bucket", PEERS[:1])
        store.put("a", "1")
        changes = store.watch()
        self.assertEqual(next(changes), ("a", b"1"))
        put("/v1/files/bucket/a", bytes(2_000_000))
        self.assertEqual(next(pair for pair in changes if pair != ("a", b"1")), ("a", None))
        self.assertEqual(list(store.items()), [])

    def test_a_watch_tells_what_there_is_and_what_changes_even_when_its_peer_dies(self) -> None:
        desk = Store("python", PEERS[:1])
        desk.put("flag/old", "1")
        desk.put("flag/gone", "1")
        changes = Store("python", [PEERS[2], PEERS[0]]).watch("flag/")
        copy = dict([next(changes), next(changes)])
        self.assertEqual(copy, {"flag/old": b"1", "flag/gone": b"1"})
        desk.put("flag/new", "2")
        while "flag/new" not in copy:  # some are told twice
            key, value = next(changes)
            copy[key] = value
        subprocess.run(["cluster-scripts/kill", "3"], check=True, capture_output=True)
        try:
            desk.delete("flag/gone")
            desk.put("flag/last", json.dumps([1]))
            while "flag/last" not in copy or copy["flag/gone"] is not None:
                key, value = next(changes)
                copy[key] = value
        finally:
            subprocess.run(["cluster-scripts/restart", "3"], check=True, capture_output=True)
        self.assertEqual(copy["flag/last"], b"[1]")


unittest.main(argv=sys.argv[:1], warnings="ignore")
