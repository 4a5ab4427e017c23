"""The files that the fsspec file system opens."""

import gc
import io
import multiprocessing
import os
import sys
import threading
import warnings
from collections.abc import Callable
from typing import Any

from ._endings import Ending, ending_during
from ._errors import PreconditionFailed, SandstoreError, error_for
from ._streams import ObjectReader, ObjectWriter


class Download(io.BufferedReader):
    """Has the attribute `size`, which fsspec expects."""

    def __init__(self, reader: ObjectReader) -> None:
        super().__init__(reader)
        self.size = reader.size


class _Unstored:
    """Fails the process at its exit if a file was not stored and no exception has reported that."""

    def __init__(self) -> None:
        self.messages: dict[object, str] = {}

    # The defaults outlive the modules.
    def check(self, write: Any = os.write, end: Any = os._exit) -> None:
        if self.messages:
            try:
                for message in self.messages.values():
                    write(2, f"sandstore: {message}\n".encode(errors="replace"))
            finally:
                end(1)

    __del__ = check  # After all exit hooks and threads, which may still close a file.


_unstored = _Unstored()


def _check_in_child() -> None:
    """A forked child of `multiprocessing` destroys no objects at its exit."""
    others = (each for each in threading.enumerate() if each is not threading.current_thread())
    if _unstored.messages and multiprocessing.parent_process() and all(each.daemon for each in others):
        sys.stdout.flush()
        _unstored.check()


threading._register_atexit(_check_in_child)  # type: ignore[attr-defined]
if sys.platform != "win32":
    os.register_at_fork(after_in_child=_unstored.messages.clear)


class Upload(io.BufferedIOBase):
    """Stores its object when it is closed, unless an exception has interrupted the program's writes.

    A file that may be incomplete, because an ``except`` clause closes it or nothing does, never replaces
    an object. If it is not stored, `close` raises an error, or else the process exits with the status 1.

    Args:
        compress: Wraps a binary file in one that compresses.
    """

    mode = "wb"

    def __init__(self, writer: ObjectWriter, name: str, compress: Callable[[Any], Any] | None = None) -> None:
        self.name = name
        self._writer = writer
        self._handled = sys.exc_info()[1]
        self._collected = False
        self._process = os.getpid()
        self._sink = compress(writer) if compress else writer
        _unstored.messages[id(self)] = f"{name} was not stored: it was never closed"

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
        if self.closed:
            return
        if self._collected:
            self._close_unreferenced()
            return
        error = sys.exc_info()[1]
        ending = Ending.COMPLETE if error is None or error is self._handled else ending_during(error)
        if ending is Ending.COMPLETE:
            self._store()
        elif ending is Ending.UNCERTAIN:
            self._store_as_new(f"it was closed during {type(error).__name__}", "close it after the handler")
        else:
            self.discard()
            if ending is Ending.TERMINATED:
                raise self._not_stored("a signal has ended the program while it was open")

    def _store(self) -> None:
        self._mark_closed()
        with self._writer:
            self._sink.close()
        _unstored.messages.pop(self.name, None)

    def _store_as_new(self, doubt: str, remedy: str) -> None:
        replaces = self._writer.forbid_replacing()
        try:
            self._store()
        except PreconditionFailed as e:
            if not replaces:
                raise
            reason = f"{doubt}, so it may be incomplete and does not replace the existing file; {remedy}"
            raise self._not_stored(reason) from e

    def _close_unreferenced(self, finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if finalizing() or self._process != os.getpid():
            return
        try:
            if gc.is_finalized(self):  # The garbage of a cycle has no order, so a wrapper may hold data.
                self.discard()
                raise self._not_stored("it was never closed")
            self._store_as_new("it was never closed", "open it in a with statement")
        except Exception as e:  # A finalizer cannot raise it.
            message = str(e) if self.name in str(e) else f"{self.name} was not stored: {e}"
            _unstored.messages[self.name] = message
            warnings.warn(message, stacklevel=1)

    def _not_stored(self, reason: str) -> SandstoreError:
        return error_for("IncompleteBody", f"{self.name} was not stored: {reason}")

    def _mark_closed(self) -> None:
        super().close()
        _unstored.messages.pop(id(self), None)

    def discard(self) -> None:
        """Closes the file, and leaves the object as it was."""
        if not self.closed:
            self._mark_closed()
            try:
                self._sink.close()
            except OSError:
                pass  # A compressor's last write has failed.
            finally:
                self._writer.abort()

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if error is None or isinstance(error, SystemExit):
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
