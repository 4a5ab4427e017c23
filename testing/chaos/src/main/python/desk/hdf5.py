"""h5py. HDF5 promises nothing for a file whose writer was interrupted, so each step has its own file."""

from pathlib import Path
from typing import Any

import h5py
import numpy

from .program import Program, content, require, require_all
from .rounds import Flag


def _array(key: str, name: str) -> Any:
    return numpy.frombuffer(content(key + name, 40_000), dtype="u1")


def _add(path: Path, mode: str, name: str) -> None:
    with h5py.File(path, mode) as file:
        file.create_dataset(name, data=_array(path.name, name), chunks=(10_000,))


class Hdf5(Program):
    """Creates a file, closes it and extends it."""

    pause_seconds = 1.0

    def step(self, key: str) -> None:
        _add(self.directory / key, "w", "first")
        try:
            self.extend(key)
        except BlockingIOError:
            require(self.round.has(Flag.DISTURBED), "the file is still locked after close")
            raise

    def extend(self, key: str) -> None:
        _add(self.directory / key, "r+", "second")

    def verify(self, keys: list[str]) -> None:
        require_all(keys, self._is_intact)

    def _is_intact(self, key: str) -> bool:
        try:
            with h5py.File(self.directory / key, "r") as file:
                return all(numpy.array_equal(file[name], _array(key, name)) for name in ("first", "second"))
        except (FileNotFoundError, KeyError):
            return False
        except OSError as error:
            if error.errno:
                raise
            return False  # HDF5 has rejected the contents


class Hdf5Handoff(Hdf5):
    """Extends the file through the server's mount as soon as it is closed on the laptop."""

    def extend(self, key: str) -> None:
        path = self.round.on("server") / self.directory.name / key
        with h5py.File(path, "r+") as file:
            # After a fault, the rest of the file may still be pending on the laptop.
            if not numpy.array_equal(file["first"], _array(key, "first")):
                require(self.round.has(Flag.DISTURBED), "another mount reads old data after close")
                raise OSError(f"{key} has not arrived")
            file["second"] = _array(key, "second")
