import multiprocessing
import os
import pickle
import random
import socket
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import HTTPS, free_port
from sandstore import AccessDenied, Client, NotFound, SandstoreError, Unavailable
from sandstore._transport import _Pool


def starting_at(cluster, first, **options):
    client = cluster.client([first, HTTPS], **options)
    client._transport._pool = _Pool(first)
    return client


def test_batch_continues_after_its_gateway_and_a_node_are_killed(cluster, bucket):
    client = starting_at(cluster, cluster.plain)
    objects = {str(i): os.urandom(100_000) for i in range(37)}
    client.put_batch(bucket, objects)
    keys = list(objects) * 40
    try:
        for i, (key, data) in enumerate(zip(keys, client.iter_batch(bucket, keys), strict=True)):
            assert data == objects[key]
            if i == 10:
                cluster.kill_plain()
            if i == 700:
                cluster.kill("sandstore-1")
        assert client._transport._pool.endpoint == HTTPS
    finally:
        cluster.kill_plain()
        cluster.start()
        cluster.start_plain()


def test_hung_gateway_is_left_without_touching_the_global_generator(cluster, bucket):
    state = random.getstate()
    with socket.create_server(("127.0.0.1", 0)) as hung:
        client = starting_at(cluster, f"http://127.0.0.1:{hung.getsockname()[1]}", timeout=9)
        assert list(client.keys(bucket)) == []
    assert random.getstate() == state


def read_repeatedly(client, bucket, key):
    for _ in range(20):
        assert client.get_batch(bucket, [key]) == [key.encode()]


def test_client_is_shared_by_forks_pickles_and_threads(client, bucket):
    client.put_batch(bucket, {key: key.encode() for key in "abcd"})
    fork = multiprocessing.get_context("fork")
    children = [fork.Process(target=read_repeatedly, args=(client, bucket, key)) for key in "abc"]
    (connection,) = client._transport._pool.idle
    for child in children:
        child.start()
    read_repeatedly(client, bucket, "d")
    for child in children:
        child.join(60)
        assert child.exitcode == 0
    assert client._transport._pool.idle == [connection]
    copy = pickle.loads(pickle.dumps(client))
    with ThreadPoolExecutor() as threads:
        list(threads.map(lambda key: read_repeatedly(copy, bucket, key), "abcd"))


def test_abandoned_batches_release_their_resources(client, bucket):
    client.put_batch(bucket, {"a": bytes(500_000), "b": b"b"})
    for _ in range(26):  # The gateway admits 24 at a time.
        assert len(next(client.iter_batch(bucket, ["a"] * 1000))) == 500_000
    assert client.get_batch(bucket, ["b"]) == [b"b"]


def test_permanent_failures_are_not_retried(cluster, client, bucket):
    with pytest.raises(AccessDenied, match="SignatureDoesNotMatch"):
        cluster.client(secret_key="wrong").get_batch(bucket, ["a"])
    with pytest.raises(SandstoreError, match="set ca_bundle"):
        cluster.client(ca_bundle=None).get(bucket, "a")
    with pytest.raises(NotFound):
        client.put("absent", "a", bytes(30 << 20))


def test_anonymous_batch_is_denied(cluster, bucket):
    with pytest.raises(urllib.error.HTTPError, match="403"):
        urllib.request.urlopen(f"{cluster.plain}/v1/ml/moss/{bucket}", b"{}", timeout=30)


def test_unreachable_gateway_is_named():
    endpoint = f"http://127.0.0.1:{free_port()}"
    with pytest.raises(Unavailable, match=endpoint):
        Client(endpoint, access_key="k", secret_key="s", timeout=0.2).get("bucket", "a")


@pytest.mark.parametrize("endpoints", [None, ",", "localhost:9000", "s3://bucket", "http://localhost/bucket"])
def test_invalid_endpoint_is_rejected(endpoints):
    with pytest.raises(ValueError, match="endpoint"):
        Client(endpoints, access_key="k", secret_key="s")


def test_empty_key_does_not_address_the_bucket(client, bucket):
    with pytest.raises(ValueError, match="invalid key"):
        client.delete(bucket, "")
