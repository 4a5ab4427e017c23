import gzip
import json
import os
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from unittest import mock
from xml.etree import ElementTree

import pytest

import origins
from cluster import free_port
from sandstore import AccessDenied, BatchDataset, Client, Item, JsonlDataset, NotFound, SandstoreError
from sandstore._tar import pack
from sandstore._transport import Request, Transient

OBJECTS = {
    "a/1": b"1",
    "a/2": b"",
    "b/ü +%.bin": os.urandom(5 << 20),
    "c": b"3",
    "s.tar": pack([("m", b"member")]),
}
NO_KEY = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}


def command(cluster, endpoint, *arguments, **variables):
    environment = cluster.environment | origins.variables(endpoint) | variables
    return subprocess.run(
        [origins.SANDSTORE, *arguments], env=environment, text=True, capture_output=True, timeout=120
    )


def counts(result):
    assert result.stdout, result.stderr
    report = json.loads(result.stdout)
    assert (result.returncode == 0) == (report["failed"] == 0)
    return report["copied"], report["current"], report["failed"]


@contextmanager
def gateway(cluster, endpoint, *options, **variables):
    address = f"127.0.0.1:{free_port()}"
    arguments = ["s3", "--keys", cluster.directory / "s3.keys", "--listen", address, *options]
    with origins.running(
        [origins.SANDSTORE, *arguments], **cluster.environment | origins.variables(endpoint) | variables
    ):
        client = cluster.client("http://" + address, timeout=120)
        client.storage_options()
        yield client


@pytest.fixture(
    scope="module", params=[origins.minio, pytest.param(origins.second_cluster, marks=pytest.mark.long)]
)
def endpoint(request, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("origin")) as url:
        yield url


@pytest.fixture
def origin(endpoint, bucket):
    """A client of the other store, where the bucket has the objects below `set/`."""
    origin = Client(endpoint, access_key=origins.KEY, secret_key=origins.SECRET)
    origin.create_bucket(bucket)
    origin.put(bucket, "settings", b"outside the prefix")
    for key, data in {"": b"", **OBJECTS}.items():
        origin.put(bucket, "set/" + key, data)
    return origin


def test_second_import_copies_only_what_is_missing_or_changed(cluster, client, bucket, endpoint, origin):
    arguments = "import", "--json", f"s3://{bucket}/set", f"/{bucket}"
    assert counts(command(cluster, endpoint, *arguments)) == (5, 0, 0)
    client.delete(bucket, "a/1")
    origin.put(bucket, "set/c", b"4")
    assert counts(command(cluster, endpoint, *arguments)) == (2, 3, 0)
    assert list(client.keys(bucket)) == list(OBJECTS)
    for key in OBJECTS:
        assert client.get_with_etag(bucket, key) == origin.get_with_etag(bucket, "set/" + key)


def test_listed_key_keeps_its_spaces_and_a_miss_names_them(cluster, bucket, endpoint, origin, tmp_path):
    origin.put(bucket, "set/spaced ", b"1")
    (tmp_path / "keys").write_text("spaced \nc \n")
    result = command(
        cluster, endpoint, "import", "--json", f"s3://{bucket}/set", f"/{bucket}", "--list", tmp_path / "keys"
    )
    assert counts(result) == (1, 0, 1)
    assert "'c ' starts or ends with white space" in result.stderr


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"", "has no keys"),
        ("a\ncafé".encode("cp1252"), "line 2: not UTF-8"),
        ("a".encode("utf-16-le"), "line 1: not UTF-8"),
    ],
)
def test_unusable_list_is_rejected_before_any_fetch(cluster, bucket, faulty, tmp_path, content, message):
    (tmp_path / "keys").write_bytes(content)
    before = faulty.gets.total()
    result = command(
        cluster, faulty.endpoint, "import", "s3://origin", f"/{bucket}", "--list", tmp_path / "keys"
    )
    assert result.returncode != 0
    assert message in result.stderr
    assert faulty.gets.total() == before


def list_by_marker(client, bucket):
    names = [""]
    while len(names) < 10:
        query = {"delimiter": "/", "max-keys": "1", "marker": names[-1]}
        page = ElementTree.fromstring(client._transport.call(Request("GET", "/" + bucket, query=query))[0])
        names.append(page.findtext("{*}Contents/{*}Key") or page.findtext("{*}CommonPrefixes/{*}Prefix"))
        if page.findtext("{*}IsTruncated") == "false":
            break
    return names[1:]


def test_dataset_of_an_attached_bucket_outlives_the_copy_of_its_shard(
    cluster, client, bucket, endpoint, origin
):
    origin.put(bucket, "set/0.tar", pack([("0.bin", bytes(300_000))]))
    with gateway(cluster, endpoint, "--attach", f"{bucket}=s3://{bucket}/set") as cache:
        dataset = BatchDataset.from_shards(cache, bucket, ["0.tar"])
        client.delete(bucket, "0.tar")
        assert len(BatchDataset.from_shards(cache, bucket, ["0.tar"])) == 1
        assert list(client.keys(bucket)) == [], "opening must not fetch the shard again"
        assert list(dataset) == [{"bin": bytes(300_000)}]
        client.delete(bucket, "0.tar")
        origin.put(bucket, "set/0.tar", pack([("1.bin", bytes(300_000))]))
        with pytest.raises(SandstoreError, match="PreconditionFailed"):
            dataset[0]


def test_attached_jsonl_is_indexed_without_a_copy(cluster, client, bucket, endpoint, origin):
    origin.put(bucket, "set/0.jsonl", b'{"a": 1}\n\n2\n')
    with gateway(cluster, endpoint, "--attach", f"{bucket}=s3://{bucket}/set") as cache:
        dataset = JsonlDataset(cache, bucket, ["0.jsonl"])
        assert list(client.keys(bucket)) == []
        assert list(dataset) == list(JsonlDataset(cache, bucket, ["0.jsonl"])) == [{"a": 1}, 2]
        client.delete(bucket, "0.jsonl")
        origin.put(bucket, "set/0.jsonl", b"1234\n")
        assert list(JsonlDataset(cache, bucket, ["0.jsonl"])) == [1234]
        with pytest.raises(SandstoreError, match="PreconditionFailed"):
            dataset[0]


def test_index_of_an_attached_compressed_file_outlasts_its_copy(cluster, client, bucket, endpoint, origin):
    origin.put(bucket, "set/0.jsonl.gz", gzip.compress(b'{"a": 1}\n' * 40_000, compresslevel=0))
    with gateway(cluster, endpoint, "--attach", f"{bucket}=s3://{bucket}/set") as cache:
        assert JsonlDataset(cache, bucket, ["0.jsonl.gz"])[-1] == {"a": 1}
        client.delete(bucket, "0.jsonl.gz")
        with mock.patch.object(JsonlDataset, "_scan", side_effect=AssertionError):
            assert len(JsonlDataset(cache, bucket, ["0.jsonl.gz"])) == 40_000


def test_attached_bucket(cluster, client, bucket, endpoint, origin, tmp_path):
    with gateway(cluster, endpoint, "--attach", f"{bucket}=s3://{bucket}/set") as cache:
        assert list(cache.keys(bucket)) == list(OBJECTS)
        assert list_by_marker(cache, bucket) == ["a/", "b/", "c", "s.tar"]
        assert (
            cache._transport.call(Request("HEAD", f"/{bucket}/c"))[1]
            == origin.get_with_etag(bucket, "set/c")[1]
        )
        with pytest.raises(SandstoreError, match="404"):
            cache._transport.call(Request("HEAD", f"/{bucket}/a"))
        assert list(client.keys(bucket)) == []

        assert cache.get(bucket, "c") == b"3"
        cold = cache.iter_batch(
            bucket, ["a/1", "none", Item("s.tar", "m"), Item("s.tar", "n"), "../settings"]
        )
        assert [getattr(each, "code", each) for each in cold] == [
            b"1",
            "NoSuchKey",
            b"member",
            "NoSuchKey",
            "InvalidArgument",
        ]
        for write in (
            lambda: cache.put(bucket, "c", b""),
            lambda: cache.put_batch(bucket, {"c": b""}),
            lambda: cache.delete(bucket, "c"),
        ):
            with pytest.raises(AccessDenied, match="read-only"):
                write()

        etag = origin.put(bucket, "set/c", b"4")
        assert cache._transport.call(Request("GET", f"/{bucket}/c", headers={"if-match": etag}))[0] == b"4"

        origin.put(bucket, "set/a/1", b"5")
        (tmp_path / "keys").write_text("a/1\r\nc\r\n\r\nb/ü +%.bin\r\nnone", encoding="utf-8-sig")
        assert counts(
            command(cluster, endpoint, "prefetch", "--json", bucket, "--list", tmp_path / "keys")
        ) == (2, 1, 1)
        assert cache.get(bucket, "a/1") == b"5"


def test_public_bucket_needs_no_key(cluster, client, bucket, endpoint, origin):
    arguments = "import", "--json", f"s3://{bucket}/set", f"/{bucket}"
    with gateway(cluster, endpoint, "--attach", f"{bucket}-cache=s3://{bucket}/set", **NO_KEY) as cache:
        denied = command(cluster, endpoint, *arguments, **NO_KEY)
        assert denied.returncode != 0
        assert "HTTP 403 AccessDenied; the request was unsigned because no key is set" in denied.stderr
        with pytest.raises(SandstoreError, match="no key is set"):
            cache.get(f"{bucket}-cache", "c")

        statement = {
            "Effect": "Allow",
            "Principal": "*",
            "Action": ["s3:GetObject", "s3:ListBucket"],
            "Resource": [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"],
        }
        policy = json.dumps({"Version": "2012-10-17", "Statement": [statement]}).encode()
        origin._transport.call(Request("PUT", f"/{bucket}", query={"policy": ""}, body=policy))
        assert list(cache.keys(f"{bucket}-cache")) == list(OBJECTS)
        assert cache.get(f"{bucket}-cache", "c") == b"3"
    result = command(cluster, endpoint, *arguments, "--no-sign-request", AWS_ACCESS_KEY_ID="unknown")
    assert counts(result) == (5, 0, 0)
    assert {key: client.get(bucket, key) for key in OBJECTS} == OBJECTS


@pytest.fixture(scope="module")
def faulty():
    with origins.FaultyOrigin() as server:
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def cache(cluster, faulty):
    with gateway(
        cluster, faulty.endpoint, "--attach", "faulty=s3://origin", "--bucket-mode", "700"
    ) as client:
        yield client


def test_readers_on_two_gateways_share_one_fetch(cluster, faulty, cache):
    with (
        gateway(cluster, faulty.endpoint, "--attach", "faulty=s3://origin") as other,
        ThreadPoolExecutor(16) as threads,
    ):
        assert set(threads.map(lambda client: client.get("faulty", "slow"), [cache, other] * 8)) == {
            faulty.data
        }
    assert faulty.gets["slow"] == 1


def test_interrupted_fetch_continues_where_it_stopped(client, bucket, faulty, cache):
    cache._transport.call(
        Request("PUT", f"/{bucket}/copy", headers={"x-amz-copy-source": "faulty/interrupted"})
    )
    with client._transport.attempt(Request("GET", f"/{bucket}/copy")) as response:
        assert (response.read(), response.getheader("x-amz-meta-label")) == (faulty.data, "cat")
    assert faulty.gets["interrupted"] == 3


def test_faults_are_reported_and_leave_no_object(client, cache):
    def check(fault, message):
        with (
            pytest.raises((Transient, SandstoreError), match=message),
            cache._transport.attempt(Request("GET", "/faulty/" + fault)),
        ):
            pass
        with pytest.raises(NotFound):
            client.get("faulty", fault)

    faults = {
        "403": "OriginRejected.*HTTP 403",
        "500": "OriginUnavailable",
        "silent": "OriginUnavailable",
        "corrupt": "does not match the MD5",
        "changed": "has changed",
        "no-ranges": "cannot be read by range",
        "truncated": "OriginUnavailable",
    }
    with ThreadPoolExecutor(len(faults)) as threads:
        list(threads.map(check, faults, faults.values()))


def test_user_without_access_reaches_neither_cache_nor_origin(cluster, faulty, cache):
    eve = Client(cache.storage_options()["endpoint_url"], **cluster.add_user("eve"))
    before = faulty.gets.total()
    for read in (
        lambda: eve.get("faulty", "a"),
        lambda: eve.get_batch("faulty", ["a"]),
        lambda: eve.members("faulty", "a"),
        lambda: list(eve.keys("faulty")),
    ):
        with pytest.raises(AccessDenied):
            read()
    assert faulty.gets.total() == before


def test_expired_copy_is_fetched_again(cluster, bucket, faulty):
    with gateway(cluster, faulty.endpoint, "--attach", f"{bucket}=s3://origin", "--attach-ttl", "2") as cache:
        deadline = time.monotonic() + 60
        while faulty.gets["expiring"] < 2:
            assert cache.get(bucket, "expiring") == faulty.data
            assert time.monotonic() < deadline
            time.sleep(0.5)


def test_cluster_up_attaches_a_bucket_and_stores_no_secret(cluster, faulty):
    up = "cluster", "up", "--dir", cluster.directory, "--s3", "--https"
    up += "--attach", "local=s3://origin", "--attach-ttl", "3600", "--bucket-mode", "700"
    assert "to the running gateway: stop it first" in command(cluster, faulty.endpoint, *up).stderr
    try:
        cluster.kill_gateway()
        for _ in range(2):
            result = command(cluster, faulty.endpoint, *up)
            assert result.returncode == 0, result.stderr
        assert cluster.client().get("local", "object") == faulty.data
        with pytest.raises(AccessDenied):
            cluster.client(**cluster.add_user("mallory")).get("local", "object")

        arguments = subprocess.check_output(
            ["ps", "-ww", "-o", "args=", str(cluster.gateway_pid())], text=True
        )
        assert "--attach-ttl=3600" in arguments
        files = [file.read_text() for file in cluster.directory.iterdir() if file.is_file()]
        assert origins.SECRET not in "".join([arguments, result.stdout, result.stderr, *files])
    finally:
        cluster.kill_gateway()
        cluster.start()


def test_stored_data_never_becomes_evictable(cluster, client, bucket, faulty, cache):
    client.put(bucket, "precious", b"")
    attach = (
        "s3",
        "--keys",
        cluster.directory / "s3.keys",
        "--listen",
        "127.0.0.1:0",
        "--attach",
        f"{bucket}=s3://origin",
    )
    assert "is not empty" in command(cluster, faulty.endpoint, *attach).stderr
    cluster.run("chown", "7:7", f"/{bucket}")
    assert "must belong to root" in command(cluster, faulty.endpoint, *attach).stderr
    assert "use prefetch" in command(cluster, faulty.endpoint, "import", "s3://other", "/faulty/below").stderr


def test_prefetch_from_another_store_is_rejected(cluster, cache, tmp_path):
    (tmp_path / "keys").write_text("a")
    assert (
        "caches the store at"
        in command(cluster, cluster.plain, "prefetch", "faulty", "--list", tmp_path / "keys").stderr
    )


def test_absent_origin_is_named(cluster):
    absent = f"http://127.0.0.1:{free_port()}"
    result = command(cluster, absent, "import", "s3://origin", "/unused")
    assert result.returncode == 69
    assert f"cannot read s3://origin/: {absent}" in result.stderr
