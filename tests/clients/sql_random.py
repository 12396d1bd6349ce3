"""Compares random statements at five real peers with SQLite on ordinary tables.

The namespaces share field names, many of which are keywords, and their documents omit fields. Half
of the statements run after indexes were added. tests/unit/sql/sql_property_test.c does the same for
expressions and aggregates on one namespace.

STATEMENTS=N sets how many results are compared, and SEED=N the first set of documents.
"""
import collections
import contextlib
import http.client
import json
import os
import random
import re
import sqlite3
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from daemons import daemon, wait_until

STATEMENTS = int(os.environ.get("STATEMENTS", "300"))
SEED = int(os.environ.get("SEED", "1"))
PEERS = 5
PER_WORLD = max(100, min(500, STATEMENTS // 20))
LARGE = 2500  # documents; a sample of the fields misses most of them
KEYWORDS = re.findall(r"\w+", """
    abort action after always analyze asc attach before begin by cascade cast column
    conflict cross current database deferred desc detach do each end exclude exclusive explain fail
    filter first following for full generated glob groups if ignore immediate indexed initially
    inner instead last left like match materialized natural no nulls of offset others outer over
    partition plan pragma preceding query raise range recursive regexp reindex release rename
    replace restrict right rollback row rows savepoint temp temporary ties trigger unbounded vacuum
    view virtual window with without""")
RESERVED = ["order", "group", "select", "from", "index", "limit", "null", "default", "two words"]
# SQLite overlooks these errors if it optimizes the faulty part away, as it does with some outer
# joins of ordinary tables.
OVERLOOKED = ["ON clause references tables to its right", "misuse of aggregate"]
OVERLOOKED_VERDICT = "refused for an error that SQLite overlooks"
# SQLite answers these statements, but takes an alias for a column, or a word for a number.
AMBIGUOUS = ["alias of an aggregate", "pairs them by position", "words meet numbers"]
WORD_AS_NUMBER = "not a plain number"
AMBIGUOUS_VERDICT = "refused as ambiguous"
VALUES = [0, 1, 1, 2, 2, 3, 2.5, "a", "a", "b", None]


class World:
    """Three namespaces, and the same documents as tables."""

    def __init__(self, seed):
        self.rng = rng = random.Random(seed)
        self.names = ["id", "n", *rng.sample(KEYWORDS, 4), rng.choice(RESERVED)]
        self.documents = {}
        self.has_words = seed % 3 == 0
        values = [value for value in VALUES if self.has_words or not isinstance(value, str)]
        for letter in "abc":
            shares = {name: rng.choice([0.15, 0.6, 0.9]) for name in rng.sample(self.names, 4)}
            self.documents[f"{letter}{seed}"] = {
                f"k{i}": {name: rng.choice(values) for name, share in shares.items()
                          if rng.random() < share}
                for i in range(rng.randint(2, 9))}
        if seed % 10 == 0:
            self.documents[f"a{seed}"] |= {f"m{i}": {} for i in range(LARGE)}
        self.fields = {table: sorted({name for document in documents.values() for name in document})
                       for table, documents in self.documents.items()}

    def database(self, order):
        """Returns the tables with their rows in the order that a function gives them."""
        db = sqlite3.connect(":memory:")
        for table, fields in self.fields.items():
            db.execute(f"CREATE TABLE {table}(key TEXT{''.join(f', [{f}]' for f in fields)})")
            db.executemany(f"INSERT INTO {table} VALUES (?{', ?' * len(fields)})",
                           [(key, *map(document.get, fields))
                            for key, document in order(list(self.documents[table].items()))])
        return db


class Generator:
    """Writes one statement. A scope is a list of (alias, column names). Names are chosen with
    little regard for their table, so that they may belong to any scope, to several or to none."""

    def __init__(self, world):
        self.world, self.rng = world, world.rng
        self.tables, self.aliases = dict(world.fields), 0

    def chance(self, share):
        return self.rng.random() < share

    def quote(self, name):
        if name in RESERVED or self.chance(0.1):
            return self.rng.choice(["[%s]", "`%s`"]) % name
        return name.upper() if self.chance(0.05) else name

    def column(self, scopes):
        alias, names = self.rng.choice(scopes[-1] if self.chance(0.8) else self.rng.choice(scopes))
        if not names or self.chance(0.1):
            return self.quote(self.rng.choice(self.world.names))
        name = self.quote(self.rng.choice(names))
        return f"{alias}.{name}" if self.chance(0.25 * len(scopes[-1])) else name

    def literal(self):
        return repr(self.rng.choice(VALUES[:-1]))

    def value(self, scopes, depth):
        column, kind = self.column(scopes), self.rng.randrange(12)
        if kind < 2 and depth > 0:
            return f"({self.select(scopes, depth - 1, 1, is_scalar=True)[0]})"
        if kind == 2:
            return f"coalesce({column}, {self.column(scopes)}, {self.literal()})"
        if kind == 3:
            return f"CASE WHEN {self.condition(scopes, 0)} THEN {column} END"
        return column

    def lookup(self, scopes):
        """Returns a condition for which only some keys are read, by name or through an index."""
        key = f"{self.rng.choice(scopes[-1])[0]}.key" if len(scopes[-1]) > 1 else "key"
        return self.rng.choice([
            f"{key} = 'k{self.rng.randrange(5)}'", f"{key} IN ('k0', 'k{self.rng.randrange(9)}')",
            f"{self.column(scopes)} = {self.literal()}",
            f"{self.column(scopes)} = {self.literal()}",
            f"{self.column(scopes)} IN ({self.literal()}, {self.literal()})"])

    def condition(self, scopes, depth):
        kind, negation = self.rng.randrange(10), self.rng.choice(["", "", "NOT "])
        if kind < 3 and depth > 0:
            return f"{self.column(scopes)} {negation}IN ({self.select(scopes, depth - 1, 1)[0]})"
        if kind < 5 and depth > 0:
            return f"{negation}EXISTS ({self.select(scopes, depth - 1, 1)[0]})"
        if kind == 5:
            return f"{self.column(scopes)} IS {negation}NULL"
        if kind == 6:
            return (f"({self.condition(scopes, depth)} {self.rng.choice(['AND', 'OR'])} "
                    f"{self.condition(scopes, 0)})")
        other = self.literal() if self.chance(0.4) else self.value(scopes, depth)
        return f"{self.column(scopes)} {self.rng.choice(['=', '=', '<>', '<', '>=', 'IS'])} {other}"

    def table(self, scopes, depth):
        """Returns a table or a subquery of a FROM clause, and its entry in the scope."""
        self.aliases += 1
        alias, name = f"t{self.aliases}", self.rng.choice(list(self.tables))
        if self.chance(0.07):
            where = self.lookup([[(name, self.tables[name])]])
            return f"(SELECT * FROM {name} WHERE {where}) {alias}", (alias, self.tables[name])
        if depth > 0 and self.chance(0.15):
            text, names = self.select(scopes, depth - 1, self.rng.randint(1, 3))
            return f"({text}) AS {alias}", (alias, names)
        return f"{name} {alias}", (alias, self.tables[name])

    def source(self, scopes, depth):
        text, entry = self.table(scopes, depth)
        scope = [entry]
        while len(scope) < 3 and self.chance(0.25):
            other, entry = self.table(scopes, depth)
            shared = sorted(set(entry[1]) & set(scope[-1][1]))
            scope.append(entry)
            join = self.rng.choice(["JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "FULL JOIN"])
            if self.chance(0.1):
                text += f" NATURAL {join} {other}"
            elif shared and self.chance(0.3):
                text += f" {join} {other} USING ({self.quote(self.rng.choice(shared))})"
            else:
                text += f" {join} {other} ON {self.column([scope])} = {self.column([scope])}"
        return text, scope

    def aggregate(self, scopes):
        return self.rng.choice(["count(*)", "count(%s)", "count(DISTINCT %s)", "min(%s)", "max(%s)",
                                "total(%s)"]).replace("%s", self.column(scopes))

    def select(self, outer, depth, width, is_scalar=False):
        """Returns a SELECT and the names of its columns. Any LIMIT follows a total order."""
        source, scope = self.source(outer, depth)
        scopes, names = [*outer, scope], self.rng.sample([*self.world.names, "z"], width)
        is_grouped = self.chance(0.25)
        groups = [self.column(scopes) for _ in range(self.rng.randrange(width) * is_grouped)]
        items = groups + [self.aggregate(scopes) if is_grouped else self.value(scopes, depth)
                          for _ in range(width - len(groups))]
        conditions = [self.lookup(scopes)] * self.chance(0.5)
        conditions += [self.condition(scopes, depth)] * self.chance(0.6)
        text = "SELECT DISTINCT " if self.chance(0.1) else "SELECT "
        text += ", ".join(f"{item} AS {self.quote(name)}"
                          for item, name in zip(items, names, strict=True))
        text += f" FROM {source}" + (" WHERE " + " AND ".join(conditions)) * bool(conditions)
        text += (" GROUP BY " + ", ".join(groups)) * bool(groups)
        if depth > 0 and self.chance(0.08):
            operator = self.rng.choice(["UNION", "UNION ALL", "EXCEPT", "INTERSECT"])
            text += f" {operator} SELECT * FROM ({self.select(outer, depth - 1, width)[0]})"
        if is_scalar or self.chance(0.15):
            text += " ORDER BY " + ", ".join(f"{i + 1}{self.rng.choice(['', ' DESC'])}"
                                             for i in range(width))
            text += f" LIMIT {1 if is_scalar else self.rng.randint(1, 4)}"
        return text, names

    def statement(self):
        definitions: list[str] = []
        while len(definitions) < 2 and self.chance(0.25):
            name, (text, names) = f"w{len(definitions)}", self.select([], 1, self.rng.randint(1, 3))
            if self.chance(0.4):
                names = self.rng.sample(self.world.names, len(names))
                definitions.append(f"{name}({', '.join(map(self.quote, names))}) AS ({text})")
            else:
                definitions.append(f"{name} AS ({text})")
            self.tables[name] = names
        text = self.select([], 2, self.rng.randint(1, 3))[0]
        return ("WITH " + ", ".join(definitions) + " ") * bool(definitions) + text


def canonical(rows):
    return sorted(json.dumps([float(c) if isinstance(c, int) else c for c in row]) for row in rows)


def reference(db, statement):
    """Returns SQLite's rows, or its error. Statements that take long are interrupted."""
    db.set_progress_handler(lambda: True, 300_000)
    try:
        return canonical(db.execute(statement))
    except sqlite3.Error as error:
        return str(error)


class Cluster:
    def __init__(self, stack, folder):
        self.ports, self.local, seeds = [], threading.local(), list[str]()
        for i in range(PEERS):
            peer = stack.enter_context(daemon(folder, f"peer-{i}", "cluster.partitions=1024",
                                              "storage.engine=memory", *seeds))
            self.ports.append(peer.http)
            seeds = seeds or [f"mesh.seeds=127.0.0.1:{peer.mesh}"]
            wait_until("the peer is ready", lambda: self.send(-1, "GET", "/readyz")[0] == 200)
        wait_until("the peers have joined", lambda: all(
            self.send(i, "GET", "/v1/cluster")[1]["members"]["active"] == PEERS
            for i in range(PEERS)))

    def send(self, peer, method, path, body=None):
        port, links = self.ports[peer], vars(self.local).setdefault("links", {})
        link = links.setdefault(port, http.client.HTTPConnection("127.0.0.1", port))
        try:
            link.request(method, path, None if body is None else json.dumps(body))
            response = link.getresponse()
        except ConnectionError:  # the peer has closed an idle connection
            link.close()
            link.request(method, path, None if body is None else json.dumps(body))
            response = link.getresponse()
        text = response.read()
        return response.status, json.loads(text) if text.startswith(b"{") else text

    def change(self, method, path, body=None):
        status, answer = self.send(0, method, path, body)
        assert status < 300, (path, status, answer)

    def indexes_are_ready(self):
        return all(index["state"] == "ready"
                   for index in self.send(0, "GET", "/v1/indexes")[1]["indexes"])

    def index_lookups(self):
        return sum(int(line.split()[-1]) for peer in range(PEERS)
                   for line in self.send(peer, "GET", "/metrics")[1].splitlines()
                   if line.startswith(b"gossamer_sql_index_lookups_total"))


def cases_of(world, count):
    """Returns `count` statements with their rows, and a few with SQLite's error about a name."""
    forward, backward, cases = world.database(list), world.database(reversed), []
    while count > 0:
        statement = Generator(world).statement()
        expected = reference(forward, statement)
        if isinstance(expected, str):
            if "column" in expected and world.rng.random() < 0.03:
                cases.append((statement, expected))
        elif (expected or world.rng.random() < 0.3) and reference(backward, statement) == expected:
            cases.append((statement, expected))
            count -= 1
    return cases


def judge(world, statement, expected, status, answer):
    if isinstance(expected, str):
        if status == 200 and any("no such column" in text for text in answer["warnings"]):
            return "invalid, answered with a warning about an absent field"
        return "invalid, refused" if status == 400 else "DIFFERENT"
    if status == 400 and any(error in answer["detail"] for error in OVERLOOKED):
        return OVERLOOKED_VERDICT
    if status == 400 and any(error in answer["detail"]
                             for error in AMBIGUOUS + [WORD_AS_NUMBER] * world.has_words):
        return AMBIGUOUS_VERDICT
    if status != 200:
        return "REFUSED"
    rows, rng = canonical(answer["rows"]), random.Random(0)
    if rows == expected:
        return "equal" if rows else "equal, no rows"
    for _ in range(200):  # SQL leaves some results to the order of the rows
        if rows == reference(world.database(lambda all_: rng.sample(all_, len(all_))), statement):
            return "equal for another order of the rows"
    return "DIFFERENT"


def compare(cluster, pool, world, count, counts):
    cases = cases_of(world, count)
    answers = pool.map(lambda i: cluster.send(i % PEERS, "POST", "/v1/sql?timeout=10m",
                                              {"sql": cases[i][0]}), range(len(cases)))
    for (statement, expected), (status, answer) in zip(cases, answers, strict=True):
        verdict = judge(world, statement, expected, status, answer)
        counts[verdict] += 1
        if verdict.isupper() or verdict == OVERLOOKED_VERDICT:
            print(f"{verdict}: {statement}\n  fields: {world.fields}\n  SQLite: {expected!s:.400}\n"
                  f"  peers: {status} {answer!s:.400}", flush=True)
        if not isinstance(expected, str):
            counts.update(f"with {word.strip('( ')}" for word in ("(SELECT", "JOIN", "WITH ")
                          if word in statement)


def run_world(cluster, pool, world, count, counts):
    list(pool.map(lambda put: cluster.change("PUT", *put),
                  [(f"/v1/kv/{table}/{key}", document) for table, all_ in world.documents.items()
                   for key, document in all_.items()]))
    compare(cluster, pool, world, count // 2, counts)
    indexes = [f"/v1/indexes/{table}/{name.replace(' ', '%20')}"
               for table, names in world.fields.items() for name in names]
    for path in indexes:
        cluster.change("PUT", path)
    wait_until("the indexes are ready", cluster.indexes_are_ready)
    compare(cluster, pool, world, count - count // 2, counts)
    for path in indexes:
        cluster.change("DELETE", path)


def main():
    counts = collections.Counter[str]()
    with (tempfile.TemporaryDirectory() as folder, contextlib.ExitStack() as stack,
          ThreadPoolExecutor(4 * PEERS) as pool):
        cluster = Cluster(stack, Path(folder))
        for seed, done in enumerate(range(0, STATEMENTS, PER_WORLD), SEED):
            run_world(cluster, pool, World(seed), min(PER_WORLD, STATEMENTS - done), counts)
            if seed % 10 == 0:
                print(f"seed {seed}: {dict(counts)}", flush=True)
        lookups = cluster.index_lookups()
    print(f"{STATEMENTS} valid statements, SQLite {sqlite3.sqlite_version}, {lookups} index reads")
    for name, count in sorted(counts.items()):
        print(f"{count:8} {name}")
    assert lookups > 0, "no statement has used an index"
    assert counts[OVERLOOKED_VERDICT] <= STATEMENTS // 5000
    assert counts[AMBIGUOUS_VERDICT] <= STATEMENTS // 5
    return 1 if counts["DIFFERENT"] or counts["REFUSED"] else 0


sys.exit(main())
