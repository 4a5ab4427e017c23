"""A batch sampler for PyTorch's DataLoader. It does not need to import PyTorch."""

import warnings
from collections.abc import Iterator, Mapping, Sequence, Sized
from functools import cached_property
from typing import Any, cast

from ._frameworks import EpochRequests, Ranks, caller, evaluating, lightning_fit_loop
from ._identity import Identity, compare_across_ranks, identify
from ._position import Position, Shape, check_epoch, check_state, new_state
from ._segments import segments_of
from ._shuffle import ComputedPermutation, permutation

_TABLE_MAX = 1 << 20  # Of the datasets whose order may be computed. Changing it changes the order.
_LARGE_TABLE = 1 << 27


class ResumableSampler:
    """A DataLoader's ``batch_sampler`` whose minibatches depend only on the seed, the step and the rank.

    One iteration runs from the step given to `seek` to the end of that epoch. All ranks get the same
    number of minibatches; up to ``world_size - 1`` samples of an epoch are repeated to achieve that.

    Args:
        size: The dataset, or its number of samples. With the dataset, ranks and states compare its
            fingerprint, and tokens, JSONL, Parquet and mixtures are shuffled without a table per sample.
        batch_size: Per rank.
        rank: Default: that of ``torch.distributed``, or else ``RANK``, or else 0.
        world_size: Likewise, with ``WORLD_SIZE`` and 1.
        drop_last: Omit an epoch's last step if it is incomplete.
    """

    # With public attributes `batch_size` and `drop_last`, Lightning would rebuild the sampler.

    # Also for samplers that release 0.4.0 has pickled.
    _data: Identity | None = None
    _computed = False

    def __init__(
        self,
        size: int | Sized,
        batch_size: int,
        *,
        seed: int = 0,
        shuffle: bool = True,
        rank: int | None = None,
        world_size: int | None = None,
        drop_last: bool = False,
    ) -> None:
        if batch_size < 1:
            raise ValueError(f"invalid batch size {batch_size}")
        if isinstance(size, Sized) and not hasattr(size, "__index__"):  # Unlike a number in a tensor.
            self._data = identify(size)
            self._computed = len(size) > _TABLE_MAX and segments_of(size) is not None
            size = len(size)
        size = cast(int, size)
        if shuffle and size > _LARGE_TABLE and not self._data:
            warnings.warn(
                f"shuffling {size} samples takes {4 * size >> 20} MiB in each rank: "
                "pass the dataset to ResumableSampler in place of its length",
                stacklevel=2,
            )
        self._ranks = Ranks(rank, world_size)
        self._size = size
        self._batch_size = batch_size
        self._seed = seed
        self._shuffle = shuffle
        self._drop_last = drop_last
        self._world_size = 0
        self._step = 0  # From `seek`. It applies if there is no `_position`.
        self._position: Position | None = None
        self._requests = EpochRequests()
        self._moves = 0
        self._finished_at: int | None = None  # The value of `_moves` for the last complete pass.
        self._started_epoch: int | None = None
        self._shape()

    def __setstate__(self, state: dict[str, Any]) -> None:
        if "_stride" in state:  # Pickled by 0.3.0.
            stride, world_size = state["_stride"], state["_world_size"]
            ResumableSampler.__init__(
                self,
                state["_size"],
                stride // world_size,
                rank=state["_rank"],
                world_size=world_size,
                drop_last=state["steps_per_epoch"] * stride < state["_size"],
            )
        self.__dict__.update({name: value for name, value in state.items() if name != "_stride"})

    def seek(self, step: int) -> None:
        """Continues after this many steps since the start of training.

        The caller counts the steps, because a DataLoader takes minibatches long before they are used.
        """
        if step < 0:
            raise ValueError(f"step must be at least 0, not {step}")
        self._step, self._position = step, None
        self._moves += 1
        self._requests.moved(self._tell().epoch)

    def set_epoch(self, epoch: int) -> None:
        resolved = self._requests.resolve(check_epoch(epoch))
        self._move(self._tell() if resolved is None else Position(resolved))

    @cached_property
    def sampler(self) -> "_EpochHook":
        """Lightning and Accelerate call ``batch_sampler.sampler.set_epoch`` before each pass."""
        return _EpochHook(self)

    def __len__(self) -> int:
        shape = self._shape()
        return shape.steps(self._size - self._tell().samples, self._drop_last)

    def __iter__(self) -> Iterator[list[int]]:
        compare_across_ranks(self._order(), self._ranks.get()[1])
        return _Pass(self)

    def _arrange(self, epoch: int) -> Sequence[int] | ComputedPermutation:
        if not self._shuffle:
            return range(self._size)
        seed = f"{self._seed}/{epoch}"
        return ComputedPermutation(self._size, seed) if self._computed else permutation(self._size, seed)

    # The following methods also serve `ResumableLoader`.

    def _order(self) -> dict[str, Any]:
        return {
            "size": int(self._size),
            "seed": str(self._seed),
            "shuffle": bool(self._shuffle),
            **({"computed": True} if self._computed and self._shuffle else {}),
            "data": self._data,
        }

    def _shape(self, workers: int = 0) -> Shape:
        """Returns the shape, which does not depend on the workers, and updates `steps_per_epoch`."""
        shape = Shape(self._ranks.get()[1], 1, int(self._batch_size))
        if shape.ranks != self._world_size:
            self.steps_per_epoch = shape.steps(self._size, self._drop_last)
            if self.steps_per_epoch < 1:
                raise ValueError(f"{self._size} samples are too few for one step")
            self._world_size = shape.ranks
        return shape

    def _tell(self) -> Position:
        shape = self._shape()
        if self._position is not None:
            return self._position
        epoch, step = divmod(int(self._step), self.steps_per_epoch)
        return Position(epoch).continued(shape, step) if step else Position(epoch)

    def _move(self, position: Position) -> None:
        self._position = position
        self._moves += 1


class _EpochHook:
    """Passes a framework's epochs to the sampler, and rejects setups that would lose samples."""

    def __init__(self, sampler: ResumableSampler) -> None:
        self._sampler = sampler
        self._called = False

    def set_epoch(self, epoch: int) -> None:
        sampler = self._sampler
        sampler._ranks.reject_second_split(
            "ResumableSampler", "wrap the DataLoader in sandstore.ResumableLoader before accelerator.prepare"
        )
        if not self._called and lightning_fit_loop():
            # Lightning has already taken the length of every epoch from `len`, and started the workers.
            remedy = "wrap the DataLoader in sandstore.ResumableLoader"
            if sampler._tell().samples:
                raise ValueError(f"Lightning sets the epoch, so seek cannot resume within one: {remedy}")
            if sampler._started_epoch not in (None, epoch):
                message = (
                    f"epoch {epoch} has started in the order of epoch {sampler._started_epoch}: {remedy}"
                )
                warnings.warn(message, stacklevel=2)
        self._called = True
        sampler.set_epoch(epoch)


class _Pass:
    """One iteration. StatefulDataLoader stores its state with each minibatch that it prefetches."""

    def __init__(self, sampler: ResumableSampler) -> None:
        self._sampler = sampler
        self._moves = sampler._moves
        self._indices: Sequence[int] | ComputedPermutation | None = None
        self._at: tuple[int, int] | None = None  # The epoch and its used samples, from the first `next` on.
        if steps := _steps_in_state_of_0_3():
            position = sampler._tell()
            self._at = position.epoch, position.samples or position.continued(sampler._shape(), steps).samples

    def __iter__(self) -> "_Pass":
        return self

    def __next__(self) -> list[int]:
        sampler = self._sampler
        epoch, start = self._at or self._start()
        size, shape = sampler._size, sampler._shape()
        steps = shape.steps(size - start, sampler._drop_last)
        if not steps:
            self._indices = None
            raise StopIteration
        if steps == 1:
            sampler._finished_at = self._moves
        if self._indices is None:
            self._indices = sampler._arrange(epoch)
        stop = start + min(shape.ranks * shape.batch_size, size - start + (start - size) % shape.ranks)
        self._at = epoch, stop
        return [self._indices[at % size] for at in range(start + sampler._ranks.get()[0], stop, shape.ranks)]

    def _start(self) -> tuple[int, int]:
        sampler = self._sampler
        position = sampler._tell()
        if sampler._shuffle and sampler._finished_at == sampler._moves and not evaluating():
            message = f"this pass repeats epoch {position.epoch}: call seek or set_epoch before each pass"
            warnings.warn(message, stacklevel=3)
        self._moves, sampler._started_epoch = sampler._moves, position.epoch
        self._at = position.epoch, position.samples
        return self._at

    def state_dict(self) -> dict[str, Any]:
        position = self._sampler._tell()
        epoch, samples = self._at or (position.epoch, position.samples)
        return new_state(self._sampler._order(), epoch=int(epoch), samples=int(samples))

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        check_state(state, self._sampler._order())
        self._at, self._indices = (state["epoch"], state["samples"]), None


def _steps_in_state_of_0_3() -> int:
    """Returns the steps to skip if StatefulDataLoader is restoring a state that was saved with 0.3.0.

    Such a state has only a count of steps, which the loader ignores if the iterator has `load_state_dict`.
    """
    frame = caller("torchdata.stateful_dataloader.stateful_dataloader")
    state = frame.f_locals.get("state_dict") if frame else None
    if isinstance(state, dict) and state.get("_sampler_iter_state") is None:
        return int(state.get("_sampler_iter_yielded", 0))
    return 0
