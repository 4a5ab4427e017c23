"""Measures a call in a process of its own."""

import multiprocessing
import resource
import sys
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor

_BYTES_PER_RSS_UNIT = 1 if sys.platform == "darwin" else 1024


def measure_in_new_process(function: Callable[..., None], *arguments: str) -> tuple[float, int]:
    """Returns the seconds that the call took, and the peak memory of its process in bytes."""
    # On Linux, a spawned process would inherit the peak of this one.
    with ProcessPoolExecutor(1, multiprocessing.get_context("forkserver")) as process:
        return process.submit(_measure, function, *arguments).result()


def _measure(function: Callable[..., None], *arguments: str) -> tuple[float, int]:
    start = time.monotonic()
    function(*arguments)
    return time.monotonic() - start, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * _BYTES_PER_RSS_UNIT
