"""doors.py: rules of tidy.py for rooms that are divided into folders.

A room is divided when rooms.txt has rows `room/folder: folders it may call`, the lowest first. The
public header of a folder F is F/ROOM_F.h, unless its row names others in parentheses. Calls are
read from the objects, so that only those through a pointer are missed.
"""
import os
import re
import subprocess
from collections.abc import Iterator

CIRCLE_MAX = 8
ROOMS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "rooms.txt")
GROUPS = ("mesh", "replica", "values", "flows", "frontends")  # folders of src that hold modules
OWN_FRONTENDS = ("dns", "edge", "h2", "proxy")  # every other one is a protocol of the module edge
Violation = tuple[str, int, str]
Rows = dict[str, list[str]]
Calls = dict[str, dict[str, str]]


def protocol_of(path: str) -> str | None:
    """Returns the protocol of the module edge that a path belongs to, if any."""
    match = re.match(r"src/frontends/(\w+)", path)
    return match[1] if match and match[1] not in OWN_FRONTENDS else None


def include_roots(path: str) -> list[str]:
    """Returns the folders in which a file finds private headers."""
    module = module_folder(path)
    return [os.path.dirname(path), module] + ["src/frontends"] * (module == "src/frontends/edge")


def module_folder(path: str) -> str:
    """Returns the folder of the module that a path in src belongs to."""
    if protocol_of(path):
        return "src/frontends/edge"
    parts = path.split("/")
    return "/".join(parts[:3 if parts[1] in GROUPS else 2])


def room_folder(room: str) -> str:
    """Returns the folder of a module."""
    return next(filter(os.path.isdir, (f"src/{group}/{room}" for group in GROUPS)), f"src/{room}")


def public_headers(folder: str) -> list[str]:
    """Returns the headers of a folder that other folders may include."""
    with open(ROOMS, encoding="utf-8") as file:
        match = re.search(rf"^{folder} \((.*)\):", file.read(), re.MULTILINE)
    return match[1].split() if match else [folder.replace("/", "_") + ".h"]


def read_rows() -> Rows:
    """Folders of divided rooms, each with those it may call, in the order of the list."""
    rows: Rows = {}
    with open(ROOMS, encoding="utf-8") as file:
        for line in file:
            match = re.match(r"(\w+)/(\w*)(?: \(.*\))?:(.*)", line.split("#")[0])
            if match:
                room, folder, below = match.groups()
                rows[f"{room}/{folder}"] = [f"{room}/{name}" for name in below.split()]
    return rows


def read_files(rows: Rows) -> dict[str, str]:
    """The folder of each file of the divided rooms; `room/` is what stands in the room itself."""
    found = {}
    for room in sorted({row.split("/")[0] for row in rows}):
        for place, _, names in sorted(os.walk("src")):
            if place == "src" or module_folder(place) != room_folder(room):
                continue
            folder = protocol_of(place) or place.removeprefix(room_folder(room)).lstrip("/")
            for name in sorted(names):
                if name.endswith((".c", ".h")):
                    found[f"{place}/{name}"] = f"{room}/{folder}"
    return found


def read_calls(files: dict[str, str], build: str) -> Calls:
    """For each source what it uses of the others: symbol and the file that defines it."""
    objects = {f"{build}/release/obj/{path[:-2]}.o": path for path in files if path.endswith(".c")}
    built = [path for path in objects if os.path.exists(path)]
    if not built:
        return {}
    listing = subprocess.run(["nm", "-A", *built], check=True, capture_output=True, text=True)
    defined, used = {}, []
    for line in listing.stdout.splitlines():
        name, _, rest = line.partition(":")
        kind, symbol = rest.split()[-2:]
        if kind == "U":
            used.append((objects[name], symbol))
        elif kind.isupper():
            defined[symbol] = objects[name]
    calls: Calls = {objects[path]: {} for path in built}
    for path, symbol in used:
        if symbol in defined:
            calls[path][symbol] = defined[symbol]
    return calls


def folder_calls(rows: Rows, files: dict[str, str], calls: Calls) -> Iterator[Violation]:
    """A folder calls only those its row names, and these stand above it in the list."""
    above: set[str] = set()
    for folder, below in rows.items():
        for name in below:
            if name not in above:
                yield "tests/tidy/rooms.txt", 0, f"{name} does not stand above {folder}"
        above.add(folder)
    for path, symbols in calls.items():
        folder = files[path]
        for symbol, where in sorted(symbols.items()):
            if files[where] != folder and files[where] not in rows.get(folder, []):
                yield path, 0, f"{folder} may not call {symbol} of {files[where]}"


def folder_doors(rows: Rows, files: dict[str, str]) -> Iterator[Violation]:
    """Other folders include the door of a folder, nobody its other headers."""
    for path, folder in files.items():
        if folder not in rows:
            yield path, 0, f"{folder} has no row in tests/tidy/rooms.txt"
        with open(path, encoding="utf-8") as file:
            for number, line in enumerate(file, 1):
                match = re.match(r'\s*#\s*include\s*"([^"]+)"', line)
                if not match:
                    continue
                headers = [f"{place}/{match[1]}" for place in include_roots(path)]
                other = next((files[header] for header in headers if header in files), folder)
                if other == folder:
                    continue
                if other not in rows.get(folder, []):
                    yield path, number, f"{folder} may not include a header of {other}"
                elif os.path.basename(match[1]) not in public_headers(other):
                    yield path, number, f"{match[1]} is a private header of {other}"


def private_state(files: dict[str, str]) -> Iterator[Violation]:
    """Only the folder that defines a subsystem of the node uses its state."""
    texts = {}
    for path in files:
        with open(path, encoding="utf-8") as file:
            texts[path] = file.read()
    homes = {name: files[path] for path, text in texts.items()
             for name in re.findall(r"^const struct node_subsystem node_(\w+)_", text, re.M)}
    for path, text in texts.items():
        for number, line in enumerate(text.split("\n"), 1):
            for name in re.findall(r"->state\.(\w+)", line):
                if homes.get(name, files[path]) != files[path]:
                    yield path, number, f"the state of {name} is private to {homes[name]}"


def circles(calls: dict[str, set[str]]) -> Iterator[list[str]]:
    """Sets of files that all reach each other (Tarjan)."""
    order: dict[str, int] = {}
    low: dict[str, int] = {}
    stack: list[str] = []

    def visit(path: str) -> Iterator[list[str]]:
        order[path] = low[path] = len(order)
        stack.append(path)
        for other in sorted(calls[path]):
            if other not in order:
                yield from visit(other)
            if other in stack:
                low[path] = min(low[path], low[other])
        if low[path] == order[path]:
            at = stack.index(path)
            yield stack[at:]
            del stack[at:]

    for path in calls:
        if path not in order:
            yield from visit(path)


def folder_circles(files: dict[str, str], calls: Calls) -> Iterator[Violation]:
    """At most CIRCLE_MAX files of a folder call each other in a circle."""
    inside = {path: {where for where in symbols.values() if files[where] == files[path]}
              for path, symbols in calls.items()}
    for circle in circles(inside):
        if len(circle) > CIRCLE_MAX:
            names = " ".join(sorted(os.path.basename(path) for path in circle))
            yield min(circle), 0, f"{len(circle)} files call each other in a circle: {names}"


def rules(build: str) -> Iterator[tuple[str, Iterator[Violation]]]:
    """Each rule by its name, with what breaks it."""
    rows = read_rows()
    files = read_files(rows)
    calls = read_calls(files, build)
    yield "folder-calls", folder_calls(rows, files, calls)
    yield "folder-doors", folder_doors(rows, files)
    yield "private-state", private_state(files)
    yield "folder-circles", folder_circles(files, calls)
