"""pages.py: does each page, and each heading, that a page or a comment names exist? And each source
file and function that a page names?

  [text](OPERATING.md#ports)      in a page: from the folder of the page
  docs/internals/storage.md#rows     anywhere: from the root of the repository, or the file's folder
  `place_owners` in `place.c`     in a page: files go by their names, whatever folder they are in
"""
import functools
import glob
import os
import re
from collections.abc import Iterator

TOPS = ["*.md", "Makefile", "cluster-scripts/*", "configs/**", "docs/**/*.md", "include/*",
        "proto/*", "src/**", "tests/**"]
KINDS = (".md", ".c", ".h", ".def", ".mk", ".txt", ".py", ".S", ".js", ".html", ".yaml", "")
NOT_OURS = ("tests/promises/a20300c/", "tests/sim/mutants/", "tests/fuzz/corpus/", "tests/tidy/")
MADE = {"report.md", "sections.md", "scale.md"}  # by tests/bench
LINK = re.compile(r"\]\(([^()\s]*)\)")
NAME = re.compile(r"(?<![\w/.:%-])((?:[\w-]+/)*[\w-]+\.md\b)(?:#([\w-]*))?")
SOURCE = re.compile(r"(?:`(\w+)` in `)?\b([a-z]+_\w+\.[ch])\b")
RECORD = re.compile(r"\bdecisions?[ /]0*\d+", re.IGNORECASE)


@functools.cache
def headings(path: str) -> frozenset[str]:
    """The anchors of a page, as GitHub makes them."""
    anchors: list[str] = []
    is_code = False
    with open(path, encoding="utf-8") as file:
        for line in file:
            is_code ^= line.startswith("```")
            if line.startswith("#") and not is_code:
                words = re.sub(r"\]\([^)]*\)", "", line.lstrip("#").strip().lower())
                anchors.append(re.sub(r"[^\w\- ]", "", words).replace(" ", "-"))
    return frozenset(anchors)


@functools.cache
def sources() -> dict[str, str]:
    """Where each source file is, by its name."""
    found = [path for top in ("src", "include", "tests")
             for path in glob.glob(f"{top}/**/*.[ch]", recursive=True)]
    return {os.path.basename(path): path for path in found}


def source_fault(function: str, name: str) -> str | None:
    if name not in sources():
        return f"there is no {name}"
    with open(sources()[name], encoding="utf-8") as file:
        if function and not re.search(rf"^\w.*\b{function}\(", file.read(), re.MULTILINE):
            return f"{name} has no function {function}"
    return None


def fault(path: str, target: str, heading: str, folders: list[str]) -> str | None:
    """What is wrong with one citation in the file `path`."""
    places = [os.path.normpath(os.path.join(folder, target)) for folder in folders]
    found = path if not target else next(filter(os.path.exists, places), "")
    if not found:
        return f"there is no {target}"
    if heading and found.endswith(".md") and heading not in headings(found):
        return f"{found} has no heading #{heading}"
    return None


def line_faults(path: str, line: str) -> Iterator[str]:
    here = os.path.dirname(path)
    if path.endswith(".md"):
        for link in LINK.findall(line):
            if not re.match(r"\w+:", link):
                target, _, heading = link.partition("#")
                yield from filter(None, [fault(path, target, heading, [here])])
        line = LINK.sub("", line)
        for function, name in SOURCE.findall(line):
            yield from filter(None, [source_fault(function, name)])
    for target, heading in NAME.findall(line):
        if os.path.basename(target) in MADE:
            continue
        yield from filter(None, [fault(path, target, heading, [here, ""])])
    if record := RECORD.search(line):
        yield f"\"{record[0]}\" names no page: docs/internals/ has them by topic"


def cited_pages() -> Iterator[tuple[str, int, str]]:
    """Violations as (file, line, text)."""
    paths = {path for top in TOPS for path in glob.glob(top, recursive=True)
             if os.path.splitext(path)[1] in KINDS and not path.startswith(NOT_OURS)}
    for path in sorted(filter(os.path.isfile, paths)):
        with open(path, encoding="utf-8", errors="replace") as file:
            for number, line in enumerate(file, 1):
                if ".md" in line or "ecision" in line or path.endswith(".md"):
                    for text in line_faults(path, line):
                        yield path, number, text
