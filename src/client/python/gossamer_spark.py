"""A Spark data source that reads a Gossamer namespace in parallel. It needs PySpark 4.

    from gossamer_spark import GossamerDataSource

    spark.dataSource.register(GossamerDataSource)
    users = spark.read.format("gossamer").option("peers", "n1:7480,n2:7480").load("users")

The options are peers, splits, timeout, token and ca_file; see docs/reference/clients.md.
"""
import json
import math
import re
import warnings
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

from gossamer import Cell, QueryWarning, Store
from pyspark.sql import types
from pyspark.sql.datasource import DataSource, DataSourceReader, InputPartition

BUILT_IN = ("key", "value", "modified", "size", "expires")
SPLITS_PER_PEER = 4
SPLITS_MAX = 4096
DECIMAL = re.compile(r"-?(0|[1-9][0-9]*)(\.[0-9]+)?(e[-+][0-9]+)?")
INTEGER_BITS = {"byte": 8, "short": 16, "integer": 32, "long": 64}
TYPE_NAMES = {"string", "binary", "boolean", "double", *INTEGER_BITS}

# Lists each field with each kind of value that it has. A value that is not an object yields a row
# with a kind but no field, and an empty object yields a row with neither. Reading the atom of an
# integer beyond 64 bits is an error, so its digits are checked first.
SCHEMA_MAP = """
SELECT DISTINCT typeof(d.key) = 'blob' AS binary_key, typeof(d.value) = 'blob' AS binary_value,
    f.key AS field,
    CASE WHEN f.type IN ('true', 'false') THEN 'boolean'
         WHEN f.type = 'integer' AND instr(f.key, '"') = 0
             AND typeof(CAST(d.value -> f.fullkey AS numeric)) = 'real' THEN 'huge'
         WHEN f.type = 'real' AND abs(f.atom) = 9e999 THEN 'huge'
         WHEN f.type = 'integer' AND f.atom NOT BETWEEN -(1 << 53) AND 1 << 53 THEN 'long'
         ELSE f.type END AS kind
FROM {table} AS d LEFT JOIN json_each(
    CASE WHEN typeof(d.value) != 'text' OR NOT json_valid(d.value) THEN 'null'
         WHEN json_type(d.value) = 'object' THEN d.value ELSE 'null' END) AS f
"""
SCHEMA_REDUCE = "SELECT DISTINCT binary_key, binary_value, field, kind FROM map"


class GossamerDataSource(DataSource):
    """The format "gossamer". The argument of load() is the namespace."""

    _is_inferred = False

    @classmethod
    def name(cls) -> str:
        return "gossamer"

    def schema(self) -> types.StructType:
        """Computes the schema from every document. Spark calls this if the user gives none."""
        source = _Source(self.options)
        with warnings.catch_warnings():
            # They concern SCHEMA_MAP. Those that concern the data come again when it is read.
            warnings.simplefilter("ignore", QueryWarning)
            result = source.store().map_reduce(SCHEMA_MAP.format(table=source.table),
                                               SCHEMA_REDUCE, timeout=source.timeout)
        for text in result.warnings:
            if text.startswith("no such namespace"):
                raise ValueError(text)
        rows = result.rows
        kinds: defaultdict[str, set[Cell]] = defaultdict(set)
        for _, _, field, kind in rows:
            if isinstance(field, bytes):
                raise ValueError(f"the field name {field!r} is not UTF-8; specify a schema")
            if isinstance(field, str):
                kinds[field].add(kind)
        schema = types.StructType()
        schema.add("key", "binary" if any(row[0] for row in rows) else "string", nullable=False)
        for field in sorted(kinds):
            is_reserved = field.lower() in BUILT_IN or field.startswith("$.")
            schema.add("$." + field if is_reserved else field, _common_type(kinds[field]))
        if any(field is None and kind for _, _, field, kind in rows):
            schema.add("value", "binary" if any(row[1] for row in rows) else "string")
        self._is_inferred = True
        return schema

    def reader(self, schema: types.StructType) -> DataSourceReader:
        return _Reader(_Source(self.options), schema, self._is_inferred)


class _Source:
    """The validated options."""

    def __init__(self, options: Mapping[str, str]) -> None:
        unknown = set(options) - {"path", "peers", "splits", "timeout", "token", "ca_file"}
        if unknown:
            raise ValueError(f"unknown option {min(unknown)!r}; the options are peers, splits, "
                             "timeout, token and ca_file")
        self.namespace = options.get("path", "")
        if not self.namespace:
            raise ValueError('specify one namespace, as in load("users")')
        self.table = '"' + self.namespace.replace('"', '""') + '"'
        self.peers = options.get("peers", "127.0.0.1:7480").split(",")
        self.splits = int(options.get("splits", SPLITS_PER_PEER * len(self.peers)))
        if not 1 <= self.splits <= SPLITS_MAX:
            raise ValueError(f"splits must be between 1 and {SPLITS_MAX}")
        self.timeout = options.get("timeout", "")
        self.token, self.ca_file = options.get("token", ""), options.get("ca_file")

    def store(self) -> Store:
        return Store(self.namespace, self.peers, token=self.token, ca_file=self.ca_file)


class _Reader(DataSourceReader):
    """Reads whole values and parses them here, because SQL columns do not preserve JSON types."""

    def __init__(self, source: _Source, schema: types.StructType, is_inferred: bool) -> None:
        for column in schema:
            if column.dataType.typeName() not in TYPE_NAMES:
                raise ValueError(f"column {column.name!r}: the type "
                                 f"{column.dataType.simpleString()} is not supported; read the "
                                 "column as a string and convert it with cast or from_json")
        self.source, self.schema, self.is_inferred = source, schema, is_inferred
        self.fields = {name.removeprefix("$.") for name in schema.names if name not in BUILT_IN}
        self.selected = [name for name in BUILT_IN if name in ("key", "value", *schema.names)]

    def partitions(self) -> list[InputPartition]:
        return [InputPartition(index) for index in range(self.source.splits)]

    def read(self, partition: InputPartition) -> Iterator[tuple[Any, ...]]:
        """A split that fails midway raises. Spark then discards its rows and retries the task."""
        source, store = self.source, self.source.store()
        store._at = partition.value  # assigns the splits to the peers round-robin
        statement = f"SELECT {', '.join(self.selected)} FROM {source.table}"
        # Fields such as `key` are read from the value, so the built-in columns do not hide them.
        warnings.filterwarnings("ignore", ".* has the name of a built-in column", QueryWarning,
                                re.escape(__name__))
        for cells in store.sql_rows(statement, timeout=source.timeout,
                                    split=(partition.value, source.splits)):
            try:
                row = self._row(dict(zip(self.selected, cells, strict=False)))
            except ValueError as error:
                raise ValueError(f"{source.namespace}, key {cells[0]!r}: {error}") from None
            yield row

    def _row(self, cells: dict[str, Cell]) -> tuple[Any, ...]:
        fields = _parse_object(cells["value"]) if self.fields or self.is_inferred else {}
        if fields is None:
            if "value" not in self.schema.names:
                raise ValueError("the value is not a JSON object, and the schema has no column "
                                 "'value'")
            fields = {}
        if self.is_inferred and not fields.keys() <= self.fields:
            raise ValueError(f"the field {min(fields.keys() - self.fields)!r} is not in the "
                             "computed schema; load the namespace again, or specify a schema")
        row = []
        for column in self.schema:
            if column.name in cells:
                row.append(_convert(column, cells[column.name], str(cells[column.name])))
            else:
                row.append(_convert(column, *fields.get(column.name.removeprefix("$."),
                                                        (None, "null"))))
        return tuple(row)


def _common_type(kinds: set[Cell]) -> str:
    """Returns the Spark type that holds all of these kinds of values (see SCHEMA_MAP)."""
    kinds = kinds - {"null"}
    if kinds == {"boolean"}:
        return "boolean"
    if kinds and kinds <= {"integer", "long"}:
        return "long"
    return "double" if kinds and kinds <= {"integer", "real"} else "string"


def _convert(column: types.StructField, value: object, text: str) -> object:
    """Converts a value, whose JSON text is `text`, to the type of a column, or raises."""
    wanted = column.dataType.typeName()
    if (isinstance(value, str) and (wanted in INTEGER_BITS or wanted == "double")
            and DECIMAL.fullmatch(value)):  # a Redis hash can hold a number only as a string
        value = json.loads(value)
    if value is None:
        if column.nullable:
            return None
    elif isinstance(value, bytes):
        if wanted == "binary":
            return value
    elif wanted in ("string", "binary"):
        string = value if isinstance(value, str) else text
        encoded = string.encode()  # raises for an unpaired surrogate
        return string if wanted == "string" else encoded
    elif isinstance(value, bool):
        if wanted == "boolean":
            return value
    elif isinstance(value, int):
        if wanted in INTEGER_BITS and max(value, ~value).bit_length() < INTEGER_BITS[wanted]:
            return value
        if wanted == "double" and value.bit_length() < 1024 and float(value) == value:
            return float(value)
    elif isinstance(value, float) and wanted == "double" and math.isfinite(value):
        return value
    raise ValueError(f"{text[:100]} does not fit the column {column.name!r} of type "
                     f"{column.dataType.simpleString()}{'' if column.nullable else ' not null'}")


def _reject_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


_DECODER = json.JSONDecoder(parse_constant=_reject_constant)
_TOKEN = re.compile(r"[^\s,:]")


def _next_token(text: str, index: int) -> int:
    found = _TOKEN.search(text, index)
    assert found  # the text is a valid object, so at least the closing brace follows
    return found.start()


def _parse_object(text: Cell) -> dict[str, tuple[object, str]] | None:
    """Maps each field of a JSON object to its value and its original text. Returns None if `text`
    is not a JSON object. As in SQL, the first of several fields with the same name is used."""
    try:
        if not isinstance(text, str) or not isinstance(_DECODER.decode(text), dict):
            return None
    except ValueError:
        return None
    fields: dict[str, tuple[object, str]] = {}
    index = _next_token(text, text.index("{") + 1)
    while text[index] != "}":
        name, index = _DECODER.raw_decode(text, index)
        start = _next_token(text, index)
        value, index = _DECODER.raw_decode(text, start)
        fields.setdefault(name, (value, text[start:index]))
        index = _next_token(text, index)
    return fields
