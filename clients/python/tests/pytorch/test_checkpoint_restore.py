"""What was saved comes back, or the load fails."""

import importlib
import pickle
import random
from collections import Counter, OrderedDict, defaultdict, namedtuple
from collections.abc import Mapping
from pathlib import Path
from types import SimpleNamespace

import pytest
import torch
import torch.distributed.checkpoint as dcp
from test_compatibility import RELEASES, export
from torch.distributed.tensor import DTensor, Shard, init_device_mesh
from torch.optim import lr_scheduler

from sandstore import InvalidData
from sandstore._dcp_files import BucketReader
from sandstore._ranks import Ranks
from sandstore._structure import Node, read_structure
from sandstore.torch import async_save, load, save

pytestmark = pytest.mark.filterwarnings("ignore:torch.distributed is disabled")

Pair = namedtuple("Pair", "first second")
KEYS = ["a", "b", "a.b", "a.0", "b.a.b", "", ".", "a~", "0", "1", 0, 1, -1, 2.5, None, (1, "a")]


class Holder:
    def __init__(self, value=None):
        self.value = value

    def state_dict(self):
        return {"value": self.value}

    def load_state_dict(self, state):
        self.value = state["value"]


def random_value(chance, depth=3, keys=KEYS, tensors=True):
    def children():
        return [random_value(chance, depth - 1, keys, tensors) for _ in range(chance.randrange(4))]

    kind = chance.randrange(8 if depth else 3)
    if kind == 0 and tensors:
        shape, dtype = chance.choice([(), (0,), (2,), (2, 3)]), chance.choice([torch.int64, torch.float32])
        return torch.full(shape, chance.randrange(3), dtype=dtype)
    if kind < 3:
        return chance.choice([None, 0, 1, True, 1.5, "text", b"bytes", {1, 2}, Pair(1, [2])])
    if kind < 6:
        mapping = chance.choice([dict, dict, OrderedDict, Counter, lambda: defaultdict(list)])()
        for child in children():
            mapping[chance.choice(keys)] = child
        return mapping
    return children() if kind == 6 else chance.choice([list, tuple])(children())


def contents(value, types=True):
    """Returns a form that is equal only for the same keys, order and values, of the same types."""
    if isinstance(value, Holder):
        return contents(value.state_dict(), types)
    if isinstance(value, torch.Tensor):
        return value.dtype, value.shape, value.tolist()
    if isinstance(value, Mapping):
        return types and type(value), [(repr(key), contents(child, types)) for key, child in value.items()]
    if isinstance(value, list | tuple):
        return type(value), [contents(child, types) for child in value]
    return repr(value)


def random_state(seed, **options):
    chance = random.Random(seed)
    return {f"key{i}": random_value(chance, **options) for i in range(40)}


def other_state(seed):
    """Each dict has an item that is no tensor, so that it does not select a part of the saved ones."""

    def extend(value):
        if isinstance(value, Mapping | list | tuple):
            for child in value.values() if isinstance(value, Mapping) else value:
                extend(child)
        if isinstance(value, Mapping) and value:
            value["other"] = None
        return value

    return {key: extend(value) for key, value in random_state(seed).items()}


def load_into_any_state(run, saved, seed):
    state = dict.fromkeys(saved)
    load(run, state)
    assert contents(state) == contents(saved)
    state = random_state(seed, tensors=False)
    load(run, state)
    assert contents(state, types=False) == contents(saved, types=False)
    load(run, state)
    assert contents(state, types=False) == contents(saved, types=False)


@pytest.mark.parametrize("seed", range(10))
def test_random_state_comes_back_or_the_load_fails(run, seed):
    saved = random_state(seed)
    save(run, 1, saved)
    load_into_any_state(run, saved, seed + 100)
    outcomes = Counter()
    for key, value in other_state(seed + 200).items():
        state = {key: value}
        try:
            load(run, state)
        except ValueError as e:
            assert f"cannot load {key}" in str(e)
            outcomes["rejected"] += 1
        else:
            assert contents(state[key], types=False) == contents(saved[key], types=False)
            outcomes["loaded"] += 1
    assert outcomes["loaded"] > outcomes["rejected"]

    async_save(run, 2, {key: Holder(value) for key, value in saved.items()}).result()
    holders = {key: Holder(value) for key, value in other_state(seed + 200).items()}
    load(run, holders)
    assert contents({key: each.value for key, each in holders.items()}, False) == contents(saved, False)


def save_and_load_random_states(rank, run):
    for seed in range(10):
        # The ranks share a part of their values. Names must be unambiguous across ranks.
        saved = random_state(seed, keys=["a", "b", 7, 8])
        own = random_state(seed + 50 * rank, keys=["a", "b", 7, 8])
        saved.update(list(own.items())[:30], key0={1: rank, "1": 0, "a.b": 1, "a": {"b": 2}})
        save(run, seed, saved)
        load_into_any_state(run, saved, seed + 100)


def test_each_rank_gets_its_own_random_state(run, on_two_ranks):
    on_two_ranks(save_and_load_random_states, run)


OPTIMIZERS = {
    "AdamW": lambda parameters: torch.optim.AdamW(parameters, 0.1, amsgrad=True),
    "SGD": lambda parameters: torch.optim.SGD(parameters, 0.01, momentum=0.9),
    "plain SGD": lambda parameters: torch.optim.SGD(parameters, 0.01),
    "LBFGS": lambda parameters: torch.optim.LBFGS(parameters, 0.01, max_iter=2),
}


def new_job(optimizer="AdamW", shard=lambda tensor: tensor):
    torch.manual_seed(0)
    model = torch.nn.ParameterList([shard(torch.rand(4, 2)), shard(torch.rand(4)), torch.ones(1)])
    optimizer = OPTIMIZERS[optimizer](model.parameters())
    stages = [lr_scheduler.MultiStepLR(optimizer, [2, 4]), lr_scheduler.CosineAnnealingLR(optimizer, 9)]
    return {
        "model": model,
        "optimizer": optimizer,
        "scheduler": lr_scheduler.SequentialLR(optimizer, stages, [5]),
    }


def train(model, optimizer, scheduler):
    def loss():
        optimizer.zero_grad()
        total = model[0].square().sum() + model[1].square().sum()
        total.backward()
        return total

    for _ in range(3):
        optimizer.step(loss)
        scheduler.step()
    return [(each.full_tensor() if isinstance(each, DTensor) else each).tolist() for each in model]


@pytest.mark.parametrize("optimizer", OPTIMIZERS)
@pytest.mark.parametrize(
    "arrange",
    [lambda job: job, lambda job: {"app": {0: job}}, lambda job: {"all": [tuple(job.values())]}],
    ids=["top level", "dicts", "tuple"],
)
def test_fresh_optimizer_and_scheduler_continue_exactly(run, optimizer, arrange):
    first, second = new_job(optimizer), new_job(optimizer)
    train(**first)
    save(run, 3, arrange(first))
    load(run, arrange(second))
    assert train(**second) == train(**first)


def continue_sharded(rank, run, expected):
    mesh = init_device_mesh("cpu", [2])
    first, second = (
        new_job(shard=lambda tensor: DTensor.from_local(tensor.chunk(2)[rank].clone(), mesh, [Shard(0)]))
        for _ in range(2)
    )
    load(run, first)
    assert train(**first) == expected[0]
    save(run, 6, first)
    load(run, second)
    assert train(**second) == expected[1]
    with pytest.raises(ValueError, match="saved in shards"):
        load(run, {"optimizer": None})


def test_fresh_optimizer_is_resharded(run, on_two_ranks):
    job, resumed = new_job(), new_job()
    train(**job)
    save(run, 3, job)
    expected = train(**job), train(**job)
    on_two_ranks(continue_sharded, run, expected)
    assert load(run, resumed) == 6
    assert train(**resumed) == expected[1]


def test_dicts_lists_and_tensors_are_filled_in_place_but_each_only_once(run):
    save(run, 1, {"counts": {1: 2}, "losses": [1.0, 2.0], "pair": [torch.ones(1), torch.full([1], 2.0)]})
    counts, losses, tensor = {"stale": 0}, [], torch.zeros(1, dtype=torch.bfloat16)
    state = {"counts": counts, "losses": losses, "pair": [tensor] * 2}
    load(run, state)
    assert (counts, losses, tensor.item(), state["pair"][1].item()) == ({1: 2}, [1, 2], 1, 2)


@pytest.mark.parametrize(
    ("state", "message"),
    [
        ({"other": 0}, "other: the checkpoint has no such key"),
        ({"app": {"v": torch.zeros(2)}}, "app.v: the state has a tensor there"),
        ({"app": {"w": torch.zeros(3)}}, r"app.w: it was saved as torch.float32 \[2\].* \[3\]"),
        ({"app": {"w": torch.zeros(2, dtype=torch.int8)}}, "app.w: .* torch.int8"),
        ({"app": {"holder": Holder()}}, "Holder.* no state for it"),
        ({"app": torch.nn.Linear(2, 2)}, "app.weight: the state has a tensor there"),
    ],
)
def test_state_that_does_not_fit_is_rejected(run, state, message):
    save(run, 1, {"app": {"w": torch.ones(2)}})
    with pytest.raises(ValueError, match=message) as raised:
        load(run, state)
    assert isinstance(raised.value, dcp.CheckpointException)


@pytest.mark.parametrize("as_dict", [False, True])
def test_part_of_a_model_loads_only_as_a_subset(run, as_dict):
    model = torch.nn.Sequential(torch.nn.Linear(2, 2), torch.nn.Linear(2, 2))
    save(run, 1, {"model": model})
    part = torch.nn.Sequential(torch.nn.Linear(2, 2))
    state = {"model": part.state_dict() if as_dict else part}
    with pytest.raises(ValueError, match=r"model\.1\.bias, model\.1\.weight; pass subset=True"):
        load(run, state)
    load(run, state, subset=True)
    assert torch.equal(part[0].weight, model[0].weight)
    assert len(state["model"]) == (2 if as_dict else 1)


@pytest.mark.parametrize("version", RELEASES)
def test_checkpoint_of_a_release_comes_back_or_the_load_fails(cluster, run, tmp_path, monkeypatch, version):
    name = "released_" + version.replace(".", "_")
    export(RELEASES[version], tmp_path).rename(tmp_path / name)
    monkeypatch.syspath_prepend(tmp_path)
    released, old = importlib.import_module(name), importlib.import_module(name + ".torch")
    client = released.Client(cluster.plain, access_key=cluster.key, secret_key=cluster.secret)
    first, second = new_job(), new_job()
    train(**first)
    plain = {"counts": {1: 2, 3: 4}, "history": [{}, {"loss": 1}, torch.ones(1)], "empty": {}}
    old.save(
        released.Checkpoints(client, run.bucket, "run"),
        3,
        {**first, **plain, "in": [Holder(7), Holder(torch.ones(1))]},
    )

    state, holder = {"counts": {1: 0}, "history": [], "empty": {}}, Holder()
    load(run, {**second, "in": [holder, Holder(torch.zeros(1))]})
    load(run, state)
    assert (train(**second), contents(state), holder.value) == (train(**first), contents(plain), 7)
    unknown_keys = {"counts": {}}
    if version in ("0.3.0", "0.4.0"):  # They did not record the types of keys.
        with pytest.raises(ValueError, match="whether the key is 1 or '1'"):
            load(run, unknown_keys)
    else:
        load(run, unknown_keys)
        assert unknown_keys == {"counts": plain["counts"]}


def test_plain_pytorch_loads_a_checkpoint_and_an_unknown_version_is_rejected(run, tmp_path):
    weight = torch.rand(100_000)
    for step in (1, 2):
        save(run, step, {"model": {"weight": weight}, "step": step})
    prefix = run.latest().prefix
    for key in run.client.keys(run.bucket, prefix):
        (tmp_path / key.removeprefix(prefix)).write_bytes(run.client.get(run.bucket, key))
    state = {"model": {"weight": torch.zeros(100_000)}, "step": 0}
    dcp.load(state, checkpoint_id=tmp_path)
    assert contents(state) == contents({"model": {"weight": weight}, "step": 2})

    metadata = BucketReader(run, run.latest()).metadata
    records = [[("step", "step", pickle.dumps(None))]]
    metadata.sandstore_structure = {"version": 1, "ranks": pickle.dumps(records)}
    run.client.put(run.bucket, prefix + ".metadata", pickle.dumps(metadata))
    assert load(run, {"step": None}) == 2
    metadata.sandstore_structure["version"] = 2
    for damaged in (pickle.dumps(metadata), b"text"):
        run.client.put(run.bucket, prefix + ".metadata", damaged)
        with pytest.raises(InvalidData):
            load(run, state)


def test_stored_structure_of_version_1_has_its_keys_and_containers():
    stored = (Path(__file__).parents[1] / "formats/checkpoint-structure-v1").read_bytes()
    metadata = SimpleNamespace(sandstore_structure=pickle.loads(stored))
    nodes = read_structure(metadata, Ranks(), ["a.b", "a", "history"]).nodes
    assert nodes == {
        "a.b": Node("a.b"),
        "a": Node("a", {"b~": Node("b"), "1": Node(1)}, Counter()),
        "history": Node("history", {0: Node(0), 1: Node(1, {}, {})}, []),
    }
    assert type(nodes["a"].empty) is Counter
