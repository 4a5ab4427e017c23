"""Records the containers and keys of a state, of which a distributed checkpoint keeps only strings."""

import copy
import pickle
from collections import Counter, OrderedDict, defaultdict
from collections.abc import Hashable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any

from ._errors import error_for
from ._ranks import Ranks
from ._state_dicts import Path, is_container, items_of

# An attribute of PyTorch's pickled metadata, which other readers ignore.
_ATTRIBUTE = "sandstore_structure"
_VERSION = 1

_Record = tuple[bytes | None, list[tuple[Hashable, str | int, Any]]] | None
"""None for a leaf. Otherwise the pickle of the empty container, and each child's key, name and record."""


@dataclass
class Node:
    """A saved dict, list or leaf."""

    key: Hashable
    children: dict[str | int, "Node"] | None = None
    """By their names in the checkpoint. None for a leaf."""
    empty: Any = None
    """A list or dict of the saved type, without items. None for a dict whose type is unknown."""
    is_own: bool = True
    """False if only other ranks have saved it."""


@dataclass
class Structure:
    """The top-level values that a rank can load."""

    nodes: dict[str | int, Node] = field(default_factory=dict)
    has_keys: bool = True
    """False for a checkpoint of 0.4.0 or earlier, whose keys are all strings."""
    is_per_rank: bool = False
    """Whether `Node.is_own` is known."""
    ranks: int = 0
    """The number of ranks that have saved it, or 0 if that is unknown."""


def empty_like(container: Any) -> Any:
    """Returns an empty list or dict of the same standard type, or None for other types."""
    if isinstance(container, list):
        return []
    if type(container) not in (dict, OrderedDict, Counter, defaultdict):
        return None
    empty = copy.copy(container)  # Keeps a default factory, and the `_metadata` of a module's state.
    empty.clear()
    return empty


class StructureWriter:
    """All ranks must create it together."""

    def __init__(self, ranks: Ranks, state: dict[str, Any]) -> None:
        self.state: dict[Any, Any] = {}
        """The state, in which keys are renamed where PyTorch would give two values the same name."""
        self._originals: dict[int, Any] = {}
        self._document: dict[str, Any] = {}
        self._names: set[str] = set()
        ranks.combine(lambda: self._describe(state), self._merge)

    def _describe(self, state: dict[str, Any]) -> list[tuple[Hashable, str | int, bytes]]:
        self.state, children = self._split_children(state, "")
        return [(key, name, pickle.dumps(record)) for key, name, record in children]

    def _split(self, value: Any, name: str) -> tuple[Any, _Record]:
        if not is_container(value):
            self._names.add(name)
            return value, None
        renamed, children = self._split_children(value, name + ".")
        self._originals[id(renamed)] = value
        empty = None
        with suppress(pickle.PicklingError, AttributeError):  # The factory of a defaultdict may be local.
            empty = pickle.dumps(empty_like(value))
        return renamed, (empty, children)

    def _split_children(self, container: Any, prefix: str) -> tuple[Any, list[Any]]:
        is_list = isinstance(container, list)
        renamed: dict[Hashable, Any] = {}
        siblings: set[str] = set()
        children, changed = [], False
        for key, child in items_of(container).items():
            name = str(key)
            while not is_list and (name in siblings or self._is_taken(prefix + name, child)):
                name += "~"
            siblings.add(name)
            value, record = self._split(child, prefix + name)
            renamed[key if name == str(key) else name] = value
            children.append((key, key if is_list else name, record))
            changed |= value is not child or name != str(key)
        if not changed:
            return container, children
        return list(renamed.values()) if is_list else renamed, children

    def _is_taken(self, name: str, value: Any) -> bool:
        """A dict can rename its keys later, but a list needs the names of all its items."""
        if not is_container(value):
            return name in self._names
        items = value if isinstance(value, list) else []
        return any(self._is_taken(f"{name}.{index}", child) for index, child in enumerate(items))

    def original(self, value: Any) -> Any:
        """Returns a value of `state` with the caller's keys."""
        return self._originals.get(id(value), value)

    def _merge(self, ranks: list[list[tuple[Hashable, str | int, bytes]]]) -> None:
        """Runs on the first rank. Records that several ranks have are pickled once."""
        distinct: dict[bytes, bytes] = {}
        records = [[(key, name, distinct.setdefault(each, each)) for key, name, each in own] for own in ranks]
        self._document = {"version": _VERSION, "ranks": pickle.dumps(records)}

    def add_to(self, metadata: Any) -> None:
        setattr(metadata, _ATTRIBUTE, self._document)


def read_structure(metadata: Any, ranks: Ranks, keys: Iterable[Hashable]) -> Structure:
    """Returns what all ranks have saved under these top-level keys. Where they differ, this rank's wins."""
    wanted = set(map(str, keys))
    document = getattr(metadata, _ATTRIBUTE, None)
    if document is None:
        return _from_paths(path for path in metadata.planner_data.values() if path[0] in wanted)
    if document["version"] != _VERSION:
        raise error_for(
            "InvalidData",
            f"cannot load a checkpoint of version {document['version']}: "
            f"this package reads version {_VERSION}; upgrade it",
        )
    records = pickle.loads(document["ranks"])
    structure = Structure(is_per_rank=len(records) == ranks.size, ranks=len(records))
    first = ranks.rank if structure.is_per_rank else 0
    seen = set()
    for rank in [first, *range(len(records))]:
        for key, name, record in records[rank]:
            if str(key) in wanted and (name, record) not in seen:
                seen.add((name, record))
                _add(structure.nodes, key, name, pickle.loads(record), rank == first)
    return structure


def _add(siblings: dict[str | int, Node], key: Hashable, name: str | int, record: _Record, own: bool) -> None:
    if name not in siblings:
        siblings[name] = Node(key, is_own=own)
        if record:
            siblings[name].children = {}
            with suppress(AttributeError, ImportError):  # This program may lack a defaultdict's factory.
                siblings[name].empty = record[0] and pickle.loads(record[0])
    node = siblings[name]
    if record and node.children is not None:
        for child in record[1]:
            if isinstance(child[1], int) == isinstance(node.empty, list):
                _add(node.children, *child, own)


def _from_paths(paths: Iterable[Path]) -> Structure:
    structure = Structure(has_keys=False)
    for path in paths:
        siblings = structure.nodes
        for name, following in pairwise(path):
            node = siblings.setdefault(name, Node(name))
            if node.children is None:
                node.children, node.empty = {}, [] if isinstance(following, int) else None
            siblings = node.children
        siblings.setdefault(path[-1], Node(path[-1]))
    return structure
