import json
import random
from itertools import islice

import pytest

from fakes import Loader, Numbers, SamplerLoader, streaming_loader
from sandstore import ResumableLoader, ResumableSampler, StreamingDataset
from sandstore._position import LEGS_MAX

both_orders = pytest.mark.parametrize("kind", ["stream", "sampler"])


def new_loader(kind, size=50, batch_size=4, workers=2, **options):
    if kind == "sampler":
        return ResumableLoader(SamplerLoader(ResumableSampler(size, batch_size, **options)))
    return streaming_loader(Numbers(size), batch_size, workers, block_size=5, shuffle_blocks=3, **options)


def resumed(original, kind, **options):
    loader = new_loader(kind, **options)
    loader.load_state_dict(json.loads(json.dumps(original.state_dict())))
    return loader


@both_orders
@pytest.mark.parametrize("seed", range(40))
def test_epoch_has_each_sample_once_across_runs_of_other_shapes(kind, seed):
    pick = random.Random(seed).randint
    size, drop_last = pick(24, 250), seed % 3 == 0
    seen, state = [], None
    while not state or state["epoch"] == 0:
        ranks, batch_size, workers, steps = pick(1, 4), pick(1, 6), pick(0, 3), pick(0, 9)
        options = {"seed": seed, "world_size": ranks, "drop_last": drop_last}
        loaders = [new_loader(kind, size, batch_size, workers, rank=r, **options) for r in range(ranks)]
        for loader in loaders:
            if state:
                loader.load_state_dict(state)
            if loader.epoch == 0:
                seen += [index for batch in islice(loader, steps) for index in batch]
        state = loaders[0].state_dict()
        assert all(loader.state_dict() == state for loader in loaders)
    if drop_last:
        assert size - ranks * batch_size < len(set(seen)) == len(seen)
    else:
        assert set(seen) == set(range(size))
        assert len(seen) < size + ranks


@both_orders
@pytest.mark.parametrize("steps", range(9))
def test_same_shape_resumes_with_the_same_minibatches(kind, steps):
    options = {"rank": 1, "world_size": 2, "workers": 3}
    control, original = new_loader(kind, **options), new_loader(kind, **options)
    epochs = [list(control) for _ in range(3)]
    assert len(epochs[0]) == len(control) == 7
    assert epochs[0] != epochs[1] != epochs[2]
    seen = list(islice((batch for _ in range(2) for batch in original), steps))
    loader = resumed(original, kind, **options)
    assert len(loader) == 7
    while loader.epoch < 3:
        seen += loader
    assert seen == epochs[0] + epochs[1] + epochs[2]


@both_orders
def test_look_at_one_minibatch_loses_nothing(kind):
    loader = new_loader(kind)
    next(iter(loader))
    loader.sampler.set_epoch(0)
    assert list(loader) == list(new_loader(kind))


@both_orders
def test_set_epoch_keeps_a_loaded_position_and_rejects_an_earlier_epoch(kind):
    original = new_loader(kind)
    original.set_epoch(2)
    batches = iter(original)
    next(batches)
    loader = resumed(original, kind)
    with pytest.raises(ValueError, match=r"loader\.epoch, which is 2"):
        loader.set_epoch(1)
    loader.set_epoch(2)
    loader._source.set_epoch(2)
    assert list(loader) == list(batches)


def test_seek_on_the_sampler_moves_the_loader():
    sampler = ResumableSampler(50, 4)
    loader = ResumableLoader(SamplerLoader(sampler))
    for step in (15, 15, 3):
        sampler.seek(step)
        expected = list(sampler)
        assert list(loader) == expected


@both_orders
def test_pass_that_ended_early_is_continued(kind):
    loader = new_loader(kind)
    assert [batch for _ in range(3) for batch in islice(loader, 5)] == list(new_loader(kind))


@both_orders
def test_validation_after_lightnings_sanity_check_is_complete(kind):
    loader = new_loader(kind)
    loader.sampler.set_epoch(0)
    list(islice(loader, 2))
    loader.sampler.set_epoch(0)
    assert list(loader) == list(new_loader(kind))


@both_orders
@pytest.mark.parametrize("change", [{"size": 51}, {"seed": 1}, {"shuffle": False}])
def test_state_of_another_order_is_rejected(kind, change):
    with pytest.raises(ValueError, match=r"cannot resume: the (state was saved with|dataset .* differs)"):
        resumed(new_loader(kind), kind, **change)


def test_state_of_an_unknown_version_is_rejected():
    loader = new_loader("stream")
    with pytest.raises(ValueError, match="version 3, expected 2"):
        loader.load_state_dict({**loader.state_dict(), "version": 3})


def test_number_of_shapes_in_an_epoch_is_bounded():
    legs = [[1, 1, 1 + leg % 2, 1] for leg in range(LEGS_MAX)]
    last, other = (new_loader("sampler", 2000, batch_size, 0) for batch_size in (2, 1))
    for loader in (last, other):
        loader.load_state_dict({**loader.state_dict(), "legs": legs})
    assert sum(map(len, last)) == 500
    with pytest.raises(ValueError, match="1000 times"):
        list(other)


@pytest.mark.parametrize(
    ("name", "value", "message"),
    [
        ("batch_size", 5, "batch_size=5"),
        ("drop_last", True, "drop_last"),
        ("in_order", False, "in_order"),
        ("dataset", [1], "needs a DataLoader with a StreamingDataset"),
    ],
)
def test_loader_that_would_be_miscounted_is_rejected(name, value, message):
    loader = Loader(StreamingDataset(Numbers(10), 4), 4)
    setattr(loader, name, value)
    with pytest.raises((ValueError, TypeError), match=message):
        ResumableLoader(loader)
