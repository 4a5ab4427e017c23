"""An iterable dataset for PyTorch's DataLoader that reads sequentially. It also works without PyTorch."""

import base64
import json
import os
import zlib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import cached_property
from importlib import import_module
from typing import Any

from ._dataset import _Dataset
from ._errors import DatasetChanged
from ._frameworks import EpochRequests, Ranks, worker
from ._identity import Identity, compare_across_ranks, identify
from ._old_order import OldPlan
from ._order import Order, active_workers, delivered_by
from ._plan import Plan, Planner
from ._position import Position, Shape, check_epoch, check_state, new_state
from ._prefetch import Prefetcher, Reading
from ._segments import Segment, segments_of, window_size
from ._sources import Changes, Sources
from ._workers import SharedPosition

_VERSION = 2


class StreamingDataset:
    """Yields this rank's and worker's samples of one epoch, shuffled in blocks and read ahead.

    Call `set_epoch` before each pass, or wrap the DataLoader in a `ResumableLoader`. All ranks get the same
    number of minibatches. Samples are repeated only to fill a last step that has fewer than there are ranks.
    The global batches are the same for any ranks and workers, if ``world_size * batch_size`` is the same.

    Args:
        batch_size: That of the DataLoader, per rank.
        block_size: The number of consecutive samples that are read together. In Parquet files, the
            blocks are row groups.
        shuffle_blocks: The number of blocks from which a global batch draws. As many ranks read separate
            blocks. It also allows 64 MiB each for the row groups that all workers together keep open.
        prefetch_bytes: A worker starts no read ahead while it holds this much. It does not change the order.
        rank: Default: that of ``torch.distributed``, or else ``RANK``, or else 0.
        world_size: Likewise, with ``WORLD_SIZE`` and 1.
        drop_last: Omit an epoch's last step if it is incomplete. Do not set it on the DataLoader alone.
        accept_changes: Lets a `ResumableLoader` resume with other weights, added shards and added sources.
            The rest of the epoch has the new weights, and takes each source's unused samples first.
    """

    # For streams that release 0.4.0 has pickled.
    _data: Identity | None = None
    _segments: list[Segment] | None = None

    _accept_changes = False
    _packed_plan: tuple[Plan | None, str] = None, ""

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
        accept_changes: bool = False,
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
        self._accept_changes = accept_changes
        self._sources = Sources(dataset, self._data, shuffle)
        self._plan: Plan | OldPlan = self._planner().new_epoch(records=self._segments is not None)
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
        if "_plan" not in state:  # Release 0.5.0 or an earlier one has pickled it, possibly in mid-epoch.
            self._plan = OldPlan(self._size, self._block_size, self._window_size())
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
        shape = self._shape()
        steps = range(shape.steps(self._size, self._drop_last))
        return delivered_by(self._ranks.get()[0], shape, self._size, self._drop_last, steps)

    def __iter__(self) -> Iterator[Any]:
        self._compare()
        return _Pass(self)

    def _compare(self) -> None:
        compare_across_ranks(self._order(), self._ranks.get()[1])

    def _window_size(self) -> int:
        if self._segments is None:
            return self._block_size * self._shuffle_blocks
        return window_size(self._segments, self._block_size, self._shuffle_blocks)

    def _planner(self) -> Planner:
        return Planner(self._sources, self._shuffle, self._block_size, self._shuffle_blocks)

    def _seed_of(self, position: Position) -> str | None:
        return f"{self._seed}/{position.epoch}" if self._shuffle else None

    def _active(self, position: Position, shape: Shape) -> Shape:
        """Returns the shape without idle workers."""
        plan = position.plan or self._plan
        if isinstance(plan, OldPlan) or not self._shuffle:
            return shape
        return shape._replace(lanes=active_workers(plan, shape.ranks * shape.batch_size, shape.lanes))

    def _read(self, position: Position, shape: Shape, lane: int, delivered: int) -> tuple[_Dataset, Reading]:
        """Returns a worker's remaining samples, and the dataset to which their indices refer."""
        plan, seed = position.plan or self._plan, self._seed_of(position)
        place = self._ranks.get()[0], lane, delivered
        if isinstance(plan, OldPlan):
            return self.dataset, plan.reading(self._segments, seed, position, self._drop_last, place)
        reading = Order(self._sources, seed, self._drop_last).reading(plan, position, shape, place)
        return self._sources.reader, reading._replace(span=max(reading.span, self._window_size()))

    @cached_property
    def _packed_files(self) -> str:
        return _pack(self._sources.manifest)

    def _changes(self, state: Mapping[str, Any]) -> Changes | None:
        """Compares the files of a state with the present ones, and raises unless it may be resumed."""
        saved, present = _unpack(state["files"]), _unpack(self._packed_files)
        if saved == present:
            return None
        changes = Changes(saved, present)
        location = state["data"]["location"]
        refusal = f"DatasetChanged: cannot resume: the dataset {location!r} differs from the state's"
        if changes.lost:
            raise DatasetChanged(
                f"{refusal} ({'; '.join(changes.lost)}); restore that, or start a new epoch without the "
                "loader's state. accept_changes=True allows only new weights, shards and datasets: to drop "
                "a source, give it the weight 0. Client.pin keeps a dataset unchanged between runs"
            )
        if not self._accept_changes:
            raise DatasetChanged(
                f"{refusal} ({'; '.join(changes.others)}); to continue with this one, pass "
                "accept_changes=True to the StreamingDataset"
            )
        return changes

    # The following methods also serve `ResumableLoader`.

    def _order(self) -> dict[str, Any]:
        return {
            "size": self._size,
            "seed": str(self._seed),
            "shuffle": bool(self._shuffle),
            "block_size": self._block_size,
            "shuffle_blocks": self._shuffle_blocks,
            "drop_last": bool(self._drop_last),
            "data": self._data,
        }

    def _shape(self, workers: int = 0) -> Shape:
        shape = Shape(self._ranks.get()[1], max(1, workers), self._batch_size)
        if not shape.steps(self._size, self._drop_last):
            raise ValueError(f"{self._size} samples are too few for one step")
        return shape

    def _leg(self, position: Position, shape: Shape) -> Shape:
        """Returns the part of a job's shape on which the order depends."""
        if isinstance(position.plan or self._plan, OldPlan):
            return shape
        return Shape(1, 1, shape.ranks * shape.batch_size)

    def _state(self, position: Position, *, with_files: bool) -> dict[str, Any]:
        plan, order = position.plan or self._plan, self._order()
        if isinstance(plan, OldPlan):
            window = {} if self._segments is None else {"window": plan.window}
            return new_state(order | window, **position.encode())
        if self._packed_plan[0] is not plan:
            self._packed_plan = plan, _pack(plan)
        files = {"files": self._packed_files} if with_files else {}
        return new_state(order, _VERSION, **position.encode(), plan=self._packed_plan[1], **files)

    def _resume(self, state: Mapping[str, Any]) -> Position:
        order = self._order()
        if state.get("version") == 1:
            window = state["order"].get("window", self._block_size * self._shuffle_blocks)
            check_state(state, order if self._segments is None else order | {"window": window})
            position = Position.decode(state)
            return position._replace(
                plan=OldPlan(self._size, self._block_size, window) if position.legs else None
            )
        if "files" in state:  # They tell more than the size and the fingerprint.
            order |= {"size": state["order"]["size"], "data": None}
        check_state(state, order, _VERSION)
        changes = self._changes(state) if "files" in state else None
        position, plan = Position.decode(state), Plan.decode(_unpack(state["plan"]))
        if not position.legs and not plan.done:
            return position
        if not changes:
            return position._replace(plan=None if plan == self._plan else plan)
        pools = [
            pool._replace(source=changes.sources[pool.source], runs=changes.move(pool.runs))
            for pool in plan.pools
        ]
        epoch = Order(self._sources, self._seed_of(position), self._drop_last)
        rest = epoch.rest(plan._replace(pools=pools), position.legs)
        return Position(position.epoch, plan=self._planner().steered(rest, changes.added))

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
        self._position = position.continued(stream._leg(position, self._shape))
        # A DataLoader starts with worker 0, which therefore takes the lane of the next step.
        steps, lanes = self._position.legs[-1][1], stream._active(position, self._shape).lanes
        self._lane = (steps + self._worker) % lanes
        self._delivered = len(range(self._lane, steps, lanes)) * self._shape.batch_size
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
        return self._dataset._decode_pair(index, pair)

    def _start(self) -> None:
        stream, epoch = self._stream, self._position.epoch
        shape = stream._active(self._position, self._shape)
        if self._worker >= shape.lanes:
            self._left = 0
            return
        self._dataset, reading = stream._read(self._position, shape, self._lane, self._delivered)
        if reading.length:
            if stream._shuffle and stream._shared.mark(self._worker, self._move) and not self._restored:
                raise RuntimeError(
                    f"this pass would repeat epoch {epoch}: call set_epoch on the StreamingDataset before "
                    "each pass, or wrap the DataLoader in sandstore.ResumableLoader"
                )
            self._prefetcher = Prefetcher(self._dataset._fetch_pairs, reading, stream._prefetch_bytes)
        self._left = reading.length

    def state_dict(self) -> dict[str, Any]:
        # Rounding up an incomplete last minibatch makes the state the same on all ranks.
        delivered = self._delivered + (-self._delivered % self._shape.batch_size if self._left == 0 else 0)
        state = self._stream._state(self._position, with_files=False)
        return {**state, "shape": list(self._shape), "lane": self._lane, "samples": delivered}

    def load_state_dict(self, state: Mapping[str, Any]) -> None:
        position = self._stream._resume(state)
        shape = Shape(*state["shape"]) if "shape" in state else position.legs[-1][0]
        if shape != self._shape:
            raise ValueError(
                f"cannot resume: the state was saved with {shape}, but this run has "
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


def _pack(value: Any) -> str:
    """Returns one string, because checkpoints store each item of a list separately."""
    return base64.b64encode(zlib.compress(json.dumps(value).encode())).decode()


def _unpack(text: str) -> Any:
    try:
        return json.loads(zlib.decompress(base64.b64decode(text)))
    except (ValueError, zlib.error) as e:
        raise ValueError(f"cannot resume: the loader's state is corrupt: {e}") from e


def _register_with_pytorch() -> None:
    """Makes DataLoader treat the class as iterable. Inheriting would import PyTorch with this package."""
    with suppress(ImportError):
        import_module("torch.utils.data").IterableDataset.register(StreamingDataset)
