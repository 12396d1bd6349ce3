"""Queries with the Python client: at the peers that the arguments name, and at a mock that fails
in ways that a real peer cannot be made to."""
import http.server
import json
import sys
import threading
import unittest
import warnings

from gossamer import Error, QueryWarning, Store

PEERS = sys.argv[1:]
HEAD = b'{"progress":0.5}\n\n{"columns":["n"]}\n'
DONE = b'{"done":true,"warnings":[]}\n'


class QueryTest(unittest.TestCase):
    store = Store("people", PEERS)

    @classmethod
    def setUpClass(cls):
        for i in range(20):
            cls.store.put(f"p{i}", json.dumps({"city": "ab"[i % 2], "age": i}))

    def test_a_result_has_rows_and_is_a_dict_of_columns(self):
        result = self.store.sql("SELECT city, sum(age) AS s FROM people GROUP BY 1 ORDER BY 1")
        self.assertEqual((result.columns, result.rows), (["city", "s"], [("a", 90), ("b", 100)]))
        self.assertEqual(result, {"city": ["a", "b"], "s": [90, 100]})
        self.assertEqual(self.store.sql("SELECT age FROM people WHERE age < 0"), {"age": []})
        result = self.store.sql('SELECT 1 AS a, 2 AS a, 3 AS "a.1"')
        self.assertEqual(result, {"a": [1], "a.2": [2], "a.1": [3]})
        self.assertEqual(result.columns, ["a", "a", "a.1"])

    def test_cells_and_parameters_keep_their_types(self):
        cells = (2**63 - 1, 1.0, "ü'\n", None)
        rows = self.store.sql("SELECT ?, ?, ?, ?, x'ff00'", cells).rows
        self.assertEqual(repr(rows), repr([(*cells, b"\xff\x00")]))
        self.assertEqual(self.store.sql("SELECT :n, 9e999", {"n": 1}).rows, [(1, float("inf"))])
        self.assertEqual(self.store.sql("SELECT ?", [b"\xff"]).rows, [(b"\xff",)])
        for params in ("a", [object()]):
            self.assertRaises(TypeError, self.store.sql, "SELECT ?", params)

    def test_map_reduce(self):
        result = self.store.map_reduce("SELECT max(age) AS n FROM people", "SELECT max(n) FROM map")
        self.assertEqual(result.rows, [(19,)])

    def test_splits_are_disjoint_and_complete(self):
        parts = [list(self.store.sql_rows("SELECT age FROM people", split=(i, 3)))
                 for i in range(3)]
        self.assertEqual(sorted(row for part in parts for row in part), [(i,) for i in range(20)])

    def test_an_invalid_query_fails_at_once_with_its_suggestion(self):
        with self.assertRaisesRegex(Error, "city") as caught:  # a retry would time the test out
            Store("people", PEERS, patience=3600).sql("SELECT ctiy FROM people")
        self.assertEqual((caught.exception.status, caught.exception.kind), (400, "invalid-query"))

    def test_a_session_reads_its_writes(self):
        session = Store("visits", PEERS).session()
        session.put("a", "{}")
        self.assertEqual(session.sql("SELECT key FROM visits").rows, [("a",)])


class FailureTest(unittest.TestCase):
    def mock(self, *bodies, patience=10.0):
        """Returns a client of two mock peers, which send these bodies and then repeat the last.
        self.requests lists the port and path of each request."""
        requests = self.requests = list[tuple[int, str]]()

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["Content-Length"]))
                requests.append((self.connection.getsockname()[1], self.path))
                body = bodies[min(len(requests), len(bodies)) - 1]
                self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + body)

        servers = [http.server.HTTPServer(("127.0.0.1", 0), Handler) for _ in range(2)]
        for server in servers:
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            self.addCleanup(server.server_close)
            self.addCleanup(server.shutdown)
        return Store("any", [server.server_port for server in servers], patience=patience)

    def test_a_retry_at_the_next_peer_discards_earlier_rows(self):
        for ending in (b"", b"[2", b'{"error":{"status":503}}\n'):
            store = self.mock(HEAD + b"[1]\n" + ending, HEAD + b"[1]\n[2]\n" + DONE)
            self.assertEqual(store.sql("").rows, [(1,), (2,)])
            self.assertEqual(len({port for port, _ in self.requests}), 2)

    def test_a_result_without_done_is_an_error(self):
        with self.assertRaisesRegex(Error, "before the result was complete"):
            self.mock(HEAD + b"[1]\n", patience=0.1).sql("")

    def test_a_limit_is_not_retried(self):
        error = b'{"error":{"status":422,"type":"/problems/query-limit","detail":"d","hint":"h"}}\n'
        with self.assertRaisesRegex(Error, r"^d \(422\); h$"):
            self.mock(HEAD + b"[1]\n" + error, HEAD + DONE).sql("")

    def test_streaming_retries_only_before_the_first_row(self):
        rows = self.mock(HEAD, HEAD + b"[1]\n", HEAD + b"[1]\n[2]\n" + DONE).sql_rows("")
        self.assertEqual(next(rows), (1,))
        self.assertRaises(Error, next, rows)

    def test_warnings_are_issued_for_the_calling_line(self):
        store = self.mock(HEAD + b'{"done":true,"warnings":["w"]}\n')
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always", QueryWarning)
            self.assertEqual(store.sql("", timeout="5m", partial=True).warnings, ["w"])
            list(store.sql_rows(""))
        self.assertEqual([(str(w.message), w.filename) for w in caught], [("w", __file__)] * 2)
        self.assertEqual(self.requests[0][1], "/v1/sql?timeout=5m&partial=true")


unittest.main(argv=sys.argv[:1], warnings="ignore")
