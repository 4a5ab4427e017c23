"""Other stores to import from: MinIO, a second cluster, and a server with faults on request."""

import hashlib
import os
import subprocess
import sys
import threading
import time
from collections import Counter
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from cluster import ROOT, free_port

KEY, SECRET = "originkey", "0123456789abcdefghijklmnopqrstuv"
SANDSTORE = ROOT / "bin/sandstore"


def variables(endpoint):
    return {"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}


@contextmanager
def running(command, **environment):
    with subprocess.Popen(command, env={**os.environ, **environment}) as process:
        try:
            yield
        finally:
            process.kill()


@contextmanager
def minio(directory):
    address = f"127.0.0.1:{free_port()}"
    with running(
        [
            "minio",
            "server",
            "--quiet",
            "--address",
            address,
            "--certs-dir",
            directory / "certs",
            directory / "data",
        ],
        PATH=f"{Path(sys.executable).parent}:{os.environ['PATH']}",
        MINIO_UPDATE="off",
        MINIO_BROWSER="off",
        MINIO_ROOT_USER=KEY,
        MINIO_ROOT_PASSWORD=SECRET,
    ):
        yield "http://" + address


@contextmanager
def second_cluster(directory):
    node, gateway = f"127.0.0.1:{free_port()}", f"127.0.0.1:{free_port()}"
    with (
        running(
            [SANDSTORE, "node", "--insecure"],
            SANDSTORE_NAME="origin-0",
            SANDSTORE_LISTEN=node,
            SANDSTORE_MEMBERS=f"origin-0={node}",
            SANDSTORE_DATA_DIR=str(directory),
        ),
        running(
            [SANDSTORE, "s3", "--target", node, "--listen", gateway], SANDSTORE_S3_KEYS=f"{KEY} {SECRET}"
        ),
    ):
        yield "http://" + gateway


class FaultyOrigin(ThreadingHTTPServer):
    """Serves the same data for every key. The key names the fault."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.endpoint = f"http://127.0.0.1:{self.server_port}"
        self.data = os.urandom(1_500_000)
        self.gets = Counter()
        threading.Thread(target=self.serve_forever, daemon=True).start()


class _Handler(BaseHTTPRequestHandler):
    def do_HEAD(self):
        self.send_response(200)
        self.send_header("ETag", hashlib.md5(self.server.data).hexdigest())
        self.send_header("Content-Length", len(self.server.data))
        self.end_headers()

    def do_GET(self):
        fault = self.path.rpartition("/")[2]
        self.server.gets[fault] += 1
        if fault.isdigit():
            self.send_error(int(fault))
            return
        if fault == "silent":
            self.rfile.read(1)
            return
        start = 0 if fault == "no-ranges" else int(self.headers.get("Range", "bytes=0-")[6:-1])
        data = self.server.data[start:]
        etag = {"changed": f"v{start}", "corrupt": "0" * 32, "no-ranges": "v", "truncated": "v"}
        self.send_response(206 if start else 200)
        self.send_header("ETag", etag.get(fault, hashlib.md5(self.server.data).hexdigest()))
        self.send_header("Content-Length", len(data))
        self.send_header("x-amz-meta-label", "cat")
        self.end_headers()
        if fault == "slow":
            time.sleep(2)
        ends = {"interrupted": 600_000, "changed": 600_000, "no-ranges": 600_000, "truncated": -1}
        self.wfile.write(data[: ends.get(fault)])
