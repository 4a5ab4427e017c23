"""A position in training that means the same on every rank and for any number of ranks."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from ._errors import DatasetChanged

LEGS_MAX = 1000

_VERSION = 1


class Shape(NamedTuple):
    """How a job divides an epoch. A job without workers has one lane."""

    ranks: int
    lanes: int
    batch_size: int

    def steps(self, samples: int, drop_last: bool) -> int:
        stride = self.ranks * self.batch_size
        return max(0, samples // stride if drop_last else -(-samples // stride))


class Position(NamedTuple):
    """An epoch and its legs: the number of steps done with each shape, in order."""

    epoch: int
    legs: tuple[tuple[Shape, int], ...] = ()

    @property
    def samples(self) -> int:
        """The number of samples of this epoch that all ranks together have used."""
        return sum(shape.ranks * shape.batch_size * steps for shape, steps in self.legs)

    def continued(self, shape: Shape, steps: int = 0) -> "Position":
        """Returns the position after more steps. Its last leg has the given shape."""
        if self.legs and self.legs[-1][0] == shape:
            return Position(self.epoch, (*self.legs[:-1], (shape, self.legs[-1][1] + steps)))
        if len(self.legs) >= LEGS_MAX:
            raise ValueError(
                f"the ranks, workers or batch size of epoch {self.epoch} changed {LEGS_MAX} times, which is "
                "the limit: resume with those of the checkpoint, or start the next epoch"
            )
        return Position(self.epoch, (*self.legs, (shape, steps)))

    def encode(self) -> dict[str, Any]:
        return {"epoch": self.epoch, "legs": [[*shape, steps] for shape, steps in self.legs]}

    @staticmethod
    def decode(state: Mapping[str, Any]) -> "Position":
        return Position(state["epoch"], tuple((Shape(*leg[:3]), leg[3]) for leg in state["legs"]))


def new_state(order: dict[str, Any], **fields: Any) -> dict[str, Any]:
    """Returns a state for a checkpoint, with the arguments that define the order of samples.

    The dataset's `Identity`, which is the order's optional "data", is stored apart. Release 0.4.0 has none.
    """
    state = {"version": _VERSION, "order": _arguments(order), **fields}
    if order.get("data"):
        state["data"] = order["data"]._asdict()
        if not order["data"].contents:
            del state["data"]["contents"]
    return state


def check_state(state: Mapping[str, Any], order: dict[str, Any]) -> None:
    if state.get("version") != _VERSION:
        raise ValueError(f"cannot resume: the state has version {state.get('version')}, expected {_VERSION}")
    saved, data = state.get("data"), order.get("data")
    if saved and data and saved["fingerprint"] != data.fingerprint:
        raise DatasetChanged(
            f"DatasetChanged: cannot resume: the state was saved with {state['order']['size']} samples in "
            f"{saved['location']!r} (fingerprint {saved['fingerprint']}), but this run has {order['size']} "
            f"in {data.location!r} ({data.fingerprint}); restore those files, or start a new epoch without "
            "the loader's state. Client.pin keeps a dataset unchanged between runs"
        )
    if saved and data and saved.get("contents") not in (None, "", data.contents) and data.contents:
        raise DatasetChanged(
            f"DatasetChanged: cannot resume: files in {data.location!r} were replaced or deleted after the "
            "state was saved; restore them, or start a new epoch without the loader's state. Client.pin "
            "keeps a dataset unchanged between runs"
        )
    if state["order"] != _arguments(order):
        raise ValueError(
            f"cannot resume: the state was saved with {state['order']}, but this run has {_arguments(order)}"
        )


def _arguments(order: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in order.items() if name != "data"}


def check_epoch(epoch: int) -> int:
    if epoch < 0:
        raise ValueError(f"epoch must be at least 0, not {epoch}")
    return int(epoch)
