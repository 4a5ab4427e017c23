import copy
import os
import pickle
import random
import threading
import tracemalloc
from itertools import islice, pairwise

import pytest

from fakes import Loader, Numbers, in_worker
from sandstore import BatchDataset, NotFound, StreamingDataset
from shards import items_of, record_requests, tar


def prefetch_threads():
    return {thread for thread in threading.enumerate() if thread.name == "sandstore-prefetch"}


@pytest.mark.parametrize("seed", range(60))
def test_ranks_and_workers_deliver_and_read_each_sample_once_in_equally_many_steps(seed):
    pick = random.Random(seed).randint
    size, ranks, batch_size, workers = pick(1, pick(1, 300)), pick(1, 5), pick(1, 9), pick(0, 4)
    dataset = Numbers(size)
    options = {"block_size": pick(1, 12), "shuffle_blocks": pick(1, 5), "prefetch_bytes": pick(1, 100)}
    steps = []
    for rank in range(ranks):
        stream = StreamingDataset(dataset, batch_size, seed=seed, rank=rank, world_size=ranks, **options)
        steps.append(list(Loader(stream, batch_size, workers)))
        assert len(stream) == sum(map(len, steps[-1]))
        assert all(len(batch) == batch_size for batch in steps[-1][:-1])
    assert {len(batches) for batches in steps} == {-(-size // (ranks * batch_size))}
    seen = sorted(index for batches in steps for batch in batches for index in batch)
    assert set(seen) == set(range(size))
    assert len(seen) - size == max(0, ranks - (size % (ranks * batch_size) or ranks))
    assert sorted(index for request in dataset.requests for index in request) == seen


def test_order_depends_on_seed_and_epoch_but_not_on_the_memory_limit():
    def order(epoch=0, **options):
        stream = StreamingDataset(Numbers(500), 10, block_size=8, shuffle_blocks=4, **options)
        stream.set_epoch(epoch)
        return list(stream)

    assert order() == order(prefetch_bytes=3)
    assert len({tuple(each[:10]) for each in (order(), order(1), order(seed=1), order(1, seed=1))}) == 4
    assert order(shuffle=False) == list(range(500))


def test_order_of_a_seed_stays_the_same_across_releases():
    expected = [2, 9, 7, 10, 3, 1, 6, 4, 8, 0, 5]
    assert list(StreamingDataset(Numbers(11), 2, seed=7, block_size=2, shuffle_blocks=2)) == expected


def test_default_settings_mix_many_blocks_and_read_megabytes_of_each():
    dataset = Numbers(64 * 64, lambda _: 110_000)
    order = list(StreamingDataset(dataset, 256))
    assert len({index // 64 for index in order[:256]}) == 16
    reads = sum(1 + sum(b != a + 1 for a, b in pairwise(request)) for request in dataset.requests)
    assert reads < 3 * 64
    assert dataset.held_max < 256 << 20


def test_next_window_is_read_before_it_is_needed():
    dataset = Numbers(1000)
    samples = iter(StreamingDataset(dataset, 10, block_size=10, shuffle_blocks=10))
    assert len(list(islice(samples, 90))) == 90
    with dataset.changed:
        assert dataset.changed.wait_for(lambda: sum(map(len, dataset.requests)) >= 200, timeout=30)


@pytest.mark.parametrize("sample_bytes", [1000, 300_000])
def test_memory_stays_at_its_limit_if_a_window_exceeds_it(sample_bytes):
    dataset = Numbers(2000, lambda _: sample_bytes)
    assert sorted(StreamingDataset(dataset, 10, prefetch_bytes=100_000)) == list(range(2000))
    assert dataset.held_max <= 100_000 + 2 * max(12_500, sample_bytes)


def test_memory_stays_near_its_limit_if_the_first_sample_is_much_smaller_than_the_others():
    first = next(iter(StreamingDataset(Numbers(2000), 10)))
    dataset = Numbers(2000, lambda index: 1 if index == first else 10_000)
    assert sorted(StreamingDataset(dataset, 10, prefetch_bytes=200_000)) == list(range(2000))
    assert dataset.held_max <= 300_000


def test_ten_million_samples_start_in_little_memory():
    StreamingDataset(Numbers(1), 1)  # Imports PyTorch, if it is installed.
    tracemalloc.start()
    try:
        stream = StreamingDataset(Numbers(10_000_000), 100, rank=7, world_size=8)
        assert len(set(islice(stream, 2000))) == 2000
        assert len(stream) == 1_250_000
        assert tracemalloc.get_traced_memory()[1] < 10 << 20
    finally:
        tracemalloc.stop()


def test_abandoned_pass_ends_its_threads():
    before = prefetch_threads()
    samples = iter(StreamingDataset(Numbers(100_000), 10))
    next(samples)
    threads = prefetch_threads() - before
    assert threads
    del samples
    for thread in threads:
        thread.join(30)
        assert not thread.is_alive()


def test_failed_read_is_raised_again_and_never_ends_the_epoch():
    def size(index):
        if index == 500:
            raise NotFound("sample 500")
        return 1

    samples = iter(StreamingDataset(Numbers(1000, size), 10))
    for _ in range(2):
        with pytest.raises(NotFound, match="sample 500"):
            list(samples)


def test_second_pass_needs_set_epoch_unless_it_is_not_shuffled():
    stream = StreamingDataset(Numbers(20), 5)
    first = list(stream)
    with pytest.raises(RuntimeError, match="repeat epoch 0: call set_epoch"):
        list(stream)
    stream.set_epoch(0)
    assert list(stream) == first
    plain = StreamingDataset(Numbers(20), 5, shuffle=False)
    assert list(plain) == list(plain)


def test_copy_has_its_own_epoch():
    stream = StreamingDataset(Numbers(50), 5)
    stream.set_epoch(3)
    other = copy.deepcopy(stream)
    third = list(stream)
    stream.set_epoch(4)
    assert list(other) == third != list(stream)


def test_forked_rank_does_not_move_its_parent():
    stream = StreamingDataset(Numbers(50), 5)
    expected = list(copy.deepcopy(stream))
    if not (child := os.fork()):
        try:
            list(stream)
            stream.set_epoch(1)
        finally:
            os._exit(0)
    os.waitpid(child, 0)
    assert list(stream) == expected


def test_iterator_state_of_rank_0_fits_every_rank_but_no_other_shape():
    def samples(rank, world_size=2):
        with in_worker(1, 2):
            return iter(StreamingDataset(Numbers(45), 4, rank=rank, world_size=world_size))

    for steps in range(4):
        states = []
        for rank in range(2):
            original, resumed = samples(rank), samples(rank)
            list(islice(original, 4 * steps))
            states.append(original.state_dict())
            resumed.load_state_dict(states[0])
            assert list(resumed) == list(original)
        assert states[0] == states[1]
    with pytest.raises(ValueError, match=r"ranks=2.*ranks=3.*ResumableLoader"):
        samples(0, 3).load_state_dict(states[0])


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"batch_size": 0}, "batch_size must be at least 1"),
        ({"block_size": 0}, "block_size must be at least 1"),
        ({"shuffle_blocks": -1}, "shuffle_blocks must be at least 1"),
        ({"prefetch_bytes": 0}, "prefetch_bytes must be at least 1"),
        ({"rank": 2, "world_size": 2}, "rank 2 of 2"),
        ({"batch_size": 11, "drop_last": True}, "10 samples are too few"),
    ],
)
def test_invalid_argument_is_rejected(options, message):
    with pytest.raises(ValueError, match=message):
        StreamingDataset(Numbers(10), **{"batch_size": 2, **options})


class Lengths(BatchDataset):
    def decode(self, data):
        return len(data)

    def __getitem__(self, index):
        return self.decode(super().__getitem__(index))


def test_pickled_stream_reads_a_concatenation_through_its_subclasses(client, bucket):
    client.put_batch(bucket, {f"{i:03}": bytes(i) for i in range(200)})
    keys = list(client.keys(bucket))
    dataset = Lengths(client, bucket, keys[:120]) + Lengths(client, bucket, keys[120:])
    stream = pickle.loads(pickle.dumps(StreamingDataset(dataset, 8, block_size=8, shuffle_blocks=4)))
    assert sorted(stream) == list(range(200))


def test_two_ranks_read_each_byte_of_shards_once_in_few_ranges(client, bucket, monkeypatch):
    shards = {
        f"{shard}.tar": tar(
            (f"{i}.{field}", str(i).encode()) for i in range(shard * 700, shard * 700 + 700) for field in "ab"
        )
        for shard in range(3)
    }
    client.put_many(bucket, shards)
    dataset = BatchDataset.from_shards(client, bucket, list(shards))
    requests = record_requests(client, monkeypatch)
    ranks = [StreamingDataset(dataset, 10, shuffle_blocks=4, rank=rank, world_size=2) for rank in range(2)]
    samples = [(int(sample["a"]), int(sample["b"])) for stream in ranks for sample in stream]
    assert sorted(samples) == [(i, i) for i in range(2100)]
    ranges = [item for request in requests for item in items_of(request)]
    assert sum(item["length"] for item in ranges) <= sum(map(len, shards.values()))
    assert len(ranges) < 300  # Most are in the one window that the ranks share.
