"""SQLite and LMDB. Each transaction adds its key and sets many counters to the number of keys."""

import sqlite3
import time
from collections.abc import Iterator
from functools import cached_property
from typing import Any

import lmdb

from .program import Program, Violation, content, require, require_all
from .rounds import Flag

COUNTERS = 48
VALUE_BYTES = 1200


class Database(Program):
    crash_safe = True

    def passes(self) -> Iterator[None]:
        """Yields once. A laptop that has a competitor repeats its changes until an announced fault."""
        yield
        if ".shared." in self.directory.name and self.directory.parent != self.round.on("server"):
            while self.round.has(Flag.HOLD):
                time.sleep(0.2)
                yield

    def compare(self, keys: list[str], rows: dict[str, bytes], counters: list[int]) -> None:
        require_all(keys, lambda key: rows.get(key) == content(key, VALUE_BYTES))
        require(
            counters == [len(rows)] * COUNTERS,
            f"a partial transaction: {len(rows)} commits, but {len(counters)} counters at {set(counters)}",
        )

    def close(self) -> None:
        if connection := vars(self).pop("connection", None):
            connection.close()


class Sqlite(Database):
    journal_mode = "delete"
    synchronous = "full"

    def uri(self) -> str:
        return (self.directory / "db").as_uri()

    @cached_property
    def connection(self) -> sqlite3.Connection:
        connection = sqlite3.connect(self.uri(), uri=True, isolation_level=None)
        try:
            connection.execute(f"pragma synchronous = {self.synchronous}")
            if self.journal_mode != "wal":
                # A small transaction then changes the database before its commit, as a large one does.
                connection.execute("pragma cache_size = 10")
        except sqlite3.Error:
            connection.close()
            raise
        return connection

    def prepare(self) -> None:
        super().prepare()
        mode = self.connection.execute(f"pragma journal_mode = {self.journal_mode}").fetchall()
        require(mode == [(self.journal_mode,)], f"the journal mode is {mode}")
        with self.connection as db:
            db.execute("begin")
            db.execute("create table commits(key text primary key, value)")
            db.execute("create table counters(n, padding)")
            db.execute("create index by_n on counters(n)")
            db.executemany("insert into counters values (0, zeroblob(?))", [(VALUE_BYTES,)] * COUNTERS)

    def step(self, key: str) -> None:
        with self.connection as db:
            db.execute("begin immediate")
            db.execute("insert into commits values (?, ?)", (key, content(key, VALUE_BYTES)))
            db.execute("update counters set n = n + 1")
            for _ in self.passes():
                db.execute("update counters set padding = randomblob(?)", (VALUE_BYTES,))

    def query(self, keys: list[str]) -> None:
        with self.connection as db:
            db.execute("begin")
            rows = dict(db.execute("select key, value from commits"))
            counters = [n for (n,) in db.execute("select n from counters not indexed")]
        self.compare(keys, rows, counters)

    def verify(self, keys: list[str]) -> None:
        try:
            result = self.connection.execute("pragma integrity_check(3)").fetchall()
            require(result == [("ok",)], f"integrity_check: {result}")
            self.query(keys)
        except sqlite3.OperationalError:
            raise
        except sqlite3.DatabaseError as error:
            raise Violation(error) from error


class SqliteExtra(Sqlite):
    """Also syncs the removal of the journal. Until that is durable, another machine may roll back."""

    synchronous = "extra"


class SqliteReader(Sqlite):
    """Queries while others write, and must see every commit that was acknowledged before."""

    def step(self, key: str) -> None:
        self.query(self.round.acknowledged(self.directory.name))


class SqliteWal(Sqlite):
    journal_mode = "wal"
    shares_memory = True

    def uri(self) -> str:
        # On any file system, a reader that cannot create the log needs this parameter.
        immutable = self.read_only and not (self.directory / "db-wal").exists()
        return super().uri() + ("?immutable=1" if immutable else "")


class SqliteWalNormal(SqliteWal):
    """Syncs no commit. Without a competitor or a power loss, every one must survive even so."""

    synchronous = "normal"


class Lmdb(Database):
    shares_memory = True

    @cached_property
    def connection(self) -> Any:
        # LMDB does without its lock file after EROFS, but not after EACCES.
        lock = not self.read_only or ".snapshots" in self.directory.parts
        return lmdb.open(
            str(self.directory), map_size=1 << 28, readonly=self.read_only, lock=lock, create=False
        )

    def prepare(self) -> None:
        super().prepare()
        with self.connection.begin(write=True) as transaction:
            for number in range(COUNTERS):
                transaction.put(b"#%d" % number, b"0")

    def step(self, key: str) -> None:
        with self.connection.begin(write=True) as transaction:
            for number in range(COUNTERS):
                name = b"#%d" % number
                transaction.put(name, b"%300d" % (int(transaction.get(name)) + 1))
            for _ in self.passes():
                transaction.put(key.encode(), content(key, VALUE_BYTES))

    def verify(self, keys: list[str]) -> None:
        try:
            with self.connection.begin() as transaction:
                rows = {key.decode(): value for key, value in transaction.cursor()}
            counters = [int(rows.pop(key)) for key in list(rows) if key.startswith("#")]
        except (lmdb.CorruptedError, lmdb.PageNotFoundError, lmdb.InvalidError, ValueError) as error:
            raise Violation(error) from error
        self.compare(keys, rows, counters)
