"""Performs KV lookups through a connector, verifies the values and times the I/O."""

import errno
import mmap
import os
import time
from collections import Counter

from .kv_connectors import Connector

_EVICTED = (errno.ENOENT, errno.ESTALE)


class Replay:
    def __init__(self, connector: Connector, value_size: int) -> None:
        self.connector = connector
        self.get_seconds: list[float] = []
        self.put_seconds: list[float] = []
        self.failed_puts: Counter[str] = Counter()
        self.peak_resident = 0
        self._resident: set[str] = set()
        self._value = bytearray(os.urandom(value_size))
        self._buffer = mmap.mmap(-1, value_size)  # Aligned for O_DIRECT.

    def look_up(self, key: str) -> None:
        """Reads the key's value, or stores it after a miss."""
        stamp = key.encode()
        for offset in range(0, len(self._value), mmap.PAGESIZE):
            self._value[offset : offset + len(stamp)] = stamp
        if not self._get(key):
            self._put(key)
            self._resident = set(filter(self._is_listed, self._resident | {key}))
            self.peak_resident = max(self.peak_resident, len(self._resident))

    def _get(self, key: str) -> bool:
        start = time.monotonic()
        try:
            self.connector.path(key).stat()
            length = self.connector.get(key, self._buffer)
        except OSError as e:
            if e.errno not in _EVICTED:
                raise
            return False
        elapsed = time.monotonic() - start
        if length < len(self._value) and not self._is_listed(key):  # Evicted during the read.
            return False
        if length != len(self._value) or self._value != self._buffer:  # type: ignore[comparison-overlap]
            raise ValueError(f"{self.connector.path(key)} differs from what was written")
        self.get_seconds.append(elapsed)
        return True

    def _put(self, key: str) -> None:
        self._buffer[:] = self._value
        start = time.monotonic()
        try:
            self.connector.put(key, self._buffer)
        except OSError as e:  # An engine continues without the value.
            self.failed_puts[str(e.strerror)] += 1
        self.put_seconds.append(time.monotonic() - start)

    def _is_listed(self, key: str) -> bool:
        """Lists the directory, because an access to the file could change the eviction order."""
        path = self.connector.path(key)
        try:
            return path.name in os.listdir(path.parent)
        except FileNotFoundError:
            return False

    def get_rate(self) -> float:
        """Returns MB/s. There must have been a hit."""
        return len(self.get_seconds) * len(self._value) / 1e6 / sum(self.get_seconds)

    def put_rate(self) -> float:
        """Returns MB/s. A failed put counts with its time but without its bytes."""
        return (
            (len(self.put_seconds) - self.failed_puts.total())
            * len(self._value)
            / 1e6
            / sum(self.put_seconds)
        )
