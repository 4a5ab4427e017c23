"""A batch sampler for PyTorch's DataLoader. It does not need to import PyTorch."""

import os
import random
import sys
from array import array
from collections.abc import Iterator


class ResumableSampler:
    """A DataLoader's ``batch_sampler`` whose minibatches depend only on the seed, the step and the rank.

    One iteration runs from the step given to `seek` to the end of that epoch. All ranks get the same
    number of minibatches; up to ``world_size - 1`` samples of an epoch are repeated to achieve that.

    Args:
        size: The number of samples.
        batch_size: Per rank.
        rank: Default: that of ``torch.distributed``, or else ``RANK``, or else 0.
        world_size: Likewise, with ``WORLD_SIZE`` and 1.
        drop_last: Omit an epoch's last step if it is incomplete.
    """

    def __init__(
        self,
        size: int,
        batch_size: int,
        *,
        seed: int = 0,
        shuffle: bool = True,
        rank: int | None = None,
        world_size: int | None = None,
        drop_last: bool = False,
    ) -> None:
        default_rank, default_world_size = _distributed()
        self._rank = default_rank if rank is None else rank
        self._world_size = default_world_size if world_size is None else world_size
        if batch_size < 1 or not 0 <= self._rank < self._world_size:
            raise ValueError(f"invalid batch size {batch_size}, or rank {self._rank} of {self._world_size}")
        self._stride = batch_size * self._world_size
        self.steps_per_epoch = size // self._stride if drop_last else -(-size // self._stride)
        if self.steps_per_epoch < 1:
            raise ValueError(f"{size} samples are too few for one step")
        self._size = size
        self._seed = seed
        self._shuffle = shuffle
        self._step = 0

    def seek(self, step: int) -> None:
        """Continues after this many steps since the start of training.

        The caller counts the steps, because a DataLoader takes minibatches long before they are used.
        """
        if step < 0:
            raise ValueError(f"step must be at least 0, not {step}")
        self._step = step

    def set_epoch(self, epoch: int) -> None:
        self.seek(epoch * self.steps_per_epoch)

    def __len__(self) -> int:
        return self.steps_per_epoch - self._step % self.steps_per_epoch

    def __iter__(self) -> Iterator[list[int]]:
        epoch, first = divmod(self._step, self.steps_per_epoch)
        order = array("q", range(self._size))
        if self._shuffle:
            random.Random(f"{self._seed}/{epoch}").shuffle(order)
        order.extend([order[i % self._size] for i in range(-self._size % self._world_size)])
        for step in range(first, self.steps_per_epoch):
            start = step * self._stride
            yield order[start + self._rank : start + self._stride : self._world_size].tolist()


def _distributed() -> tuple[int, int]:
    distributed = sys.modules.get("torch.distributed")
    if distributed and distributed.is_available() and distributed.is_initialized():
        return distributed.get_rank(), distributed.get_world_size()
    return int(os.environ.get("RANK", 0)), int(os.environ.get("WORLD_SIZE", 1))
