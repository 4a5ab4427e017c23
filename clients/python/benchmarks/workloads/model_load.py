"""Loads mapped model files that are not in the page cache, and reads the same files sequentially."""

import gc
import os
import shutil
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

from . import model_files
from .options import MIB, Options
from .result import Result
from .space import require_space

_LOADERS = {"safetensors": model_files.load_safetensors, "gguf": model_files.load_gguf}


def run(options: Options) -> Result:
    assert options.mount
    names = {each: f"model-{options.model_mib}.{each}" for each in options.formats}
    missing = sum(not (options.mount / name).exists() for name in names.values())
    require_space(options, missing * options.model_mib * MIB, "--model-mib")
    result = Result(f"files of {options.model_mib} MiB")
    for file_format, name in names.items():
        mounted, local = options.mount / name, options.local / name
        _generate(mounted, local, file_format, options.model_mib * MIB)
        _measure(result, mounted, local, file_format, options.rounds)
    return result


def _generate(mounted: Path, local: Path, file_format: str, size: int) -> None:
    if not local.exists():
        model_files.write(local.with_suffix(".tmp"), file_format, size)
        local.with_suffix(".tmp").rename(local)
    if not mounted.exists():
        with local.open("rb") as source, mounted.with_suffix(".tmp").open("wb") as target:
            shutil.copyfileobj(source, target, 4 * MIB)
        mounted.with_suffix(".tmp").rename(mounted)
    os.sync()  # Dirty pages cannot be dropped.


def _measure(result: Result, mounted: Path, local: Path, file_format: str, rounds: int) -> None:
    load = _LOADERS[file_format]
    checksum, size = load(local), local.stat().st_size
    _cold_rate(load, mounted, checksum)  # Warms up the JVMs.
    _cold_rate(_read, mounted, size)
    mapped: dict[Path, list[float]] = defaultdict(list)
    sequential: dict[Path, list[float]] = defaultdict(list)
    for path in [mounted, local] * rounds:
        mapped[path].append(_cold_rate(load, path, checksum))
        sequential[path].append(_cold_rate(_read, path, size))
    result.add_throughput(f"{file_format} mapped", "MB/s", mapped[mounted], mapped[local])
    result.add_throughput(f"{file_format} sequential", "MB/s", sequential[mounted], sequential[local])
    result.add_ratio(f"{file_format} mapped / sequential", mapped[mounted], sequential[mounted])


def _cold_rate(load: Callable[[Path], int], path: Path, expected: int) -> float:
    gc.collect()  # Pages that are still mapped cannot be dropped.
    with path.open("rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    start = time.monotonic()
    actual = load(path)
    elapsed = time.monotonic() - start
    if actual != expected:
        raise ValueError(f"{path} differs from the generated file")
    return path.stat().st_size / 1e6 / elapsed


def _read(path: Path) -> int:
    buffer = bytearray(MIB)
    with path.open("rb", buffering=0) as file:
        return sum(iter(lambda: file.readinto(buffer), 0))
