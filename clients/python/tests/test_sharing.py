"""Objects that share blocks with an earlier one, and the gateway's patches of parts."""

import dataclasses
import json
import random
from contextlib import contextmanager
from unittest import mock
from xml.etree import ElementTree

import pytest

from sandstore import SandstoreError, _streams
from sandstore._digests import COPIES_MAX, Chunk, Digests, encode
from sandstore._sharing import _IN_BODY, _RECORD, successor
from sandstore._transport import Request

KIB, MIB = 1 << 10, 1 << 20


@contextmanager
def recorded(client, change=lambda request: request):
    """Yields the requests that a client sends in the block."""
    requests, attempt = [], client._transport.attempt
    with mock.patch.object(
        client._transport, "attempt", lambda request: requests.append(request) or attempt(change(request))
    ):
        yield requests


def sent(requests):
    return sum(len(request.body) for request in requests)


def extents(cluster, bucket, key):
    return json.loads(cluster.run("info", "--json", "--limit", 100_000, f"/{bucket}/{key}"))["extents"]


def new_bytes(cluster, bucket, key, earlier):
    """Returns how much of an object is not in the blocks of an earlier one."""
    shared = {extent.get("block") for extent in extents(cluster, bucket, earlier)} - {None, 0}
    return sum(each["length"] for each in extents(cluster, bucket, key) if each.get("block") not in shared)


def layers(seed, count=60):
    """Returns frozen tensors, each followed by a trained one of a nineteenth of its size."""
    frozen, trained = random.Random(0), random.Random(seed)
    return [each for _ in range(count) for each in (frozen.randbytes(95_000), trained.randbytes(5_000))]


def write(client, bucket, key, previous, tensors):
    with successor(client, bucket, key, previous) as file:
        for tensor in tensors:
            file.write(b"header")
            file.write(tensor)
    return b"".join(b"header" + tensor for tensor in tensors)


def test_user_sends_and_stores_only_changes_and_can_delete_the_source(cluster, agent_keys, home, monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", 5 * MIB)
    client, first, second = cluster.client(**agent_keys), f"{home}/a b/ä?", f"{home}/second"
    write(client, "agents", first, None, layers(1))
    with recorded(client) as requests:
        data = write(client, "agents", second, first, [bytes(3000), *layers(2)])
    assert len(requests) == 6  # The digests, the start, two parts, the completion and the new digests.
    assert 0.05 < sent(requests) / len(data) < 0.06
    assert 0.05 < new_bytes(cluster, "agents", second, first) / len(data) < 0.06
    client.delete("agents", first)
    assert client.get("agents", second) == data


@pytest.mark.parametrize("fault", ["deleted", "replaced", "damaged digests", "rejected range"])
def test_source_that_cannot_be_shared_only_costs_the_upload(client, bucket, fault):
    size = len(write(client, bucket, "first", None, layers(1, 3)))
    if fault == "damaged digests":
        client.put(bucket, "first.digests", client.get(bucket, "first.digests")[:-36])

    def change(request):
        if "x-amz-copy-source" not in request.headers:
            return request
        if fault == "deleted":
            client.delete(bucket, "first")
        elif fault == "replaced":
            client.put(bucket, "first", bytes(size))
        else:
            return dataclasses.replace(request, headers={**request.headers, "x-amz-copy-source-range": "x"})
        return request

    with recorded(client, change):
        data = write(client, bucket, "second", "first", layers(2, 3))
    assert client.get(bucket, "second") == data
    with recorded(client) as requests:
        write(client, bucket, "third", "second", layers(3, 3))
    assert sent(requests) < len(data) / 10


def chunks_of(tensors):
    return [Chunk.of(memoryview(tensor)) for tensor in tensors]


@pytest.mark.parametrize("seed", range(30))
def test_patch_rebuilds_any_rearrangement(seed):
    chance = random.Random(seed)
    pool = [chance.randbytes(chance.choice([5, 3 * KIB, 70 * KIB])) for _ in range(8)] + [bytes(70 * KIB)]
    old = [*chance.choices(pool, k=30), pool[-1]]
    new = [each for tensor in old for each in chance.choice([[tensor]] * 6 + [[], chance.choices(pool, k=2)])]
    new.append(pool[-1])
    source, expected = b"".join(old), b"".join(new)
    patch = Digests(encode("old", "", chunks_of(old))).patch(chunks_of(new), 0)
    part = bytearray(len(expected))
    for start, end, offset in patch.copies:
        part[start:end] = source[offset : offset + end - start]
    for start, end in patch.writes:
        part[start:end] = expected[start:end]
    assert part == expected


def test_patch_has_one_copy_for_tensors_in_place_and_never_more_than_the_limit():
    def chunks(numbers):
        return [Chunk(64 * KIB, number.to_bytes(32, "big")) for number in numbers]

    digests = Digests(encode("old", "", chunks(range(2000))))
    assert len(digests.patch(chunks(i if i % 2 else 5000 for i in range(2000)), 0).copies) == 1
    assert len(digests.patch(chunks(reversed(range(2000))), 0).copies) == COPIES_MAX
    assert digests.patch(chunks([5000]), 0) is None


def test_digests_of_version_1_are_read():
    data = (
        b'{"version": 1, "name": "a", "etag": "e"}\n\x00\x01\x00\x00' + b"d" * 32 + bytes.fromhex("b372363e")
    )
    digests = Digests(data)
    assert (digests.name, digests.etag) == ("a", "e")
    assert digests.patch([Chunk(64 * KIB, b"d" * 32)], 0) == ([(0, 64 * KIB, 0)], [])


def patch_part(client, bucket, body, source, **headers):
    call, path = client._transport.call, f"/{bucket}/target"
    started = ElementTree.fromstring(call(Request("POST", path, query={"uploads": ""}, headers=headers))[0])
    query = {"uploadId": started.findtext("{*}UploadId"), "partNumber": "1"}
    headers = {"x-amz-copy-source": source, "x-amz-copy-source-range": "sandstore-patch"}
    return call(Request("PUT", path, body, query, headers))


@pytest.mark.parametrize(
    ("body", "message"),
    [
        (_RECORD.pack(0, 4, 7), "offset in the source is 7, but must be 0 to 6"),
        (_RECORD.pack(0, 4, -2), "offset in the source is -2"),
        (_RECORD.pack(-1, 4, 0), "offset in the part is -1"),
        (_RECORD.pack(0, 0, 0), "length is 0"),
        (_RECORD.pack((32 << 30) - 1, 2, 0), "length is 2, but must be 1 to 1"),
        (_RECORD.pack(0, 4, _IN_BODY) + b"abc", "ends within a record"),
        (bytes(23), "ends within a record"),
        ((_RECORD.pack(0, 1, _IN_BODY) + b"a") * 65_537, "records is 65537, but must be 1 to 65536"),
        pytest.param(
            _RECORD.pack(0, 1, 0) * 513, "copies is 513, but must be 1 to 512", marks=pytest.mark.long
        ),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_invalid_patch_is_rejected(client, bucket, body, message):
    client.put(bucket, "source", b"0123456789")
    with pytest.raises(SandstoreError, match=message):
        patch_part(client, bucket, body, f"{bucket}/source")


def test_patch_needs_a_readable_source_and_an_upload_without_checksums(
    cluster, client, bucket, agent_keys, home
):
    client.put(bucket, "source", b"0123456789")
    body, source = _RECORD.pack(0, 10, 0), f"{bucket}/source"
    with pytest.raises(SandstoreError, match="checksum algorithm"):
        patch_part(client, bucket, body, source, **{"x-amz-checksum-algorithm": "CRC32"})
    with pytest.raises(PermissionError):
        patch_part(cluster.client(**agent_keys), f"agents/{home}", body, source)
