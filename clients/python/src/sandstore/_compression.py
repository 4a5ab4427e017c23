"""Reads chunks of compressed files, which can only be decompressed from their start."""

import threading
from collections.abc import Callable, Sequence
from importlib import import_module
from typing import Any, BinaryIO, NamedTuple

from ._segments import open_groups
from ._tables import load_pyarrow

_STREAMS_MAX = 32  # Unless a `StreamingDataset` needs more.
_PASSED_BYTES_MAX = 64 << 20
_PIECE_BYTES = 4 << 20

_MODULES = {"gzip": "gzip", "bzip2": "bz2", "xz": "lzma"}


def decompressed(file: Any, compression: str) -> Any:
    if compression in _MODULES:
        return import_module(_MODULES[compression]).open(file)
    return load_pyarrow().input_stream(file, compression=compression) if compression else file


class _Stream(NamedTuple):
    file: int
    chunk: int  # The next one.
    contents: BinaryIO


class Decompressors:
    """One process's open files. Reading a file's chunks in about ascending order decompresses it once.

    The chunks that a stream has last passed over are kept, because the requests of a window arrive in any
    order. Thread-safe.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._streams: list[_Stream] = []  # The least recently used first.
        self._passed: dict[tuple[int, int], bytes] = {}  # By file and chunk; the oldest first.
        self._passed_bytes = 0

    def read(self, file: int, bounds: Sequence[int], chunk: int, reopen: Callable[[], BinaryIO]) -> bytes:
        with self._lock:
            if (file, chunk) in self._passed:
                return self._take((file, chunk))
            if usable := [each for each in self._streams if each.file == file and each.chunk <= chunk]:
                stream = max(usable, key=lambda each: each.chunk)
                self._streams.remove(stream)  # After an error, its position is unknown.
            else:
                stream = _Stream(file, 0, reopen())
                _read(stream.contents, bounds[0])
            for passed in range(stream.chunk, chunk):
                self._keep((file, passed), _read(stream.contents, bounds[passed + 1] - bounds[passed]))
            data = _read(stream.contents, bounds[chunk + 1] - bounds[chunk])
            if chunk + 2 < len(bounds):
                limit = max(_STREAMS_MAX, open_groups.get())
                self._streams = [*self._streams, stream._replace(chunk=chunk + 1)][-limit:]
            return data

    def _keep(self, place: tuple[int, int], data: bytes) -> None:
        self._take(place)
        self._passed[place] = data
        self._passed_bytes += len(data)
        while self._passed_bytes > _PASSED_BYTES_MAX and len(self._passed) > 1:
            self._take(next(iter(self._passed)))

    def _take(self, place: tuple[int, int]) -> bytes:
        data = self._passed.pop(place, b"")
        self._passed_bytes -= len(data)
        return data


def _read(contents: BinaryIO, size: int) -> bytes:
    """Reads in pieces, so that the size in a corrupt index allocates no more than the file has."""
    pieces = []
    while size and (piece := contents.read(min(size, _PIECE_BYTES))):
        pieces.append(piece)
        size -= len(piece)
    return b"".join(pieces)
