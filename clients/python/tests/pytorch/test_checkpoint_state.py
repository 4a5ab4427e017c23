"""What `save`, `async_save` and `load` do with the state of one rank and of two."""

import importlib
import random
import threading
import weakref
from collections import deque
from contextlib import contextmanager
from types import SimpleNamespace
from unittest import mock

import numpy
import pytest
import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from test_checkpoint_leftovers import attempts, uploads
from test_compatibility import RELEASES, export
from torch.distributed.tensor import DTensor, Shard, init_device_mesh
from torchdata.stateful_dataloader import StatefulDataLoader

from sandstore import Checkpoints, PreconditionFailed, SandstoreError, _rank_state, _state_dicts, _streams
from sandstore._rank_state import RankStateWriter
from sandstore.torch import async_save, load, save

pytestmark = pytest.mark.filterwarnings("ignore:torch.distributed is disabled")


@contextmanager
def stalled(client):
    """Holds back the client's requests until the block ends."""
    proceed, attempt = threading.Event(), client._transport.attempt
    with mock.patch.object(client._transport, "attempt", lambda request: proceed.wait() and attempt(request)):
        try:
            yield proceed
        finally:
            proceed.set()


def test_async_save_stores_the_state_at_the_call(run):
    model = torch.nn.Linear(4, 2)
    state = {"model": model, "losses": [1.0], "pair": (torch.ones(2), 1), "array": numpy.ones(2)}
    weight = model.weight.detach().clone()
    with stalled(run.client):
        pending = async_save(run, 1, state)
        for changed in (model.weight.data, state["pair"][0], state["array"]):
            changed += 1
        state["losses"].append(2.0)
        assert not pending.done()
    assert load(run, state) == 1
    assert torch.equal(model.weight, weight)
    assert (state["losses"], state["pair"][0].tolist(), state["array"].tolist()) == ([1.0], [1, 1], [1, 1])


def test_second_async_save_copies_only_after_the_first_has_freed_its_copy(run):
    copies, live = [], []

    class Counted(_state_dicts.Snapshot):
        def __init__(self, state):
            live.append(sum(1 for each in copies if each() is not None and each().numel()))
            super().__init__(state)
            copies.append(weakref.ref(self.state["x"]))

    with mock.patch("sandstore.torch.Snapshot", Counted), stalled(run.client) as proceed:
        async_save(run, 1, {"x": torch.ones(9)})
        threading.Timer(0.2, proceed.set).start()
        async_save(run, 2, {"x": torch.ones(9)})
        save(run, 3, {"x": torch.ones(9)})
    assert live == [0, 0]
    assert [each.step for each in run.committed()] == [1, 2, 3]


def test_failed_save_leaves_nothing_and_its_error_reaches_the_next_call(client, s3, bucket, run):
    client.quotas.set(bucket, max_bytes=100_000)
    async_save(run, 1, {"x": torch.ones(30_000)})
    with pytest.raises(dcp.CheckpointException, match="QuotaExceeded"):
        save(run, 2, {"x": torch.ones(9)})
    assert not attempts(s3, bucket)
    save(run, 2, {"x": torch.ones(9)})


def test_async_save_works_in_inference_mode(run):
    with torch.inference_mode():
        async_save(run, 1, {"x": torch.ones(2)}).result()
    assert run.latest().step == 1


def test_save_is_repeated_if_the_file_of_a_rank_is_lost(run):
    with mock.patch.object(RankStateWriter, "write", side_effect=[SandstoreError("NoSuchUpload: "), None]):
        save(run, 1, {"x": 1})
    assert run.latest().step == 1


def test_job_can_save_the_step_that_it_has_loaded(run):
    save(run, 1, {"x": 1})
    with pytest.raises(PreconditionFailed, match="step 1 is committed"):
        save(run, 1, {"x": 2})
    state = {"x": 0}
    save(run, load(run, state), {"x": 3})
    assert (load(run, state), state, len(run.committed())) == (1, {"x": 3}, 1)


def test_save_that_was_overtaken_does_not_abort_its_successor(cluster, s3, bucket, run, monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", 5 << 20)
    successor, begun = Checkpoints(cluster.client(), bucket, "run"), []
    attempt = run.client._transport.attempt

    def overtaken(request):
        if request.query.get("partNumber") == "1" and not begun:
            begun.append(successor.begin(1))
        return attempt(request)

    monkeypatch.setattr(run.client._transport, "attempt", overtaken)
    with pytest.raises(PreconditionFailed, match="another job"):
        save(run, 1, {"x": torch.ones(6 << 20, dtype=torch.uint8)})
    successor.commit(begun[0])
    assert not uploads(s3, bucket)


def train_while_saving(rank, run):
    mesh = init_device_mesh("cpu", [2])
    sharded = DTensor.from_local(torch.full([3], rank + 1.0), mesh, [Shard(0)])
    state = {"sharded": sharded, "rank": rank}
    with stalled(run.client):
        pending = async_save(run, 1, state)
        sharded.to_local().zero_()
        dist.barrier()
    total = 0
    while not total:  # Both ranks leave after the same collective.
        values = torch.tensor([rank + 1, pending.done()])
        dist.all_reduce(values)
        assert values[0] == 3
        total = values[1]
    assert load(run, state) == 1
    assert (sharded.to_local().tolist(), state["rank"]) == ([rank + 1] * 3, rank)

    # Only one rank cannot copy its state, and only the other one waits for the result.
    pending = async_save(run, 2, {"x": threading.Lock() if rank else 0})
    if rank == 0:
        with pytest.raises(TypeError, match="lock"):
            pending.result()
    with pytest.raises(TypeError, match="lock"):
        async_save(run, 3, state)
    async_save(run, 4, {"multipart": torch.ones(33 << 20, dtype=torch.uint8)})


def test_async_save_runs_beside_collectives_and_ends_before_exit(run, on_two_ranks):
    on_two_ranks(train_while_saving, run)
    assert [each.step for each in run.committed()] == [1, 4]


def leave_early(rank, run):
    with stalled(run.client):
        async_save(run, 1, {f"rank{rank}": torch.ones(1)})
        dist.barrier()
        dist.destroy_process_group()


def test_save_whose_process_group_is_destroyed_fails_the_job(run, on_two_ranks):
    on_two_ranks(leave_early, run, status=1)
    assert run.latest() is None


def state_of(seed):
    torch.manual_seed(0)
    model = torch.nn.Sequential(torch.nn.Linear(2, 2), torch.nn.BatchNorm1d(2))
    torch.manual_seed(seed)
    model(torch.rand(4, 2))
    return {
        "model": model.state_dict(),
        "rng": torch.get_rng_state(),
        "app": {"scale": torch.ones(1), "step": 7, "python": random.Random(seed).getstate()},
        "cursor": {"epoch": 1, "offsets": {shard: seed for shard in range(seed + 1)}},
        "train": {"step": 7, "seen": deque([seed])},
        "buffer": {"next": {"offset": 3} if seed == 1 else None, "rest": {"a": 1} if seed == 1 else {}},
        "same": {"names": {"a", "b", "c"}, "pair": (torch.ones(2), "x")},
    }


def assert_equal(actual, expected):
    assert actual.keys() == expected.keys()
    for key, value in expected.items():
        if isinstance(value, dict):
            assert_equal(actual[key], value)
        elif key != "pair":
            assert torch.equal(actual[key], value) if torch.is_tensor(value) else actual[key] == value


def loader_of(rank):
    generator = torch.Generator().manual_seed(rank)
    return StatefulDataLoader(range(20), batch_size=2, shuffle=True, generator=generator)


def save_and_load_own_state(rank, run):
    for step, function in enumerate([save, async_save]):
        loader = loader_of(rank)
        batches = iter(loader)
        for _ in range(2 + rank):
            next(batches)
        function(run, step, {**state_of(rank), "loader": loader, "named": {f"rank{rank}": rank}})

        state, resumed = state_of(5), loader_of(5)
        state["cursor"], rng = {}, state["rng"]
        assert load(run, state) == load(run, {"loader": resumed}) == step
        assert_equal(state, state_of(rank))
        assert state["rng"] is rng
        assert [each.tolist() for each in resumed] == [each.tolist() for each in batches]


def test_each_rank_gets_its_own_state_and_another_number_of_ranks_can_choose(run, on_two_ranks, caplog):
    on_two_ranks(save_and_load_own_state, run)
    first = state_of(0)
    with pytest.raises(
        ValueError, match=r"\(app.python, buffer.next, .* and 1 more\).* by 2 ranks and is loaded by 1"
    ):
        load(run, state_of(5), if_resized="error")

    state = {key: state_of(5)[key] for key in ("model", "same")} | {"named": {"rank0": 9, "rank1": 9}}
    load(run, state)
    assert_equal(state["model"], first["model"])
    assert state["named"] == {"rank0": 0, "rank1": 1}
    assert "first rank's values of model.1.running_mean" in caplog.text

    state = state_of(5)
    state["app"]["step"] = state["train"]["step"] = 0
    state["cursor"] = {"epoch": 0, "offsets": {0: 5}}
    load(run, state, if_resized="keep")
    cursor = {"epoch": 1, "offsets": {0: 5}}
    assert_equal(state, {**state_of(5), "model": first["model"], "cursor": cursor})

    for options in ({}, {"if_resized": "first"}):
        state = {**state_of(5), "cursor": {}}
        load(run, state, **options)
        assert_equal(state, first)
    assert "each rank gets its own app.python" in caplog.text
    assert "first rank's values of app.python" in caplog.text


def generators_of(seed):
    numpy_states = [
        numpy.random.default_rng(seed).bit_generator.state,
        numpy.random.RandomState(seed).get_state(),
    ]
    return {
        "rng": torch.Generator().manual_seed(seed).get_state(),
        "app": {"python": random.Random(seed).getstate(), "numpy": numpy_states},
    }


def load_into_more_ranks(rank, run):
    shared = torch.Generator().manual_seed(9).get_state()
    state = {**generators_of(10 + rank), "step": rank, "shared": shared}
    load(run, state)
    assert state.pop("step") == 7
    assert torch.equal(state.pop("shared"), generators_of(0)["rng"])
    assert _state_dicts.fingerprint(state) == _state_dicts.fingerprint(generators_of(11 if rank else 0))


def test_added_rank_keeps_its_generators_after_a_checkpoint_of_one_rank(run, on_two_ranks):
    save(run, 1, {**generators_of(0), "step": 7, "shared": generators_of(0)["rng"]})
    on_two_ranks(load_into_more_ranks, run)


def save_generators(rank, run):
    save(run, 1, generators_of(rank))


def test_ranks_of_a_larger_job_have_distinct_generators(run, on_two_ranks):
    on_two_ranks(save_generators, run)
    manifest = _rank_state.read_manifest(run, run.latest())

    def read(rank, state):
        ranks = SimpleNamespace(rank=rank, size=3, on_all=lambda action: action())
        reader = _rank_state.RankStateReader(ranks, manifest, state, False)
        reader.read(run, run.latest(), "own")
        return reader.values["rng",]

    for rank, seed in enumerate([0, 1, 12]):
        assert torch.equal(read(rank, generators_of(10 + rank)), generators_of(seed)["rng"])
    with pytest.raises(ValueError, match=r"rng on rank 2.*initial value"):
        read(2, {"rng": None})


def test_manifest_of_version_1_is_read_and_an_unknown_one_is_rejected(run):
    save(run, 1, {"rng": 1})
    key = run.latest().prefix + "ranks.json"
    manifest = b'{"version": 1, "ranks": 2, "entries": [["rng"]], "values": [["rng"]], "weights": []}'
    run.client.put(run.bucket, key, manifest)
    with pytest.raises(ValueError, match="saved by 2 ranks"):
        load(run, {"rng": 0}, if_resized="error")
    run.client.put(run.bucket, key, b'{"version": 2}')
    with pytest.raises(SandstoreError, match="InvalidManifest"):
        load(run, {"rng": 0})


def test_checkpoints_of_0_3_0_and_of_this_release_load_in_the_other(cluster, run, tmp_path, monkeypatch):
    export(RELEASES["0.3.0"], tmp_path).rename(tmp_path / "released")
    monkeypatch.syspath_prepend(tmp_path)
    released, old = importlib.import_module("released"), importlib.import_module("released.torch")
    client = released.Client(cluster.plain, access_key=cluster.key, secret_key=cluster.secret)
    old_run = released.Checkpoints(client, run.bucket, "run")
    state = {"x": torch.zeros(2)}
    old.save(old_run, 1, {"x": torch.ones(2)})
    assert (load(run, state), state["x"].tolist()) == (1, [1, 1])
    save(run, 2, {"x": torch.full([2], 2.0)})
    assert (old.load(old_run, state), state["x"].tolist()) == (2, [2, 2])


@pytest.mark.parametrize(
    "tensor",
    [
        torch.tensor(1.5, dtype=torch.bfloat16),
        torch.ones(0, 3),
        torch.arange(6).reshape(2, 3).T,
        torch.arange(6)[2::9],
        torch.eye(2).to_sparse(),
        torch.tensor([1j]).conj(),
        torch.tensor([True]),
    ],
)
def test_fingerprint_depends_only_on_the_values(tensor):
    fingerprint = _state_dicts.fingerprint
    assert fingerprint(tensor) == fingerprint(tensor.clone())
    assert (fingerprint(tensor) == fingerprint(torch.zeros_like(tensor))) == (tensor.numel() == 0)
