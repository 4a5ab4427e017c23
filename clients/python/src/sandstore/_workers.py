"""Shares a streaming dataset's position with a DataLoader's persistent workers."""

import os
import warnings
from array import array
from multiprocessing.context import get_spawning_popen
from multiprocessing.sharedctypes import RawArray
from typing import Any
from weakref import WeakSet

from ._frameworks import evaluating, worker
from ._position import LEGS_MAX, Position

_WORKERS_MAX = 1024

# Offsets in shared memory. Each worker's mark is the last move from which it has delivered a sample.
_MOVE, _EPOCH, _LEG_COUNT, _HAS_PLAN, _MARKS = range(5)
_LEGS = _MARKS + _WORKERS_MAX

_instances: "WeakSet[SharedPosition]" = WeakSet()


class SharedPosition:
    """The position at which the next pass starts. One process moves it, and its workers follow.

    Ranks that inherit it by fork or spawn get their own. It has no lock: a persistent worker reads it as
    a pass starts, and the owner moves it between passes. A new plan needs new workers.
    """

    _spawned_to_evaluate = False
    _evaluated: int | None = None  # In a worker, the move of its last pass.

    def __init__(self, position: Position, moves: int = 1) -> None:
        self.position = position
        self.moves = moves
        self._owner: int | None = None
        self._memory: Any = None
        self._reader: int | None = None
        _instances.add(self)

    def __reduce__(self) -> tuple[Any, ...]:
        arguments = self.position, self.moves
        if get_spawning_popen() is None:  # An ordinary pickle or copy is independent.
            return SharedPosition, arguments
        self._own()
        shared = {"_owner": self._owner, "_memory": self._memory, "_spawned_to_evaluate": evaluating()}
        return SharedPosition, arguments, shared

    def move(self, position: Position) -> None:
        self._own()
        self.position = position
        self.moves += 1
        self._write()

    def read(self) -> tuple[Position, int]:
        """Returns the position for a new pass, and the number of the move that set it."""
        self._own()
        # A worker's first pass uses its own copy: the owner may have moved on while the worker started.
        if self._reader == os.getpid() != self._owner and self._memory[_MOVE] > self.moves:
            memory = self._memory
            legs = [memory[_LEGS + 4 * leg : _LEGS + 4 * leg + 4] for leg in range(memory[_LEG_COUNT])]
            plan = self.position.plan if memory[_HAS_PLAN] else None
            self.position = Position.decode({"epoch": memory[_EPOCH], "legs": legs})._replace(plan=plan)
            self.moves = memory[_MOVE]
        self._reader = os.getpid()
        return self.position, self.moves

    def mark(self, worker_index: int, move: int) -> bool:
        """Records that a worker delivers samples for a move, and returns whether it did so before.

        Validation may repeat an epoch, so its passes are not recorded.
        """
        if worker() and (evaluating() or self._spawned_to_evaluate):
            if self._evaluated == move:  # A persistent worker knows only the mode in which it started.
                warnings.warn(
                    "this pass repeats an epoch: for training, call set_epoch before each pass; "
                    "for validation, pass shuffle=False to the StreamingDataset",
                    stacklevel=1,
                )
            self._evaluated = move
            return False
        if worker_index >= _WORKERS_MAX or evaluating():
            return False
        repeated: bool = self._memory[_MARKS + worker_index] == move
        self._memory[_MARKS + worker_index] = move
        return repeated

    def _own(self) -> None:
        if self._memory is None or (self._owner != os.getpid() and worker() is None):
            self._memory = RawArray("q", _LEGS + 4 * LEGS_MAX)
            self._owner = os.getpid()
            self._write()

    def _write(self) -> None:
        legs = array("q", [value for leg in self.position.encode()["legs"] for value in leg])
        self._memory[_LEGS : _LEGS + len(legs)] = legs
        epoch, _, plan = self.position
        self._memory[:_MARKS] = self.moves, epoch, len(legs) // 4, plan is not None


def _own_all() -> None:
    for instance in list(_instances):
        instance._own()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_own_all)
