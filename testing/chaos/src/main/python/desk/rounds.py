"""The local files through which the programs of a round and Programs.java communicate."""

import time
from dataclasses import dataclass
from enum import Enum
from pathlib import Path


class Flag(Enum):
    """A file that the driver creates."""

    HOLD = "hold"  # stay inside a transaction, because a fault is coming
    FAULT = "fault"  # a fault is in effect
    CALM = "calm"  # none is, since this file was created
    DISTURBED = "disturbed"  # the round's first fault has started
    WAITING = "waiting"  # the driver waits until each worker has completed a step
    STOP = "stop"


@dataclass(frozen=True)
class Round:
    """A round's directory. Each worker has a ledger there, with the key of every step that succeeded."""

    local: Path
    seed: int

    def on(self, mount: str) -> Path:
        """Returns the round's directory in the store, as a mount shows it."""
        return self.local.parent / "mounts" / mount / "tree" / self.local.name

    def has(self, flag: Flag) -> bool:
        return (self.local / flag.value).exists()

    def raised_at(self, flag: Flag) -> int | None:
        """Returns the time in nanoseconds at which the driver raised a flag, or None if it is not raised."""
        try:
            return (self.local / flag.value).stat().st_mtime_ns
        except FileNotFoundError:
            return None

    def ledger(self, job: str, worker: str) -> Path:
        return self.local / "ledgers" / f"{job}.{worker}"

    def is_ahead(self, job: str, worker: str) -> bool:
        """Returns true if the driver is waiting, but no longer for this worker."""
        since = self.raised_at(Flag.WAITING)
        return since is not None and self.ledger(job, worker).stat().st_mtime_ns > since

    def acknowledge(self, job: str, worker: str, key: str) -> None:
        _append(self.ledger(job, worker), key)

    def acknowledged(self, job: str, ledgers: str = "ledgers") -> list[str]:
        """Returns the keys of all writers of a job, without a line that is still being written."""
        files = sorted((self.local / ledgers).glob(f"{job}.writer*"))
        return [key for file in files for key in file.read_text().split("\n")[:-1]]

    def report(self, subject: str, finding: object) -> None:
        log(subject, f"FINDING {finding}")
        _append(self.local / "findings", f"{subject}: {' '.join(str(finding).split())[:400]}")


def log(subject: str, event: object) -> None:
    print(f"{time.strftime('%T')} {subject}: {event}", flush=True)


def _append(path: Path, line: str) -> None:
    with path.open("a") as file:
        file.write(line + "\n")
