"""A node is killed during a batch read. Run with `-s` to see the longest stall."""

import json
import os
import tarfile
import time
from itertools import pairwise

import pytest

from sandstore._transport import Request


@pytest.mark.long
@pytest.mark.parametrize("role", ["primary", "follower"])
def test_killed_node_costs_no_byte_and_no_retry(cluster, client, bucket, role):
    objects = {}
    for batch in range(12):
        files = {f"{batch}-{i}": os.urandom(20_000 + 1000 * i) for i in range(50)}
        client.put_batch(bucket, files)
        objects |= files
    keys = list(objects) * 10  # 267 MB, far more than the gateway and the sockets buffer
    body = json.dumps({"strm": True, "onob": True, "in": [{"objname": key} for key in keys]}).encode()
    cluster.start()
    primary = cluster.primary_at_start
    victim = primary if role == "primary" else min({"sandstore-0", "sandstore-1"} - {primary})

    arrivals = []
    try:
        # A single attempt, because the client's retries would hide an aborted response.
        with (
            client._transport.attempt(Request("GET", f"/v1/ml/moss/{bucket}", body)) as response,
            tarfile.open(fileobj=response, mode="r|") as tar,
        ):
            for i, (key, member) in enumerate(zip(keys, tar, strict=True)):
                assert (member.name, tar.extractfile(member).read()) == (key, objects[key])
                if i >= 500:
                    arrivals.append(time.monotonic())
                if i == 500:
                    cluster.kill(victim)
    finally:
        cluster.start()
    print(f"killed the {role}: longest stall {max(b - a for a, b in pairwise(arrivals)):.2f} s")
