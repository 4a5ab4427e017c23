"""Saves and loads values that differ between ranks, of which PyTorch would keep one rank's.

The distributed checkpoint gets the lowest rank's value. In addition, each rank stores its own *entries* in
``rank-N.pt``, and ``ranks.json`` lists them. An entry is the outermost dict or list around such a value
that contains no weights, or else the value itself. It is restored as a whole, because the state of a
data loader changes its structure over time.
"""

import copy
import dataclasses
import io
import json
import logging
import warnings
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

import torch
import torch.distributed.checkpoint as dcp

from ._checkpoints import Checkpoint, Checkpoints
from ._dcp_files import store
from ._errors import NotFound, error_for
from ._ranks import Ranks
from ._state_dicts import Path, fingerprint, is_sharded, is_weight, leaves, locate, overwrite

_VERSION = 1
_MANIFEST = "ranks.json"
_NAMES_SHOWN = 5

_log = logging.getLogger("sandstore")


class Manifest(NamedTuple):
    ranks: int
    entries: list[Path]
    values: list[Path]
    """The values that differ, except for the weights."""
    weights: list[Path]
    """The floating-point tensors that differ, such as batch norm's statistics."""


class _Leaf(NamedTuple):
    fingerprint: bytes
    entry: Path
    is_weight: bool


class RankStateWriter:
    """Compares the ranks' states. All ranks must create it and call `write` together."""

    def __init__(self, ranks: Ranks, state: dict[str, Any]) -> None:
        self._ranks = ranks
        self._state = state
        self._owners: dict[Path, int] = {}
        self._manifest = Manifest(ranks.size, [], [], [])
        if ranks.size > 1:
            own = [path for path, value in leaves(state) if not is_sharded(value)]
            shared = ranks.combine(lambda: own, _repeated)
            if shared:
                self._owners, self._manifest = ranks.combine(lambda: self._describe(shared), _compare)

    def _describe(self, paths: set[Path]) -> dict[Path, _Leaf]:
        with_weights = _containers(path for path, value in leaves(self._state) if is_weight(value))
        described = {}
        for path in paths - with_weights:
            if place := locate(self._state, path):
                container, key = place
                value = container[key]
                if not is_sharded(value):
                    entry = next(each for each in _prefixes(path) if each not in with_weights)
                    described[path] = _Leaf(fingerprint(value), entry, is_weight(value))
        return described

    def planner(self) -> Any:
        return _SavePlanner({path for path, rank in self._owners.items() if rank != self._ranks.rank})

    def write(self, checkpoints: Checkpoints, checkpoint: Checkpoint) -> None:
        def write_own() -> None:
            client, bucket, rank = checkpoints.client, checkpoints.bucket, self._ranks.rank
            own = {}
            for path in self._manifest.entries:
                if place := locate(self._state, path):
                    container, key = place
                    if not any(is_sharded(value) for _, value in leaves(container[key])):
                        own[path] = container[key]
            store(client, bucket, _key(checkpoint, rank), own)
            if rank == 0:
                document = {"version": _VERSION, **self._manifest._asdict()}
                client.put(bucket, checkpoint.prefix + _MANIFEST, json.dumps(document).encode())

        if self._owners:
            self._ranks.on_all(write_own)


def _repeated(paths: list[list[Path]]) -> set[Path]:
    """Returns the leaves that another rank has too, be it as a container."""
    counts = Counter(each for own in paths for each in own)
    containers = _containers(counts)
    return {path for path, count in counts.items() if count > 1 or path in containers}


def _containers(paths: Iterable[Path]) -> set[Path]:
    return {each for path in paths for each in _prefixes(path[:-1])}


def _prefixes(path: Path) -> list[Path]:
    return [path[:end] for end in range(1, len(path) + 1)]


def _compare(ranks: list[dict[Path, _Leaf]]) -> tuple[dict[Path, int], Manifest]:
    """Returns the lowest rank that has each value that differs, and the entries around those values."""
    versions: dict[Path, dict[int, _Leaf]] = defaultdict(dict)
    for rank, described in enumerate(ranks):
        for path, leaf in described.items():
            versions[path][rank] = leaf
    owners = {}
    manifest = Manifest(len(ranks), [], [], [])
    for path, by_rank in versions.items():
        if len({leaf.fingerprint for leaf in by_rank.values()}) > 1:
            owners[path] = min(by_rank)
            manifest.entries.extend({leaf.entry for leaf in by_rank.values()})
            (manifest.weights if by_rank[owners[path]].is_weight else manifest.values).append(path)
    return owners, manifest._replace(entries=list(dict.fromkeys(manifest.entries)))


def read_manifest(checkpoints: Checkpoints, checkpoint: Checkpoint) -> Manifest:
    """Raises `NotFound` if the checkpoint has been deleted."""
    key = checkpoint.prefix + _MANIFEST
    try:
        body = checkpoints.client.get(checkpoints.bucket, key)
    except NotFound:
        if checkpoint not in checkpoints.committed():
            raise
        return Manifest(0, [], [], [])
    try:
        document = json.loads(body)
        if document["version"] == _VERSION:
            paths = (list(map(tuple, document[name])) for name in Manifest._fields[1:])
            return Manifest(document["ranks"], *paths)
    except (ValueError, KeyError, TypeError):
        pass
    raise error_for("InvalidManifest", f"{key} is not a list of per-rank state of version {_VERSION}")


class RankStateReader:
    """Holds this rank's entries until the rest of the state is loaded."""

    def __init__(self, ranks: Ranks, manifest: Manifest, state: dict[str, Any]) -> None:
        self._ranks = ranks
        self._manifest = manifest
        self._state = state
        self._own: dict[Path, Any] = {}
        self._skipped: set[Path] = set()

    def read(self, checkpoints: Checkpoints, checkpoint: Checkpoint, if_resized: str) -> None:
        """All ranks must call it together."""
        if self._manifest.entries:
            self._ranks.on_all(lambda: self._read(checkpoints, checkpoint, if_resized))

    def _read(self, checkpoints: Checkpoints, checkpoint: Checkpoint, if_resized: str) -> None:
        manifest, rank = self._manifest, self._ranks.rank
        entries = self._present(manifest.entries)
        if manifest.ranks != self._ranks.size:
            resized = (
                f"step {checkpoint.step} was saved by {manifest.ranks} ranks "
                f"and is loaded by {self._ranks.size}"
            )
            values, weights = self._present(manifest.values), self._present(manifest.weights)
            if values and if_resized == "error":
                raise ValueError(
                    f"cannot load per-rank state ({_names(values)}): {resized}; "
                    'omit it, or pass if_resized="keep" or "first"'
                )
            copied = weights | values if if_resized == "first" else weights
            if copied and rank == 0:
                _log.warning("%s: using the first rank's values of %s", resized, _names(copied))
            if if_resized == "keep":
                # PyTorch replaces the objects that it does not know by None before it loads anything.
                self._own = copy.deepcopy(values)
                self._skipped = set(manifest.values)
            if if_resized != "first":
                return
            rank = 0
        if entries:
            body = checkpoints.client.get(checkpoints.bucket, _key(checkpoint, rank))
            own = torch.load(io.BytesIO(body), map_location="cpu", weights_only=False)
            self._own = {path: value for path, value in own.items() if path in entries}
            self._skipped = set(self._own)

    def _present(self, paths: list[Path]) -> dict[Path, Any]:
        return {path: place[0][place[1]] for path in paths if (place := locate(self._state, path))}

    def planner(self) -> Any:
        return _LoadPlanner(self._skipped)

    def apply(self) -> None:
        for path, value in self._own.items():
            if place := locate(self._state, path):
                container, key = place
                container[key] = overwrite(container[key], value)


class _SavePlanner(dcp.DefaultSavePlanner):  # type: ignore[misc]
    def __init__(self, skipped: set[Path]) -> None:
        super().__init__()
        self._skipped = skipped

    def create_local_plan(self) -> Any:
        plan = super().create_local_plan()
        items = [item for item in plan.items if not _within(self.mappings[item.index.fqn], self._skipped)]
        self.plan = dataclasses.replace(plan, items=items)
        return self.plan


class _LoadPlanner(dcp.DefaultLoadPlanner):  # type: ignore[misc]
    def __init__(self, skipped: set[Path]) -> None:
        super().__init__()
        self._skipped = skipped

    def create_local_plan(self) -> Any:
        saved = (path for path in self.metadata.planner_data.values() if not _within(path, self._skipped))
        containers = _containers(saved)
        if empty := [
            path
            for path, value in leaves(self.original_state_dict)
            if isinstance(value, Mapping) and path in containers
        ]:
            warnings.warn(
                f"not loading {_names(empty)}: the dict is empty, and only existing keys are filled; "
                "create them first, for an optimizer with torch.distributed.checkpoint.state_dict",
                stacklevel=1,
            )
        wanted = {
            name: value
            for name, value in self.state_dict.items()
            if not _within(self.mappings[name], self._skipped)
        }
        return dcp.default_planner.create_default_local_load_plan(wanted, self.metadata)


def _within(path: Path, outer: set[Path]) -> bool:
    return not outer.isdisjoint(_prefixes(path))


def _key(checkpoint: Checkpoint, rank: int) -> str:
    return f"{checkpoint.prefix}rank-{rank}.pt"


def _names(paths: Iterable[Path]) -> str:
    names = sorted(".".join(map(str, path)) for path in paths)
    more = f" and {len(names) - _NAMES_SHOWN} more" if len(names) > _NAMES_SHOWN else ""
    return ", ".join(names[:_NAMES_SHOWN]) + more
