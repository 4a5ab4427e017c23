"""Servers that truncate, garble or withhold their responses, and invalid arguments."""

import pickle
import ssl
import threading
from contextlib import contextmanager
from datetime import timedelta
from http.client import IncompleteRead
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from xml.etree.ElementTree import ParseError

import pytest

import sandstore
from cluster import HTTPS, ROOT
from sandstore import (
    BatchDataset,
    Checkpoints,
    Client,
    InvalidResponse,
    Item,
    JsonlDataset,
    SandstoreError,
    TokenDataset,
    Unavailable,
    _streams,
    _tar,
    _transport,
)


def response(body, status="200 OK", length=None):
    head = f'HTTP/1.1 {status}\r\nETag: "e"\r\nContent-Length: {len(body) if length is None else length}\r\n'
    return head.encode() + b"Connection: close\r\n\r\n" + body


@pytest.fixture(autouse=True)
def two_attempts(monkeypatch):
    wait = _transport.Backoff.wait

    def once(self, failure):
        wait(self, failure)
        self._deadline = 0

    monkeypatch.setattr(_transport.Backoff, "wait", once)
    monkeypatch.setattr(_transport._random, "uniform", lambda *_: 0)


@contextmanager
def server(reply, timeout=30, scheme="http"):
    """Sends the same bytes for every request, or those that a function gives. None sends nothing."""
    stopped = threading.Event()

    class Handler(BaseHTTPRequestHandler):
        def serve(self):
            self.rfile.read(int(self.headers["content-length"]))
            data = reply(self) if callable(reply) else reply
            if self.path == "/-/healthz" and data is not None:
                data = response(b"")
            self.wfile.write(data or b"")
            if timeout < 1:
                stopped.wait(60)

        do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as mock:
        threading.Thread(target=mock.serve_forever, args=(0.005,), daemon=True).start()
        try:
            yield Client(
                f"{scheme}://127.0.0.1:{mock.server_port}", access_key="k", secret_key="s", timeout=timeout
            )
        finally:
            stopped.set()
            mock.shutdown()


def upload(client):
    with client.writer("b", "k") as file:
        file.write(bytes(_streams.PART_BYTES + 1))


PARSING = {
    "keys": lambda client: list(client.keys("b")),
    "members": lambda client: client.members("b", "k"),
    "get_batch": lambda client: client.get_batch("b", ["k"]),
    "upload": upload,
    "pin": lambda client: client.pin("b", "job"),
    "snapshots": lambda client: client.snapshots.list("b"),
    "origin": lambda client: client.workspaces.origin("b"),
    "version": lambda client: client.workspaces.version("b"),
    "diff": lambda client: list(client.workspaces.diff("b")),
    "quotas": lambda client: client.quotas.at("b"),
    "shards": lambda client: list(BatchDataset.from_shards(client, "b", ["k"])),
    "jsonl": lambda client: list(JsonlDataset(client, "b", ["k"])),
    "tokens": lambda client: TokenDataset(client, "b", ["k"], 1, dtype="uint16").fetch([0]),
    "latest": lambda client: Checkpoints(client, "b", "run").latest(),
}
CALLS = {
    **PARSING,
    "get": lambda client: client.get("b", "k"),
    "put": lambda client: client.put("b", "k", b"data"),
    "read": lambda client: client.reader("b", "k").read(),
    "restore": lambda client: client.snapshots.restore("b", "s"),
}
BROKEN = {
    "nothing": b"",
    "no HTTP": b"SSH-2.0-OpenSSH\r\n",
    "half of the headers": b"HTTP/1.1 200 OK\r\nServer: x",
    "half of the body": response(b"<List", length=100),
    "half of a chunk": b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nff\r\nabc",
    "invalid length": response(b"abc", length="many"),
    "endless header": b"HTTP/1.1 200 OK\r\nX: " + bytes(70_000),
    "redirect": response(b"", "301 Moved"),
    "garbled error": response(b'<?xml version="1.0" encoding="none"?><Error/>', "400 Bad"),
    "overload": response(b"\xff", "503 Busy"),
}
MALFORMED = {
    "text": b"welcome",
    "binary": bytes(range(255, 0, -1)) * 8,
    "page": b"<html><body>Sign in</body></html>",
    "other JSON": b'{"status": "ok"}',
    "wrong types": b'{"snapshots": [1], "origin": 1, "changes": [{}], "quotas": null}',
    "deep JSON": b"[" * 100_000,
    "stuck listing": b"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
    "other archive": _tar.pack([("x/y", b"abc")])[:600],
}


def failures(client, calls):
    found = {}
    for name, call in calls.items():
        try:
            found[name] = call(client)
        except Exception as e:
            found[name] = e
    return {name: outcome for name, outcome in found.items() if not isinstance(outcome, SandstoreError)}


@pytest.mark.parametrize("reply", BROKEN)
def test_broken_response_raises_a_documented_error(reply, monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", 10)
    with server(BROKEN[reply]) as client:
        assert failures(client, CALLS) == {}


@pytest.mark.parametrize("body", MALFORMED)
def test_malformed_body_raises_a_documented_error(body, monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", 10)
    with server(response(MALFORMED[body])) as client:
        calls = {
            name: call for name, call in PARSING.items() if (name, body) != ("get_batch", "other archive")
        }
        assert failures(client, calls) == {}


@pytest.mark.parametrize(
    ("reply", "options", "kind", "cause"),
    [
        (None, {"timeout": 0.06}, Unavailable, TimeoutError),
        (response(b"<List", length=100), {"timeout": 0.06}, Unavailable, TimeoutError),
        (response(b"<List", length=100), {}, Unavailable, IncompleteRead),
        (response(b"<List"), {}, InvalidResponse, ParseError),
        (b"", {"scheme": "https", "timeout": 0.3}, Unavailable, OSError),
    ],
    ids=["silent", "stalled", "truncated", "malformed", "no TLS"],
)
def test_error_names_the_request_and_has_the_original_cause(reply, options, kind, cause):
    with (
        server(reply, **options) as client,
        pytest.raises(kind, match=r"GET https?://127.0.0.1:\d+/b:") as caught,
    ):
        list(client.keys("b"))
    assert isinstance(caught.value.__cause__, cause)


def test_untrusted_certificate_has_its_cause(cluster):
    with pytest.raises(SandstoreError) as caught:
        cluster.client(HTTPS, ca_bundle=None).get("b", "k")
    assert caught.value.code == "UntrustedCertificate"
    assert isinstance(caught.value.__cause__, ssl.SSLCertVerificationError)


def test_server_that_ignores_a_range_does_not_supply_wrong_bytes():
    with server(response(bytes(300_000))) as client, client.reader("b", "k") as file:
        file.seek(290_000)
        with pytest.raises(InvalidResponse, match="not the range"):
            file.read(1)


def test_error_in_the_body_of_a_completed_upload_is_raised(monkeypatch):
    def reply(request):
        if request.path.endswith("uploads="):
            return response(
                b"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"
            )
        return response(b"<Error><Code>QuotaExceeded</Code></Error>")

    monkeypatch.setattr(_streams, "PART_BYTES", 10)
    with server(reply) as client, pytest.raises(sandstore.QuotaExceeded):
        upload(client)


def test_every_exception_is_documented_and_survives_pickling():
    reference = (ROOT / "docs/reference/python.md").read_text()
    kinds = [
        each for each in vars(sandstore).values() if isinstance(each, type) and issubclass(each, Exception)
    ]
    assert {each.__name__ for each in kinds} == {
        name for name in vars(sandstore._errors) if name[0].isupper()
    }
    for kind in kinds:
        assert f"| `{kind.__name__}` |" in reference
        copy = pickle.loads(pickle.dumps(kind("Code: text")))
        assert (type(copy), copy.code, str(copy)) == (kind, "Code", "Code: text")


@pytest.mark.parametrize(
    ("call", "kind", "message"),
    [
        (lambda client: client.get(b"b", "k"), TypeError, "bucket must be a string"),
        (lambda client: client.get("b", Path("k")), TypeError, "key must be a string"),
        (lambda client: client.get("b", None), ValueError, "invalid key"),
        (lambda client: client.put("b", "k", "text"), TypeError, "must be bytes"),
        (lambda client: client.get_batch("b", [7]), TypeError, "item must be"),
        (lambda client: client.get_batch("b", [Item(b"k")]), TypeError, "item must be"),
        (lambda client: list(client.keys("b", None)), TypeError, "prefix must be"),
        (lambda client: client.snapshots.create("b", "s", ttl=60), TypeError, "timedelta"),
        (lambda client: client.pin("b", None, ttl=timedelta(1)), TypeError, "strings"),
        (lambda client: client.reader("b", "k").seek(0, 3), ValueError, "whence"),
    ],
)
def test_invalid_argument_is_named(call, kind, message):
    with server(response(b"")) as client, pytest.raises(kind, match=message):
        call(client)


@pytest.mark.parametrize(
    ("arguments", "kind"),
    [
        ({"timeout": "60"}, TypeError),
        ({"timeout": float("inf")}, ValueError),
        ({"secret_key": b"hunter2"}, TypeError),
        ({"secret_key": "hunter2\n"}, ValueError),
        ({"endpoints": [9000]}, TypeError),
        ({"endpoints": "http://127.0.0.1:port"}, ValueError),
        ({"endpoints": "http://127.0.0.1\x01"}, ValueError),
        ({"endpoints": "http://:hunter2@127.0.0.1:1"}, ValueError),
    ],
)
def test_invalid_setting_is_named_without_a_secret(arguments, kind):
    with pytest.raises(kind, match=next(iter(arguments)).rstrip("s")) as caught:
        Client(**{"endpoints": "http://127.0.0.1:1", "access_key": "k", "secret_key": "s", **arguments})
    assert "hunter2" not in str(caught.value)
