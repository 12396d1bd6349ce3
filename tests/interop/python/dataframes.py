"""pandas and Spark (in local mode) read from three peers. Run it with `make interop-python`."""
import json
import os
import sys
import tempfile
import unittest
import warnings
from pathlib import Path

import pandas
from gossamer import Store
from gossamer_spark import GossamerDataSource
from peers import Cluster
from pyspark.sql import SparkSession

USERS = {f"u{i}": {"city": ["Oslo", "Köln", "Lima"][i % 3], "age": i % 70} for i in range(300)}
# A sample would miss this field.
USERS["u123"]["rare"] = True
ODD = {
    "a": '{"id": 9007199254740993, "ratio": 1, "mixed": 1, "wide": 0.5, "key": "k", "no": null,'
         ' "nested": {"x": [1.10, "}"]}, "huge": 18446744073709551616, "twice": 1, "twice": 2}',
    "b": '{"id": -1, "ratio": 0.5, "mixed": "one", "wide": 9007199254740993, "a\\"b.c": "ü"}',
    "c": "{}",
    "d": "not JSON",
}


class PandasTest(unittest.TestCase):
    def test_a_result_becomes_a_data_frame(self):
        frame = pandas.DataFrame(store.sql(
            "SELECT city, count(*), avg(age) AS age FROM users GROUP BY city ORDER BY city"))
        expected = pandas.DataFrame(USERS.values()).groupby("city")["age"]
        self.assertEqual(list(frame.columns), ["city", "count(*)", "age"])
        self.assertEqual(list(frame["count(*)"]), list(expected.count()))
        pandas.testing.assert_series_equal(frame.set_index("city")["age"], expected.mean())

    def test_an_empty_result_keeps_its_columns(self):
        frame = pandas.DataFrame(store.sql("SELECT key, age FROM users WHERE age < 0"))
        self.assertEqual((list(frame.columns), len(frame)), (["key", "age"], 0))

    def test_columns_with_one_name_are_all_kept(self):
        frame = pandas.DataFrame(store.sql("SELECT 1 AS a, 2 AS a"))
        self.assertEqual(frame.to_dict("list"), {"a": [1], "a.1": [2]})

    def test_dtype_object_keeps_large_integers_beside_null(self):
        result = store.sql("SELECT 9007199254740993 AS n UNION ALL SELECT NULL")
        self.assertEqual(list(pandas.DataFrame(result, dtype=object)["n"]), [2**53 + 1, None])


def load(namespace, schema=None, **options):
    reader = spark.read.format("gossamer").options(**{"peers": peers, "splits": 2} | options)
    return (reader.schema(schema) if schema else reader).load(namespace)


class SparkTest(unittest.TestCase):
    def check_users(self, frame):
        self.assertEqual(sorted(map(tuple, frame.collect())), sorted(
            (key, user["age"], user["city"], user.get("rare")) for key, user in USERS.items()))

    def test_splits_read_each_document_once(self):
        frame = load("users", splits=5)
        self.assertEqual(frame.dtypes, [("key", "string"), ("age", "bigint"), ("city", "string"),
                                        ("rare", "boolean")])
        self.check_users(frame)
        sizes = frame.selectExpr("spark_partition_id() AS split").groupBy("split").count()
        self.assertEqual(sizes.count(), 5)

    def test_the_schema_fits_every_document(self):
        frame = load("odd-ones")
        self.assertEqual({name: kind for name, kind in frame.dtypes if kind != "string"},
                         {"id": "bigint", "ratio": "double", "twice": "bigint"})
        rows = {row.key: {name: cell for name, cell in row.asDict().items() if cell is not None}
                for row in frame.collect()}
        self.assertIn("no", frame.columns)
        self.assertEqual({key: row.pop("value") for key, row in rows.items()}, ODD)
        self.assertEqual(rows, {
            "a": {"key": "a", "id": 2**53 + 1, "ratio": 1.0, "mixed": "1", "wide": "0.5",
                  "$.key": "k", "nested": '{"x": [1.10, "}"]}', "huge": str(2**64), "twice": 1},
            "b": {"key": "b", "id": -1, "ratio": 0.5, "mixed": "one", "wide": str(2**53 + 1),
                  'a"b.c': "ü"},
            "c": {"key": "c"},
            "d": {"key": "d"}})

    def test_loading_causes_no_warnings(self):
        source = GossamerDataSource({"peers": peers, "path": "odd-ones"})
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            reader = source.reader(source.schema())
            rows = [row for partition in reader.partitions() for row in reader.read(partition)]
        self.assertEqual((len(rows), [str(w.message) for w in caught]), (len(ODD), []))

    def test_binary_keys_and_values_and_counters(self):
        binary = Store("binary", peers)
        binary.put("\udcff", b"\xfe\x00")
        binary.put("text", "ü")
        binary.add("counter", 7)
        self.assertEqual({bytes(key): bytes(value) for key, value in load("binary").collect()},
                         {b"\xff": b"\xfe\x00", b"text": "ü".encode(), b"counter": b"7"})

    def test_a_given_schema_selects_columns(self):
        rows = load("users", "age tinyint, key string, size int").collect()
        self.assertEqual({row.key: (row.age, row.size) for row in rows},
                         {key: (user["age"], len(json.dumps(user))) for key, user in USERS.items()})

    def test_a_value_that_does_not_fit_is_an_error(self):
        for schema, message in (
                ("value string, mixed long", "key 'b': \"one\" does not fit the column 'mixed'"),
                ("value string, id int", "9007199254740993 does not fit"),
                ("value string, id double", "9007199254740993 does not fit"),
                ("value string, ratio long", "0.5 does not fit"),
                ("value string, twice boolean", "1 does not fit"),
                ("id long", "key 'd': the value is not a JSON object"),
                ("id date", "the type date is not supported")):
            with self.subTest(schema), self.assertRaisesRegex(Exception, message):
                load("odd-ones", schema, splits=1).collect()

    def test_a_field_that_appears_after_load_is_an_error(self):
        late = Store("late", peers)
        late.put("a", '{"old": 1}')
        frame = load("late", splits=1)
        late.put("b", '{"new": 1}')
        with self.assertRaisesRegex(Exception, "'new' is not in the computed schema"):
            frame.collect()

    def test_mistakes_in_names_are_errors(self):
        with self.assertRaisesRegex(Exception, "unknown option 'peer'"):
            load("users", peer="x")
        with self.assertRaisesRegex(Exception, "no such namespace.*users"):
            load("usres")

    def test_with_a_dead_peer(self):
        """Runs last, by its name."""
        cluster.peers[1].kill()
        self.check_users(load("users", splits=3))


if __name__ == "__main__":
    os.environ |= {"PYSPARK_PYTHON": sys.executable, "SPARK_LOCAL_IP": "127.0.0.1"}
    with tempfile.TemporaryDirectory(prefix="gossamer-interop-") as home:
        cluster = Cluster(Path(home))
        try:
            cluster.grow(3)
            peers = ",".join(peer.url for peer in cluster.peers)
            store, odd = Store("users", peers), Store("odd-ones", peers)
            for key, user in USERS.items():
                store.put(key, json.dumps(user))
            for key, text in ODD.items():
                odd.put(key, text)
            spark = SparkSession.builder.master("local[2]").config(map={
                "spark.ui.enabled": "false", "spark.ui.showConsoleProgress": "false",
                "spark.log.level": "OFF", "spark.sql.shuffle.partitions": "2",
                "spark.local.dir": home, "spark.sql.warehouse.dir": home}).getOrCreate()
            try:
                spark.dataSource.register(GossamerDataSource)
                result = unittest.main(exit=False, verbosity=2, warnings="ignore").result
            finally:
                spark.stop()
        finally:
            cluster.close()
    failed = len(result.failures) + len(result.errors)
    print(f"{max(0, result.testsRun - failed)} passed, {failed} failed")
    sys.exit(failed > 0)
