"""Helpers for the tests of published models: a repository with its users, and a mock of the public Hub."""

import hashlib
import json
import subprocess
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, quote, unquote, urlsplit

from huggingface_hub import HfApi

from cluster import ROOT, Cluster

COMMIT = "c0ffee" * 6 + "c0de"


def write(directory: Path, files: Mapping[str, bytes]) -> Path:
    for name, data in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_bytes(data)
    return directory


def read(directory: Path | str) -> dict[str, bytes]:
    files = (path for path in Path(directory).rglob("*") if path.is_file())
    return {str(path.relative_to(directory)): path.read_bytes() for path in files}


def blob_id(data: bytes) -> str:
    return hashlib.sha1(b"blob %d\0" % len(data) + data).hexdigest()


@dataclass
class Hub:
    """The commands of an admin, and the downloads of the user of `token`."""

    cluster: Cluster
    token: str
    scratch: Path

    @property
    def endpoint(self) -> str:
        return self.cluster.plain + "/v1/hub"

    @property
    def api(self) -> HfApi:
        return HfApi(endpoint=self.endpoint, token=self.token)

    def start(self, *arguments: object, **variables: str) -> "subprocess.Popen[str]":
        command = [str(each) for each in (ROOT / "bin/sandstore", *arguments)]
        environment = {**self.cluster.environment, "HF_ENDPOINT": self.endpoint, **variables}
        return subprocess.Popen(
            command, env=environment, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE
        )

    def json(self, *arguments: object, **variables: str) -> Any:
        process = self.start(*arguments, "--json", **variables)
        output, errors = process.communicate(timeout=180)
        assert process.returncode == 0, errors
        return json.loads(output)

    def error(self, *arguments: object, **variables: str) -> str:
        process = self.start(*arguments, **variables)
        errors = process.communicate(timeout=180)[1]
        assert process.returncode != 0
        return errors

    def publish(self, name: str, files: Mapping[str, bytes], *options: str) -> Any:
        source = self.scratch / f"source-{len(list(self.scratch.iterdir()))}"
        return self.json("model", "publish", write(source, files), name, *options)

    def download(self, name: str, revision: str = "main") -> dict[str, bytes]:
        cache = self.scratch / f"cache-{len(list(self.scratch.iterdir()))}"
        return read(self.api.snapshot_download(name, revision=revision, cache_dir=cache))


@dataclass
class MockHub:
    """Serves one commit as the public Hub does: in pages, and `*.bin` by a redirect to another origin."""

    files: dict[str, bytes]
    endpoint: str = ""
    cdn: str = ""
    served: dict[str, bytes] = field(default_factory=dict)  # Instead of the listed contents.
    cut_after: int | None = None  # Bytes per response of the CDN.
    fail_from: int | None = None  # The CDN rejects a range that starts here or later.
    ignores_ranges: bool = False
    cdn_requests: list[tuple[str | None, int]] = field(default_factory=list)  # Authorization and offset.

    def entry(self, path: str) -> dict[str, Any]:
        data = self.files[path]
        entry = {"type": "file", "path": path, "size": len(data), "oid": blob_id(data)}
        if path.endswith(".bin"):
            lfs = {"oid": hashlib.sha256(data).hexdigest(), "size": len(data), "pointerSize": 130}
            entry.update(oid=blob_id(b"pointer"), lfs=lfs)
        return entry


class _Handler(BaseHTTPRequestHandler):
    hub: MockHub

    def log_message(self, *_: Any) -> None:
        pass

    def send(self, status: int, body: bytes = b"", sent: int | None = None, **headers: str) -> None:
        self.send_response(status)
        for name, value in {"Content_Length": str(len(body)), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body[:sent])

    def do_GET(self) -> None:
        hub, url = self.hub, urlsplit(self.path)
        if url.path.startswith("/cdn/"):
            self.send_from_cdn(unquote(url.path.removeprefix("/cdn/")))
        elif self.headers["Authorization"] != "Bearer hf_secret":
            self.send(401, X_Error_Message="Invalid username or password.")
        elif "/revision/" in url.path:
            self.send(200, json.dumps({"sha": COMMIT}).encode())
        elif url.path.endswith(f"/tree/{COMMIT}"):
            start = int(parse_qs(url.query).get("cursor", ["0"])[0])
            page = [{"type": "directory", "path": "d"}, *map(hub.entry, list(hub.files)[start : start + 2])]
            link = f'<{hub.endpoint}{url.path}?recursive=true&cursor={start + 2}>; rel="next"'
            self.send(200, json.dumps(page).encode(), Link=link if start + 2 < len(hub.files) else "")
        else:
            path = unquote(url.path.split(f"/{COMMIT}/")[1])
            if path.endswith(".bin"):
                self.send(302, Location=f"{hub.cdn}/cdn/{quote(path)}?signature=classified")
            elif "/resolve/" in url.path:
                self.send(307, Location=f"/api/resolve-cache/{COMMIT}/{quote(path)}")
            else:
                self.send(200, hub.served.get(path, hub.files[path]))

    def send_from_cdn(self, path: str) -> None:
        hub = self.hub
        data = hub.served.get(path, hub.files[path])
        start = int(self.headers.get("Range", "bytes=0-")[6:-1])
        hub.cdn_requests.append((self.headers["Authorization"], start))
        if hub.fail_from is not None and start >= hub.fail_from:
            self.send(403)
        elif start and not hub.ignores_ranges:
            self.send(
                206, data[start:], hub.cut_after, Content_Range=f"bytes {start}-{len(data) - 1}/{len(data)}"
            )
        else:
            self.send(200, data, hub.cut_after)


@contextmanager
def mock_hub(files: dict[str, bytes]) -> Iterator[MockHub]:
    hub = MockHub(files)
    handler = type("Handler", (_Handler,), {"hub": hub})
    with (
        ThreadingHTTPServer(("127.0.0.1", 0), handler) as api,
        ThreadingHTTPServer(("127.0.0.1", 0), handler) as cdn,
    ):
        hub.endpoint, hub.cdn = (f"http://127.0.0.1:{server.server_port}" for server in (api, cdn))
        for server in (api, cdn):
            threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield hub
        finally:
            api.shutdown()
            cdn.shutdown()
