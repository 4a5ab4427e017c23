import multiprocessing
import os
import uuid
from multiprocessing import forkserver
from pathlib import Path
from unittest import mock

import pytest
from hubs import Hub
from process_group import as_rank

from cluster import Cluster
from sandstore import Checkpoints

_PRELOAD = [
    "lightning.pytorch",
    "sandstore.torch",
    "torch._dynamo",
    "torchdata.stateful_dataloader",
    "transformers.trainer",
]


@pytest.fixture(scope="session", autouse=True)
def fork_server():
    """Imports the frameworks once for all ranks that tests start. A process has only one fork server."""
    forkserver.set_forkserver_preload(_PRELOAD)
    with mock.patch.dict(os.environ, HF_HUB_OFFLINE="1", OMP_NUM_THREADS="1", GLOO_SOCKET_IFNAME="lo"):
        forkserver.ensure_running()


processes = multiprocessing.get_context("forkserver")


@pytest.fixture
def run(client, bucket):
    return Checkpoints(client, bucket, "run")


@pytest.fixture
def on_two_ranks(cluster, tmp_path_factory, monkeypatch):
    monkeypatch.setenv("OMP_NUM_THREADS", "1")
    monkeypatch.setenv("PYTHONPATH", cluster.variables()["PYTHONPATH"])

    def start(function, *arguments, status=0):
        rendezvous = (tmp_path_factory.mktemp("ranks") / "store").as_uri()
        ranks = [processes.Process(target=as_rank, args=(i, rendezvous, function, arguments)) for i in (0, 1)]
        try:
            for rank in ranks:
                rank.start()
            for rank in ranks:
                rank.join(90)
            assert [rank.exitcode for rank in ranks] == [status] * 2
        finally:
            for rank in ranks:
                rank.kill()

    return start


@pytest.fixture(scope="session")
def hub_token(cluster: Cluster) -> str:
    """The token of a user who may read the models and data sets of the organization `acme`."""
    cluster.run("user", "add", "consumer")
    for kind in ("models", "datasets"):
        cluster.run("mkdir", "-p", f"/hub/{kind}/acme")
        cluster.run("share", f"/hub/{kind}/acme", "consumer")
    return str(cluster.run("token", "add", "consumer").strip())


@pytest.fixture
def hub(cluster: Cluster, hub_token: str, tmp_path: Path) -> Hub:
    return Hub(cluster, hub_token, tmp_path)


@pytest.fixture
def name() -> str:
    """A new name in that organization."""
    return f"acme/Model_{uuid.uuid4().hex[:8]}"
