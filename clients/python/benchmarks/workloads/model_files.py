"""Writes and loads model files. A loader reads every byte of every tensor and returns a checksum."""

from pathlib import Path
from typing import Any

import gguf
import numpy
import safetensors
import safetensors.numpy

_TENSORS = 64


def write(path: Path, file_format: str, size: int) -> None:
    """Writes `size` bytes of tensors, which depend only on the size."""
    random = numpy.random.default_rng(0)
    tensors = {
        f"blk.{i:02}.weight": numpy.frombuffer(random.bytes(size // _TENSORS), numpy.float16)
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


def load_gguf(path: Path) -> int:
    return sum(_checksum(tensor.data) for tensor in gguf.GGUFReader(path).tensors)


def _checksum(array: Any) -> int:
    return int(array.view(numpy.uint64).sum())
