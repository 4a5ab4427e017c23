"""Walks, copies and compares nested state dicts."""

import copy
import hashlib
import pickle
import zlib
from collections.abc import Iterator, Mapping, MutableMapping
from typing import Any

import torch

Path = tuple[str | int, ...]
"""Dict keys as strings, and list indexes, as in PyTorch's distributed checkpoint."""


def is_stateful(value: Any) -> bool:
    return hasattr(value, "state_dict") and hasattr(value, "load_state_dict")


def resolved(state: Mapping[str, Any]) -> dict[str, Any]:
    """Replaces the top-level objects that have a state dict by it."""
    return {key: value.state_dict() if is_stateful(value) else value for key, value in state.items()}


def is_sharded(value: Any) -> bool:
    """Returns whether PyTorch saves each rank's part of a value, as of a DTensor or a ShardedTensor."""
    return hasattr(value, "__create_write_items__") or hasattr(value, "local_shards")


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


def _is_nested(value: Any) -> bool:
    if isinstance(value, list):
        return any(map(_is_nested, value))
    return isinstance(value, (Mapping, torch.Tensor))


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


def overwrite(old: Any, new: Any) -> Any:
    """Returns a value equal to `new`, which reuses the dicts and tensors of `old` where they fit."""
    if isinstance(old, torch.Tensor) and isinstance(new, torch.Tensor):
        if old.shape != new.shape or old.is_meta:
            return new
        old.detach().copy_(new)
        return old
    if isinstance(old, MutableMapping) and isinstance(new, Mapping):
        merged = {key: overwrite(old.get(key), value) for key, value in new.items()}
        old.clear()
        old.update(merged)
        return old
    if type(old) is list and type(new) is list and len(old) == len(new):
        return list(map(overwrite, old, new))
    return new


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
        return list(map(_contents, value))
    if value is None or isinstance(value, (int, float, str)):
        return value
    return hashlib.sha256(pickle.dumps(value)).digest()


def _is_dense(tensor: Any) -> bool:
    return bool(tensor.layout == torch.strided and not tensor.is_quantized)
