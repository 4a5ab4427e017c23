"""Finds the rank, the worker and the calling framework without importing PyTorch."""

import os
import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from hashlib import sha256
from types import FrameType
from typing import Any

_ACCELERATE = "accelerate.data_loader"
_URL = re.compile(r"[a-z][a-z0-9+.-]+:[/:]")  # Also after `pathlib` has removed a slash.


class Ranks:
    """The rank and world size: as given, or from ``torch.distributed``, or from the environment.

    The process group is looked up on each use, because Lightning creates it after the script has built
    its loaders. The result is remembered for spawned workers, which have no group.
    """

    def __init__(self, rank: int | None, world_size: int | None) -> None:
        self._rank = rank
        self._world_size = world_size
        self._job = int(os.environ.get("RANK", 0)), int(os.environ.get("WORLD_SIZE", 1))
        self.get()

    def get(self) -> tuple[int, int]:
        distributed = sys.modules.get("torch.distributed")
        if distributed and distributed.is_available() and distributed.is_initialized():
            self._job = distributed.get_rank(), distributed.get_world_size()
        rank = self._job[0] if self._rank is None else self._rank
        world_size = self._job[1] if self._world_size is None else self._world_size
        if not 0 <= rank < world_size:
            raise ValueError(f"invalid rank {rank} of {world_size}")
        return rank, world_size

    def reject_second_split(self, name: str, remedy: str) -> None:
        """Raises if the caller is a loader of Accelerate, which would drop most of this rank's share."""
        if caller(_ACCELERATE) and self.get()[1] > 1 and self._job[1] > 1:
            raise ValueError(
                f"{name} splits the samples across ranks, and Accelerate would split them again: {remedy}"
            )


def worker() -> tuple[int, int] | None:
    """Returns the index and the number of the DataLoader's workers, or None outside of a worker."""
    data = sys.modules.get("torch.utils.data")
    info = data.get_worker_info() if data else None
    return (info.id, info.num_workers) if info else None


class EpochRequests:
    """Reconciles the program's epoch with that of a loader that Accelerate has prepared.

    Such a loader passes its own count of passes to ``set_epoch``, which starts at 0 again in a resumed run.
    """

    def __init__(self) -> None:
        self._program: int | None = None  # Its epoch, until Accelerate's next pass.
        self._count: int | None = None  # Of the pass that the program has positioned.
        self._offset = 0

    def moved(self, epoch: int) -> None:
        """Records that the program has chosen a position in an epoch."""
        self._program = epoch

    def resolve(self, epoch: int) -> int | None:
        """Returns the epoch that a call of ``set_epoch`` means, or None to keep the position."""
        frame = caller(_ACCELERATE)
        above = frame.f_back if frame else None
        if not above or (above.f_globals.get("__name__"), above.f_code.co_name) != (_ACCELERATE, "__iter__"):
            self.moved(epoch)
            return epoch
        if self._program is not None:
            self._offset, self._count, self._program = self._program - epoch, epoch, None
        return None if epoch == self._count else epoch + self._offset


def lightning_fit_loop(method: str | None = None) -> Any:
    """Returns the loop of Lightning's ``fit`` if that, or this method of it, is the caller, or else None."""
    frame = _lightning_caller("fit_loop")
    return frame.f_locals.get("self") if frame and method in (None, frame.f_code.co_name) else None


def lightning_evaluates() -> bool:
    """Returns whether the caller is Lightning's loop for validation, testing or prediction."""
    return bool(_lightning_caller("evaluation_loop") or _lightning_caller("prediction_loop"))


def _lightning_caller(loop: str) -> FrameType | None:
    return caller(f"lightning.pytorch.loops.{loop}") or caller(f"pytorch_lightning.loops.{loop}")


def evaluating() -> bool:
    """Returns whether gradients are disabled, as in validation. A forked worker inherits that."""
    torch = sys.modules.get("torch")
    return bool(torch and not torch.is_grad_enabled())


@contextmanager
def own_generator(loader: Any, *seed: int) -> Iterator[None]:
    """Makes a DataLoader that has no generator seed its workers from these numbers and PyTorch's seed.

    Otherwise each pass draws from the global generator, and a resumed run has one pass more.
    """
    torch = sys.modules.get("torch")
    if not torch or getattr(loader, "generator", True) is not None:
        yield
        return
    digest = sha256(repr((torch.initial_seed(), *seed)).encode()).digest()
    loader.generator = torch.Generator().manual_seed(int.from_bytes(digest[:8], "big"))
    try:
        yield
    finally:
        loader.generator = None


def require_directory(name: str, value: Any) -> None:
    """Rejects a URL, for which Trainer and Accelerate would create a local directory."""
    if isinstance(value, str | os.PathLike) and _URL.match(os.fspath(value)):
        raise ValueError(
            f"{name} is the URL {os.fspath(value)!r}, but must be a directory: pass a local one, "
            "or one in a mount of the cluster (see 'sandstore mount --help')"
        )


def caller(module: str) -> FrameType | None:
    """Returns the innermost frame of this thread that runs code of a module."""
    frame: FrameType | None = sys._getframe(1)
    while frame and frame.f_globals.get("__name__") != module:
        frame = frame.f_back
    return frame
