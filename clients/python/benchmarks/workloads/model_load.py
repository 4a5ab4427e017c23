"""Loads model files that are not in the page cache, and reads the same files sequentially."""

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

_LOADERS = {
    "safetensors": {
        "mapped": model_files.load_safetensors,
        "mapped on threads": model_files.load_on_threads,
        "copied in parallel": model_files.load_with_parallel_copies,
        "pread on threads": model_files.load_with_pread,
    },
    "gguf": {"mapped": model_files.load_gguf},
}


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
    loaders = _LOADERS[file_format]
    checksum, size = loaders["mapped"](local), local.stat().st_size
    _cold_rate(loaders["mapped"], mounted, checksum)  # Warms up the JVMs.
    _cold_rate(_read, mounted, size)
    rates: dict[tuple[str, Path], list[float]] = defaultdict(list)
    for path in [mounted, local] * rounds:
        for name, load in loaders.items():
            rates[name, path].append(_cold_rate(load, path, checksum))
        rates["sequential", path].append(_cold_rate(_read, path, size))
    for name in [*loaders, "sequential"]:
        result.add_throughput(f"{file_format} {name}", "MB/s", rates[name, mounted], rates[name, local])
    sequential = rates["sequential", mounted]
    for name in loaders:
        result.add_ratio(f"{file_format} {name} / sequential", rates[name, mounted], sequential)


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
