"""Saves and loads a distributed checkpoint with one process per rank."""

import json
import os
import shutil
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp

import sandstore
import sandstore.torch

from .options import BUCKET, MIB, Options
from .result import Result
from .space import require_space

_PREFIX = "checkpoints/"
_LAYERS_PER_RANK = 8
_TRAINED = 0.05


def run(options: Options) -> Result:
    client = sandstore.Client()
    client.create_bucket(BUCKET)
    _delete_checkpoints(client)
    # The previous checkpoint is deleted only after the next one is committed.
    require_space(options, 2 * options.checkpoint_mib * MIB, "--checkpoint-mib")
    os.environ.setdefault("GLOO_SOCKET_IFNAME", "lo")
    with tempfile.TemporaryDirectory(dir=options.local) as name:
        directory = Path(name).resolve()
        torch.multiprocessing.start_processes(_rank, (options, directory), options.ranks, start_method="fork")
        rates = json.loads((directory / "rates.json").read_text())
    _delete_checkpoints(client)
    result = Result(f"{options.checkpoint_mib} MiB, {options.ranks} ranks")
    for operation in ("save", "load"):
        result.add_throughput(operation, "MB/s", rates[operation][1:], rates["local " + operation][1:])
    result.add("save, 95% frozen", "MB/s", rates["frozen save"][1:])
    result.add("sent, 95% frozen", "%", rates["frozen sent"][1:])
    blocking, pauses = (
        [options.checkpoint_mib * MIB / 1e6 / rate for rate in rates[name][1:]] for name in ("save", "async")
    )
    result.add("async_save pause", "s", pauses)
    result.add_ratio("async_save pause / save", pauses, blocking)
    return result


def _delete_checkpoints(client: sandstore.Client) -> None:
    for key in client.keys(BUCKET, _PREFIX):
        client.delete(BUCKET, key)


def _rank(rank: int, options: Options, directory: Path) -> None:
    torch.set_num_threads(1)
    torch.manual_seed(rank)
    store = dist.FileStore(str(directory / "rendezvous"), options.ranks)
    dist.init_process_group("gloo", store=store, rank=rank, world_size=options.ranks)
    size = options.checkpoint_mib * MIB
    elements = size // (options.ranks * _LAYERS_PER_RANK * torch.float32.itemsize)
    sizes = {"frozen": elements - int(elements * _TRAINED), "trained": int(elements * _TRAINED)}
    # Tensors with the same name on several ranks would be saved only once.
    state = {
        f"rank{rank}.layer{i}.{kind}": torch.rand(count)
        for i in range(_LAYERS_PER_RANK)
        for kind, count in sizes.items()
    }
    loaded = {name: torch.zeros_like(tensor) for name, tensor in state.items()}
    checkpoints = sandstore.Checkpoints(sandstore.Client(), BUCKET, _PREFIX, keep=1)
    rates: dict[str, list[float]] = defaultdict(list)

    sent = _count_bytes(checkpoints.client)

    def train(suffix: str = "") -> None:
        for name, tensor in state.items():
            if name.endswith(suffix):
                tensor.uniform_()

    def timed(name: str, action: Callable[..., object], *arguments: Any, **keywords: Any) -> Any:
        dist.barrier()
        start = time.monotonic()
        result = action(*arguments, **keywords)
        dist.barrier()
        rates[name].append(size / 1e6 / (time.monotonic() - start))
        return result

    for step in range(1 + options.rounds):  # Step 0 is the warm-up.
        train()
        timed("async", sandstore.torch.async_save, checkpoints, 3 * step, state).result()
        train()
        timed("save", sandstore.torch.save, checkpoints, 3 * step + 1, state)
        train("trained")
        sent.clear()
        timed("frozen save", sandstore.torch.save, checkpoints, 3 * step + 2, state)
        total = torch.tensor(sum(sent))
        dist.all_reduce(total)
        rates["frozen sent"].append(100 * total.item() / size)
        timed("load", sandstore.torch.load, checkpoints, loaded)
        _verify_and_clear(loaded, state)
        local = directory / f"step-{step}"
        timed("local save", dcp.save, state, storage_writer=dcp.FileSystemWriter(local, sync_files=True))
        timed("local load", dcp.load, loaded, storage_reader=dcp.FileSystemReader(local))
        _verify_and_clear(loaded, state)
        if rank == 0:
            shutil.rmtree(local)
    if rank == 0:
        (directory / "rates.json").write_text(json.dumps(rates))
    dist.destroy_process_group()


def _count_bytes(client: sandstore.Client) -> list[int]:
    """Returns a list that receives the size of each request's body."""
    sizes: list[int] = []
    transport: Any = client._transport
    attempt = transport.attempt

    def counted(request: Any) -> Any:
        sizes.append(len(request.body))
        return attempt(request)

    transport.attempt = counted
    return sizes


def _verify_and_clear(loaded: dict[str, Any], saved: dict[str, Any]) -> None:
    for name, tensor in loaded.items():
        if not torch.equal(tensor, saved[name]):
            raise ValueError(f"loaded tensor {name} differs from the saved one")
        tensor.zero_()
