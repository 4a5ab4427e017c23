"""A stream's view of its dataset: weighted sources that consist of files, and what has changed in them."""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction
from functools import cached_property
from itertools import accumulate, pairwise
from typing import Any

from ._dataset import BatchDataset, ConcatDataset, _Dataset
from ._files import FileDataset
from ._identity import Identity, _digest, _Place, identify
from ._mixing import MixedDataset
from ._segments import Segment, join, segments_of
from ._shards import ShardSamples

_NAMES_SHOWN = 3

Run = tuple[int, int]
"""The start and the end of consecutive indices or positions."""

_File = tuple[str, str, int]  # The name, a digest of the contents and the layout, and the number of samples.


class Sources:
    """The datasets of a mixture, or any other dataset as the only source.

    Attributes:
        reader: Has all samples of all sources once, in sequence. Runs refer to its indices.
        counts: The samples that each source contributes to a new epoch.
        fixed_size: The size that was given to the mixture, or None.
        segments: For each source, its segments that have samples, with their first indices.
    """

    def __init__(self, dataset: _Dataset, identity: Identity, shuffle: bool) -> None:
        self._known = dataset, identity  # Finding it again could take a listing.
        self.reader, self._datasets, self.counts = dataset, [dataset], [len(dataset)]
        self.shares: Sequence[Fraction] = [Fraction(1)]
        self.fixed_size = None
        if shuffle and isinstance(dataset, MixedDataset) and dataset._shares and _is_plain(dataset):
            self._datasets, self.counts = dataset._sources, dataset.counts
            self.shares, self.fixed_size = dataset._shares, dataset._fixed_size
            self.reader = ConcatDataset(self._datasets)
        self.segments: list[list[tuple[int, Segment]]] = []
        start = 0
        for source in self._datasets:
            self.segments.append([])
            for segment in segments_of(source) or [Segment(len(source))]:
                if segment.size:
                    self.segments[-1].append((start, segment))
                start += segment.size

    def segment(self, source: int, runs: Iterable[Sequence[int]]) -> Segment:
        """Returns one segment for runs of whole files of one kind, in that order."""
        return join([part for run in runs for _, part in self.split(source, run)])

    def split(self, source: int, run: Sequence[int]) -> Iterator[tuple[Run, Segment]]:
        """Yields the part of each segment that a run of whole files has."""
        for first, segment in self.segments[source]:
            start, stop = max(0, run[0] - first), min(segment.size, run[1] - first)
            if start < stop:
                if groups := segment.groups:
                    inner = groups[bisect_right(groups, start) : bisect_left(groups, stop)]
                    groups = [0, *(each - start for each in dict.fromkeys(inner)), stop - start]
                yield (first + start, first + stop), segment._replace(size=stop - start, groups=groups)

    @cached_property
    def manifest(self) -> dict[str, Any]:
        """What a state records to find changes, as values that JSON can store."""
        files = [list(_files_of(dataset, self._known)) for dataset in self._datasets]
        return {"size": self.fixed_size, "weights": list(map(float, self.shares)), "files": files}


def _is_plain(dataset: _Dataset) -> bool:
    return not any(dataset._overrides()) and len(dataset) == dataset._stored_length()


def _files_of(dataset: Any, known: tuple[Any, Identity]) -> Iterator[_File]:
    """Yields the shards of a dataset. A part that has none counts as one file."""
    if isinstance(dataset, _Dataset) and len(dataset) == dataset._stored_length():
        if isinstance(dataset, ConcatDataset) and not isinstance(dataset, MixedDataset):
            for part in dataset.datasets:
                yield from _files_of(part, known)
            return
        if isinstance(dataset, FileDataset):
            versions = [(file.key, file.etag) for file in dataset._files]
            yield from _shards(dataset, dataset._layout, versions, dataset._starts)
            return
        samples = getattr(dataset, "samples", None)
        if (
            isinstance(dataset, BatchDataset)
            and isinstance(samples, ShardSamples)
            and samples.in_storage_order
        ):
            yield from _shards(dataset, "shards", samples.versions(), samples._starts)
            return
    fingerprint, location, contents = known[1] if dataset is known[0] else identify(dataset)
    directory = location.partition(", ")[0].partition("/")[2]  # A copy may be in another bucket.
    name = f"the dataset in {directory or '/'}" if location else "a dataset"
    yield name, _digest([fingerprint, contents]), len(dataset)


def _shards(
    dataset: BatchDataset | FileDataset, layout: str, versions: list[tuple[str, str]], starts: Sequence[int]
) -> Iterator[_File]:
    place = _Place(dataset.client, dataset.bucket)
    for (key, etag), (start, stop) in zip(versions, pairwise(starts), strict=True):
        name, _, version = place.describe(key, etag).rpartition("\0")
        yield name, _digest([layout, version])[:16], stop - start


class Changes:
    """Compares two manifests. Sources and files may have moved, and are recognized by their contents.

    Attributes:
        lost: Descriptions of what was changed or removed. If there are none, `move` applies.
        others: Descriptions of all other changes.
        sources: The new number of each old source.
        added: For each new source, the runs of its new files.
    """

    def __init__(self, old: dict[str, Any], new: dict[str, Any]) -> None:
        before, after = _placed(old), _placed(new)
        self.sources: list[int] = []
        self.added: list[list[Run]] = []
        self._moves: list[tuple[int, int, int]] = []  # The old start, the old end and the new start.
        changed: list[str] = []
        removed: list[str] = []
        names = [{file[0] for file, _ in files} for files in after]
        free = set(range(len(after)))
        for number, files in enumerate(before):
            ranking = [(len(files.keys() & after[n].keys()), n == number, -n) for n in free]
            match = -max(ranking)[2] if ranking else None
            if match is not None:
                free.remove(match)
                self.sources.append(match)
            for key, (start, stop) in files.items():
                if match is not None and key in after[match]:
                    self._moves.append((start, stop, after[match].pop(key)[0]))
                else:
                    (changed if any(key[0][0] in each for each in names) else removed).append(key[0][0])
        self.added = [merged(run for run in files.values() if run[0] < run[1]) for files in after]
        self.lost = [*_listed("changed", changed), *_listed("removed", removed)]
        self.others = _listed("added", [file[0] for files in after for file, _ in files])
        if self.sources != list(range(len(after))):
            self.others.append(f"the mixture's {len(before)} sources became {len(after)}, or moved")
        if old["weights"] != new["weights"]:
            shown = ([round(weight, 6) for weight in each["weights"]] for each in (old, new))
            self.others.append("the weights changed from {} to {}".format(*shown))
        if old["size"] != new["size"]:
            self.others.append(f"the mixture's size changed from {old['size']} to {new['size']}")
        self.others = self.others or ["the order of the files changed"]

    def move(self, runs: Iterable[Sequence[int]]) -> list[Run]:
        """Returns the new indices of runs of whole files, in their old order."""
        moves = self._moves
        files = (moves[bisect_left(moves, (start,)) : bisect_left(moves, (stop,))] for start, stop in runs)
        return merged(
            (new, new + stop - start) for each in files for start, stop, new in each if start < stop
        )


def merged(runs: Iterable[Sequence[int]]) -> list[Run]:
    result: list[Run] = []
    for start, stop in runs:
        result.append((result.pop()[0] if result and result[-1][1] == start else start, stop))
    return result


def _placed(manifest: dict[str, Any]) -> list[dict[tuple[_File, int], Run]]:
    """Returns the run of each source's files. The number tells apart the uses of one file in a source."""
    runs = pairwise(accumulate((file[2] for files in manifest["files"] for file in files), initial=0))
    sources: list[dict[tuple[_File, int], Run]] = []
    for files in manifest["files"]:
        uses: Counter[_File] = Counter()
        sources.append({})
        for file in map(tuple, files):
            uses[file] += 1
            sources[-1][file, uses[file]] = next(runs)
    return sources


def _listed(change: str, names: list[str]) -> list[str]:
    names = list(dict.fromkeys(names))
    more = f" and {len(names) - _NAMES_SHOWN} more" if len(names) > _NAMES_SHOWN else ""
    return [f"{change}: {', '.join(map(repr, names[:_NAMES_SHOWN]))}{more}"] if names else []
