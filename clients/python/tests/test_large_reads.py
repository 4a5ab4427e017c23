"""macOS fails a socket read of 2 GiB or more with EINVAL."""

import errno
import socket
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from sandstore import Client, Unavailable

DATA = bytes(range(251)) * 20_000


@contextmanager
def gateway(monkeypatch, declared, read_max):
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response_only(200)
            self.send_header("Content-Length", declared)
            self.end_headers()
            self.wfile.write(DATA)

    readinto = socket.SocketIO.readinto

    def limited(self, buffer):
        if len(buffer) > read_max:
            raise OSError(errno.EINVAL, "Invalid argument")
        return readinto(self, buffer)

    monkeypatch.setattr(socket.SocketIO, "readinto", limited)
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield Client(f"http://127.0.0.1:{server.server_port}", access_key="key", secret_key="secret")
        finally:
            server.shutdown()


def test_large_body_is_assembled_from_pieces(monkeypatch):
    monkeypatch.setattr("sandstore._transport._READ_BYTES_MAX", 1 << 20)
    with gateway(monkeypatch, len(DATA), 1 << 20) as client:
        assert client.get("bucket", "key") == DATA


def test_body_of_3_gib_is_read_until_it_breaks_off(monkeypatch):
    def give_up(self, failure):
        raise Unavailable(str(failure))

    monkeypatch.setattr("sandstore._transport.Backoff.wait", give_up)
    with (
        gateway(monkeypatch, 3 << 30, 2**31 - 1) as client,
        pytest.raises(Unavailable, match=f"{(3 << 30) - len(DATA)} more expected"),
    ):
        client.get("bucket", "key")
