"""The system calls with which inference engines store KV blocks. Neither engine calls fsync."""

import errno
import mmap
import os
from abc import ABC, abstractmethod
from pathlib import Path


class Connector(ABC):
    def __init__(self, root: Path) -> None:
        self.root = root
        self.warnings: list[str] = []

    @abstractmethod
    def path(self, key: str) -> Path: ...

    @abstractmethod
    def get(self, key: str, buffer: mmap.mmap) -> int:
        """Reads a value and returns its length."""

    @abstractmethod
    def _write(self, path: Path, value: mmap.mmap) -> None: ...

    def put(self, key: str, value: mmap.mmap) -> None:
        temporary = self.path(key).with_suffix(".tmp")
        try:
            self._write(temporary, value)
            temporary.replace(self.path(key))
        except OSError:
            temporary.unlink(missing_ok=True)
            raise


class Vllm(Connector):
    """vLLM's file system tier: two directory levels, and one direct read or write per value."""

    def __init__(self, root: Path) -> None:
        super().__init__(root)
        self._direct = os.O_DIRECT
        try:
            self._write(root / "probe", mmap.mmap(-1, mmap.PAGESIZE))
        except OSError as e:
            self._direct = 0
            self.warnings.append(f"O_DIRECT failed in {root} ({e.strerror}), so vllm used buffered I/O")
        (root / "probe").unlink(missing_ok=True)

    def path(self, key: str) -> Path:
        return self.root / "model_r0" / key[:3] / f"{key[3:5]}_g0" / f"{key}.bin"

    def get(self, key: str, buffer: mmap.mmap) -> int:
        descriptor = os.open(self.path(key), os.O_RDONLY | self._direct)
        try:
            return os.readv(descriptor, [buffer])
        finally:
            os.close(descriptor)

    def put(self, key: str, value: mmap.mmap) -> None:
        if not self.path(key).exists():
            os.makedirs(self.path(key).parent, exist_ok=True)
            super().put(key, value)

    def _write(self, path: Path, value: mmap.mmap) -> None:
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_TRUNC | self._direct, 0o644)
        try:
            if os.write(descriptor, value) < len(value):
                raise OSError(errno.ENOSPC, "short write", str(path))
        finally:
            os.close(descriptor)


class LmCache(Connector):
    """LMCache's fs connector: one directory, buffered I/O and a header before each value."""

    _HEADER = bytes(range(28))

    def path(self, key: str) -> Path:
        return self.root / f"{key}.data"

    def get(self, key: str, buffer: mmap.mmap) -> int:
        with self.path(key).open("rb") as file:
            if file.read(len(self._HEADER)) != self._HEADER:
                raise ValueError(f"the header of {self.path(key)} differs from what was written")
            return file.readinto(buffer)

    def _write(self, path: Path, value: mmap.mmap) -> None:
        with path.open("wb") as file:
            file.write(self._HEADER)
            file.write(value)
