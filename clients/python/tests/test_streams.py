import io
import os
import random
import subprocess
import sys
from contextlib import suppress

import pytest
from test_transport import starting_at

from sandstore import NotFound, PreconditionFailed, SandstoreError, _streams
from sandstore._transport import Request

PART = 5 << 20


@pytest.fixture(autouse=True)
def small_parts(monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", PART)


@pytest.mark.parametrize("size", [0, PART, PART + 1, 3 * PART + 7])
def test_object_appears_at_the_end_and_reads_back_at_any_position(client, bucket, size):
    data = os.urandom(size)
    with client.writer(bucket, "a") as file:
        for start in range(0, size, 3_000_001):
            file.write(data[start : start + 3_000_001])
        assert file.tell() == size
        assert not list(client.keys(bucket))
    assert client.get(bucket, "a") == data

    choose = random.Random(size)
    with client.reader(bucket, "a") as file:
        assert file.read() == data
        assert file.seek(0, io.SEEK_END) == size
        for bits in range(22):
            start = file.seek(choose.randint(0, size + 1))
            assert file.read(1 << bits) == data[start : start + (1 << bits)]


def test_exception_keeps_the_old_object_and_leaves_no_upload(client, bucket):
    client.put(bucket, "a", b"old")
    with pytest.raises(KeyError), client.writer(bucket, "a") as file:
        file.write(bytes(PART + 1))
        raise KeyError
    assert client.get(bucket, "a") == b"old"
    uploads, _ = client._transport.call(Request("GET", f"/{bucket}", query={"uploads": ""}))
    assert b"<Upload>" not in uploads


def test_ignored_write_error_stores_nothing(client, bucket):
    late = bucket + "-late"
    with pytest.raises(SandstoreError, match="earlier write failed"), client.writer(late, "a") as file:
        with suppress(NotFound):
            file.write(bytes(PART + 1))
        client.create_bucket(late)
    assert not list(client.keys(late))


def test_reader_never_mixes_versions(client, bucket):
    with pytest.raises(NotFound):
        client.reader(bucket, "a")
    with client.writer(bucket, "a") as file:
        file.write(bytes(PART + 1))
    with client.reader(bucket, "a") as old:
        assert old.read(1) == b"\0"
        with client.writer(bucket, "a") as file:
            file.write(b"x" * (PART + 1))
        with pytest.raises(PreconditionFailed):
            old.read()


def test_streams_continue_on_another_gateway(cluster, client, bucket):
    data = os.urandom(4 * PART)
    client.put(bucket, "source", data)
    try:
        with (
            starting_at(cluster, cluster.plain).reader(bucket, "source") as source,
            starting_at(cluster, cluster.plain).writer(bucket, "copy") as copy,
        ):
            copy.write(source.read(2 * PART + 1))
            cluster.kill_plain()
            copy.write(source.read())
    finally:
        cluster.kill_plain()
        cluster.start_plain()
    assert client.get(bucket, "copy") == data


_PROLOGUE = """
import gc, io, multiprocessing, os, signal, sys
from sandstore import Client
from sandstore._open_files import Upload
from sandstore._streams import ObjectWriter

def start():
    file = io.TextIOWrapper(Upload(ObjectWriter(Client()._transport, sys.argv[1]), "the file"))
    file.write("new")
    return file
"""

# How a program ends a file; whether that creates it, replaces it, and reports an error if it does not.
_ENDINGS = {
    "f = start()\ntry: 1 / 0\nexcept ZeroDivisionError: f.close()": (True, False, True),
    "start()": (True, False, True),
    "with start(): sys.exit()": (True, True, True),
    "with start(): sys.exit(3)": (False, False, True),
    "f = start()": (False, False, True),
    "f = [start()]; f.append(f); del f; gc.collect()": (False, False, True),
    "signal.signal(15, lambda *_: sys.exit(0))\nwith start(): signal.raise_signal(15)": (False, False, True),
    "def child():\n global f; f = start()\n"
    "p = multiprocessing.get_context('fork').Process(target=child)\n"
    "p.start(); p.join(); sys.exit(p.exitcode)": (False, False, True),
    "try:\n with start(): 1 / 0\nexcept ZeroDivisionError: pass": (False, False, False),
    "f = start()\ntry:\n try: 1 / 0\n finally:\n  try: f.close()\n  except OSError: sys.exit(1)\n"
    "except ZeroDivisionError: pass": (False, False, False),
}


@pytest.mark.parametrize("program", _ENDINGS, ids=range(len(_ENDINGS)))
def test_file_is_stored_or_the_program_gets_an_error(cluster, client, bucket, program):
    creates, replaces, fails = _ENDINGS[program]
    client.put(bucket, "old", b"old")
    for key, stored in [("new", creates), ("old", replaces)]:
        command = [sys.executable, "-c", _PROLOGUE + program, f"/{bucket}/{key}"]
        result = subprocess.run(command, env=cluster.variables(), capture_output=True, timeout=60)
        assert (result.returncode != 0) == (fails and not stored), result.stderr
        assert (next(client.iter_batch(bucket, [key])) == b"new") == stored
    assert ("new" in client.keys(bucket)) == creates
