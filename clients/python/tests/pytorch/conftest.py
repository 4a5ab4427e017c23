import os
from multiprocessing import forkserver
from unittest import mock

import pytest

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
