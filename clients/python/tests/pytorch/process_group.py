"""The entry point of a rank. A child process could import either of the two modules named conftest."""

import os
import sys

import torch.distributed as dist


def as_rank(rank, rendezvous, function, arguments):
    os.environ["GLOO_SOCKET_IFNAME"] = "lo0" if sys.platform == "darwin" else "lo"
    dist.init_process_group("gloo", init_method=rendezvous, rank=rank, world_size=2)
    function(rank, *arguments)
