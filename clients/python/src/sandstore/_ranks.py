"""Collectives that return the same result, or raise the same exception, on every rank."""

import pickle
from collections.abc import Callable
from typing import Any, TypeVar
from weakref import WeakKeyDictionary

import torch.distributed as dist

_T = TypeVar("_T")
_U = TypeVar("_U")

_background_groups: WeakKeyDictionary[Any, Any] = WeakKeyDictionary()


class Ranks:
    """All ranks of ``torch.distributed``, or this process alone."""

    def __init__(self) -> None:
        self.distributed = bool(dist.is_available() and dist.is_initialized())
        self.rank: int = dist.get_rank() if self.distributed else 0
        self.size: int = dist.get_world_size() if self.distributed else 1
        self.group: Any = None

    @classmethod
    def for_background(cls) -> "Ranks":
        """Uses a separate process group, because each group's collectives must be in one order."""
        ranks = cls()
        if ranks.distributed:
            if dist.group.WORLD not in _background_groups:
                _background_groups[dist.group.WORLD] = dist.new_group(backend="gloo")
            ranks.group = _background_groups[dist.group.WORLD]
        return ranks

    def on_first(self, action: Callable[[], _T]) -> _T:
        """Runs an action on rank 0."""
        if not self.distributed:
            return action()
        outcome = [_outcome(action) if self.rank == 0 else None]
        self._require_group()
        dist.broadcast_object_list(outcome, src=0, group=self.group)
        result: _T = _unwrap(outcome[0])
        return result

    def combine(self, action: Callable[[], _T], merge: Callable[[list[_T]], _U]) -> _U:
        """Runs an action on every rank, and merges the results on rank 0."""
        if not self.distributed:
            return merge([action()])
        outcome = _outcome(action)
        outcomes: list[Any] = [None] * self.size
        self._require_group()
        dist.gather_object(outcome, outcomes if self.rank == 0 else None, dst=0, group=self.group)
        return self.on_first(lambda: merge(list(map(_unwrap, outcomes))))

    def on_all(self, action: Callable[[], _T]) -> _T:
        """Runs an action on every rank, and returns this rank's result."""
        results: list[_T] = []
        self.combine(lambda: results.append(action()), len)
        return results[0]

    def on_any(self, condition: bool) -> bool:
        return self.combine(lambda: condition, any)

    def _require_group(self) -> None:
        if not dist.is_initialized():
            raise RuntimeError(
                "the process group was destroyed during a save: call result() before destroy_process_group()"
            )


class _Failure:
    """An exception on its way to other ranks. A plain pickle would lose its cause, or could fail."""

    def __init__(self, error: BaseException, cause: BaseException | None = None) -> None:
        self.error = error
        if cause is not None:
            error.__cause__ = cause

    def __reduce__(self) -> tuple[Any, ...]:
        cause = self.error.__cause__
        return _Failure, (_picklable(self.error), None if cause is None else _picklable(cause))


def _picklable(error: BaseException) -> BaseException:
    try:
        pickle.loads(pickle.dumps(error))
    except Exception:  # The other ranks would wait for this one.
        return RuntimeError(f"{type(error).__name__}: {error}")
    return error


def _outcome(action: Callable[[], Any]) -> tuple[Any, _Failure | None]:
    try:
        return action(), None
    except Exception as e:
        return None, _Failure(e)


def _unwrap(outcome: Any) -> Any:
    result, failure = outcome
    if failure is not None:
        raise failure.error
    return result
