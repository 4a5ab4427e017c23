"""An iterable dataset for PyTorch's DataLoader that reads sequentially. It also works without PyTorch."""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from importlib import import_module
from typing import Any

from ._blocks import BlockOrder, Division
from ._dataset import _Dataset
from ._frameworks import EpochRequests, Ranks, worker
from ._identity import Identity, compare_across_ranks, identify
from ._position import Position, Shape, check_epoch, check_state, new_state
from ._prefetch import Prefetcher
from ._segments import Segment, SegmentOrder, segments_of, window_size
from ._workers import SharedPosition


class StreamingDataset:
    """Yields this rank's and worker's samples of one epoch, shuffled in blocks and read ahead.

    Call `set_epoch` before each pass, or wrap the DataLoader in a `ResumableLoader`. All ranks get the same
    number of minibatches. Samples are repeated only to fill a last step that has fewer than there are ranks.

    Args:
        batch_size: That of the DataLoader, per rank.
        block_size: The number of consecutive samples that are read together. In Parquet files, the
            blocks are row groups.
        shuffle_blocks: The number of blocks whose samples a worker mixes, and holds in memory.
        prefetch_bytes: A worker starts no read ahead while it holds this much. It does not change the order.
        rank: Default: that of ``torch.distributed``, or else ``RANK``, or else 0.
        world_size: Likewise, with ``WORLD_SIZE`` and 1.
        drop_last: Omit an epoch's last step if it is incomplete. Do not set it on the DataLoader alone.
    """

    # For streams that release 0.4.0 has pickled.
    _data: Identity | None = None
    _segments: list[Segment] | None = None

    def __init__(
        self,
        dataset: _Dataset,
        batch_size: int,
        *,
        seed: int = 0,
        shuffle: bool = True,
        block_size: int = 64,
        shuffle_blocks: int = 16,
        prefetch_bytes: int = 256 << 20,
        rank: int | None = None,
        world_size: int | None = None,
        drop_last: bool = False,
    ) -> None:
        if not isinstance(dataset, _Dataset):
            raise TypeError(
                f"StreamingDataset cannot read a {type(dataset).__name__}: "
                "pass a BatchDataset or another of this package, or sandstore.ConcatDataset([dataset])"
            )
        for name, value in [
            ("batch_size", batch_size),
            ("block_size", block_size),
            ("shuffle_blocks", shuffle_blocks),
            ("prefetch_bytes", prefetch_bytes),
        ]:
            if value < 1:
                raise ValueError(f"{name} must be at least 1, not {value}")
        self.dataset = dataset
        self._size = len(dataset)
        self._data = identify(dataset)
        self._segments = segments_of(dataset)
        self._batch_size = int(batch_size)
        self._seed = seed
        self._shuffle = shuffle
        self._block_size = int(block_size)
        self._shuffle_blocks = int(shuffle_blocks)
        self._prefetch_bytes = int(prefetch_bytes)
        self._drop_last = drop_last
        self._ranks = Ranks(rank, world_size)
        self._requests = EpochRequests()
        self._shared = SharedPosition(Position(0))
        self._shape()
        self._compare()
        _register_with_pytorch()

    def __getstate__(self) -> dict[str, Any]:
        self._ranks.get()  # A spawned worker cannot look up its rank.
        return self.__dict__

    def __setstate__(self, state: dict[str, Any]) -> None:
        self.__dict__.update(state)
        _register_with_pytorch()

    def set_epoch(self, epoch: int) -> None:
        """Selects the epoch of the next pass, also in persistent workers. Call it between passes."""
        self._ranks.reject_second_split(
            "StreamingDataset",
            "wrap the DataLoader in sandstore.ResumableLoader before accelerator.prepare, "
            "or use sandstore.transformers.StreamingTrainer",
        )
        self._compare()
        resolved = self._requests.resolve(check_epoch(epoch))
        self._move(self._tell() if resolved is None else Position(resolved))

    def __len__(self) -> int:
        """Returns the number of this rank's samples in a complete epoch."""
        division = Division([range(self._size)], self._shape(), self._drop_last)
        return sum(map(len, division.lane(self._ranks.get()[0], 0)))

    def __iter__(self) -> Iterator[Any]:
        self._compare()
        return _Pass(self)

    def _compare(self) -> None:
        compare_across_ranks(self._order(), self._ranks.get()[1])

    def _window_size(self) -> int:
        if self._segments is None:
            return self._block_size * self._shuffle_blocks
        return window_size(self._segments, self._block_size, self._shuffle_blocks)

    def _arrange(self, position: Position) -> BlockOrder | SegmentOrder:
        """Returns the order of an epoch, which is the same for all of its legs."""
        seed = f"{self._seed}/{position.epoch}"
        if not self._shuffle:
            return BlockOrder(self._size, self._window_size(), 1, None)
        if self._segments is None:
            return BlockOrder(self._size, self._block_size, self._shuffle_blocks, seed)
        cuts = []
        if any(segment.groups is not None for segment in self._segments):
            cuts = Division([range(self._size)], position.legs[0][0], self._drop_last).lane_starts()
        return SegmentOrder(self._segments, self._block_size, self._window_size(), seed, cuts)

    # The following methods also serve `ResumableLoader`.

    def _order(self) -> dict[str, Any]:
        return {
            "size": self._size,
            "seed": str(self._seed),
            "shuffle": bool(self._shuffle),
            "block_size": self._block_size,
            "shuffle_blocks": self._shuffle_blocks,
            "drop_last": bool(self._drop_last),
            **({} if self._segments is None else {"window": self._window_size()}),
            "data": self._data,
        }

    def _shape(self, workers: int = 0) -> Shape:
        shape = Shape(self._ranks.get()[1], max(1, workers), self._batch_size)
        if not shape.steps(self._size, self._drop_last):
            raise ValueError(f"{self._size} samples are too few for one step")
        return shape

    @property
    def _moves(self) -> int:
        return self._shared.moves

    def _tell(self) -> Position:
        return self._shared.position

    def _move(self, position: Position) -> None:
        self._shared.move(position)


class _Pass:
    """One worker's iteration. StatefulDataLoader stores its state with each minibatch."""

    _prefetcher: Prefetcher | None = None

    def __init__(self, stream: StreamingDataset) -> None:
        self._stream = stream
        self._pid = os.getpid()
        self._worker, workers = worker() or (0, 1)
        self._shape = stream._shape(workers)
        position, self._move = stream._shared.read()
        self._position = position.continued(self._shape)
        # A DataLoader starts with worker 0, which therefore takes the lane of the next step.
        steps = self._position.legs[-1][1]
        self._lane = (steps + self._worker) % workers
        self._delivered = len(range(self._lane, steps, workers)) * self._shape.batch_size
        self._restored = False
        self._left: int | None = None

    def __iter__(self) -> "_Pass":
        return self

    def __next__(self) -> Any:
        if self._left is None:
            self._start()
        if not self._left or not self._prefetcher:
            raise StopIteration
        index, pair = self._prefetcher.take()
        self._left -= 1
        self._delivered += 1
        return self._stream.dataset._decode_pair(index, pair)

    def _start(self) -> None:
        stream, epoch = self._stream, self._position.epoch
        division = Division.at(self._position, stream._size, stream._drop_last)
        slots = division.lane(stream._ranks.get()[0], self._lane, self._delivered)
        if slots:
            if stream._shuffle and stream._shared.mark(self._worker, self._move) and not self._restored:
                raise RuntimeError(
                    f"this pass would repeat epoch {epoch}: call set_epoch on the StreamingDataset before "
                    "each pass, or wrap the DataLoader in sandstore.ResumableLoader"
                )
            windows = stream._arrange(self._position).windows(slots)
            self._prefetcher = Prefetcher(
                stream.dataset._fetch_pairs, windows, stream._window_size(), stream._prefetch_bytes
            )
        self._left = sum(map(len, slots))

    def state_dict(self) -> dict[str, Any]:
        # Rounding up an incomplete last minibatch makes the state the same on all ranks.
        delivered = self._delivered + (-self._delivered % self._shape.batch_size if self._left == 0 else 0)
        return new_state(self._stream._order(), **self._position.encode(), lane=self._lane, samples=delivered)

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        check_state(state, self._stream._order())
        position = Position.decode(state)
        if position.legs[-1][0] != self._shape:
            raise ValueError(
                f"cannot resume: the state was saved with {position.legs[-1][0]}, but this run has "
                f"{self._shape}; only the state of sandstore.ResumableLoader allows such a change"
            )
        self._stop()
        self._position, self._lane, self._delivered = position, state["lane"], state["samples"]
        self._restored, self._left = True, None

    def _stop(self) -> None:
        if self._prefetcher and self._pid == os.getpid():  # After a fork, its lock may stay held.
            self._prefetcher.stop()

    def __del__(self) -> None:
        self._stop()


def _register_with_pytorch() -> None:
    """Makes DataLoader treat the class as iterable. Inheriting would import PyTorch with this package."""
    with suppress(ImportError):
        import_module("torch.utils.data").IterableDataset.register(StreamingDataset)
