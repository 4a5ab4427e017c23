import pickle
import random
import sys
from base64 import b64decode
from types import SimpleNamespace

import pytest

from sandstore import ResumableSampler

PICKLED = (
    "gASVlwAAAAAAAACMEnNhbmRzdG9yZS5fZGF0YXNldJSMEFJlc3VtYWJsZVNhbXBsZXKUk5QpgZR9lCiMBV9yYW5rlEsBjAtfd29y"
    "bGRfc2l6ZZRLAowHX3N0cmlkZZRLFIwPc3RlcHNfcGVyX2Vwb2NolEsFjAVfc2l6ZZRLZ4wFX3NlZWSUSwWMCF9zaHVmZmxllIiM"
    "BV9zdGVwlEsHdWIu"
)


@pytest.mark.parametrize("size", [1, 11, 12, 13, 100])
def test_ranks_cover_an_epoch_in_equally_many_steps(size):
    ranks = [list(ResumableSampler(size, 4, rank=rank, world_size=3)) for rank in range(3)]
    assert len({tuple(map(len, batches)) for batches in ranks}) == 1
    seen = [index for batches in ranks for batch in batches for index in batch]
    assert set(seen) == set(range(size))
    assert len(seen) < size + 3


def test_seek_continues_in_the_middle_of_a_later_epoch():
    sampler = ResumableSampler(103, 10, seed=5, drop_last=True)
    first = list(sampler)
    sampler.set_epoch(1)
    second = list(sampler)
    resumed = ResumableSampler(103, 10, seed=5, drop_last=True)
    resumed.seek(13)
    assert list(resumed) == second[3:]
    assert len(resumed) == 7
    assert second != first != list(ResumableSampler(103, 10, seed=6, drop_last=True))


def test_rank_comes_from_the_launcher(monkeypatch):
    monkeypatch.setenv("RANK", "1")
    monkeypatch.setenv("WORLD_SIZE", "2")
    assert list(ResumableSampler(6, 2, shuffle=False)) == [[1, 3], [5]]


def test_empty_dataset_is_rejected():
    with pytest.raises(ValueError, match="0 samples"):
        ResumableSampler(0, 1)


@pytest.mark.parametrize("seed", range(30))
def test_minibatches_are_those_of_0_3(seed):
    pick = random.Random(seed).randint
    batch_size, ranks, drop_last = pick(1, 6), pick(1, 5), seed % 2 == 0
    size, rank, stride = pick(30 if drop_last else 1, 60), pick(0, ranks - 1), batch_size * ranks
    sampler = ResumableSampler(size, batch_size, seed=seed, rank=rank, world_size=ranks, drop_last=drop_last)
    sampler.seek(step := pick(0, 50))
    epoch, first = divmod(step, sampler.steps_per_epoch)
    order = list(range(size))
    random.Random(f"{seed}/{epoch}").shuffle(order)
    order += [order[i % size] for i in range(-size % ranks)]
    steps = range(first, size // stride if drop_last else -(-size // stride))
    assert list(sampler) == [order[at * stride + rank : (at + 1) * stride : ranks] for at in steps]
    assert len(sampler) == len(steps)


def test_sampler_pickled_by_0_3_continues():
    old = pickle.loads(b64decode(PICKLED))
    new = ResumableSampler(103, 10, seed=5, rank=1, world_size=2, drop_last=True)
    new.seek(7)
    assert list(pickle.loads(pickle.dumps(old))) == list(old) == list(new)


def test_process_group_that_is_created_later_gives_the_rank(monkeypatch):
    sampler = ResumableSampler(6, 2, shuffle=False)
    sampler.set_epoch(1)
    group = SimpleNamespace(
        is_available=lambda: True, is_initialized=lambda: True, get_rank=lambda: 1, get_world_size=lambda: 2
    )
    monkeypatch.setitem(sys.modules, "torch.distributed", group)
    monkeypatch.setattr("sandstore._sampler.compare_across_ranks", lambda order, ranks: None)
    assert list(sampler) == [[1, 3], [5]]
    assert len(sampler) == sampler.steps_per_epoch == 2


def test_repeated_pass_warns():
    sampler = ResumableSampler(10, 2)
    first = list(sampler)
    with pytest.warns(UserWarning, match="repeats epoch 0"):
        assert list(sampler) == first


def test_iterator_state_has_the_epoch():
    sampler = ResumableSampler(20, 3)
    sampler.set_epoch(2)
    batches, resumed = iter(sampler), iter(ResumableSampler(20, 3))
    next(batches)
    resumed.load_state_dict(batches.state_dict())
    assert list(resumed) == list(batches)
