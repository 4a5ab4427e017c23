import random
import subprocess
import sys
from itertools import islice

import pytest
import torch
from torch.utils.data import DataLoader
from torchdata.stateful_dataloader import StatefulDataLoader

from cluster import ROOT
from sandstore import BatchDataset, NotFound, ResumableLoader, ResumableSampler, StreamingDataset
from sandstore._shuffle import permutation


@pytest.fixture
def dataset(client, bucket):
    client.put_batch(bucket, {f"{i:03}": str(i).encode() for i in range(101)})
    return BatchDataset(client, bucket, client.keys(bucket))


def new_stream(dataset):
    return StreamingDataset(dataset, 8, block_size=4, shuffle_blocks=3)


def indices(batches):
    return [int(data) for batch in batches for data in batch]


@pytest.mark.parametrize(("start_method", "persistent"), [("fork", False), ("fork", True), ("spawn", True)])
def test_workers_follow_set_epoch_and_a_loaded_state(dataset, start_method, persistent):
    stream = new_stream(dataset)
    loader = DataLoader(
        stream, 8, num_workers=2, multiprocessing_context=start_method, persistent_workers=persistent
    )
    epochs = []
    for epoch in range(2):
        stream.set_epoch(epoch)
        epochs.append(indices(loader))
        assert sorted(epochs[-1]) == list(range(101))
    assert epochs[0] != epochs[1]
    with pytest.raises(RuntimeError, match="repeat epoch 1"):
        list(loader)

    other = ResumableLoader(DataLoader(new_stream(dataset), 8))
    seen = indices(islice(other, 3))
    resumable = ResumableLoader(loader)
    resumable.load_state_dict(other.state_dict())
    assert sorted(seen + indices(resumable)) == list(range(101))
    assert indices(resumable) == epochs[1]


@pytest.mark.parametrize(("workers", "start_method"), [(0, None), (1, "fork"), (1, "forkserver")])
def test_validation_may_repeat_an_epoch(dataset, workers, start_method):
    loader = DataLoader(new_stream(dataset), 8, num_workers=workers, multiprocessing_context=start_method)
    with torch.no_grad():
        assert sorted(indices(loader)) == sorted(indices(loader)) == list(range(101))


@pytest.mark.filterwarnings("error:this pass repeats")
def test_persistent_worker_that_started_in_validation_warns_of_a_repeated_epoch(dataset):
    options = {"num_workers": 1, "persistent_workers": True, "multiprocessing_context": "fork"}
    loader = DataLoader(new_stream(dataset), 8, **options)
    with torch.no_grad():
        list(loader)
    with pytest.raises(UserWarning, match="call set_epoch"):
        list(loader)


class Noise:
    def __getitem__(self, index):
        return torch.rand(1).item()


def test_workers_get_new_seeds_without_the_global_generator():
    def noise(rank):
        sampler = ResumableSampler(2, 1, rank=rank, world_size=2)
        loader = ResumableLoader(DataLoader(Noise(), batch_sampler=sampler, num_workers=1))
        return [batch.item() for _ in range(2) for batch in loader]

    before = torch.get_rng_state()
    first = noise(0)
    assert len({*first, *noise(1)}) == 4
    assert noise(0) == first
    assert torch.equal(torch.get_rng_state(), before)


def test_read_error_of_a_streaming_worker_keeps_its_type(client, bucket):
    with pytest.raises(NotFound, match="absent"):
        list(DataLoader(StreamingDataset(BatchDataset(client, bucket, ["absent"]), 1), num_workers=1))


@pytest.mark.parametrize("kind", ["stream", "sampler"])
@pytest.mark.parametrize(("workers", "persistent"), [(0, False), (2, False), (2, True)])
@pytest.mark.parametrize("steps", [3, 12, None], ids=["middle", "near-end", "finished"])
def test_stateful_data_loader_restores_its_epoch(dataset, kind, workers, persistent, steps):
    def new_loader():
        source = new_stream(dataset) if kind == "stream" else ResumableSampler(len(dataset), 8)
        arguments = {"dataset": dataset, "batch_sampler": source}
        arguments = {"dataset": source, "batch_size": 8} if kind == "stream" else arguments
        return source, StatefulDataLoader(**arguments, num_workers=workers, persistent_workers=persistent)

    source, original = new_loader()
    source.set_epoch(2)
    batches = iter(original)
    list(islice(batches, steps))
    resumed_source, resumed = new_loader()
    resumed.load_state_dict(original.state_dict())
    if steps:
        assert indices(resumed) == indices(batches)
    source.set_epoch(3)
    resumed_source.set_epoch(3)
    assert indices(resumed) == indices(original)


class SamplerOf03:
    """Has no state, so StatefulDataLoader stores only its number of steps."""

    def __init__(self, sampler):
        self.sampler = sampler

    def __iter__(self):
        yield from self.sampler


@pytest.mark.parametrize("workers", [0, 2])
def test_stateful_data_loader_resumes_a_state_saved_with_0_3(workers):
    old, new = ResumableSampler(50, 4), ResumableSampler(50, 4)
    old.set_epoch(1)
    new.set_epoch(1)
    options = {"dataset": range(50), "num_workers": workers, "collate_fn": list}
    original = StatefulDataLoader(batch_sampler=SamplerOf03(old), **options)
    batches = iter(original)
    list(islice(batches, 3))
    resumed = StatefulDataLoader(batch_sampler=new, **options)
    resumed.load_state_dict(original.state_dict())
    assert list(resumed) == list(batches)


@pytest.mark.parametrize("size", [(1 << 17) + 1, (1 << 18) - 1, 1 << 18, 600_001])
def test_numpy_gives_the_order_of_random_shuffle(size):
    expected = list(range(size))
    random.Random(f"{size}/0").shuffle(expected)
    assert permutation(size, f"{size}/0").tolist() == expected


def test_sampler_of_ten_million_samples_stays_within_150_megabytes():
    code = """
import sandstore
print(next(iter(sandstore.ResumableSampler(10_000_000, 3, seed=1))))
print(open("/proc/self/status").read().split("VmHWM:")[1].split()[0])
"""
    output = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT / "clients/python/src", text=True)
    minibatch, kilobytes = output.splitlines()
    assert minibatch == "[1129981, 9336089, 1315929]"  # As with 0.3.0.
    assert int(kilobytes) < 150_000
