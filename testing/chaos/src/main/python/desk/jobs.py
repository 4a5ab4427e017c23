"""Which programs run on which mounts."""

from collections.abc import Iterator
from dataclasses import dataclass

from .databases import Lmdb, Sqlite, SqliteExtra, SqliteReader, SqliteWal, SqliteWalNormal
from .git import Git
from .hdf5 import Hdf5, Hdf5Handoff
from .program import Program
from .rsync import Rsync
from .saves import ContestedSaves, Rival, Saves


@dataclass(frozen=True)
class Worker:
    """A process. Its steps must be in the files afterwards if its name starts with 'writer'."""

    name: str
    program: type[Program]
    mount: str


@dataclass(frozen=True)
class Job:
    """A directory, in which a writer on one of the laptop's mounts works with some other workers."""

    label: str
    program: type[Program]
    mount: str
    others: tuple[Worker, ...] = ()

    @property
    def name(self) -> str:
        return f"{self.label}.{self.mount}"

    @property
    def shared(self) -> bool:
        return any(worker.mount == "server" for worker in self.others)

    @property
    def workers(self) -> tuple[Worker, ...]:
        return (Worker("writer1", self.program, self.mount), *self.others)


def _jobs_on(mount: str) -> Iterator[Job]:
    databases: dict[str, type[Program]] = {"sqlite": Sqlite, "sqlite-wal": SqliteWal, "lmdb": Lmdb}
    for name, program in databases.items():
        first = SqliteWalNormal if program is SqliteWal else program
        yield Job(f"{name}.alone", first, mount, (Worker("writer2", program, mount),))
        competitor = Worker("writer2", program, "server")
        if program is Sqlite:
            durable = SqliteExtra if mount == "writeback" else Sqlite
            yield Job("sqlite.shared", durable, mount, (competitor, Worker("reader", SqliteReader, "reader")))
        else:
            yield Job(f"{name}.shared", program, mount, (competitor,))
    yield Job("h5py.alone", Hdf5, mount)
    yield Job("h5py.handoff", Hdf5Handoff, mount)
    yield Job("git.alone", Git, mount)
    yield Job("rsync.alone", Rsync, mount)
    yield Job("saves.alone", Saves, mount)


JOBS = (
    *_jobs_on("default"),
    *_jobs_on("writeback"),
    Job("saves.shared", ContestedSaves, "writeback", (Worker("rival", Rival, "server"),)),
)
