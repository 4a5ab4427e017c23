"""Walks, copies and compares nested state dicts."""

import copy
import hashlib
import operator
import pickle
import textwrap
import zlib
from collections.abc import Iterable, Iterator, Mapping, MutableMapping
from typing import Any

import torch

Path = tuple[str | int, ...]
"""Dict keys as strings, and list indexes, as in PyTorch's distributed checkpoint."""

_GPU_GENERATOR_BYTES = 16
_PYTHON_GENERATOR_WORDS = 625


class Mismatch(ValueError):
    """A state does not fit the checkpoint."""


def is_stateful(value: Any) -> bool:
    methods = (getattr(value, name, None) for name in ("state_dict", "load_state_dict"))
    return not isinstance(value, type) and all(map(callable, methods))


def resolved(state: Mapping[str, Any]) -> dict[str, Any]:
    """Replaces the objects that have a state dict by it, also in dicts, lists and tuples."""
    return {key: _resolved(value) for key, value in state.items()}


def _resolved(value: Any) -> Any:
    if is_stateful(value):
        return value.state_dict()
    if not _has_stateful(value):
        return value
    return resolved(value) if isinstance(value, Mapping) else _sequence_like(value, map(_resolved, value))


def _has_stateful(value: Any) -> bool:
    if value is None or isinstance(value, (int, float, str)):
        return False
    if is_stateful(value):
        return True
    if isinstance(value, Mapping):
        return any(map(_has_stateful, value.values()))
    return isinstance(value, (list, tuple)) and any(map(_has_stateful, value))


def _sequence_like(model: Any, items: Iterable[Any]) -> Any:
    if hasattr(model, "_make"):
        return model._make(items)
    return list(items) if isinstance(model, list) else tuple(items)


def is_sharded(value: Any) -> bool:
    """Returns whether PyTorch saves each rank's part of a value, as of a DTensor or a ShardedTensor."""
    return hasattr(value, "__create_write_items__") or hasattr(value, "local_shards")


def is_tensor(value: Any) -> bool:
    return isinstance(value, torch.Tensor) or is_sharded(value)


def is_container(value: Any) -> bool:
    """Returns whether PyTorch stores the children of a value separately. It pickles other values whole."""
    return isinstance(value, Mapping) or (isinstance(value, list) and _is_nested(value))


def fits(tensor: Any, size: Any, dtype: Any) -> bool:
    """Returns whether a tensor can receive another. Only floating-point types are converted."""
    return bool(
        tensor.shape == size
        and (tensor.dtype == dtype or (tensor.dtype.is_floating_point and dtype.is_floating_point))
    )


def is_weight(value: Any) -> bool:
    return is_sharded(value) or (
        isinstance(value, torch.Tensor) and (value.is_floating_point() or value.is_complex())
    )


def leaves(value: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yields the values that PyTorch stores as separate items, and empty dicts."""
    if isinstance(value, Mapping) and (value or not path):
        for key, child in value.items():
            yield from leaves(child, (*path, str(key)))
    elif isinstance(value, list) and _is_nested(value):
        for index, child in enumerate(value):
            yield from leaves(child, (*path, index))
    else:
        yield path, value


def random_states(value: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yields the states of the random generators of PyTorch, NumPy and Python."""
    if _is_random_state(value):
        yield path, value
    elif is_container(value):
        for key, child in items_of(value).items():
            yield from random_states(child, (*path, key if isinstance(value, list) else str(key)))


def _is_random_state(value: Any) -> bool:
    match value:
        case torch.Tensor() if value.dtype == torch.uint8 and not is_sharded(value):
            return value.shape in (torch.get_rng_state().shape, (_GPU_GENERATOR_BYTES,))
        case {"bit_generator": str(), "state": _} | (str("MT19937"), _, _, _, _):
            return True
        case (int(), tuple(words), _):
            return len(words) == _PYTHON_GENERATOR_WORDS
    return False


def _is_nested(value: Any) -> bool:
    if isinstance(value, list):
        return any(map(_is_nested, value))
    return isinstance(value, (Mapping, torch.Tensor))


def items_of(container: Any) -> dict[Any, Any]:
    """Returns the children of a dict or list by key, and none for other values."""
    if isinstance(container, Mapping):
        return dict(container.items())
    return dict(enumerate(container)) if isinstance(container, list) else {}


def locate(state: Any, path: Path) -> tuple[Any, Any] | None:
    """Returns the container and the key of a path, or None if the state does not have it."""
    part = path[0]
    key: Any = part
    if isinstance(state, Mapping):
        if part not in state:
            key = next((each for each in state if str(each) == part), part)
        if key not in state:
            return None
    elif not (isinstance(state, list) and isinstance(part, int) and part < len(state)):
        return None
    return locate(state[key], path[1:]) if path[1:] else (state, key)


def overwrite(old: Any, new: Any, used: set[int]) -> Any:
    """Returns a value equal to `new`, which reuses the objects, containers and tensors of `old` that fit.

    Args:
        used: The IDs of the values that have been filled. One that occurs twice is reused only once.
    """
    if is_stateful(old):
        # Release 0.4.0 and earlier pickled the objects below the top level.
        old.load_state_dict(new.state_dict() if is_stateful(new) else new)
        return old
    if old is new or id(old) in used:
        return new
    if isinstance(old, torch.Tensor) and isinstance(new, torch.Tensor):
        if not fits(old, new.shape, new.dtype) or old.is_meta or not (_is_dense(old) and _is_dense(new)):
            return new
        used.add(id(old))
        old.detach().copy_(new)
        return old
    if isinstance(old, Mapping) and isinstance(new, MutableMapping):
        _require_no_stateful([value for key, value in old.items() if key not in new])
        for key in [key for key in new if key in old]:
            new[key] = overwrite(old[key], new[key], used)
        if not isinstance(old, MutableMapping):
            return new
        used.add(id(old))
        if list(old) != list(new):
            old.clear()
        for key, value in new.items():
            old[key] = value
        return old if type(new) in (dict, type(old)) else new
    if isinstance(old, (list, tuple)) and isinstance(new, (list, tuple)):
        _require_no_stateful(old[len(new) :])
        items = [overwrite(*pair, used) for pair in zip(old, new, strict=False)] + list(new[len(old) :])
        if type(old) is list and type(new) is list:
            used.add(id(old))
            old[:] = items
            return old
        return new if all(map(operator.is_, items, new)) else _sequence_like(new, items)
    _require_no_stateful(old)
    return new


def _require_no_stateful(dropped: Any) -> None:
    if _has_stateful(dropped):
        shown = textwrap.shorten(repr(dropped), 200)
        raise Mismatch(f"cannot load {shown}: the checkpoint has no state for it; omit it")


class Snapshot:
    """A deep copy of a state dict, with its tensors in CPU memory."""

    def __init__(self, state: dict[str, Any]) -> None:
        tensors = {
            id(value): value
            for _, value in leaves(state)
            if isinstance(value, torch.Tensor) and not hasattr(value, "local_shards")
        }
        with torch.inference_mode(False):  # Otherwise another thread could not release the copies.
            self._copies = {key: tensor.detach().to("cpu", copy=True) for key, tensor in tensors.items()}
        self.state = copy.deepcopy(state, dict(self._copies))

    def release(self) -> None:
        """Frees the tensors, even if the traceback of an error still refers to them."""
        for tensor in self._copies.values():
            local = tensor._local_tensor if hasattr(tensor, "_local_tensor") else tensor
            if _is_dense(local):
                local.set_()
        self._copies.clear()
        self.state.clear()


def fingerprint(value: Any) -> bytes:
    """Returns a digest that is the same for equal values, in any process and on any device."""
    return hashlib.sha256(repr(_contents(value)).encode()).digest()[:8]


def _contents(value: Any) -> Any:
    """Pickles of equal values can differ in the order of sets, in shared objects and in addresses."""
    if isinstance(value, torch.Tensor):
        tensor = value.detach()
        if not _is_dense(tensor):
            tensor = tensor.dequantize() if tensor.is_quantized else tensor.to_dense()
        tensor = tensor.cpu().resolve_conj().resolve_neg().contiguous()
        data = tensor.as_strided([tensor.numel()], [1]).view(torch.uint8).numpy()
        return value.dtype, value.shape, zlib.crc32(data)
    if isinstance(value, Mapping):
        return sorted((fingerprint(key), fingerprint(child)) for key, child in value.items())
    if isinstance(value, (set, frozenset)):
        return sorted(map(fingerprint, value))
    if isinstance(value, (list, tuple)):
        return type(value).__name__, list(map(_contents, value))
    if value is None or isinstance(value, (int, float, str)):
        return value
    return hashlib.sha256(pickle.dumps(value)).digest()


def _is_dense(tensor: Any) -> bool:
    return bool(tensor.layout == torch.strided and not tensor.is_quantized)
