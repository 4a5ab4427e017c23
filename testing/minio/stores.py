"""Clients of one S3 endpoint."""

import hashlib
import hmac
import http.client
import io
import os
import subprocess
import time
from pathlib import Path
from typing import Any

from minio import Minio

ROOT = Path(__file__).resolve().parents[2]


def run(*command: str, check: bool = True) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
    assert (done.returncode == 0) == check, done.stdout
    return done.stdout


class Store:
    def __init__(self, alias: str, port: int, key: str, secret: str) -> None:
        self.alias, self.key, self.secret = alias, key, secret
        self.address = f"127.0.0.1:{port}"
        self.url = f"http://{self.address}"
        self.sdk = Minio(self.address, access_key=key, secret_key=secret, secure=False)
        os.environ[f"MC_HOST_{alias}"] = f"http://{key}:{secret}@{self.address}"

    def put(self, bucket: str, key: str, data: bytes = b"data", **options: Any) -> None:
        self.sdk.put_object(bucket, key, io.BytesIO(data), len(data), **options)

    def send(self, target: str, headers: dict[str, str] | None = None) -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.address, timeout=60)
        connection.request("GET", target, headers=headers or {})
        return connection.getresponse()

    def is_ready(self) -> bool:
        try:
            return self.send("/minio/health/cluster").status == 200
        except ConnectionError:
            return False

    def get(self, sent: str, signed: str | None = None) -> http.client.HTTPResponse:
        """Sends a path and query exactly as given, with the signature of another spelling."""
        now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope = f"{now[:8]}/us-east-1/s3/aws4_request"
        headers = {"host": self.address, "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
        path, _, query = (signed or sent).partition("?")
        lines, names = "".join(f"{name}:{value}\n" for name, value in headers.items()), ";".join(headers)
        request = "\n".join(["GET", path, query, lines, names, "UNSIGNED-PAYLOAD"])
        text = "\n".join(["AWS4-HMAC-SHA256", now, scope, hashlib.sha256(request.encode()).hexdigest()])
        digest = f"AWS4{self.secret}".encode()
        for part in [*scope.split("/"), text]:
            digest = hmac.digest(digest, part.encode(), "sha256")
        proof = f"Credential={self.key}/{scope},SignedHeaders={names},Signature={digest.hex()}"
        return self.send(sent, headers | {"authorization": f"AWS4-HMAC-SHA256 {proof}"})
