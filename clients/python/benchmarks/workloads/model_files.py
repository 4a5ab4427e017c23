"""Writes and loads model files. A loader reads every byte of every tensor and returns a checksum."""

import functools
import os
import random
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import gguf
import numpy
import safetensors
import safetensors.numpy
import torch

_TENSORS = 64
_THREADS = 4  # As in Transformers.
_COPY_THREADS = 8


def write(path: Path, file_format: str, size: int) -> None:
    """Writes `size` bytes of tensors, which depend only on the size."""
    generator = numpy.random.default_rng(0)
    tensors = {
        f"blk.{i:02}.weight": numpy.frombuffer(generator.bytes(size // _TENSORS), numpy.float16)
        for i in range(_TENSORS)
    }
    if file_format == "safetensors":
        safetensors.numpy.save_file(tensors, path)
        return
    writer = gguf.GGUFWriter(path, "llama")
    for name, tensor in tensors.items():
        writer.add_tensor(name, tensor)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def load_safetensors(path: Path) -> int:
    with safetensors.safe_open(path, framework="pt") as file:
        names = file.keys()
        return sum(_checksum(file.get_tensor(name).numpy()) for name in names)


def load_on_threads(path: Path) -> int:
    """Gives each tensor to one thread of a pool."""
    with safetensors.safe_open(path, framework="pt") as file, ThreadPoolExecutor(_THREADS) as threads:
        return sum(threads.map(lambda name: _checksum(file.get_tensor(name).numpy()), file.keys()))


def load_with_parallel_copies(path: Path) -> int:
    """Copies the tensors in random order. PyTorch splits each copy between its threads."""
    threads = torch.get_num_threads()
    torch.set_num_threads(_COPY_THREADS)
    with safetensors.safe_open(path, framework="pt") as file:
        names = file.keys()
        random.Random(0).shuffle(names)
        tensors = map(file.get_tensor, names)
        checksum = sum(_checksum(_destination(each.numel()).copy_(each).numpy()) for each in tensors)
    torch.set_num_threads(threads)
    return checksum


@functools.cache
def _destination(elements: int) -> torch.Tensor:
    """Stands in for a device's memory, which costs the loader no page faults."""
    return torch.zeros(elements, dtype=torch.float16)


def load_with_pread(path: Path) -> int:
    """Reads the tensors on several threads through one descriptor."""
    with path.open("rb", buffering=0) as file, ThreadPoolExecutor(_THREADS) as threads:
        start = 8 + int.from_bytes(file.read(8), "little")
        length = (path.stat().st_size - start) // _TENSORS

        def load(index: int) -> int:
            tensor = numpy.empty(length, numpy.uint8)
            os.preadv(file.fileno(), [tensor.data], start + index * length)
            return _checksum(tensor)

        return sum(threads.map(load, range(_TENSORS)))


def load_gguf(path: Path) -> int:
    return sum(_checksum(tensor.data) for tensor in gguf.GGUFReader(path).tensors)


def _checksum(array: Any) -> int:
    return int(array.view(numpy.uint64).sum())
