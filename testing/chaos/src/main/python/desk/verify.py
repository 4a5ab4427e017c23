"""Checks a job's files after its workers have stopped and all faults have ended."""

import os
import shutil
import time
from collections.abc import Callable
from contextlib import closing
from functools import partial
from pathlib import Path

from .jobs import Job
from .program import Violation
from .rounds import Round, log

# The locks of an abandoned client session last for a minute.
RETRY_SECONDS = 70


def as_owner(round: Round, job: Job) -> None:
    """Lets the program recover and check its files, on the server and then behind the laptop's caches."""
    keys = round.acknowledged(job.name)
    checks = {"sync": partial(sync, round.on(job.mount))}
    for mount in ("server", job.mount):
        checks[f"on the mount {mount}"] = partial(_verify, round, job, round.on(mount) / job.name, keys)
    if job.program.crash_safe:
        checks["in a snapshot of running writers"] = partial(_verify_busy_snapshot, round, job)
    if all(_passes(round, f"{job.name}, {name}", check) for name, check in checks.items()):
        _verified(round, job).touch()


def read_only(round: Round, job: Job) -> None:
    """Requires that the program cannot write but reads everything, as a reader and inside a snapshot."""
    if not _verified(round, job).exists():
        return  # it would repeat the owner's finding
    views = {"reader": round.on("reader"), "snapshot": round.on(job.mount) / ".snapshots/idle"}
    for view, root in views.items():
        subject, directory = f"{job.name}, {view}", root / job.name
        try:
            with closing(job.program(round, directory)) as program:
                program.step(f"forbidden-{view}")
        except Exception as error:
            log(subject, f"rejected as expected: {error!r}")
        else:
            round.report(subject, "a write succeeded")
        keys = round.acknowledged(job.name)
        if not _passes(round, subject, partial(_verify, round, job, directory, keys, read_only=True)):
            return


def sync(directory: Path) -> None:
    descriptor = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _verified(round: Round, job: Job) -> Path:
    return round.local / f"{job.name}.verified"


def _verify(round: Round, job: Job, directory: Path, keys: list[str], read_only: bool = False) -> None:
    with closing(job.program(round, directory, read_only)) as program:
        program.verify(keys)


def _verify_busy_snapshot(round: Round, job: Job) -> None:
    """Uses a copy, because recovery writes."""
    copy = round.local / "copies" / job.name
    shutil.copytree(round.on("server") / ".snapshots/busy" / job.name, copy, dirs_exist_ok=True)
    _verify(round, job, copy, round.acknowledged(job.name, "ledgers-busy"))


def _passes(round: Round, subject: str, check: Callable[[], None]) -> bool:
    """Reports a violation or a missing file immediately, and another error if it persists."""
    deadline = time.monotonic() + RETRY_SECONDS
    while True:
        try:
            check()
            return True
        except Exception as error:
            if isinstance(error, Violation | FileNotFoundError) or time.monotonic() > deadline:
                round.report(subject, error)
                return False
            log(subject, repr(error))
            time.sleep(0.5)
