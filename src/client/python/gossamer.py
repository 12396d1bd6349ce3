"""A Gossamer client for Python 3.15 and newer, in one file with no dependencies.

    from gossamer import Store

    shop = Store("shop", ["http://n1:7480", "http://n2:7480"], merge=lambda values: max(values))
    shop.put("greeting", "hello")
    shop.get("greeting")                                    # b"hello"
    shop.change("list", lambda now: (now or b"") + b"tea,") # read-modify-write
    shop.add("visits")                                      # a counter; concurrent adds all count
    shop.sql("SELECT count(*) FROM shop").rows              # [(3,)]

A Store sends each request to one peer. If that peer is unreachable or overloaded, it retries at the
next one for up to `patience` seconds. Threads and forked processes can share a Store.
"""
import base64
import contextlib
import copy
import email.utils
import http.client
import json
import os
import random
import re
import selectors
import socket
import ssl
import threading
import time
import urllib.parse
import uuid
import warnings
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from typing import Any

Merge = Callable[[list[bytes]], bytes]
Answer = tuple[int, http.client.HTTPMessage, bytes]
Cell = int | float | str | bytes | None
Row = tuple[Cell, ...]
Param = int | float | str | bytes | None
Params = Sequence[Param] | Mapping[str, Param] | None

PAUSE_S = 0.05  # before the second round of all peers; then twice as long each time
PAUSE_MAX_S = 1.0
ASK_S = 5.0  # for one peer, which gives up by itself after two
LATE_S = 3.0  # a peer refuses a write that arrives later, so it cannot outlive ASK_S
BYTES_PER_S = 256 * 1024  # both grow with the size of the value
QUIET_S = 25.0  # a live watch sends a heartbeat every 10 seconds
AGAIN = (408, 429, 500, 502, 503, 504)
MISSING = b"/problems/not-found"  # a 404 without this comes from another server or port
ONCE_IF_STRONG = "Gossamer-Strong-Idempotency-Key"
CRDTS = ("counter", "flag", "register", "mvregister", "set", "map", "hll")
OVERTAKEN = b'{"type": "precondition-failed", "detail": "every attempt lost to a concurrent write"}'


class Error(OSError):
    """A request failed.

    `status` is the HTTP status, or 0 if no peer responded. `kind` is the error's slug, such as
    "quorum-timeout". For a write, `outcome` is "not-stored", "stored-partial" or "unknown".
    `hint` suggests a next step, and may be empty.
    """

    def __init__(self, status: int, body: bytes, before: str = "") -> None:
        """`before` is the outcome of an earlier try that may have been stored."""
        try:
            problem = json.loads(body)
        except ValueError:
            problem = None
        if not isinstance(problem, dict):
            problem = {"detail": body.decode(errors="replace") or "no response"}
        self.status: int = status
        self.kind: str = str(problem.get("type", "")).rpartition("/")[2]
        likely = "not-stored" if 0 < status < 500 else "unknown"
        self.outcome: str = before or problem.get("outcome", likely)
        self.hint: str = problem.get("hint", "")
        message = f"{problem.get('detail', self.kind)}" + (f" ({status})" if status else "")
        is_query = self.kind in ("invalid-query", "query-limit")
        super().__init__(f"{message}; {self.hint}" if is_query and self.hint else message)


class QueryWarning(UserWarning):
    """A warning that a peer sent with the result of a query."""


class Result(dict[str, list[Cell]]):
    """The result of a query, as a dict from column name to values, which pandas.DataFrame accepts.

    `columns`, `rows` and `warnings` hold the result as the peer sent it. If several columns have
    the name "a", their dict keys are "a", "a.1", "a.2" and so on.
    """

    def __init__(self, columns: list[str], rows: list[Row], warnings: list[str]) -> None:
        super().__init__()
        self.columns, self.rows, self.warnings = columns, rows, warnings
        for index, name in enumerate(columns):
            unique, suffix = name, 0
            while unique in self or (suffix and unique in columns):
                suffix += 1
                unique = f"{name}.{suffix}"
            self[unique] = [row[index] for row in rows]


class _Pool:
    """The idle connections of a Store. A connection serves one request at a time, and returns here
    only with its response read, so a caller never receives the response of another."""

    def __init__(self) -> None:
        self.pid = os.getpid()
        self.idle: list[tuple[int, http.client.HTTPConnection]] = []  # with the number of the peer
        self.session_lock = threading.Lock()

    def __reduce__(self) -> tuple[type[_Pool], tuple[()]]:
        return _Pool, ()

    def take(self, at: int) -> http.client.HTTPConnection | None:
        with contextlib.suppress(IndexError):
            while True:
                peer, connection = self.idle.pop()
                if peer == at and connection.sock and not _is_closed(connection.sock):
                    return connection
                connection.close()
        return None


class Store:
    """A client for the keys of one namespace."""

    def __init__(self, namespace: str,
                 peers: str | int | Sequence[str | int] = "127.0.0.1:7480", *,
                 merge: Merge | None = None, token: str = "", patience: float = 10.0,
                 seen: str = "", ca_file: str | os.PathLike[str] | None = None) -> None:
        """Creates a client. It connects on the first request.

        peers: a list or comma-separated string of URLs, host:port pairs or local ports.
        merge: combines concurrent values into one. Without it, reads return the newest.
        token: an API token. With it, peers on other machines use HTTPS unless given as http://.
        patience: how many seconds to keep retrying a request.
        seen: a session token; see session().
        ca_file: a PEM file of the certificate authorities to trust in place of the system's.
            With it, peers given without a scheme use HTTPS.
        """
        self.namespace, self.merge, self.patience, self.seen = namespace, merge, patience, seen
        names = str(peers).split(",") if isinstance(peers, (str, int)) else map(str, peers)
        self._tls = ssl.create_default_context(cafile=ca_file) if ca_file else None
        self._peers = [_peer(name.strip(), bool(ca_file), bool(token))
                       for name in names if name.strip()]
        if not self._peers:
            raise ValueError("at least one peer is required")
        self._at = random.randrange(len(self._peers))
        self._token = (token or "").lstrip("\ufeff").strip()
        if not self._token.isprintable():  # http.client would put the secret in its error message
            raise ValueError("the token must be a single line")
        self._ahead = 0.0  # seconds by which the peers' clock is ahead of ours
        self._pool = _Pool()

    def session(self, seen: str = "new") -> Store:
        """Returns a client with read-your-writes and monotonic reads across all peers. To continue
        the session in another program, pass that client's `seen` to session() there."""
        other = copy.copy(self)
        other.seen, other._pool = seen, _Pool()
        return other

    # --- keys

    def get(self, key: str) -> bytes | None:
        """Returns the value, or None if the key does not exist."""
        return self._read(key)[0]

    def put(self, key: str, value: str | bytes, ttl: str = "") -> None:
        """Stores a value, replacing any existing one. It expires after `ttl`, such as "30m"."""
        self._write("PUT", self._path(key, ttl=ttl), value, {ONCE_IF_STRONG: str(uuid.uuid4())})

    def create(self, key: str, value: str | bytes, ttl: str = "") -> bool:
        """Stores a value if the key does not exist, and returns whether it did. Of concurrent
        calls, at most one does."""
        fields = {"If-None-Match": "*", "Idempotency-Key": str(uuid.uuid4())}
        return self._write("PUT", self._path(key, ttl=ttl), value, fields, (412,))[0] != 412

    def change(self, key: str, update: Callable[[bytes | None], str | bytes],
               ttl: str = "") -> bytes:
        """Atomically replaces the value by update(value), and returns the new value.

        If another client changes the key first, `update` is called again. The key keeps its stored
        headers, and its expiry unless `ttl` is given ("none" removes it). Of concurrent values,
        `update` receives what get() returns, and without `merge` the others stay.
        """
        end, pause = time.monotonic() + self.patience, PAUSE_S
        while True:
            value, fields = self._read(key)
            made = _bytes(update(value))
            fields["Idempotency-Key"] = str(uuid.uuid4())
            path = self._path(key, ttl=ttl or "keep", headers="keep")
            if self._write("PUT", path, made, fields, (412,))[0] != 412:
                return made
            if time.monotonic() + pause > end:
                raise Error(412, OVERTAKEN)
            pause = _rest(pause)

    def delete(self, key: str) -> None:
        """Deletes a key. It is not an error if the key does not exist."""
        self._write("DELETE", self._path(key), b"", {ONCE_IF_STRONG: str(uuid.uuid4())}, (404,))

    def add(self, key: str, amount: int = 1) -> int:
        """Adds to a counter exactly once, and returns the value that this addition produced."""
        body = json.dumps({"counter": {"add": amount}})
        path = self._path(key, room="crdt") + "?return=body"
        reply = self._write("POST", path, body, {"Idempotency-Key": str(uuid.uuid4())})[2]
        return int(json.loads(reply)["value"])

    def items(self, prefix: str = "") -> Iterator[tuple[str, bytes]]:
        """Yields (key, value) for each key with `prefix`, in order. The value of a CRDT is its
        JSON, such as b"3" for a counter. Redis collections, tables and large files are skipped."""
        following = ""
        while True:
            path = self._path(prefix=prefix, values="true", next=following)
            page = json.loads(self._ask("GET", path)[2])
            for item in page["items"]:
                value = self._listed(item) if _has_value(item) else None
                if value is not None:
                    yield _key(item), value
            following = page["next"]
            if not following:
                return

    def watch(self, prefix: str = "") -> Iterator[tuple[str, bytes | None]]:
        """Yields (key, value) for each existing key with `prefix` and then for each change. The
        value is None for a deleted key. Apply the pairs to a dict to keep a local copy. Raises
        Error if the first listing fails for longer than `patience`, or if a peer refuses the watch.
        After that listing, it outlasts any outage."""
        known: set[str] = set()
        since = self._cursor(prefix)  # first: what is written now comes again
        yield from self._all(prefix, known)
        while True:
            try:
                if not since:
                    since = self._cursor(prefix)
                    yield from self._all(prefix, known)
                for event, cursor, change in self._events(prefix, since):
                    since = cursor or since
                    if event == "reset":  # changes may be missing; from here on the stream has all
                        yield from self._all(prefix, known)
                    else:
                        yield from self._changed(change, known)
            except Error as error:
                if 0 < error.status < 500 and error.status not in AGAIN:
                    raise
                since = ""  # a listing, a read or the watch itself has failed, so list again
                time.sleep(PAUSE_MAX_S)

    # --- queries

    def sql(self, statement: str, params: Params = None, *, timeout: str = "",
            partial: bool = False, split: tuple[int, int] | None = None) -> Result:
        """Runs a SELECT statement, which may name any namespace, and returns the whole result.

        params: a sequence for ? placeholders, or a mapping for :name placeholders.
        timeout: the time limit, such as "5m". The default is 60 seconds.
        partial: if partitions are unreachable, return the rest with a warning instead of failing.
        split: (i, n) reads only the i-th of n disjoint parts of the namespace, counting from 0.
        """
        return self._result(_query_path(timeout, partial, split), _query_body(statement, params))

    def map_reduce(self, map: str, reduce: str, *, timeout: str = "",
                   partial: bool = False) -> Result:
        """Runs the statement `map` on the peers that hold the data, and then `reduce` on the
        combined rows, which form the table "map". The options are those of sql()."""
        return self._result(_query_path(timeout, partial, None), {"map": map, "reduce": reduce})

    def sql_rows(self, statement: str, params: Params = None, *, timeout: str = "",
                 partial: bool = False,
                 split: tuple[int, int] | None = None) -> Generator[Row]:
        """Like sql(), but yields the rows as they arrive. After the first row, a failure raises
        Error without a retry, because another peer would send the same rows again."""
        path, body = _query_path(timeout, partial, split), _query_body(statement, params)
        retry, has_rows = self._query_retry(), False
        while True:
            summary: dict[str, list[str]] = {}
            try:
                for row in self._query(path, body, summary):
                    has_rows = True
                    yield row
            except Error as error:
                if has_rows or not retry(error):
                    raise
            else:
                for text in summary["warnings"]:
                    warnings.warn(text, QueryWarning, stacklevel=2)
                return

    def _result(self, path: str, body: dict[str, Any]) -> Result:
        """Collects a result. A retry discards the rows of the failed attempt."""
        retry = self._query_retry()
        while True:
            summary: dict[str, list[str]] = {}
            try:
                rows = list(self._query(path, body, summary))
            except Error as error:
                if not retry(error):
                    raise
            else:
                for text in summary["warnings"]:
                    warnings.warn(text, QueryWarning, stacklevel=3)
                return Result(summary["columns"], rows, summary["warnings"])

    def _query_retry(self) -> Callable[[Error], bool]:
        """Returns a function that decides whether to retry a query, and selects the next peer.
        `patience` counts from the first failure, because one attempt may take longer than that."""
        end, pause, tries, untrusted = 0.0, PAUSE_S, 0, 0

        def retry(error: Error) -> bool:
            nonlocal end, pause, tries, untrusted
            end = end or time.monotonic() + self.patience
            is_untrusted = isinstance(error.__cause__, ssl.SSLCertVerificationError)
            untrusted = untrusted + 1 if is_untrusted else 0
            is_final = (error.status and error.status not in AGAIN) or untrusted == len(self._peers)
            if is_final or time.monotonic() + pause > end:
                return False
            self._at += 1
            tries += 1
            if tries % len(self._peers) == 0:
                pause = _rest(pause)
            return True

        return retry

    def _query(self, path: str, body: dict[str, Any],
               summary: dict[str, list[str]]) -> Iterator[Row]:
        """Yields the rows of one attempt, and stores "columns" and "warnings" in `summary`."""
        request = json.dumps(body, allow_nan=False, default=_parameter).encode()
        fields = {"Content-Type": "application/json", "Accept": "application/x-ndjson"}
        peer = self._peers[self._at % len(self._peers)].geturl()
        connection = self._connect(self._at, ASK_S)  # a query reports progress twice a second
        try:
            connection.request("POST", path, request, self._fields(fields))
            answer = connection.getresponse()
            if answer.status != 200:
                raise Error(answer.status, answer.read())
            for line in answer:
                if not line.strip() or not line.endswith(b"\n"):
                    continue
                item = json.loads(line)
                if isinstance(item, list):
                    yield tuple(base64.b64decode(cell["b64"]) if isinstance(cell, dict) else cell
                                for cell in item)
                elif "columns" in item:
                    summary["columns"] = item["columns"]
                elif "error" in item:
                    problem = item["error"]
                    raise Error(problem.get("status", 500), json.dumps(problem).encode())
                elif item.get("done"):
                    summary["warnings"] = item.get("warnings", [])
                    return
        except Error:
            raise
        except (http.client.HTTPException, OSError, ValueError) as error:
            raise Error(0, f"{peer}: {str(error) or type(error).__name__}".encode()) from error
        finally:
            connection.close()
        raise Error(0, f"{peer}: the response ended before the result was complete".encode())

    # --- requests

    def _path(self, *key: str, room: str = "kv", **query: str) -> str:
        """Returns the path of a key, or without one that of the namespace."""
        path = "/".join([f"/v1/{room}/{urllib.parse.quote(self.namespace, safe='')}",
                         *map(_quoted, key)])
        asked = urllib.parse.urlencode({name: text for name, text in query.items() if text})
        return path + ("?" + asked if asked else "")

    def _read(self, key: str) -> tuple[bytes | None, dict[str, str]]:
        """Returns the merged value, and the headers of a write that replaces exactly that."""
        status, shown, body = self._ask("GET", self._path(key, siblings="all"), none=(300, 404))
        if status == 404:
            return None, {"If-None-Match": "*"}
        fields = {"If-Match": shown["ETag"], "Gossamer-Context": shown["Gossamer-Context"]}
        if status == 200:
            return body, fields
        values = json.loads(body)["values"]  # the newest is first
        live = [data for data in map(_data, values) if data is not None]
        fields["If-Match"] = '"' + values[0]["etag"] + '"'
        if len(live) > 1 and self.merge:
            return self.merge(live), fields
        if len(live) > 1:
            del fields["Gossamer-Context"]
        return live[0], fields

    def _listed(self, item: dict[str, Any]) -> bytes | None:
        """Returns the value of a key in a listing or an event, or None if it is gone."""
        if item["type"] in CRDTS:
            return self._crdt(_key(item))
        value = _data(item) if item.get("siblings", 1) == 1 else None
        return self.get(_key(item)) if value is None else value

    def _crdt(self, key: str) -> bytes | None:
        """Reads all pages of a CRDT, and returns its value as JSON."""
        value, following = None, ""
        while True:
            path = self._path(key, room="crdt", next=following)
            status, _, body = self._ask("GET", path, none=(300, 404, 409))
            if status > 300:  # it was deleted or replaced meanwhile
                return self.get(key)
            page = json.loads(body)
            value = _joined(value, page.get("value", page.get("parts")))
            following = page.get("next")
            if not following:
                return json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode()

    def _all(self, prefix: str, known: set[str]) -> Iterator[tuple[str, bytes | None]]:
        """Yields what there is, then what is gone of what was known."""
        gone = set(known)
        for key, value in self.items(prefix):
            known.add(key)
            gone.discard(key)
            yield key, value
        for key in sorted(gone):
            known.discard(key)
            yield key, None

    def _changed(self, change: dict[str, str],
                 known: set[str]) -> Iterator[tuple[str, bytes | None]]:
        """Yields what an event of a watch changes, if anything."""
        key = _key(change)
        if not _has_value(change) and key in known:
            known.discard(key)
            yield key, None
        elif _has_value(change) and (found := self._listed(change)) is not None:
            known.add(key)
            yield key, found

    def _cursor(self, prefix: str) -> str:
        return str(json.loads(self._ask("GET", self._path(prefix=prefix, limit="1"))[2])["cursor"])

    def _events(self, prefix: str, since: str) -> Iterator[tuple[str, str, dict[str, str]]]:
        """Reads one stream until it ends or is quiet for too long."""
        path = self._path(room="watch", prefix=prefix, since=since, values="true")
        event = cursor = ""
        connection = self._connect(self._at, QUIET_S)
        try:
            connection.request("GET", path, headers=self._fields({"Accept": "text/event-stream"}))
            answer = connection.getresponse()
            if answer.status >= 400:
                raise Error(answer.status, answer.read())
            for line in answer:
                name, _, text = line.decode().rstrip("\r\n").partition(": ")
                if not name and text.startswith("{"):  # a refusal has the form of a comment
                    raise Error(503, text.encode())
                if name == "event":
                    event = text
                elif name == "id":
                    cursor = text
                elif name == "data" and event:
                    yield event, cursor, json.loads(text)
        except (http.client.HTTPException, OSError) as error:
            if isinstance(error, Error):
                raise
        finally:
            connection.close()
            self._at += 1
        time.sleep(PAUSE_S)

    def _connect(self, at: int, seconds: float) -> http.client.HTTPConnection:
        peer = self._peers[at % len(self._peers)]
        place = (peer.hostname or "127.0.0.1", peer.port or 7480)
        if peer.scheme == "https":
            return http.client.HTTPSConnection(*place, timeout=seconds, context=self._tls)
        return http.client.HTTPConnection(*place, timeout=seconds)

    def _fields(self, more: dict[str, str]) -> dict[str, str]:
        fields = dict(more)
        if self._token:
            fields["Authorization"] = "Bearer " + self._token
        if self.seen:
            fields["Gossamer-Session"] = self.seen
        return fields

    def _write(self, method: str, path: str, value: str | bytes,
               fields: dict[str, str] | None = None, none: Sequence[int] = ()) -> Answer:
        return self._ask(method, path, _bytes(value), fields or {}, none)

    def _send(self, at: int, method: str, path: str, body: bytes | None,
              fields: dict[str, str]) -> Answer:
        """Makes one attempt. A write gets a deadline, so that it cannot undo a later one."""
        extra = _extra_seconds(body)
        if method != "GET":
            deadline = time.time() + self._ahead + LATE_S + extra
            fields["Gossamer-Deadline"] = str(int(deadline * 1000))
        connection = self._pool.take(at) or self._connect(at, ASK_S + extra)
        try:
            if connection.sock:
                connection.sock.settimeout(ASK_S + extra)
            connection.request(method, path, body, fields)
            answer = connection.getresponse()
            date = email.utils.parsedate_tz(answer.headers.get("Date", ""))
            if date and answer.status < 500:  # a peer that is cut off may have a wrong clock
                self._ahead = email.utils.mktime_tz(date) - time.time()
            content = answer.read()
        except BaseException:
            connection.close()
            raise
        self._pool.idle.append((at, connection))
        return answer.status, answer.headers, content

    def _ask(self, method: str, path: str, body: bytes | None = None,
             fields: dict[str, str] | None = None, none: Sequence[int] = ()) -> Answer:
        if self._pool.pid != os.getpid():  # the parent process still uses those connections
            self._pool = _Pool()
        if not self.seen:
            return self._ask_peers(method, path, body, fields or {}, none)
        with self._pool.session_lock:
            return self._ask_peers(method, path, body, fields or {}, none)

    def _ask_peers(self, method: str, path: str, body: bytes | None, fields: dict[str, str],
                   none: Sequence[int]) -> Answer:
        """Tries the peers in turn. The statuses in `none` are returned instead of raised.

        A write whose connection broke may still be on its way. Unless an idempotency key covers it,
        the call waits until that attempt has expired, because it could undo a later write.
        """
        end, pause, tries, before = time.monotonic() + self.patience, PAUSE_S, 0, ""
        untrusted = 0  # consecutive certificate errors; waiting does not fix those
        may_repeat = method != "GET" and "Idempotency-Key" not in fields
        abandoned_until = 0.0
        while True:
            status, said, is_sent, is_untrusted = 0, b"", True, False
            at, expiry = self._at, time.monotonic() + ASK_S + _extra_seconds(body)
            try:
                status, headers, said = self._send(at, method, path, body, self._fields(fields))
                self.seen = headers.get("Gossamer-Session") or self.seen
                if status < 300 or (status in none and (status != 404 or MISSING in said)):
                    if abandoned_until and "Gossamer-Revision" not in headers:
                        time.sleep(max(0, abandoned_until - time.monotonic()))
                    return status, headers, said
            except (http.client.HTTPException, OSError) as error:
                peer = self._peers[at % len(self._peers)]
                said = f"{peer.geturl()}: {error or type(error).__name__}".encode()
                is_untrusted = isinstance(error, ssl.SSLCertVerificationError)
                is_sent = not is_untrusted and not isinstance(error, ConnectionRefusedError)
                abandoned_until = expiry if is_sent and may_repeat else abandoned_until
            untrusted = untrusted + 1 if is_untrusted else 0
            failure = Error(status, said, before or ("not-stored" if untrusted else ""))
            is_final = (status and status not in AGAIN) or untrusted == len(self._peers)
            if is_final or time.monotonic() + pause > end:
                raise failure
            if is_sent and failure.outcome != "not-stored":
                before = failure.outcome
            self._at = at + 1
            tries += 1
            if tries % len(self._peers) == 0:
                pause = _rest(pause)


def _extra_seconds(body: bytes | None) -> float:
    return len(body or b"") / BYTES_PER_S


def _is_closed(idle: socket.socket) -> bool:
    """An idle connection becomes readable only when the peer closes it."""
    with selectors.DefaultSelector() as selector:
        selector.register(idle, selectors.EVENT_READ)
        return bool(selector.select(0))


def _rest(pause: float) -> float:
    """Sleeps about so long, and returns the next pause."""
    time.sleep(pause * random.uniform(0.5, 1))
    return min(2 * pause, PAUSE_MAX_S)


def _query_path(timeout: str, partial: bool, split: tuple[int, int] | None) -> str:
    options = {"timeout": timeout, "partial": "true" if partial else "",
               "split": "{}/{}".format(*split) if split else ""}
    query = urllib.parse.urlencode({name: text for name, text in options.items() if text})
    return "/v1/sql" + ("?" + query if query else "")


def _parameter(value: Any) -> Any:
    """Converts a parameter that JSON has no type for."""
    if isinstance(value, (bytes, bytearray)):
        return {"b64": base64.b64encode(value).decode()}
    if hasattr(value, "item"):  # a scalar of NumPy
        return value.item()
    raise TypeError(f"a parameter cannot be of the type {type(value).__name__}")


def _query_body(statement: str, params: Params) -> dict[str, Any]:
    if isinstance(params, (str, bytes)):
        raise TypeError("params must be a list, a tuple or a mapping")
    if params is None:
        return {"sql": statement}
    return {"sql": statement,
            "params": dict(params) if isinstance(params, Mapping) else list(params)}


def _peer(name: str, has_ca: bool, has_token: bool) -> urllib.parse.SplitResult:
    if "://" not in name:
        name = ("127.0.0.1:" if name.isdigit() else "") + name
        is_local = re.fullmatch(r"(localhost|127(\.\d+){3}|\[::1\])?(:\d+)?/*", name)
        name = ("https://" if has_ca or (has_token and not is_local) else "http://") + name
    return urllib.parse.urlsplit(name)


def _bytes(value: str | bytes) -> bytes:
    if hasattr(value, "read"):  # a file, of which a second try would find nothing left
        value = value.read()
    if not isinstance(value, (str, bytes, bytearray, memoryview)):
        raise TypeError("a value must be str or bytes; use json.dumps to store an object")
    return value.encode() if isinstance(value, str) else bytes(value)


def _quoted(key: str) -> str:
    if not isinstance(key, str):
        raise TypeError(f"a key must be str, not {type(key).__name__}")
    return urllib.parse.quote(key, safe="/-._~", errors="surrogateescape")


def _key(item: dict[str, str]) -> str:
    """A key in a JSON document. Bytes that are no text become what names of files have for them."""
    code = item.get("key_b64")
    return base64.b64decode(code).decode(errors="surrogateescape") if code else item.get("key", "")


def _joined(earlier: Any, page: Any) -> Any:
    """Adds a page of a set or map to the earlier ones."""
    if isinstance(earlier, dict) and isinstance(page, dict):
        earlier.update({name: _joined(earlier.get(name), part) for name, part in page.items()})
        return earlier
    return earlier + page if isinstance(earlier, list) and isinstance(page, list) else page


def _has_value(item: dict[str, str]) -> bool:
    """Returns whether a listed or changed key is a plain value or a CRDT."""
    return (item.get("type") in ("value", *CRDTS) and not _key(item).startswith("\0files/")
            and item.get("content_type") != "application/vnd.gossamer.manifest")


def _data(value: dict[str, str]) -> bytes | None:
    """The bytes of a value in a JSON document; None if it has none there."""
    if "data_b64" in value:
        return base64.b64decode(value["data_b64"])
    return value["data"].encode() if "data" in value else None
