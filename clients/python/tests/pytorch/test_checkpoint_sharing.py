"""A save of a model whose weights are 95 % frozen sends and stores at most 10 %."""

import pytest
import torch
import torch.distributed as dist
from test_sharing import new_bytes, recorded, sent

from sandstore import Checkpoints, QuotaExceeded, _streams
from sandstore.lightning import CheckpointIO
from sandstore.torch import async_save, load, save

pytestmark = pytest.mark.filterwarnings("ignore:torch.distributed is disabled")


def weights(step, layers=100, elements=38_000):
    """Each frozen matrix is followed by two trained ones, as with LoRA."""
    frozen, trained = torch.Generator().manual_seed(0), torch.Generator().manual_seed(step + 1)
    tensors = {}
    for i in range(layers):
        tensors[f"{i}.norm"] = torch.ones(300)
        tensors[f"{i}.weight"] = torch.rand(elements, generator=frozen)
        for name in ("lora_a", "lora_b"):
            tensors[f"{i}.{name}"] = torch.rand(elements // 38, generator=trained)
    return tensors


def state_at(step, **shape):
    """The history comes first, and shifts all that follows."""
    return {"history": [{"loss": i} for i in range(3 * step)], "model": weights(step, **shape)}


def size_of(tensors):
    return sum(tensor.nbytes for tensor in tensors.values())


def assert_equal(actual, expected):
    assert actual.keys() == expected.keys()
    assert all(torch.equal(actual[key], expected[key]) for key in expected)


@pytest.mark.parametrize("shape", [{}, {"layers": 4, "elements": 3_800_000}], ids=["small", "large"])
def test_restarted_job_shares_and_each_checkpoint_can_be_deleted(cluster, bucket, shape):
    for step, function in enumerate([save, save, lambda *arguments: async_save(*arguments).result()]):
        run, state = Checkpoints(cluster.client(), bucket, "run", keep=2), state_at(step, **shape)
        with recorded(run.client) as requests:
            function(run, step, state)
        if step:
            size = size_of(state["model"])
            earlier, key = (each.prefix + "__0_0.distcp" for each in run.committed())
            assert 0.04 < sent(requests) / size < 0.1
            assert 0.04 < new_bytes(cluster, bucket, key, earlier) / size < 0.1
    for key in run.client.keys(bucket, run.committed()[0].prefix):
        run.client.delete(bucket, key)
    loaded = {"model": None}
    assert load(run, loaded) == 2
    assert_equal(loaded["model"], state["model"])


def save_replicated_and_own_weights(rank, run):
    for step in range(3):
        own = {name: tensor + rank for name, tensor in weights(step, layers=20).items() if "norm" not in name}
        state = {**state_at(step), "own": own, "rng": rank * step}
        with recorded(run.client) as requests:
            save(run, step, state)
        total = torch.tensor(sent(requests))
        dist.all_reduce(total)
        # The first rank's own weights are also in the distributed checkpoint.
        assert (total < (size_of(state["model"]) + 3 * size_of(own)) / 10) == (step > 0)
    loaded = {"model": None, "own": None}
    load(run, loaded)
    assert_equal(loaded["model"], state["model"])
    assert_equal(loaded["own"], own)


def test_two_ranks_share(run, on_two_ranks):
    on_two_ranks(save_replicated_and_own_weights, run)


def test_lightning_shares_with_the_last_file_of_the_directory(cluster, bucket):
    for step, name in enumerate(["a", "last", "last"]):
        plugin, state = CheckpointIO(cluster.client()), state_at(step)
        with recorded(plugin.client) as requests:
            plugin.save_checkpoint(state, f"sandstore://{bucket}/run/{name}.ckpt")
        assert (sent(requests) < size_of(state["model"]) / 10) == (step > 0)
    assert new_bytes(cluster, bucket, "run/last.ckpt", "run/a.ckpt") < size_of(state["model"]) / 10
    plugin.remove_checkpoint(f"sandstore://{bucket}/run/a.ckpt")
    assert_equal(plugin.load_checkpoint(f"sandstore://{bucket}/run/last.ckpt")["model"], state["model"])


def test_quota_counts_shared_bytes_and_its_error_keeps_its_class(run, monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", 5 << 20)
    save(run, 0, state_at(0))
    run.client.quotas.set(run.bucket, max_bytes=size_of(weights(0)) * 5 // 4)
    with pytest.raises(QuotaExceeded):
        save(run, 1, state_at(1))
    assert load(run, {"model": None}) == 0
