"""Runs one save at a time in the background, and makes sure that its error reaches the program."""

import atexit
import concurrent.futures.thread  # noqa: F401 (registers its exit hook before ours, so ours runs first)
import logging
import multiprocessing
import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress

_log = logging.getLogger("sandstore")


class PendingSave:
    """A save that runs in the background."""

    def __init__(self, step: int, action: Callable[[], None]) -> None:
        self.step = step
        self._thread = threading.Thread(target=self._run, args=[action], name="sandstore-save", daemon=True)
        self._finished = threading.Event()
        self._error: BaseException | None = None
        self._raised = False

    def done(self) -> bool:
        """Returns whether the save has succeeded or failed."""
        return self._finished.is_set()

    def result(self, timeout: float | None = None) -> None:
        """Waits until the checkpoint is committed, or raises the error of the save.

        Raises:
            TimeoutError: The save is still running after `timeout` seconds.
        """
        if not self._finished.wait(timeout):
            raise TimeoutError(f"the save of step {self.step} is still running after {timeout} s")
        if self._error:
            self._raised = True
            raise self._error

    def _run(self, action: Callable[[], None]) -> None:
        try:
            action()
        except BaseException as e:  # PyTorch's CheckpointException is not an Exception.
            self._error = e
            _log.error("cannot save step %s", self.step, exc_info=e)
        finally:
            self._finished.set()


_last: PendingSave | None = None


def start(step: int, action: Callable[[], None]) -> PendingSave:
    """Starts a save. The caller must have called `finish`."""
    global _last
    save = PendingSave(step, action)
    save._thread.start()
    _last = save
    return save


def finish(on_any_rank: Callable[[bool], bool]) -> None:
    """Waits for the last save. Raises its error on all ranks, unless all have got it from `result`."""
    global _last
    save = _last
    if save:
        save._finished.wait()
        if save._error and on_any_rank(not save._raised):
            _last = None
            save.result()
        _last = None


def _finish_at_exit() -> None:
    save = _last
    if not save:
        return
    save._finished.wait()
    save._thread.join()  # A daemon thread that frees tensors while the interpreter ends aborts the process.
    if not save._error or save._raised:
        return
    # An exit hook has no other way to set the status. This skips the remaining hooks, so run them first.
    try:
        print(f"sandstore: step {save.step} was not saved: {save._error}", file=sys.stderr)
        if not multiprocessing.parent_process():
            atexit._run_exitfuncs()
        for stream in (sys.stdout, sys.stderr):
            with suppress(OSError, ValueError):
                stream.flush()
    finally:
        os._exit(1)


def _forget_in_child() -> None:
    global _last
    _last = None


# The hooks of `atexit` run after thread pools, which upload the parts, have stopped accepting work, and
# do not run in the children of `multiprocessing`.
threading._register_atexit(_finish_at_exit)  # type: ignore[attr-defined]
if sys.platform != "win32":
    os.register_at_fork(after_in_child=_forget_in_child)
