"""Plain files, saved without fsync. Once close has returned, they must arrive."""

import random
from pathlib import Path

from .program import Program, content, require_all
from .rounds import Flag


def _document(key: str) -> bytes:
    # The largest is more than a write-back mount completes locally in one write.
    (size,) = random.Random(key).choices((100, 5000, 70_000, 1_200_000), weights=(20, 20, 8, 1))
    return content(key, size)


def _save(path: Path, mode: str, data: bytes) -> None:
    with path.open(mode) as file:
        file.write(data)


def _contains(path: Path, key: str) -> bool:
    return path.exists() and path.read_bytes() == _document(key)


class Saves(Program):
    """Saves in each of the ways that editors do."""

    pause_seconds = 0.25
    fails_only_in_faults = True

    def step(self, key: str) -> None:
        path, data = self.directory / key, _document(key)
        way = random.choice(("create", "overwrite", "append", "replace"))
        _save(path, "xb", data if way == "create" else data[:50])
        if way == "overwrite":
            _save(path, "wb", data)
        elif way == "append":
            _save(path, "ab", data[50:])
        elif way == "replace":
            _save(path.with_suffix(".new"), "xb", data)
            path.with_suffix(".new").replace(path)

    def verify(self, keys: list[str]) -> None:
        require_all(keys, lambda key: _contains(self.directory / key, key))


class ContestedSaves(Saves):
    """Creates files whose names a Rival may take. Then one version must become NAME.conflict-ID."""

    def step(self, key: str) -> None:
        _save(self.directory / key, "xb", _document(key))

    def verify(self, keys: list[str]) -> None:
        require_all(keys, self._has_arrived)

    def _has_arrived(self, key: str) -> bool:
        name = key.removeprefix(Rival.PREFIX)
        return _contains(self.directory / name, key) or any(
            _contains(path, key) for path in self.directory.glob(f"{name}.conflict-*")
        )


class Rival(ContestedSaves):
    """Takes the names that are pending on the laptop. Outside a fault, that would end its write-back."""

    PREFIX = "rival-"

    def step(self, key: str) -> None:
        if not self.round.has(Flag.FAULT):
            return
        job = self.directory.name
        saved = [name for name in self.round.acknowledged(job) if not name.startswith(self.PREFIX)]
        for name in saved[-2:]:
            try:
                _save(self.directory / name, "xb", _document(self.PREFIX + name))
            except FileExistsError:
                continue
            self.round.acknowledge(job, "writer1", self.PREFIX + name)
