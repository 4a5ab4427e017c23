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
import zlib
from collections import Counter, defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

import torch
import torch.distributed.checkpoint as dcp

from ._checkpoints import Checkpoint, Checkpoints
from ._errors import NotFound, error_for
from ._ranks import Ranks
from ._sharing import successor
from ._state_dicts import Path, fingerprint, is_sharded, is_weight, items_of, leaves, locate, random_states
from ._structure import StructureWriter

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
    size: int


class RankStateWriter:
    """Compares the ranks' states. All ranks must create it and call `write` together."""

    def __init__(self, ranks: Ranks, structure: StructureWriter) -> None:
        self._ranks = ranks
        self._structure = structure
        self._state = state = structure.state
        self._described: dict[Path, _Leaf] = {}
        self._owners: dict[Path, int] = {}
        self._manifest = Manifest(ranks.size, [], [], [])
        if ranks.size > 1:
            own = [path for path, value in leaves(state) if not is_sharded(value)]
            shared = ranks.combine(lambda: own, _repeated)
            if shared:
                self._owners, self._manifest = ranks.combine(lambda: self._describe(shared), _compare)

    def _describe(self, paths: list[Path]) -> dict[Path, _Leaf]:
        with_weights = containers(path for path, value in leaves(self._state) if is_weight(value))
        described = self._described
        for path in paths:
            if path not in with_weights and (place := locate(self._state, path)):
                container, key = place
                value = container[key]
                if not is_sharded(value):
                    entry = next(each for each in _prefixes(path) if each not in with_weights)
                    size = value.numel() if isinstance(value, torch.Tensor) else 0
                    described[path] = _Leaf(fingerprint(value), entry, is_weight(value), size)
        return described

    def planner(self) -> Any:
        return _SavePlanner({path for path in self._described if self._owners[path] != self._ranks.rank})

    def write(self, checkpoints: Checkpoints, checkpoint: Checkpoint, previous: Checkpoint | None) -> None:
        def write_own() -> None:
            client, bucket, rank = checkpoints.client, checkpoints.bucket, self._ranks.rank
            own = {}
            for path in self._manifest.entries:
                if place := locate(self._state, path):
                    container, key = place
                    if not any(is_sharded(value) for _, value in leaves(container[key])):
                        own[path] = self._structure.original(container[key])
            earlier = previous and _key(previous, rank)
            with successor(client, bucket, _key(checkpoint, rank), earlier) as file:
                torch.save(own, file)
            if rank == 0:
                document = {"version": _VERSION, **self._manifest._asdict()}
                client.put(bucket, checkpoint.prefix + _MANIFEST, json.dumps(document).encode())

        if self._manifest.entries:
            self._ranks.on_all(write_own)


def _repeated(paths: list[list[Path]]) -> list[Path]:
    """Returns the leaves that another rank has too, be it as a container."""
    counts = Counter(each for own in paths for each in own)
    by_name: dict[str, Path] = {}
    for path in counts:
        if (other := by_name.setdefault(shortened([path]), path)) != path:
            raise ValueError(f"cannot save both {other} and {path}: their names are the same; rename one")
    outer = containers(counts)
    return [path for path, count in counts.items() if count > 1 or path in outer]


def containers(paths: Iterable[Path]) -> set[Path]:
    return {each for path in paths for each in _prefixes(path[:-1])}


def _prefixes(path: Path) -> list[Path]:
    return [path[:end] for end in range(1, len(path) + 1)]


def _compare(ranks: list[dict[Path, _Leaf]]) -> tuple[dict[Path, int], Manifest]:
    """Returns the rank that writes each value, and the entries around the values that differ.

    That is the lowest rank for those. The others are spread within their own dict, so that a change elsewhere
    in the state does not move them to a rank whose previous file cannot be shared.
    """
    versions: dict[Path, dict[int, _Leaf]] = defaultdict(dict)
    for rank, described in enumerate(ranks):
        for path, leaf in described.items():
            versions[path][rank] = leaf
    owners = {}
    manifest = Manifest(len(ranks), [], [], [])
    loads: dict[Path, Counter[int]] = defaultdict(Counter)
    for path, by_rank in versions.items():
        load, candidates = loads[path[:-1]], list(by_rank)
        start = zlib.crc32(repr(path[:-1]).encode()) % len(candidates)
        owners[path] = min(candidates[start:] + candidates[:start], key=load.__getitem__)
        load[owners[path]] += by_rank[owners[path]].size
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
    """Reads the values that a rank does not get from the distributed checkpoint."""

    def __init__(self, ranks: Ranks, manifest: Manifest, state: dict[str, Any], subset: bool) -> None:
        self._ranks = ranks
        self._manifest = manifest
        self._state = state
        self._subset = subset
        self._kept: set[Path] = set()
        self.values: dict[Path, Any] = {}

    def read(self, checkpoints: Checkpoints, checkpoint: Checkpoint, if_resized: str) -> None:
        """All ranks must call it together."""
        if self._manifest.entries:
            self._ranks.on_all(lambda: self._read(checkpoints, checkpoint, if_resized))

    def keeps(self, path: Path) -> bool:
        """Returns whether a container retains the keys that it has in the state."""
        return _within(path, self._kept)

    def _read(self, checkpoints: Checkpoints, checkpoint: Checkpoint, if_resized: str) -> None:
        manifest, rank = self._manifest, self._ranks.rank
        entries = self._requested(manifest.entries)
        if manifest.ranks != self._ranks.size:
            resized = (
                f"step {checkpoint.step} was saved by {manifest.ranks} ranks "
                f"and is loaded by {self._ranks.size}"
            )
            values, weights = self._requested(manifest.values), self._requested(manifest.weights)
            if values and if_resized == "error":
                raise ValueError(
                    f"cannot load per-rank state ({shortened(values)}): {resized}; "
                    'omit it, or pass if_resized="own", "keep" or "first"'
                )
            copied = weights | values if if_resized == "first" else weights
            if copied and rank == 0:
                _log.warning("%s: using the first rank's values of %s", resized, shortened(copied))
            if if_resized == "own" and values and rank == 0:
                names = shortened(values)
                _log.warning("%s: each rank gets its own %s, and added ranks keep theirs", resized, names)
            if if_resized == "first":
                rank = 0
            elif if_resized == "own" and rank < manifest.ranks:
                entries -= weights
            else:
                if if_resized == "own":
                    self._require_values(entries - weights, resized)
                self._kept = entries - weights
                self._keep(values)
                return
        if entries:
            body = checkpoints.client.get(checkpoints.bucket, _key(checkpoint, rank))
            own = torch.load(io.BytesIO(body), map_location="cpu", weights_only=False)
            self.values = {path: value for path, value in own.items() if path in entries}

    def _require_values(self, entries: set[Path], resized: str) -> None:
        def is_placeholder(path: Path) -> bool:
            place = locate(self._state, path)
            value = place and place[0][place[1]]
            return value is None or (isinstance(value, dict | list) and not value)

        if missing := set(filter(is_placeholder, entries)):
            raise ValueError(
                f"cannot load {shortened(missing)} on rank {self._ranks.rank}: {resized}; give it an initial "
                'value in the state, or pass if_resized="first"'
            )

    def _keep(self, paths: Iterable[Path]) -> None:
        places = {path: locate(self._state, path) for path in paths}
        self.values = copy.deepcopy({path: at[0][at[1]] for path, at in places.items() if at})

    def keep_generators(self) -> None:
        """Leaves added ranks the random states that differ from the first rank's, whose checkpoint this is.

        All ranks must call it together.
        """
        own = {path: fingerprint(value) for path, value in random_states(self._state)}
        first = self._ranks.on_first(lambda: own)
        self._keep(path for path in own if own[path] != first.get(path))

    def _requested(self, paths: list[Path]) -> set[Path]:
        return {path for path in paths if self._is_requested(path)}

    def _is_requested(self, path: Path) -> bool:
        for prefix in _prefixes(path) if self._subset else [path[:1]]:
            place = locate(self._state, prefix)
            if not place:
                return False
            if not items_of(place[0][place[1]]):
                break
        return True


class _SavePlanner(dcp.DefaultSavePlanner):  # type: ignore[misc]
    def __init__(self, skipped: set[Path]) -> None:
        super().__init__()
        self._skipped = skipped

    def create_local_plan(self) -> Any:
        plan = super().create_local_plan()
        items = [item for item in plan.items if not _within(self.mappings[item.index.fqn], self._skipped)]
        # PyTorch assigns replicated shards in this order, and other items must not change the result.
        items.sort(key=lambda item: item.type != dcp.planner.WriteItemType.SHARD)
        self.plan = dataclasses.replace(plan, items=items)
        return self.plan


def _within(path: Path, outer: set[Path]) -> bool:
    return not outer.isdisjoint(_prefixes(path))


def _key(checkpoint: Checkpoint, rank: int) -> str:
    return f"{checkpoint.prefix}rank-{rank}.pt"


def shortened(paths: Iterable[Path]) -> str:
    names = sorted(".".join(map(str, path)) for path in paths)
    more = f" and {len(names) - _NAMES_SHOWN} more" if len(names) > _NAMES_SHOWN else ""
    return ", ".join(names[:_NAMES_SHOWN]) + more
