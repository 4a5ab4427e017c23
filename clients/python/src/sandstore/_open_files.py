"""The files that the fsspec file system opens."""

import io
import sys
import warnings
from collections.abc import Callable
from typing import Any

from ._streams import ObjectReader, ObjectWriter


class Download(io.BufferedReader):
    """Has the attribute `size`, which fsspec expects."""

    def __init__(self, reader: ObjectReader) -> None:
        super().__init__(reader)
        self.size = reader.size


class Upload(io.BufferedIOBase):
    """Stores its object when it is closed, unless an exception has interrupted the program's writes.

    Text wrappers, ``fsspec.open`` and ``finally`` clauses close a file without passing the exception on.
    So `close` discards the data while any exception is handled that was raised after the file was opened.

    Args:
        compress: Wraps a binary file in one that compresses.
    """

    mode = "wb"

    def __init__(self, writer: ObjectWriter, name: str, compress: Callable[[Any], Any] | None = None) -> None:
        self.name = name
        self._writer = writer
        self._handled = sys.exc_info()[1]
        self._collected = False
        self._sink = compress(writer) if compress else writer

    def writable(self) -> bool:
        return True

    def tell(self) -> int:
        return int(self._sink.tell())

    def write(self, data: Any) -> int:
        if self.closed:
            raise ValueError("write to a closed file")
        self._sink.write(data)
        return memoryview(data).nbytes

    def close(self) -> None:
        error = sys.exc_info()[1]
        if self._collected:
            self._discard_with_warning("the file was never closed")
        elif error is not None and error is not self._handled:
            self._discard_with_warning(f"the file was closed during {type(error).__name__}")
        elif not self.closed:
            super().close()
            with self._writer:
                self._sink.close()

    def discard(self) -> None:
        """Closes the file, and leaves the object as it was."""
        if not self.closed:
            super().close()
            try:
                self._sink.close()
            except OSError:
                pass  # A compressor's last write has failed.
            finally:
                self._writer.abort()

    def _discard_with_warning(self, reason: str) -> None:
        if not self.closed:
            self.discard()
            warnings.warn(f"{self.name} was not stored: {reason}", stacklevel=3)

    def __exit__(self, error_type: object, *_: object) -> None:
        if error_type is None:
            self.close()
        else:
            self.discard()

    def _dealloc_warn(self, source: object) -> None:
        """CPython calls this before a text wrapper that is garbage closes the file."""
        self._collected = True

    def __del__(self) -> None:
        if hasattr(self, "_sink"):
            self._collected = True
            self.close()
