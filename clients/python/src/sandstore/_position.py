"""A position in training that means the same on every rank and for any number of ranks."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from ._errors import DatasetChanged

LEGS_MAX = 1000


class Shape(NamedTuple):
    """How a job divides an epoch. A job without workers has one lane."""

    ranks: int
    lanes: int
    batch_size: int

    def steps(self, samples: int, drop_last: bool) -> int:
        stride = self.ranks * self.batch_size
        return max(0, samples // stride if drop_last else -(-samples // stride))


class Position(NamedTuple):
    """An epoch and its legs: the number of steps done with each shape, in order.

    Attributes:
        plan: The samples that the legs divide, if a loaded state makes them differ from a new epoch's.
    """

    epoch: int
    legs: tuple[tuple[Shape, int], ...] = ()
    plan: Any = None

    @property
    def samples(self) -> int:
        """The number of samples of this epoch that all ranks together have used."""
        earlier: int = self.plan.done if self.plan else 0
        return earlier + sum(shape.ranks * shape.batch_size * steps for shape, steps in self.legs)

    def left(self, size: int) -> int:
        """Returns the number of unused samples, given that of a new epoch."""
        total: int = self.plan.done + self.plan.size if self.plan else size
        return total - self.samples

    def continued(self, shape: Shape, steps: int = 0) -> "Position":
        """Returns the position after more steps. Its last leg has the given shape."""
        if self.legs and self.legs[-1][0] == shape:
            return self._replace(legs=(*self.legs[:-1], (shape, self.legs[-1][1] + steps)))
        if len(self.legs) >= LEGS_MAX:
            raise ValueError(
                f"the batch size or the division of epoch {self.epoch} changed {LEGS_MAX} times, which is "
                "the limit: resume with those of the checkpoint, or start the next epoch"
            )
        return self._replace(legs=(*self.legs, (shape, steps)))

    def encode(self) -> dict[str, Any]:
        return {"epoch": self.epoch, "legs": [[*shape, steps] for shape, steps in self.legs]}

    @staticmethod
    def decode(state: Mapping[str, Any]) -> "Position":
        return Position(state["epoch"], tuple((Shape(*leg[:3]), leg[3]) for leg in state["legs"]))


def new_state(order: dict[str, Any], version: int = 1, **fields: Any) -> dict[str, Any]:
    """Returns a state for a checkpoint, with the arguments that define the order of samples.

    The dataset's `Identity`, which is the order's optional "data", is stored apart. Release 0.4.0 has none.
    """
    state = {"version": version, "order": _arguments(order), **fields}
    if order.get("data"):
        state["data"] = order["data"]._asdict()
        if not order["data"].contents:
            del state["data"]["contents"]
    return state


def check_state(state: Mapping[str, Any], order: dict[str, Any], version: int = 1) -> None:
    if state.get("version") != version:
        raise ValueError(f"cannot resume: the state has version {state.get('version')}, expected {version}")
    saved, data = state.get("data"), order.get("data")
    if saved and data and saved["fingerprint"] != data.fingerprint:
        raise DatasetChanged(
            f"DatasetChanged: cannot resume: the state was saved with {state['order']['size']} samples in "
            f"{saved['location']!r} (fingerprint {saved['fingerprint']}), but this run has {order['size']} "
            f"in {data.location!r} ({data.fingerprint}); restore those files, or start a new epoch without "
            "the loader's state. Client.pin keeps a dataset unchanged between runs. Changes can be "
            "accepted only for a ResumableLoader of a StreamingDataset, in epochs begun after release 0.5.0"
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
