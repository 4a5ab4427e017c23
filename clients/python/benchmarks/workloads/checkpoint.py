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
_TENSORS_PER_RANK = 8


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
    elements = size // (options.ranks * _TENSORS_PER_RANK * torch.float32.itemsize)
    # Tensors with the same name on several ranks would be saved only once.
    state = {f"rank{rank}.layer{i}": torch.rand(elements) for i in range(_TENSORS_PER_RANK)}
    loaded = {name: torch.zeros_like(tensor) for name, tensor in state.items()}
    checkpoints = sandstore.Checkpoints(sandstore.Client(), BUCKET, _PREFIX, keep=1)
    rates: dict[str, list[float]] = defaultdict(list)

    def timed(name: str, action: Callable[..., object], *arguments: Any, **keywords: Any) -> Any:
        dist.barrier()
        start = time.monotonic()
        result = action(*arguments, **keywords)
        dist.barrier()
        rates[name].append(size / 1e6 / (time.monotonic() - start))
        return result

    for step in range(1 + options.rounds):  # Step 0 is the warm-up.
        timed("save", sandstore.torch.save, checkpoints, 2 * step, state)
        timed("async", sandstore.torch.async_save, checkpoints, 2 * step + 1, state).result()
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


def _verify_and_clear(loaded: dict[str, Any], saved: dict[str, Any]) -> None:
    for name, tensor in loaded.items():
        if not torch.equal(tensor, saved[name]):
            raise ValueError(f"loaded tensor {name} differs from the saved one")
        tensor.zero_()
