"""A local cluster and a MinIO server, both on loopback."""

import json
import os
import socket
import subprocess
import time
import uuid
from collections.abc import Iterator
from pathlib import Path

import pytest
from stores import ROOT, Store, run


@pytest.fixture(scope="session", autouse=True)
def environment(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Without a configuration, mc would create aliases for public hosts."""
    directory = tmp_path_factory.mktemp("mc")
    (directory / "config.json").write_text(json.dumps({"version": "10", "aliases": {}}))
    os.environ.update(MC_CONFIG_DIR=str(directory), MC_UPDATE="off", MINIO_UPDATE="off", MINIO_BROWSER="off")


@pytest.fixture(scope="session")
def control(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Store]:
    with socket.create_server(("127.0.0.1", 0)) as free:
        store = Store("control", free.getsockname()[1], "control", uuid.uuid4().hex)
    command = [
        "minio",
        "server",
        "--quiet",
        "--address",
        store.address,
        str(tmp_path_factory.mktemp("minio")),
    ]
    keys = {"MINIO_ROOT_USER": store.key, "MINIO_ROOT_PASSWORD": store.secret}
    with subprocess.Popen(command, env=os.environ | keys) as server:
        try:
            deadline = time.monotonic() + 60
            while not store.is_ready():
                assert time.monotonic() < deadline, "MinIO did not start"
                time.sleep(0.2)
            yield store
        finally:
            server.kill()


@pytest.fixture(scope="module")
def sand(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Store]:
    directory: Path = tmp_path_factory.mktemp("sand") / "cluster"
    command = str(ROOT / "bin/sandstore")
    try:
        run(command, "cluster", "up", "--s3", "--dir", str(directory))
        key, secret = (directory / "s3.keys").read_text().split()
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("SANDSTORE_CERTS", str(directory / "certs/client"))
            yield Store("sand", 9000, key, secret)
    finally:
        run(command, "cluster", "down", "--wipe", "--dir", str(directory))


@pytest.fixture
def bucket(sand: Store, control: Store) -> str:
    """A new bucket in both stores."""
    name = "b" + uuid.uuid4().hex
    for store in sand, control:
        store.sdk.make_bucket(name)
    return name
