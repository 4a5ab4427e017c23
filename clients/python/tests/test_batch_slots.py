"""The limit on concurrent batches in one gateway."""

import json
from contextlib import ExitStack, closing
from http.client import HTTPConnection

import pytest

from sandstore._tar import pack
from sandstore._transport import Request, Transient

READS_MAX, WRITES_MAX = 24, 9


def test_read_beyond_the_limit_gets_slow_down_until_a_reader_disconnects(cluster, bucket):
    client = cluster.client(cluster.plain)
    data = bytes(100_000)
    client.put(bucket, "a", data)
    body = json.dumps({"strm": True, "in": [{"objname": "a"}] * 1000}).encode()
    request = Request("GET", f"/v1/ml/moss/{bucket}", body)
    with ExitStack() as stalled:
        for _ in range(READS_MAX - 1):
            stalled.enter_context(client._transport.attempt(request))
        with client._transport.attempt(request):
            with pytest.raises(Transient, match="SlowDown"), client._transport.attempt(request):
                pass
            assert client.get(bucket, "a") == data
        with client._transport.attempt(request) as response:
            assert response.status == 200


def test_write_beyond_the_limit_gets_slow_down_and_stores_nothing(cluster, client, bucket):
    host, path = cluster.plain.removeprefix("http://"), f"/v1/ml/batch/{bucket}"
    bodies = {key: pack([(key, b"data")]) for key in map(str, range(WRITES_MAX))}
    with ExitStack() as stack:
        uploads = []
        for body in bodies.values():
            headers = client._transport.credentials.sign("PUT", path, "", {"host": host}, "UNSIGNED-PAYLOAD")
            headers |= {"content-length": str(len(body)), "expect": "100-continue"}
            upload = stack.enter_context(closing(HTTPConnection(host, timeout=60)))
            upload.request("PUT", path, headers=headers)
            # The gateway requests the body only after it has reserved memory for it.
            assert upload.sock.recv(100).startswith(b"HTTP/1.1 100")
            uploads.append((upload, body))

        extra = Request("PUT", path, pack([("extra", b"data")]))
        with (
            pytest.raises(Transient, match="SlowDown"),
            cluster.client(cluster.plain)._transport.attempt(extra),
        ):
            pass
        for upload, body in uploads:
            upload.send(body)
            assert upload.getresponse().status == 200
    assert list(client.keys(bucket)) == list(bodies)
