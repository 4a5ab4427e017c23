"""Replays a KV cache trace in a cache directory, and compares its hit rate with exact LRU."""

import os
import shutil
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from . import kv_trace
from .kv_connectors import Connector, LmCache, Vllm
from .kv_replay import Replay
from .options import MIB, Options
from .result import Result
from .space import require_space

_CONNECTORS: dict[str, Callable[[Path], Connector]] = {"vllm": Vllm, "lmcache": LmCache}
_LARGEST_FILLED_MIB = 4096
_RECLAIM_SECONDS = 60


def run(options: Options) -> Result:
    assert options.mount
    size = options.value_mib * MIB
    require_space(options, 2 * size, "--value-mib")
    total_mib = shutil.disk_usage(options.mount).total // MIB
    capacity = total_mib // options.value_mib
    working_set_mib = options.working_set_mib or (3 * total_mib if total_mib <= _LARGEST_FILLED_MIB else 1024)
    trace = kv_trace.generate(working_set_mib // options.value_mib, options.lookups, options.seed)
    result = Result(f"{len(trace)} lookups, values of {options.value_mib} MiB, seed {options.seed}")
    result.add("working set", "values", [len(set(trace))])
    result.add("total capacity", "values", [capacity])
    result.add("LRU hit rate at total capacity", "%", [kv_trace.lru_hit_percent(trace, capacity)])
    evicts = len(set(trace)) > capacity
    if not evicts:
        result.warnings.append("the working set fits the capacity, so the hit rate does not test eviction")
    for name in dict.fromkeys(options.connectors):
        free = shutil.disk_usage(options.mount).free
        store = _replay_mounted(options.mount, name, trace, size)
        local = _replay_local(options.local, name, trace, size, capacity)
        _report(result, name, trace, store, local)
        crowded = 4 * len(set(trace)) > capacity  # The next replay may not fit beside this one.
        if crowded and not _await_free(options.mount, free - size // 2):
            result.warnings.append(f"the space of {name}'s values was not free after {_RECLAIM_SECONDS} s")
    return result


def _replay_mounted(mount: Path, connector: str, trace: list[str], size: int) -> Replay:
    with tempfile.TemporaryDirectory(prefix="kvcache-", dir=mount) as directory:
        os.setxattr(directory, "user.sandstore.cache", b"")
        replay = Replay(_CONNECTORS[connector](Path(directory)), size)
        for key in trace:
            replay.look_up(key)
    return replay


def _replay_local(local: Path, connector: str, trace: list[str], size: int, capacity: int) -> Replay:
    """A local directory does not evict, so this deletes in LRU order, outside the measured time."""
    lru = kv_trace.Lru(capacity)
    with tempfile.TemporaryDirectory(prefix="kvcache-", dir=local) as directory:
        replay = Replay(_CONNECTORS[connector](Path(directory)), size)
        for key in trace:
            if evicted := lru.access(key):
                replay.connector.path(evicted).unlink()
            replay.look_up(key)
    if replay.failed_puts:
        raise OSError(f"the control cannot write to {local}: {', '.join(replay.failed_puts)}")
    return replay


def _await_free(mount: Path, size: int) -> bool:
    """Nodes free deleted blocks in the background, and the next replay needs the full capacity."""
    deadline = time.monotonic() + _RECLAIM_SECONDS
    while shutil.disk_usage(mount).free < size:
        if time.monotonic() > deadline:
            return False
        time.sleep(0.2)
    return True


def _report(result: Result, name: str, trace: list[str], store: Replay, local: Replay) -> None:
    result.add(f"{name} hit rate", "%", [100 * len(store.get_seconds) / len(trace)])
    result.add(f"{name} peak residency", "values", [store.peak_resident])
    lru = kv_trace.lru_hit_percent(trace, store.peak_resident)
    result.add(f"{name} LRU hit rate at peak residency", "%", [lru])
    result.add_throughput(f"{name} put", "MB/s", [store.put_rate()], [local.put_rate()])
    if store.get_seconds and local.get_seconds:
        result.add_throughput(f"{name} get", "MB/s", [store.get_rate()], [local.get_rate()])
    result.warnings += store.connector.warnings + local.connector.warnings
    for error, count in store.failed_puts.items():
        result.warnings.append(f"{count} of {len(store.put_seconds)} puts of {name} failed: {error}")
