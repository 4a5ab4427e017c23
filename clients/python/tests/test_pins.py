import json
import pickle
import sys
import threading
import warnings
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from types import SimpleNamespace

import pytest

from fakes import streaming_loader
from sandstore import (
    BatchDataset,
    DatasetChanged,
    Item,
    NotFound,
    PreconditionFailed,
    ResumableSampler,
    Snapshots,
    StreamingDataset,
    _identity,
    _pins,
    _tar,
)
from sandstore._errors import error_for
from sandstore._identity import identify

FILES = {f"train/{i:02}": b"%d" % i for i in range(1, 25)}


@pytest.fixture
def train(client, bucket):
    client.put_batch(bucket, {**FILES, "train/folder/": b"", "training": b"outside"})
    return f"{bucket}/train"


def loader_of(client, pin):
    return streaming_loader(BatchDataset(client, pin.bucket, pin.keys()), 4, block_size=2)


def test_job_resumes_with_its_samples_after_files_are_added_replaced_and_deleted(
    cluster, client, bucket, train
):
    expected = list(loader_of(client, client.pin(train, "job")))
    first = loader_of(client, client.pin(train, "job"))
    batches = iter(first)
    seen = [next(batches), next(batches)]
    state = json.loads(json.dumps(first.state_dict()))
    client.put_batch(bucket, {"train/00": b"added", "train/07": b"replaced"})
    client.delete(bucket, "train/09")
    restarted = cluster.client()
    second = loader_of(restarted, restarted.pin(train, "job"))
    second.load_state_dict(state)
    assert seen + list(second) == expected
    assert sorted(data for batch in expected for data in batch) == sorted(FILES.values())


@pytest.mark.parametrize("through_the_cli", [False, pytest.param(True, marks=pytest.mark.long)])
def test_state_fits_a_new_snapshot_only_if_it_has_the_same_files(
    cluster, client, bucket, train, tmp_path, through_the_cli
):
    if through_the_cli:  # Its ETag is no MD5.
        (tmp_path / "file").write_bytes(b"local")
        cluster.run("put", tmp_path / "file", f"/{train}/local")
    pin = client.pin(train, "job")
    state = loader_of(client, pin).state_dict()
    pin.release()
    pin = client.pin(train, "job")
    loader_of(client, pin).load_state_dict(state)
    pin.release()
    client.put(bucket, "train/07", b"8")
    changed = loader_of(client, client.pin(train, "job"))
    with pytest.raises(DatasetChanged, match=f"{train}/"):
        changed.load_state_dict(state)
    del state["data"]  # As release 0.4.0 saves it.
    state["version"] = 1
    changed.load_state_dict(state)


@pytest.mark.parametrize("sample", [str, Item, lambda key: {"image": key}])
def test_unpinned_job_resumes_only_while_its_own_files_are_unchanged(client, bucket, train, sample):
    def loader():
        dataset = BatchDataset(client, bucket, map(sample, list(FILES)[::2]))
        return streaming_loader(dataset + dataset, 4, block_size=2)

    state = json.loads(json.dumps(loader().state_dict()))
    client.put_batch(bucket, {"train/01": FILES["train/01"], "train/02": b"no sample"})
    loader().load_state_dict(state)
    client.put(bucket, "train/23", b"32")
    with pytest.raises(DatasetChanged, match=f"{train}/.*changed"):
        loader().load_state_dict(state)
    del state["data"]["contents"]  # As release 0.5.0 saves it.
    state["version"] = 1
    loader().load_state_dict(state)


def test_racing_ranks_share_one_snapshot_that_any_can_release(cluster, client, bucket, train):
    def rank(number):
        own = cluster.client()
        pin = own.pin(train, "job")
        own.put(bucket, f"train/new{number}", b"")
        return pin

    with ThreadPoolExecutor(6) as threads:
        pins = list(threads.map(rank, range(6)))
    assert {tuple(pin.keys()) for pin in pins} == {tuple(pins[0].prefix + key[6:] for key in FILES)}
    assert list(pins[0].keys("2")) == [f"train/.snapshots/pin-job/{i}" for i in range(20, 25)]
    (snapshot,) = client.snapshots.list(train)
    assert timedelta(days=14) <= snapshot.expires - snapshot.created < timedelta(days=15)
    for pin in pins:
        pin.release()
    assert client.snapshots.list(train) == []


def test_running_job_renews_its_snapshot_through_an_outage(client, train, monkeypatch):
    client.snapshots.create(train, "pin-job", ttl=timedelta(hours=1))
    renew, calls, done = Snapshots.renew, [], threading.Event()

    def recorded(self, directory, name, ttl):
        calls.append(ttl)
        if len(calls) == 2:
            raise error_for("Unavailable", "no gateway")
        renew(self, directory, name, ttl=ttl * len(calls))
        if len(calls) == 3:
            done.set()

    monkeypatch.setattr(Snapshots, "renew", recorded)
    monkeypatch.setattr(_pins, "_RENEWAL_SECONDS_MAX", 0.001)
    with pytest.warns(UserWarning, match="cannot renew"):
        pin = client.pin(train, "job", ttl=timedelta(days=1))
        assert done.wait(60)
    (snapshot,) = client.snapshots.list(train)
    assert snapshot.expires - snapshot.created >= timedelta(days=3)
    pin.release()


def test_cluster_that_cannot_renew_still_pins_and_warns(client, train, monkeypatch):
    def unsupported(*_, **__):
        raise error_for("NotImplemented", "PUT snapshots is not supported")

    monkeypatch.setattr(Snapshots, "renew", unsupported)
    for message in ("expires in 14 days", "cannot renew it"):
        with pytest.warns(UserWarning, match=message):
            assert client.pin(train, "job").snapshot == "pin-job"


def test_reader_without_a_snapshot_fails_on_a_change_and_can_use_the_owners(
    cluster, client, bucket, agent_keys
):
    directory, key = f"library/{bucket}", f"{bucket}/train/07"
    client.put_batch("library", {f"{bucket}/{name}": data for name, data in FILES.items()})
    reader = cluster.client(**agent_keys)
    with pytest.warns(UserWarning, match="cannot take a snapshot.*AccessDenied") as caught:
        pin = reader.pin(directory, "job")
    assert (pin.snapshot, caught[0].filename) == (None, __file__)
    state = loader_of(reader, pin).state_dict()
    dataset = pickle.loads(pickle.dumps(BatchDataset(reader, "library", [key, Item(key, length=1)])))
    assert dataset.__getitems__([0, 1]) == [b"7", b"7"]
    client.snapshots.create(directory, "pin-job")
    client.put("library", key, b"8")
    for index in (0, 1):
        with pytest.raises(PreconditionFailed):
            dataset[index]
    restarted = cluster.client(**agent_keys)
    with pytest.warns(UserWarning), pytest.raises(DatasetChanged):
        loader_of(restarted, restarted.pin(directory, "other")).load_state_dict(state)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        resumed = loader_of(restarted, restarted.pin(directory, "job"))
    resumed.load_state_dict(state)
    assert sorted(data for batch in resumed for data in batch) == sorted(FILES.values())


def test_user_pins_shards_in_its_own_directory(cluster, home, agent_keys):
    user = cluster.client(**agent_keys)
    user.put("agents", f"{home}/0.tar", _tar.pack([("a.txt", b"old")]))
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        pins = [user.pin(f"agents/{home}", "job") for _ in range(2)]
    user.put("agents", f"{home}/0.tar", _tar.pack([("a.txt", b"new")]))
    assert BatchDataset.from_shards(user, "agents", pins[1].keys())[0] == {"txt": b"old"}
    pins[0].release()


def test_misspelled_directory_and_invalid_arguments_are_rejected(client, bucket, train):
    for directory in (f"{bucket}/trian", "absent"):
        with pytest.raises(NotFound):
            client.pin(directory, "job")
    for directory, name, days in [
        (train, "", 1),
        (train, "a/b", 1),
        (train, "a", 0),
        (f"s3://{train}", "a", 1),
    ]:
        with pytest.raises(ValueError):
            client.pin(directory, name, ttl=timedelta(days))
    with pytest.raises(TypeError, match="timedelta"):
        client.pin(train, "job", ttl=3600)


def test_fingerprint_is_fixed_and_depends_on_names_order_and_ranges():
    def fingerprint(*samples, bucket="a"):
        return identify(BatchDataset(None, bucket, samples)).fingerprint

    variants = [("x", "y"), ("y", "x"), ("x", "z"), ("x", Item("y", start=1)), ("x", {"label": "y"}), ("x",)]
    assert len({fingerprint(*samples) for samples in variants}) == len(variants)
    assert fingerprint("x", "y") == fingerprint("x", "y", bucket="copy") == "ab0058f1b3f695043283d1b4ae11922b"


@pytest.fixture
def as_rank(monkeypatch):
    """Switches between ranks that share the store of a process group."""
    values, memories = {}, [{}, {}]
    store = SimpleNamespace(compare_set=lambda key, _, value: values.setdefault(key, value).encode())

    def switch(rank):
        group = SimpleNamespace(
            is_available=lambda: True,
            is_initialized=lambda: True,
            get_rank=lambda: rank,
            get_world_size=lambda: 2,
            distributed_c10d=SimpleNamespace(_get_default_store=lambda: store),
        )
        monkeypatch.setitem(sys.modules, "torch.distributed", group)
        monkeypatch.setattr(_identity, "_compared", memories[rank])

    return switch


def start(kind, names, **options):
    dataset = BatchDataset(None, "data", names.split())
    if kind == "stream":
        return StreamingDataset(dataset, 1, **options).set_epoch(0)
    return iter(ResumableSampler(dataset, 1, **options))


@pytest.mark.parametrize("kind", ["stream", "sampler"])
@pytest.mark.parametrize(
    "lists", [["t/1 t/2", "t/1 t/3"], ["t/1 t/3", "t/1 t/2"], ["t/a/1 t/a/2", "t/a/1 t/b/2"]]
)
def test_later_rank_fails_if_a_file_changed_between_the_listings_of_a_later_epoch(as_rank, kind, lists):
    as_rank(0)
    start(kind, "validation/1 validation/2")  # Only this rank has it.
    for rank in (0, 1):
        as_rank(rank)
        start(kind, f"t/{rank} t/5", rank=0, world_size=1)
        start(kind, "t/1 t/2")
    start(kind, lists[0])
    as_rank(0)
    with pytest.raises(DatasetChanged, match=r"data/t/: rank 0 has 2 samples .* but rank 1 has 2 samples"):
        start(kind, lists[1])
