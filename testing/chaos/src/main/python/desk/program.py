"""The interface of a program under test."""

import hashlib
import subprocess
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection
from dataclasses import dataclass
from pathlib import Path

from .rounds import Round


class Violation(Exception):
    """Silent loss, corruption or a wrong result. Any other exception is an error that a fault may cause."""


@dataclass
class Program(ABC):
    """One process's use of a program, in the directory of a job."""

    round: Round
    directory: Path
    read_only: bool = False

    pause_seconds = 0.6  # the mean time between two steps
    shares_memory = False  # whether its processes coordinate through a mapped file
    fails_only_in_faults = False  # whether it takes no locks and keeps nothing open between steps
    crash_safe = False  # whether a snapshot at any moment must contain all acknowledged steps

    def prepare(self) -> None:
        """Creates the files, before any fault."""
        self.directory.mkdir()

    @abstractmethod
    def step(self, key: str) -> None:
        """Stores data that follows from the key. A return acknowledges it."""

    @abstractmethod
    def verify(self, keys: list[str]) -> None:
        """Raises Violation unless the files are intact and contain these steps."""

    def close(self) -> None:  # noqa: B027 (most programs keep nothing open between steps)
        pass


def content(key: str, length: int) -> bytes:
    return hashlib.shake_128(key.encode()).digest(length)


def require(condition: object, finding: str) -> None:
    if not condition:
        raise Violation(finding)


def require_all(keys: Collection[str], is_intact: Callable[[str], object]) -> None:
    lost = [key for key in keys if not is_intact(key)]
    require(not lost, f"{len(lost)} of {len(keys)} acknowledged steps are lost or corrupt: {lost[:5]}")


class CommandError(Exception):
    pass


def run(*command: str | Path) -> str:
    """Returns a command's output. A warning counts as an error, because the user has been notified."""
    result = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)
    if result.returncode or result.stderr:
        raise CommandError(f"{command[0]} exited with {result.returncode}: {result.stderr or result.stdout}")
    return result.stdout
