"""Rebuilds a saved state around the tensors of the caller's state, which PyTorch then fills."""

import ast
import copy
import re
from collections.abc import Hashable, Mapping
from typing import Any

import torch

from ._rank_state import RankStateReader, containers, shortened
from ._ranks import Ranks
from ._state_dicts import Mismatch, Path, fits, is_sharded, is_stateful, is_tensor, items_of, leaves
from ._structure import Node, Structure, empty_like

_ABSENT: Any = object()
_LITERAL = re.compile(r"-?\d+(\.\d+)?|None|True|False|\(.*,.*\)")


class Restore:
    """Plans one load. It changes nothing in the caller's state.

    The methods take the caller's value at a path twice: `old` has state dicts in place of stateful
    objects, and `original` has the objects. Within an object's state dict, `original` is that object.
    """

    def __init__(
        self, ranks: Ranks, metadata: Any, structure: Structure, rank_state: RankStateReader, subset: bool
    ) -> None:
        self._ranks = ranks
        self._stored = metadata.state_dict_metadata
        self._names = {tuple(path): name for name, path in metadata.planner_data.items()}
        self._structure = structure
        self._rank_state = rank_state
        self._subset = subset
        self._claimed: set[Path] = set()
        self._parameters: dict[Path, Any] = {}
        self._in_modules: set[Path] = set()
        self._left_out: list[Path] = []
        self._places: dict[str, tuple[Any, Any]] = {}
        self._result: dict[Any, Any] = {}
        self.used: set[int] = set()
        """The IDs of the caller's tensors that are loaded in place."""
        self.items: dict[str, Any] = {}
        """The flat state dict for PyTorch to load into."""

    def plan(self, state: dict[str, Any], values: dict[str, Any]) -> None:
        """All ranks must call it together.

        Raises:
            Mismatch: The state does not fit the checkpoint.
        """
        if not self._structure.is_per_rank and self._ranks.size > 1:
            self._claimed = self._ranks.combine(lambda: _paths(values), lambda each: set().union(*each))
        self._ranks.on_all(lambda: self._plan(state, values))

    def result(self) -> dict[Any, Any]:
        """Returns the saved state, once `items` is loaded."""
        for name, (container, key) in self._places.items():
            container[key] = self.items[name]
        return self._result

    def _plan(self, state: dict[str, Any], values: dict[str, Any]) -> None:
        nodes = self._structure.nodes
        by_key = {node.key: name for name, node in reversed(nodes.items())}
        for key, old in values.items():
            name = by_key.get(key, str(key))
            if name in nodes:
                self._place(self._result, key, nodes[name], (name,), old, state[key])
            elif self._is_lost(old):
                self._result[key] = old
            else:
                raise _missing((name,))
        if self._left_out:
            raise Mismatch(
                f"cannot load {len(self._left_out)} saved values that a module or dict of tensors lacks: "
                f"{shortened(self._left_out)}; pass subset=True to leave them out, or None to get all"
            )

    def _place(self, parent: Any, key: Any, node: Node, path: Path, old: Any, original: Any) -> None:
        if path in self._rank_state.values:
            parent[key] = self._rank_state.values[path]
        elif node.children is not None:
            parent[key] = self._container(node, path, old, original)
        else:
            self._require_no_tensor(path, original if items_of(original) else None, original, "has none")
            name = self._names.get(path, "")
            if name not in self._stored:
                raise Mismatch(f"cannot load {_name(path)}: it is another rank's own value; omit it")
            parent[key] = None
            self._places[name] = parent, key
            self.items[name] = self._destination(self._stored[name], path, old, original)

    def _container(self, node: Node, path: Path, old: Any, original: Any) -> Any:
        is_list = isinstance(node.empty, list)
        if isinstance(old, list) != is_list or not isinstance(old, list | Mapping):
            self._require_no_tensor(path, old, original, "is a list" if is_list else "is a dict")
            old = [] if is_list else {}
        unmatched = items_of(old)
        originals = items_of(original)
        self._note_parameters(path, old, original)
        choices: list[Any] = [copy.copy(node.empty), empty_like(old), {}]
        result = next(each for each in choices if each is not None)
        keys = {str(key): key for key in unmatched}
        children = node.children or {}
        is_selection = self._is_selection(path, old, original)
        for name in sorted(children) if is_list else children:
            child, below = children[name], (*path, name)
            key = child.key if self._structure.has_keys or is_list else keys.get(str(name), _ABSENT)
            if not self._is_wanted(node, child, below, unmatched.get(key, _ABSENT), bool(old)):
                continue
            if is_selection and key not in unmatched:
                self._left_out.append(below)
                continue
            if key is _ABSENT:
                key = self._guess_key(below, old)
            if is_list:
                self._pad(result, int(name), path, unmatched)
                result.append(None)
            value = unmatched.pop(key, None)
            self._place(
                result, key, child, below, value, original if is_stateful(original) else originals.get(key)
            )
        for key, value in unmatched.items():
            below = (*path, key if is_list else str(key))
            if self._rank_state.keeps(path) or self._is_lost(value):
                if is_list:
                    result.append(value)
                else:
                    result[key] = value
            elif self._structure.has_keys:
                self._require_no_tensor(below, value, original, "is missing")
            else:  # It may have been saved as an empty dict.
                raise _missing(below)
        return result

    def _is_selection(self, path: Path, old: Any, original: Any) -> bool:
        """Returns whether a dict chooses the weights to load: a module's, or one with only named tensors."""
        if _is_module(original):
            self._in_modules.add(path)
            if path[:-1] not in self._in_modules:
                return True
        if not isinstance(old, Mapping) or not old or path in self._parameters:
            return False
        return all(isinstance(key, str) and is_tensor(value) for key, value in old.items())

    def _is_wanted(self, parent: Node, node: Node, path: Path, old: Any, has_siblings: bool) -> bool:
        is_item = isinstance(path[-1], int)
        is_per_rank = self._structure.is_per_rank and parent.is_own
        if old is not _ABSENT:
            # Another rank's tensors can be requested, but a mere placeholder does not receive its values.
            return node.is_own or not is_per_rank or (_has_tensor(old) and not is_item)
        if self._rank_state.keeps(path[:-1]) or (self._subset and has_siblings):
            return False
        if is_per_rank:
            return node.is_own
        return is_item or not has_siblings or path not in self._claimed

    def _is_lost(self, value: Any) -> bool:
        """Returns whether a value consists of empty dicts, of which an old checkpoint has no trace."""
        return not self._structure.has_keys and all(
            isinstance(leaf, Mapping) for _, leaf in leaves(value, ("",))
        )

    def _pad(self, result: list[Any], length: int, path: Path, unmatched: dict[Any, Any]) -> None:
        while len(result) < length:
            value = unmatched.pop(len(result), {})
            if not self._is_lost(value):
                raise _missing((*path, len(result)))
            result.append(value)

    def _guess_key(self, path: Path, old: Any) -> Hashable:
        """Returns the key that an old checkpoint has stored as a string."""
        name = str(path[-1])
        types = {int} if path in self._parameters else set(map(type, old))
        if types == {str} or not _LITERAL.fullmatch(name):
            return name
        try:
            literal: Hashable = ast.literal_eval(name)
        except (ValueError, SyntaxError):
            return name
        if types == {type(literal)}:
            return literal
        raise Mismatch(
            f"cannot load {_name(path)}: release 0.4.0 and earlier did not record whether the key is "
            f"{literal!r} or {name!r}; put it into the dict, with the value None"
        )

    def _note_parameters(self, path: Path, old: Any, original: Any) -> None:
        """Finds the parameter to which each entry of an optimizer's state belongs."""
        if not (isinstance(old, Mapping) and "state" in old and isinstance(old.get("param_groups"), list)):
            return
        actual = getattr(original, "param_groups", None) or []
        for index, group in enumerate(old["param_groups"]):
            parameters = items_of(actual[index]["params"]) if index < len(actual) else {}
            for position, number in items_of(items_of(group).get("params")).items():
                if isinstance(number, int):
                    self._parameters[(*path, "state", str(number))] = parameters.get(position)

    def _destination(self, stored: Any, path: Path, old: Any, original: Any) -> Any:
        if not hasattr(stored, "size"):
            return None
        size, dtype = stored.size, stored.properties.dtype
        is_present = is_tensor(old) and not torch.nn.parameter.is_lazy(old)
        if is_present and not isinstance(old, torch.Tensor):
            return old
        if is_present:
            if fits(old, size, dtype) and (is_sharded(old) or id(old) not in self.used):
                self.used.add(id(old))
                return old
            is_strict = (
                is_sharded(old) or not is_stateful(original) or (_is_module(original) and old.shape != size)
            )
            if is_strict and not fits(old, size, dtype):
                raise Mismatch(
                    f"cannot load {_name(path)}: it was saved as {dtype} {list(size)}, but the state has "
                    f"{old.dtype} {list(old.shape)}; pass None to get the saved tensor"
                )
            return torch.empty(size, dtype=dtype)
        parameter: Any = self._parameters.get(path[:-1])
        if is_sharded(parameter) and parameter.size() == size:
            return torch.empty_like(parameter, dtype=dtype)
        if len(stored.chunks) > 1 and self._ranks.size > 1 and (parameter is None or is_sharded(parameter)):
            raise Mismatch(
                f"cannot load {_name(path)}: it was saved in shards, and the state has no tensor that says "
                "how to shard it; create it first, for an optimizer with "
                "torch.distributed.checkpoint.state_dict.get_state_dict"
            )
        return torch.empty(size, dtype=dtype)

    def _require_no_tensor(self, path: Path, dropped: Any, original: Any, saved: str) -> None:
        """A tensor may be a view of a weight, which would silently stay as it is.

        Objects other than modules check their own state.
        """
        if (_is_module(original) or not is_stateful(original)) and _has_tensor(dropped):
            raise Mismatch(
                f"cannot load {_name(path)}: the state has a tensor there, but in the checkpoint it {saved}; "
                "omit it, or pass None"
            )


def _is_module(value: Any) -> bool:
    return isinstance(value, torch.nn.Module)


def _has_tensor(value: Any) -> bool:
    return any(is_tensor(leaf) for _, leaf in leaves(value))


def _paths(state: dict[str, Any]) -> set[Path]:
    paths = {path for path, _ in leaves(state)}
    return paths | containers(paths)


def _missing(path: Path) -> Mismatch:
    return Mismatch(f"cannot load {_name(path)}: the checkpoint has no such key; omit it")


def _name(path: Path) -> str:
    return ".".join(map(str, path))
