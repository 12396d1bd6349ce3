"""Power cuts for a running peer, with the model of tests/store/store_image_test.c.

tests/store/crash_shim.c records in a journal what the peer does to its files. A Disk follows that
journal and keeps a copy of each file as of its last sync. A cut replaces the peer's files with
these copies, plus a random prefix of the later writes and of the later changes to directories.
"""
import os
import random
import shutil
import struct
import subprocess
import threading
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

HEADER = struct.Struct("=BQQHHI")
CREATE, WRITE, SYNC, RENAME, UNLINK, TRUNCATE = range(1, 7)
JOURNAL_SLACK = 32 << 20


class Record(NamedTuple):
    number: int
    kind: int
    offset: int
    path: str
    other: str
    data: bytes


@dataclass(eq=False)
class File:
    copy: Path
    unsynced: list[Record] = field(default_factory=list)

    def persist(self, count: int) -> None:
        with self.copy.open("r+b") as out:
            for record in self.unsynced[:count]:
                if record.kind == TRUNCATE:
                    out.truncate(record.offset)
                else:
                    out.seek(record.offset)
                    out.write(record.data)
        del self.unsynced[:count]

    def cut(self, is_total: bool) -> int:
        """Returns the number of bytes that are lost."""
        self.persist(0 if is_total else random.randint(0, len(self.unsynced)))
        lost = sum(len(record.data) for record in self.unsynced)
        if self.unsynced and not is_total and random.random() < 0.5:
            torn = self.unsynced[0]
            self.unsynced[0] = torn._replace(data=torn.data[:random.randint(0, len(torn.data))])
            lost -= len(self.unsynced[0].data)
            self.persist(1)
        return lost


def copy_sparsely(source: Path | str, target: Path | str) -> None:
    """The journal records a hole as zeros, and this turns them into a hole again."""
    subprocess.run(["cp", "-aT", "--sparse=always", source, target], check=True)


def change_name(names: dict[str, File], record: Record, file: File) -> None:
    names.pop(record.path, None)
    if record.kind != UNLINK:
        names[record.other or record.path] = file


class Disk:
    """Lasts for one run of a peer. The files that exist at its start count as synced."""

    def __init__(self, data: Path, shim: Path) -> None:
        self.folder, self.journal = data.with_name("synced"), data.with_name("journal")
        self.environment = {"LD_PRELOAD": str(shim), "CRASH_ROOT": str(data),
                            "CRASH_LOG": str(self.journal)}
        self.lock, self.is_closed = threading.Lock(), False
        self.position = self.freed = self.records = 0
        shutil.rmtree(self.folder, ignore_errors=True)
        copy_sparsely(data, self.folder)
        self.journal.write_bytes(b"")
        self.names = {str(data / path.relative_to(self.folder)): File(path)
                      for path in self.folder.rglob("*") if path.is_file()}
        self.synced_names = dict(self.names)
        self.name_changes: list[tuple[Record, File]] = []

    def persist_names(self, count: int) -> None:
        files = {*self.synced_names.values(), *(file for _, file in self.name_changes)}
        for record, file in self.name_changes[:count]:
            change_name(self.synced_names, record, file)
        del self.name_changes[:count]
        for file in files - {*self.synced_names.values(), *(file for _, file in self.name_changes)}:
            file.copy.unlink()

    def apply(self, record: Record, began: int) -> None:
        """A sync covers the records whose number is below `began`."""
        file = self.names.get(record.path)
        if record.kind == CREATE:
            file = File(self.folder / f"created-{record.number}")
            file.copy.touch(0o600)
        if not file:
            if record.kind == SYNC and os.path.isdir(record.path):
                self.persist_names(sum(change.number < began for change, _ in self.name_changes))
        elif record.kind == SYNC:
            file.persist(sum(change.number < began for change in file.unsynced))
        elif record.kind in (WRITE, TRUNCATE):
            if file.unsynced and file.unsynced[-1].kind == record.kind == WRITE \
                    and len(file.unsynced) > 1000 and file.unsynced[-1].offset == record.offset:
                file.unsynced.pop()  # db/SYNCED is overwritten at each commit and never synced
            file.unsynced.append(record)
        else:
            change_name(self.names, record, file)
            self.name_changes.append((record, file))

    def follow(self) -> None:
        """Applies the new records of the journal, and frees their space."""
        with self.lock:
            if self.is_closed:
                return
            with self.journal.open("rb") as journal:
                journal.seek(self.position)
                while len(header := journal.read(HEADER.size)) == HEADER.size:
                    kind, began, offset, *sizes = HEADER.unpack(header)
                    path, other, data = parts = [journal.read(size) for size in sizes]
                    if list(map(len, parts)) != sizes:
                        break
                    self.apply(Record(self.records, kind, offset, path.decode(), other.decode(),
                                      data), began)
                    self.records, self.position = self.records + 1, journal.tell()
            if self.position > self.freed + JOURNAL_SLACK:
                subprocess.run(["fallocate", "-p", "-l", str(self.position), self.journal],
                               check=True)
                self.freed = self.position

    def close(self) -> None:
        with self.lock:
            self.is_closed = True

    def cut(self) -> int:
        """Call it after the peer was killed. Returns the number of written bytes that are lost."""
        self.follow()
        self.close()
        is_total = random.random() < 0.5
        for path in self.names:
            Path(path).unlink(missing_ok=True)
        self.persist_names(0 if is_total else random.randint(0, len(self.name_changes)))
        lost = 0
        for path, file in self.synced_names.items():
            lost += file.cut(is_total)
            copy_sparsely(file.copy, path)
        return lost
