"""layers.py: rules of tidy.py about the size of folders and about the graph of includes."""
import collections
import glob
import os
import re
from collections.abc import Callable, Iterator

from doors import Violation, circles, include_roots, protocol_of

FOLDER_FILES_MAX = 40
TYPE_NEUTRAL = ("src/node/paxos/", "src/node/txn/", "src/node/chunk/")
# For each file, the files of the project that it includes, with the line of the directive.
Includes = dict[str, dict[str, int]]


def read_includes() -> Includes:
    """Resolves each #include "..." of the product in the order that the compiler does."""
    paths = [path for pattern in ("src/**/*.[ch]", "src/**/*.def", "include/*.h", "proto/*.def")
             for path in glob.glob(pattern, recursive=True)]
    includes: Includes = {path: {} for path in sorted(paths)}
    for path, targets in includes.items():
        own, *roots = include_roots(path)
        places = (own, "include", "proto", *roots)
        with open(path, encoding="utf-8") as file:
            for number, line in enumerate(file, 1):
                if match := re.match(r'\s*#\s*include\s*"([^"]+)"', line):
                    names = [f"{place}/{match[1]}" for place in places]
                    if found := [name for name in names if name in includes]:
                        targets.setdefault(found[0], number)
    return includes


def folder_size(includes: Includes) -> Iterator[Violation]:
    """No folder directly holds more than FOLDER_FILES_MAX C files."""
    counts = collections.Counter(os.path.dirname(path) for path in includes if path.endswith(".c"))
    for folder, count in counts.items():
        if count > FOLDER_FILES_MAX:
            yield folder, 0, f"{count} C files, {FOLDER_FILES_MAX} at most"


def module_of(path: str, includes: Includes) -> str:
    """x.c, x.h and x_impl.h are the module x, and so is an x_part.c that has no header."""
    stem = path[:-2].removesuffix("_impl")
    prefix = stem
    while f"{prefix}.h" not in includes and "_" in os.path.basename(prefix):
        prefix = prefix.rpartition("_")[0]
    return prefix if f"{prefix}.h" in includes else stem


def cycles(includes: Includes, kind: str, group_of: Callable[[str], str]) -> Iterator[Violation]:
    """Reports each include of src/host that is part of a cycle between groups of files."""
    groups = {path: group_of(path) for path in includes if path.startswith("src/host/")}
    edges = [(path, target) for path in groups for target in includes[path]
             if target in groups and groups[target] != groups[path]]
    graph: dict[str, set[str]] = {group: set() for group in groups.values()}
    for path, target in edges:
        graph[groups[path]].add(groups[target])
    for cycle in circles(graph):
        for path, target in edges:
            if groups[path] in cycle and groups[target] in cycle:
                yield path, includes[path][target], f"{target} is part of a cycle of {kind}"


def include_cycles(includes: Includes) -> Iterator[Violation]:
    """The files, the modules and the folders of src/host each form layers."""
    yield from cycles(includes, "headers", lambda path: path)
    yield from cycles(includes, "modules", lambda path: module_of(path, includes))
    yield from cycles(includes, "folders", os.path.dirname)


def reachable(includes: Includes, start: str) -> set[str]:
    """Returns a file and everything that it includes, directly or not."""
    seen, todo = {start}, [start]
    while todo:
        new = includes[todo.pop()].keys() - seen
        seen |= new
        todo += new
    return seen


def type_neutral(includes: Includes) -> Iterator[Violation]:
    """Consensus, transactions and chunks work for any value type, so they never see redis.h."""
    for path, targets in includes.items():
        if path.startswith(TYPE_NEUTRAL):
            for target, line in targets.items():
                if "include/redis.h" in reachable(includes, target):
                    yield path, line, f"{target} is or includes redis.h"


def separate_protocols(includes: Includes) -> Iterator[Violation]:
    """No protocol in src/frontends includes a file of another one, directly or not."""
    for path, targets in includes.items():
        if own := protocol_of(path):
            for target, line in targets.items():
                found = {protocol_of(name) for name in reachable(includes, target)}
                for other in sorted(name for name in found if name and name != own):
                    yield path, line, f"protocol {own} includes protocol {other} by {target}"


def rules() -> Iterator[tuple[str, Iterator[Violation]]]:
    """Yields the name of each rule with its violations."""
    includes = read_includes()
    for rule in (folder_size, include_cycles, type_neutral, separate_protocols):
        yield rule.__name__.replace("_", "-"), rule(includes)
