import copy
import importlib
import multiprocessing
import pickle
from concurrent.futures import ProcessPoolExecutor

import pytest
from test_compatibility import RELEASES, export, imported

from sandstore import AccessDenied, BatchDataset, Checkpoints, Client, StreamingDataset, _secrets


@pytest.fixture
def forget(monkeypatch):
    """Makes this process a new one, which has seen no secret."""
    return lambda: monkeypatch.setattr(_secrets, "_known", {})


@pytest.fixture
def dataset(client, bucket):
    client.put(bucket, "a", b"data")
    return BatchDataset(client, bucket, ["a"])


def test_no_pickle_or_repr_has_the_secret(cluster, client, bucket, dataset):
    options = client.storage_options()
    assert f"{options['secret']}" == cluster.secret != str(options["secret"])
    holders = [client, dataset, StreamingDataset(dataset, 1), Checkpoints(client, bucket, "run"), options]
    holders += [client.pin(bucket, "job"), client.snapshots, vars(client._transport)["credentials"]]
    for holder in holders + copy.deepcopy(holders) + pickle.loads(pickle.dumps(holders)):
        assert cluster.secret not in repr(holder)
        for protocol in range(pickle.HIGHEST_PROTOCOL + 1):
            assert cluster.secret.encode() not in pickle.dumps(holder, protocol)


def test_pickle_loads_without_the_secret_and_works_once_the_environment_has_it(
    cluster, dataset, forget, monkeypatch
):
    pickled = pickle.dumps(dataset)
    forget()
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "another")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", cluster.secret)
    loaded = pickle.loads(pickled)
    with pytest.raises(AccessDenied, match=f"MissingSecretKey.*{cluster.key}"):
        loaded[0]
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", cluster.key)
    assert loaded[0] == b"data"


def test_pickle_finds_its_secret_in_a_context(cluster, dataset, forget, monkeypatch, tmp_path):
    path = tmp_path / "contexts"
    path.touch(0o600)
    path.write_text(f"[a]\n[b]\ns3_access_key = {cluster.key}\ns3_secret_key = {cluster.secret}\n")
    monkeypatch.setenv("SANDSTORECONFIG", str(path))
    pickled = pickle.dumps(dataset)
    forget()
    assert pickle.loads(pickled)[0] == b"data"


def test_tasks_of_a_spawned_pool_have_a_secret_that_was_an_argument(dataset):
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        assert pool.submit(dataset.__getitem__, 0).result(60) == b"data"


def test_only_the_most_recent_secrets_are_remembered(forget):
    forget()
    for number in range(_secrets._KNOWN_MAX + 1):
        Client("http://127.0.0.1:1", access_key=str(number), secret_key="s")
    assert [_secrets.find(key, "http://127.0.0.1:1") for key in "01"] == ["", "s"]


@pytest.mark.parametrize("version", RELEASES)
def test_released_pickle_works_and_loses_its_secret_when_pickled_again(
    cluster, bucket, dataset, forget, version, tmp_path, monkeypatch
):
    with imported(export(RELEASES[version], tmp_path)):
        released = importlib.import_module("sandstore")
        old = released.Client(cluster.plain, access_key=cluster.key, secret_key=cluster.secret)
        pickled = pickle.dumps(released.BatchDataset(old, bucket, ["a"]))
    forget()
    if version not in ("0.3.0", "0.4.0"):  # Only their pickles have the secret.
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", cluster.key)
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", cluster.secret)
    loaded = pickle.loads(pickled)
    assert loaded[0] == b"data"
    assert cluster.secret.encode() not in pickle.dumps(loaded)
