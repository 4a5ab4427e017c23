"""Counts the minibatches that training has taken from a DataLoader. It does not import PyTorch."""

from collections.abc import Iterator, Mapping
from typing import Any

from . import _lightning_loop
from ._frameworks import caller, lightning_evaluates, lightning_fit_loop, own_generator, require_directory
from ._identity import Identity, compare_across_ranks, identify
from ._position import Position, Shape, check_epoch, check_state, new_state
from ._sampler import ResumableSampler
from ._streaming import StreamingDataset


class ResumableLoader:
    """Wraps a DataLoader that has a `StreamingDataset`, or a `ResumableSampler` as its ``batch_sampler``.

    A pass runs to the end of an epoch. The next one continues where it stopped, unless it stopped at its
    first minibatch, as ``next(iter(loader))`` does.

    The state is the same on all ranks, and can be loaded with other numbers of ranks and workers and another
    batch size. The class is no DataLoader, so that frameworks neither rebuild it nor split it again.
    """

    batch_sampler = None  # Lightning reads it from a validation loader that has a `sampler`.

    _data: Identity | None = None  # Of the dataset, if the source knows only its length.
    _pass: tuple[Position, int] | None = None  # The start of the last pass, and its minibatches so far.
    _plan: Any = None  # Of the position at which the last pass started.

    def __init__(self, loader: Any) -> None:
        self.loader = loader
        self._source = _source_of(loader)
        if not self._source._order().get("data") and hasattr(loader, "dataset"):
            self._data = identify(loader.dataset)
        self._moves = -1  # The source's count of moves, unless the program has moved it since.
        self._start = Position(0)  # Of the next pass.
        self._position = Position(0)  # After the last minibatch that was delivered.
        self._loaded = False  # No minibatch was delivered since `load_state_dict`.
        self.sampler = _LightningHook(self)

    @property
    def epoch(self) -> int:
        """The epoch of the next minibatch."""
        return self._current().epoch

    @property
    def worker_init_fn(self) -> Any:
        """That of the DataLoader. Lightning sets it for ``seed_everything(workers=True)``."""
        return self.loader.worker_init_fn

    @worker_init_fn.setter
    def worker_init_fn(self, function: Any) -> None:
        self.loader.worker_init_fn = function

    def set_epoch(self, epoch: int) -> None:
        """Goes to the start of another epoch. The current epoch keeps a position that was loaded."""
        if check_epoch(epoch) != self.epoch:
            self._jump(Position(int(epoch)))

    def __len__(self) -> int:
        """Returns the number of steps in a complete epoch."""
        if loop := lightning_fit_loop("setup_data"):  # Its first use of a loader.
            _lightning_loop.set_up(loop, self)
        return self._steps_left(Position(0))

    def __iter__(self) -> Iterator[Any]:
        self._current()
        self._position = position = start = self._start = self._next_step(self._start)
        shape, steps = self._shape(), self._steps_left(position)
        compare_across_ranks(self._order(), shape.ranks)
        if position.plan is not None and position.plan is not self._plan:
            self.loader._iterator = None  # Ends persistent workers, which do not know this plan.
        self._plan = position.plan
        self._source._move(position)
        self._moves = self._source._moves
        with own_generator(self.loader, self._source._ranks.get()[0], start.epoch, start.samples):
            batches = iter(self.loader)
        leg = self._leg(position)
        for count, batch in enumerate(batches):
            if not steps:
                raise RuntimeError(f"the DataLoader has more minibatches than epoch {position.epoch}")
            steps -= 1
            position = position.continued(leg, 1)
            self._position, self._loaded, self._pass = position, False, (start, count + 1)
            if not steps:  # Lightning does not ask for more, and may save a checkpoint now.
                self._position = self._start = Position(position.epoch + 1)
            elif count:
                self._start = position
            yield batch
        if steps:
            raise RuntimeError(f"the DataLoader ended {steps} steps before the end of epoch {position.epoch}")

    def state_dict(self) -> dict[str, Any]:
        """Returns the position after the minibatches delivered so far, as values that JSON can store."""
        if frame := caller("accelerate.checkpointing"):
            require_directory("the argument of save_state", frame.f_locals.get("path"))
        if loop := lightning_fit_loop("on_save_checkpoint"):
            return _lightning_loop.saved_state(loop, self)
        return self._state_at(self._current())

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        if isinstance(self._source, StreamingDataset):
            position = self._source._resume(state)
        else:
            check_state(state, self._order())
            position = Position.decode(state)
        self._moves = self._source._moves
        self._start = self._position = position
        self._loaded, self._pass = True, None

    def _order(self) -> dict[str, Any]:
        order = self._source._order()
        return {**order, "data": self._data} if self._data else order

    def _state_at(self, position: Position) -> dict[str, Any]:
        if isinstance(self._source, StreamingDataset):
            return self._source._state(position, with_files=True)
        return new_state(self._order(), **position.encode())

    def _before(self, minibatches: int) -> tuple[Position, int]:
        """Returns the position before up to this many of the last pass's minibatches, and their number."""
        if not minibatches or not self._pass:
            return self._current(), 0
        start, count = self._pass
        if minibatches >= count:
            return start, count
        return start.continued(self._leg(start), count - minibatches), minibatches

    def _current(self) -> Position:
        """Returns the position, after following any `seek` or `set_epoch` on the sampler or dataset."""
        if self._moves != self._source._moves:
            moved = self._source._tell()
            if moved.legs or moved.epoch != self._position.epoch:
                self._jump(moved)
            self._moves = self._source._moves
        return self._next_step(self._position)

    def _jump(self, position: Position) -> None:
        if self._loaded and position.epoch < self._position.epoch:
            raise ValueError(
                f"epoch {position.epoch} was complete in the loaded state: "
                f"continue with loader.epoch, which is {self._position.epoch}"
            )
        self._start = self._position = position

    def _next_step(self, position: Position) -> Position:
        """Skips an epoch whose rest is less than a step, as can happen with `drop_last` and more ranks."""
        return position if self._steps_left(position) else Position(position.epoch + 1)

    def _shape(self) -> Shape:
        return self._source._shape(self.loader.num_workers)

    def _leg(self, position: Position) -> Shape:
        source, shape = self._source, self._shape()
        return source._leg(position, shape) if isinstance(source, StreamingDataset) else shape

    def _steps_left(self, position: Position) -> int:
        return self._shape().steps(position.left(self._source._size), self._source._drop_last)


class _LightningHook:
    """Receives ``loader.sampler.set_epoch``, which Lightning calls before each pass."""

    def __init__(self, loader: ResumableLoader) -> None:
        self._loader = loader
        self._epoch: int | None = None
        self._start = Position(0)  # Of the last pass.

    def set_epoch(self, epoch: int) -> None:
        loader = self._loader
        position = loader._current()
        if epoch > position.epoch or lightning_evaluates():
            loader._jump(Position(epoch))
        elif epoch == self._epoch and position.epoch == self._start.epoch and not loader._loaded:
            loader._jump(self._start)  # A trial, as of Lightning's tuner, does not count.
        self._epoch, self._start = epoch, loader._start
        if (loop := lightning_fit_loop("on_advance_start")) and loop.trainer.training:
            _lightning_loop.start_epoch(loop, loader, epoch)


def _source_of(loader: Any) -> StreamingDataset | ResumableSampler:
    if getattr(loader, "_is_accelerate_prepared", False):
        raise ValueError("wrap the DataLoader in ResumableLoader before accelerator.prepare, not after it")
    if not getattr(loader, "in_order", True):
        raise ValueError("ResumableLoader needs a DataLoader with in_order=True")
    stream, sampler = getattr(loader, "dataset", None), getattr(loader, "batch_sampler", None)
    if isinstance(sampler, ResumableSampler):
        return sampler
    if not isinstance(stream, StreamingDataset):
        raise TypeError(
            "ResumableLoader needs a DataLoader with a StreamingDataset, "
            "or with a ResumableSampler as its batch_sampler"
        )
    if loader.batch_size != stream._batch_size:
        raise ValueError(
            f"the DataLoader has batch_size={loader.batch_size}, "
            f"but the StreamingDataset has {stream._batch_size}: they must be equal"
        )
    if loader.drop_last and not stream._drop_last:
        raise ValueError("the DataLoader has drop_last=True: set it on the StreamingDataset instead")
    return stream
