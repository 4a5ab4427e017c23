"""Global batches on any ranks and workers, and resuming with a changed dataset. No cluster is needed."""

import json
import random
from collections import Counter
from fractions import Fraction
from itertools import accumulate, islice
from pathlib import Path

import pytest
from test_segments import Source, in_order

from fakes import Numbers, streaming_loader
from fuzzing import fuzz, sizes
from sandstore import DatasetChanged, MixedDataset
from sandstore._files import File, FileDataset, Record
from sandstore._segments import Segment

KINDS = "ranges", "groups", "files"
FORMATS = Path(__file__).parent / "formats"


class Shards(FileDataset):
    """Files with the given numbers of records, each of which is its `Record`. Groups have `rows` of them."""

    def __init__(self, counts, kind="ranges", rows=5, etags=None):
        self.client, self.bucket, self.transform = None, "bucket", None
        self._files = [File(key, 1, (etags or {}).get(key, "1")) for key in counts]
        self._set_records("test", counts.values())
        self.segment = Segment(len(self))
        if kind != "ranges":
            step = rows if kind == "groups" else max(1, *counts.values())
            sizes = [min(step, count - at) for count in counts.values() for at in range(0, count, step)]
            self.segment = Segment(len(self), list(accumulate(sizes, initial=0)), rows, kind == "files")

    def __deepcopy__(self, memo):
        return self

    def _segments(self):
        return [self.segment]

    def _plan_stored(self, indices, requests, defer):
        files = map(self._file_of, indices)
        records = [
            Record(self._files[f].key, i - self._starts[f]) for f, i in zip(files, indices, strict=True)
        ]
        return lambda: [(record, b"x") for record in records]

    def _parse(self, file, number, data):
        return Record(self._files[file].key, number)


def run(dataset, shape, state=None, steps=None, **options):
    """Returns the global batches of a job up to the end of an epoch, and its state."""
    ranks, batch_size, workers = shape
    options = {"block_size": 4, "shuffle_blocks": 2, "world_size": ranks, **options}
    loaders = [streaming_loader(dataset, batch_size, workers, rank=rank, **options) for rank in range(ranks)]
    for loader in loaders if state else ():
        loader.load_state_dict(json.loads(json.dumps(state)))
    ended = state and loaders[0].epoch > state["epoch"]
    by_rank = [list(islice(loader, 0 if ended else steps)) for loader in loaders]
    assert all(loader.state_dict() == loaders[0].state_dict() for loader in loaders)
    batches = [[sample for batch in step for sample in batch] for step in zip(*by_rank, strict=True)]
    return batches, loaders[0].state_dict()


def flat(batches):
    return [sample for batch in batches for sample in batch]


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("shape", [(1, 12, 3), (3, 4, 0), (4, 3, 2)])
def test_batches_without_shuffling_are_in_the_order_of_the_dataset(kind, shape):
    dataset = Shards({"a": 50, "b": 33, "c": 37}, kind)
    first, state = run(dataset, shape, None, 4, shuffle=False)
    assert flat(first + run(dataset, (2, 6, 2), state, shuffle=False)[0]) == in_order(dataset)


@pytest.mark.parametrize("seed", range(12))
def test_global_batches_are_the_same_on_any_ranks_and_workers_also_across_a_resume(seed):
    generator = random.Random(seed)
    pick = generator.randint
    a, b = (Shards({f"{name}{i}": pick(9, 40) for i in range(6)}, generator.choice(KINDS)) for name in "ab")
    dataset = [a, a + b, MixedDataset([a, b], [pick(1, 4), 1]), Numbers(pick(50, 400))][seed % 4]
    options = {"seed": seed, "shuffle": seed != 3, "drop_last": seed % 3 == 0}
    expected, _ = run(dataset, (1, 12, 0), **options)
    batches, state = [], None
    while not state or not state["epoch"]:
        ranks = generator.choice([1, 2, 3, 4, 6])
        more, state = run(dataset, (ranks, 12 // ranks, pick(0, 5)), state, pick(1, len(expected)), **options)
        batches += more
    assert batches[:-1] == expected[:-1]
    assert batches[-1] == expected[-1] or (len(expected[-1]) < ranks and {*batches[-1]} == {*expected[-1]})


@pytest.mark.parametrize("seed", range(30))
def test_steered_epoch_follows_the_weights_and_repeats_only_sources_that_are_used_up(seed):
    """The model is a count of uses per sample."""
    generator = random.Random(seed)
    pick = generator.randint
    files, kinds, weights = {}, {}, {}
    size = pick(100, 400) if seed % 3 == 0 else None
    uses, state = Counter(), None

    def add_file(source):
        files.setdefault(source, {})[f"{source}/{generator.random():.6f}"] = pick(3, 30)

    def add_source():
        name = "abcdefgh"[len(files)]
        kinds[name] = generator.choice(KINDS)
        for _ in range(pick(1, 3)):
            add_file(name)

    add_source()
    add_source()
    for last in [False] * pick(1, 4) + [True]:
        names = generator.sample(sorted(files), len(files))
        weights = {name: pick(0, 3) for name in names} | {generator.choice(names): pick(1, 3)}
        sources = [Shards(dict(sorted(files[name].items())), kinds[name]) for name in names]
        mixture = MixedDataset(sources, [weights[name] for name in names], size=size)
        shape = 1 if last else pick(1, 3), pick(1, 4), pick(0, 3)
        options = {"seed": seed, "accept_changes": True}
        batches, after = run(mixture, shape, state, None if last else pick(1, 6), **options)
        if after["epoch"] and not last:
            continue
        delivered, state = Counter(flat(batches)), after
        for name, source in zip(names, sources, strict=True):
            own = set(in_order(source))
            unseen, drawn = own - set(uses), [each for each in flat(batches) if each in own]
            assert weights[name] or not drawn
            assert len(unseen.intersection(drawn[: len(unseen)])) == min(len(drawn), len(unseen))
            share = Fraction(weights[name], sum(weights.values()))
            if last:
                assert abs(len(drawn) - delivered.total() * share) < 1
                assert size or not weights[name] or unseen <= set(drawn)
        uses += delivered
        for _ in range(pick(0, 2)):
            add_file(generator.choice(names))
        if not pick(0, 2):
            add_source()
    assert state["epoch"] == 1
    assert not size or uses.total() == size


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("drop_last", [False, True])
def test_small_source_is_repeated_only_after_its_added_shard_of_another_kind(kind, drop_last):
    old, added, large = Shards({"a": 200}, kind), Shards({"b": 150}, "groups"), Shards({"x": 9000})
    options = {"shuffle_blocks": 16, "accept_changes": True, "drop_last": drop_last}
    first, state = run(MixedDataset([old, large], [1, 4], size=5000), (2, 16, 2), None, 20, **options)
    rest, _ = run(MixedDataset([old + added, large], [1, 3], size=5000), (1, 48, 0), state, **options)
    small = [each for each in flat(first + rest) if each.key != "x"]
    assert sorted(small[:350]) == in_order(old + added)
    assert all(3 <= sum(each.key != "x" for each in batch) <= 21 for batch in rest[:-1])


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("shuffle", [True, False])
def test_shards_added_twice_with_other_ranks_complete_the_epoch_without_a_repeat(kind, shuffle):
    counts, seen, state = {"b": 40, "d": 0, "f": 33}, [], None
    for added, shape, steps in [
        ({}, (2, 3, 2), 4),
        ({"c": 21, "a": 9}, (3, 2, 0), 5),
        ({"e": 30}, (1, 5, 3), None),
    ]:
        counts = dict(sorted((counts | added).items()))
        dataset = Shards(counts, kind)
        batches, state = run(dataset, shape, state, steps, shuffle=shuffle, accept_changes=True)
        seen += flat(batches)
    assert sorted(seen) == in_order(dataset)
    assert run(dataset, (1, 5, 0), state, shuffle=shuffle) == run(
        dataset, (1, 5, 0), run(dataset, (1, 5, 0), shuffle=shuffle)[1], shuffle=shuffle
    )


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("size", [1, 63, 199, 9000])
def test_source_that_fitted_only_in_part_supplies_its_other_samples_after_a_change(kind, size):
    source = Shards(
        {f"{i}": 40 if size < 200 else 2000 for i in range(5)}, kind, rows=7 if size < 200 else 300
    )
    options = {"block_size": 64, "accept_changes": True}
    first, state = run(MixedDataset([source], [1], size=size + 1), (1, size, 0), None, 1, **options)
    rest, _ = run(MixedDataset([source], [1]), (1, 500, 0), state, **options)
    assert sorted(flat(first + rest)) == in_order(source)


def test_steered_run_resumes_with_the_same_batches_and_without_a_new_request():
    a, b = Shards({"a": 90}), Shards({"b": 60, "c": 25}, "groups")
    _, state = run(MixedDataset([a, b], [3, 1]), (2, 3, 1), None, 5)
    mixture = MixedDataset([a, b, Shards({"d": 30}, "files")], [1, 2, 1])
    expected, _ = run(mixture, (1, 6, 0), state, accept_changes=True)
    first, state = run(mixture, (3, 2, 2), state, 7, accept_changes=True)
    assert (first + run(mixture, (1, 6, 3), state)[0]) == expected


def mixture_of(first=None, weights=(1, 1), others=(), **options):
    return MixedDataset([Shards(first or {"a": 9, "c": 9}, **options), Shards({"x": 9}), *others], weights)


@pytest.mark.parametrize(
    ("dataset", "message"),
    [
        (mixture_of(weights=(3, 1)), r"weights changed from \[0.5, 0.5\] to \[0.75, 0.25\]"),
        (mixture_of({"a": 9, "b": 1, "c": 9}), "added: 'b'"),
        (mixture_of({"c": 9, "a": 9}), "the order of the files"),
        (mixture_of(weights=(1, 1, 1), others=[Shards({"y": 2})]), "added: 'y'; .*2 sources became 3"),
    ],
)
def test_refusal_names_the_change_and_how_to_accept_it(dataset, message):
    _, state = run(mixture_of(), (1, 2, 0), None, 3)
    with pytest.raises(DatasetChanged, match=f"{message}.*pass accept_changes=True"):
        run(dataset, (1, 2, 0), state)


@pytest.mark.parametrize("steps", [3, None], ids=["within", "between"])
@pytest.mark.parametrize(
    ("dataset", "message"),
    [
        (mixture_of(etags={"c": "2"}), "changed: 'c'"),
        (mixture_of({"a": 9, "c": 8}), "changed: 'c'"),
        (mixture_of({"a": 9, "b": 9}), "removed: 'c'"),
        (Shards({"a": 9, "c": 9}), "removed: 'x'"),
    ],
)
def test_changed_or_removed_shard_is_rejected_also_on_request(dataset, message, steps):
    _, state = run(mixture_of(), (1, 2, 0), None, steps)
    with pytest.raises(DatasetChanged, match=message):
        run(dataset, (1, 2, 0), state, accept_changes=True)


@pytest.mark.parametrize(
    ("ranks", "workers", "readers"), [(1, 3, 1), (2, 5, 1), (8, 4, 1), (16, 8, 2), (64, 4, 4)]
)
def test_row_group_is_read_by_few_workers(ranks, workers, readers):
    dataset = Shards({f"{i}": 800 for i in range(50)}, "groups", rows=10)
    loader = streaming_loader(dataset, 64 // ranks, workers, rank=ranks - 1, world_size=ranks)
    batches = list(islice(loader, 200))
    active = 4 if workers == 5 else workers
    for worker in range(active):
        samples = flat(batches[worker::active])
        streams = 192 * readers // (ranks * active)  # Each has two groups of which it uses only a part.
        assert (
            len({(key, number // 10) for key, number in samples}) <= len(samples) * readers / 10 + 2 * streams
        )


def test_64_ranks_of_4_workers_share_no_row_group_of_4_mib():
    dataset = Shards({f"{i}": 4000 for i in range(100)}, "groups", rows=40)
    loaders = (streaming_loader(dataset, 4, 4, rank=rank, world_size=64) for rank in (20, 21))
    batches = [list(islice(loader, 100)) for loader in loaders]
    groups = [{(key, n // 40) for key, n in flat(own[worker::4])} for own in batches for worker in range(4)]
    assert sum(map(len, groups)) == len(set().union(*groups)) <= 8 * 4


def test_compressed_files_are_read_forwards_and_from_their_starts():
    samples = flat(run(Shards({f"{i}": 640 for i in range(16)}, "files", rows=64), (1, 8, 0), None, 100)[0])
    chunks = {}
    for key, number in samples:
        chunks.setdefault(key, []).append(number // 64)
    assert len(chunks) == 8
    assert all(each == sorted(each) and each[0] == 0 for each in chunks.values())


@pytest.mark.parametrize("name", ["files", "in order", "mixture"])
def test_state_of_0_5_0_finishes_its_epoch_and_then_has_the_new_order(name):
    stored = json.loads((FORMATS / "stream-states-v1.json").read_text())[name]
    mixture = MixedDataset([Source("a", 30), Source("b", [4, 9, 7])], [1, 1])
    dataset, samples = (mixture, in_order(mixture)) if name == "mixture" else (Numbers(61), range(61))
    options = {"seed": 7, "shuffle": name != "in order"}
    loader = streaming_loader(dataset, 2, 1, rank=1, world_size=3, block_size=4, shuffle_blocks=2, **options)
    loader.load_state_dict(stored["state"])
    assert json.loads(json.dumps(list(loader))) == stored["next"]

    first, state = run(dataset, (2, 2, 3), stored["state"], 3, **options)
    rest, state = run(dataset, (1, 5, 2), state, **options)
    used = [tuple(each) if name == "mixture" else each for each in stored["used"]]
    assert sorted(used + flat(first + rest)) == sorted(samples)
    assert run(dataset, (2, 3, 2), state, 9, **options)[0] == run(dataset, (1, 6, 0), state, 9, **options)[0]


def test_stored_state_of_version_2_resumes_with_the_same_batches():
    stored = json.loads((FORMATS / "stream-state-v2.json").read_text())
    batches, _ = run(stored_mixture(), (1, 6, 0), stored["state"])
    assert [f"{key}{number}" for key, number in flat(batches)] == stored["next"].split()


@sizes
@pytest.mark.parametrize("field", ["plan", "files"])
def test_corrupt_state_resumes_with_the_same_batch_or_is_rejected(count, field):
    stored = json.loads((FORMATS / "stream-state-v2.json").read_text())

    def check(text):
        batches, _ = run(stored_mixture(), (1, 6, 0), stored["state"] | {field: text.decode("latin-1")}, 1)
        assert [f"{key}{number}" for key, number in flat(batches)] == stored["next"].split()[:6]

    fuzz(check, [stored["state"][field].encode()], ValueError, count, [b"\n", b" ", b"="])


def stored_mixture():
    sources = [
        Shards({"a": 50, "b": 30, "c": 20}),
        Shards({"d": 150}, "groups", 70),
        Shards({"e": 9}, "files"),
    ]
    return MixedDataset(sources, [2, 2, 1], size=200)
