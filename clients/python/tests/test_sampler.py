import pytest

from sandstore import ResumableSampler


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
