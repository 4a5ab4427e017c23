"""The order of the datasets that need no table, and mixtures. No cluster is needed."""

import json
import random
import tracemalloc
from collections import Counter
from itertools import accumulate, islice, pairwise
from pathlib import Path

import pytest

from fakes import Numbers, SamplerLoader, streaming_loader
from sandstore import ConcatDataset, MixedDataset, ResumableLoader, ResumableSampler, StreamingDataset
from sandstore._dataset import _Dataset
from sandstore._segments import Segment
from sandstore._shuffle import ComputedPermutation


class Source(_Dataset):
    """Each sample is the name and its index. A list gives the sizes of row groups."""

    def __init__(self, name, size):
        self.name = name
        self.segment = Segment(size)
        if isinstance(size, list):
            self.segment = Segment(
                sum(size), list(accumulate(size, initial=0)), max(1, sum(size) // len(size))
            )

    def __len__(self):
        return self.segment.size

    _stored_length = __len__

    def _segments(self):
        return [self.segment]

    def _plan_stored(self, indices, requests, defer):
        return lambda: [(index, b"x") for index in indices]

    def _transform_pair(self, index, pair):
        assert pair[0] == index
        return self.name, index


def in_order(dataset):
    return dataset.__getitems__(range(len(dataset)))


def random_mixture(pick):
    def source(name):
        return Source(name, pick(30, 90) if pick(0, 1) else [30, *(pick(0, 40) for _ in range(pick(0, 5)))])

    inner = MixedDataset([source("c"), source("d")], [1, pick(1, 3)])
    sources = [source("a") + source("b"), inner, [("list", i) for i in range(7)]]
    return MixedDataset(sources, [pick(1, 9), pick(1, 9), pick(0, 2)], size=pick(30, 400))


@pytest.mark.parametrize("size", [1, 2, 3, 4097, 5000, 8192])
def test_computed_permutation_has_each_number_once_and_an_inverse(size):
    order = ComputedPermutation(size, "seed")
    assert sorted(order) == list(range(size))
    assert all(order.index(order[at]) == at for at in range(0, size, 7))


def test_computed_permutation_shows_no_relation_between_neighbours_or_positions():
    size = 10**9
    values = list(islice(ComputedPermutation(size, "seed"), 10_001))
    for cells in (
        Counter((a * 10 // size, b * 10 // size) for a, b in pairwise(values)),
        Counter((at % 10, value % 10) for at, value in enumerate(values[1:])),
    ):
        assert sum((count - 100) ** 2 / 100 for count in cells.values()) < 160  # Chi-squared, 99 degrees.
        assert len(cells) == 100


@pytest.mark.parametrize("kind", ["stream", "sampler"])
@pytest.mark.parametrize("seed", range(30))
def test_mixture_has_each_of_its_samples_once_across_runs_of_other_shapes(kind, seed):
    pick = random.Random(seed).randint
    mixture = random_mixture(pick)
    seen, state = Counter(), None
    while not state or state["epoch"] == 0:
        ranks, batch_size, workers, steps = pick(1, 4), pick(1, 6), pick(0, 3), pick(0, 20)
        saved = state
        for rank in range(ranks):
            options = {"seed": seed, "rank": rank, "world_size": ranks}
            if kind == "stream":
                loader = streaming_loader(
                    mixture, batch_size, workers, block_size=4, shuffle_blocks=2, **options
                )
            else:
                loader = ResumableLoader(SamplerLoader(ResumableSampler(mixture, batch_size, **options)))
            if saved:
                loader.load_state_dict(saved)
            for batch in islice(loader, steps):
                seen.update(batch if kind == "stream" else mixture.__getitems__(batch))
            state = loader.state_dict()
    expected = Counter(in_order(mixture))
    assert not expected - seen
    assert (seen - expected).total() < ranks


@pytest.mark.parametrize("steps", [2, 7, 30])
def test_mixture_resumes_with_the_same_minibatches(steps):
    def new_loader(weights=(1, 2)):
        mixture = MixedDataset([Source("a", 100), Source("b", [50, 0, 20, 130])], weights)
        return streaming_loader(mixture, 3, 2, block_size=5, shuffle_blocks=2, rank=1, world_size=2)

    original, resumed = new_loader(), new_loader()
    seen = list(islice(original, steps))
    resumed.load_state_dict(original.state_dict())
    control = new_loader()
    assert [*seen, *resumed, *resumed] == [*control, *control]
    with pytest.raises(ValueError, match="DatasetChanged"):
        new_loader((1, 3)).load_state_dict(original.state_dict())


def test_default_mixture_omits_nothing_and_repeats_evenly():
    mixture = MixedDataset([Source("a", 700), Source("b", [10, 30]), Source("c", 5)], [0.7, 0.3, 0])
    assert mixture.counts == [700, 300, 0]
    counts = Counter(in_order(mixture))
    assert {count for (name, _), count in counts.items() if name == "a"} == {1}
    assert {count for (name, _), count in counts.items() if name == "b"} == {7, 8}
    assert len(counts) == 740


@pytest.mark.parametrize("size", [100_000, [100] * 1000])
def test_part_of_a_source_comes_from_all_over_it(size):
    indices = [index for _, index in in_order(MixedDataset([Source("a", size)], [1], size=9999))]
    assert len(set(indices)) == 9999
    assert all(900 <= count <= 1100 for count in Counter(index // 10_000 for index in indices).values())
    assert sum(b != a + 1 for a, b in pairwise(indices)) < 160


def test_every_stretch_of_a_stream_has_the_sources_in_proportion():
    mixture = MixedDataset([Source("a", 19_000), Source("b", 1000)], [95, 5])
    names = [name for name, _ in StreamingDataset(mixture, 10)]
    assert all(40 <= names[at : at + 1000].count("b") <= 60 for at in range(0, 20_000, 1000))


@pytest.mark.parametrize(
    ("weights", "size", "message"),
    [
        ([1], None, "2 datasets, but 1 weights"),
        ([0, 0], None, "one must be positive"),
        ([1, -1], None, "at least 0"),
        ([float("nan"), 0], None, "finite"),
        ([1, 1], None, "dataset 1 has the weight 1, but no samples"),
        ([1, 0], 0, "size must be from 1"),
    ],
)
def test_invalid_mixture_is_rejected(weights, size, message):
    with pytest.raises(ValueError, match=message):
        MixedDataset([Source("a", 5), Source("b", 0)], weights, size=size)


def test_a_trillion_samples_resume_in_mid_epoch_in_little_memory():
    StreamingDataset(Numbers(1), 1)  # Imports PyTorch, if it is installed.
    tracemalloc.start()
    try:
        mixture = MixedDataset([Source("a", 10**12), Source("b", 10**9)], [9, 1])
        loader = streaming_loader(mixture, 2, 8, rank=7, world_size=8)
        loader.load_state_dict({**loader.state_dict(), "legs": [[1, 1, 16, 10**8]]})
        assert len(set(next(iter(loader)))) == 2
        sampler = ResumableSampler(mixture, 100)
        sampler.seek(5 * 10**9)
        assert len(set(mixture.__getitems__(next(iter(sampler))))) == 100
        assert tracemalloc.get_traced_memory()[1] < 3 << 20
    finally:
        tracemalloc.stop()


def test_sampler_keeps_its_released_order_for_released_datasets_and_for_a_number(monkeypatch):
    monkeypatch.setattr("sandstore._sampler._TABLE_MAX", 10)
    released = list(ResumableSampler(50, 5))
    assert list(ResumableSampler(ConcatDataset([Numbers(50)]), 5)) == released
    assert list(ResumableSampler(Source("a", 50), 5)) != released
    with pytest.raises(ValueError, match="computed"):
        iter(ResumableSampler(Source("a", 50), 5)).load_state_dict(iter(ResumableSampler(50, 5)).state_dict())
    with pytest.warns(UserWarning, match="3814 MiB in each rank: pass the dataset"):
        ResumableSampler(10**9, 5)


def test_order_of_a_sampler_stays_the_same_across_releases():
    mixture = MixedDataset([Source("a", 10**9), Source("b", [40, 10**6, 7])], [1, 1], size=3 * 10**9)
    assert next(iter(ResumableSampler(mixture, 4, seed=7))) == [
        1470265468,
        1616212980,
        2236128419,
        1591873721,
    ]


def test_stored_state_of_version_1_resumes_with_the_same_minibatch():
    stored = json.loads((Path(__file__).parent / "formats/loader-state-v1.json").read_text())
    mixture = MixedDataset([Source("a", 50), Source("b", [4, 9, 7])], [1, 1])
    loader = ResumableLoader(SamplerLoader(ResumableSampler(mixture, 4, seed=7)))
    loader.load_state_dict(stored["state"])
    assert loader.state_dict() == stored["state"]
    assert next(iter(loader)) == stored["next"]
