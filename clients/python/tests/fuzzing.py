"""Seeded mutations of valid inputs, and a gateway in memory that serves them to the client's parsers."""

import io
import json
import os
import random
import re
import struct
import time
import tracemalloc
import warnings
from contextlib import contextmanager

import pytest

from sandstore import Client, SandstoreError, _tar

_ALLOCATED_MAX = 64 << 20
_CPU_SECONDS_MAX = 2

_NUMBERS = [bytes(4), b"\xff" * 4, b"\xff\xff\xff\x7f", b"\x01\0\0\0", b"\xff" * 9 + b"\x01"]

sizes = pytest.mark.parametrize("count", [100, pytest.param(2000, marks=pytest.mark.long)])


def fuzz(check, seeds, documented, count, words=()):
    """Calls `check` with the seeds, which it must accept, and with `count` mutants that `SEED` chooses.

    Args:
        documented: The exceptions with which it may reject a mutant.
        words: Pieces of the format's syntax to insert.
    """
    for seed in seeds:
        check(seed)
    rejected = 0
    for number in range(count):
        choices = random.Random(f"{os.environ.get('SEED', '1')}/{number}")
        mutant = _mutate(choices.choice(seeds), choices, [*_NUMBERS, *words])
        try:
            with _bounded():
                check(mutant)
        except documented:
            rejected += 1
        except Exception as e:
            raise AssertionError(f"mutant {number} failed: {mutant!r:.2000}") from e
    assert 0 < rejected < count, "the mutants must reach both the checks and the code after them"


@contextmanager
def _bounded():
    start = time.process_time()
    tracemalloc.start()
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            yield
    finally:
        _, peak = tracemalloc.get_traced_memory()
        tracemalloc.stop()
        assert peak < _ALLOCATED_MAX
        assert time.process_time() - start < _CPU_SECONDS_MAX


def _mutate(seed, choices, words):
    data = bytearray(seed)
    for _ in range(choices.choice([1, 1, 2, 4])):
        at, other = choices.randint(0, len(data)), choices.randint(0, len(data))
        word, length = choices.choice(words), choices.choice([1, 4, 16])
        match choices.randrange(7):
            case 0 if at < len(data):
                data[at] ^= 1 << choices.randrange(8)
            case 1:
                data[at : at + 1] = choices.randbytes(1)
            case 2:
                data[at : at + len(word)] = word
            case 3:
                data[at:at] = word
            case 4:
                data[at:at] = data[other : other + length]
            case 5 if tokens := list(re.finditer(rb"\w+", data)):
                data[slice(*choices.choice(tokens).span())] = word
            case _:
                del data[at : at + choices.choice([length, length, len(data)])]
    return bytes(data)


def line_table(data):
    """Returns the gateway's table of lines for a file of one part."""
    start = 3 if data.startswith(b"\xef\xbb\xbf") else 0
    lines = list(re.compile(rb"[^\n]*\n|[^\n]+").finditer(data, start))
    offsets = [line.start() for line in lines if line[0].strip(b" \t\r\n")]
    return struct.pack(f"<I12s{len(offsets)}I", len(lines), data[:12], *offsets)


def client_with(data, others=(), **tables):
    """Returns a client for which each key not in `others` has this data, with the tables of /v1/ml."""
    client = Client("http://127.0.0.1:1", access_key="key", secret_key="secret")
    client._transport.attempt = _Gateway(data, dict(others), tables).attempt
    return client


class _Response(io.BytesIO):
    def __init__(self, body):
        super().__init__(body)
        self.length = len(body)
        self.headers = {"etag": '"1"', "content-length": str(len(body))}


class _Gateway:
    def __init__(self, data, others, tables):
        self._data = data
        self._others = others
        self._tables = tables

    def attempt(self, request):
        route = request.path.split("/")[3] if request.path.startswith("/v1/ml/") else None
        if request.method != "POST":
            data = self._others.get(request.path.rpartition("/")[2], self._data)
            return _Response(self._tables[route] if route else data)
        if route == "samples":
            return _Response(_tar.pack([]))  # No index is stored yet.
        items = json.loads(request.body)["in"]
        bodies = (self._tables["lines"] if route == "lines" else self._range(item) for item in items)
        return _Response(_tar.pack(("item", body) for body in bodies))

    def _range(self, item):
        start, stop = item["start"], item["start"] + item["length"]
        assert 0 <= start < stop, "the gateway takes a length of -1 for the rest of the file"
        data = self._others.get(item["objname"], self._data)
        if stop > len(data):
            raise SandstoreError("InvalidRange: the range ends after the file")
        return data[start:stop]
