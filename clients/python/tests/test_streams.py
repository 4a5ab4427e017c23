import io
import os
import random
from contextlib import suppress

import pytest
from test_transport import starting_at

from sandstore import NotFound, PreconditionFailed, SandstoreError, _streams
from sandstore._transport import Request

PART = 5 << 20


@pytest.fixture(autouse=True)
def small_parts(monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", PART)


@pytest.mark.parametrize("size", [0, PART, PART + 1, 3 * PART + 7])
def test_object_appears_at_the_end_and_reads_back_at_any_position(client, bucket, size):
    data = os.urandom(size)
    with client.writer(bucket, "a") as file:
        for start in range(0, size, 3_000_001):
            file.write(data[start : start + 3_000_001])
        assert file.tell() == size
        assert not list(client.keys(bucket))
    assert client.get(bucket, "a") == data

    choose = random.Random(size)
    with client.reader(bucket, "a") as file:
        assert file.read() == data
        assert file.seek(0, io.SEEK_END) == size
        for bits in range(22):
            start = file.seek(choose.randint(0, size + 1))
            assert file.read(1 << bits) == data[start : start + (1 << bits)]


def test_exception_keeps_the_old_object_and_leaves_no_upload(client, bucket):
    client.put(bucket, "a", b"old")
    with pytest.raises(KeyError), client.writer(bucket, "a") as file:
        file.write(bytes(PART + 1))
        raise KeyError
    assert client.get(bucket, "a") == b"old"
    uploads, _ = client._transport.call(Request("GET", f"/{bucket}", query={"uploads": ""}))
    assert b"<Upload>" not in uploads


def test_ignored_write_error_stores_nothing(client, bucket):
    late = bucket + "-late"
    with pytest.raises(SandstoreError, match="earlier write failed"), client.writer(late, "a") as file:
        with suppress(NotFound):
            file.write(bytes(PART + 1))
        client.create_bucket(late)
    assert not list(client.keys(late))


def test_reader_never_mixes_versions(client, bucket):
    with pytest.raises(NotFound):
        client.reader(bucket, "a")
    with client.writer(bucket, "a") as file:
        file.write(bytes(PART + 1))
    with client.reader(bucket, "a") as old:
        assert old.read(1) == b"\0"
        with client.writer(bucket, "a") as file:
            file.write(b"x" * (PART + 1))
        with pytest.raises(PreconditionFailed):
            old.read()


def test_streams_continue_on_another_gateway(cluster, client, bucket):
    data = os.urandom(4 * PART)
    client.put(bucket, "source", data)
    try:
        with (
            starting_at(cluster, cluster.plain).reader(bucket, "source") as source,
            starting_at(cluster, cluster.plain).writer(bucket, "copy") as copy,
        ):
            copy.write(source.read(2 * PART + 1))
            cluster.kill_plain()
            copy.write(source.read())
    finally:
        cluster.kill_plain()
        cluster.start_plain()
    assert client.get(bucket, "copy") == data
