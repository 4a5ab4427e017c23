import os
import signal
import subprocess
import sys

import pytest
from torch.utils.data import DataLoader

from cluster import ROOT
from sandstore import BatchDataset, NotFound, ResumableSampler


@pytest.mark.parametrize("start_method", ["fork", "spawn"])
def test_workers_deliver_the_samplers_order(client, bucket, start_method):
    keys = [str(i) for i in range(100)]
    client.put_batch(bucket, {key: key.encode() for key in keys})
    sampler = ResumableSampler(len(keys), 8, rank=1, world_size=2)
    loader = DataLoader(
        BatchDataset(client, bucket, keys),
        batch_sampler=sampler,
        num_workers=2,
        multiprocessing_context=start_method,
        persistent_workers=True,
    )
    for step in (0, 10):
        sampler.seek(step)
        assert [list(map(int, batch)) for batch in loader] == list(sampler)


def test_minibatch_takes_one_request(client, bucket, monkeypatch):
    client.put(bucket, "a", b"a")
    requests = []
    attempt = client._transport.attempt
    monkeypatch.setattr(
        client._transport, "attempt", lambda request: requests.append(request) or attempt(request)
    )
    assert (
        len(list(DataLoader(BatchDataset(client, bucket, ["a"] * 96), batch_size=32))) == len(requests) == 3
    )


def test_error_of_a_worker_keeps_its_type(client, bucket):
    with pytest.raises(NotFound, match="absent"):
        list(DataLoader(BatchDataset(client, bucket, ["absent"]), num_workers=1))


def test_example_ends_with_the_same_weights_after_a_node_and_the_program_are_killed(cluster, bucket):
    command = [sys.executable, ROOT / "examples/train.py", "--bucket", bucket, "--steps", "200"]
    options = {"env": cluster.variables(), "text": True}
    undisturbed = subprocess.check_output([*command, "--run", "control"], timeout=300, **options)
    with subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True, **options) as program:
        for line in program.stdout:
            if line.startswith("saved step 50,"):
                cluster.kill("sandstore-0")
            if line.startswith("saved step 100,"):
                os.killpg(program.pid, signal.SIGKILL)
    resumed = subprocess.check_output(command, timeout=300, **options)
    cluster.start()
    assert resumed.startswith("starting after step 100\n")
    assert resumed.splitlines()[-1] == undisturbed.splitlines()[-1]
