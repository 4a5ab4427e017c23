"""The thread of `async_save`, without PyTorch."""

import os
import subprocess
import sys
import threading

import pytest

from cluster import ROOT
from sandstore import _background

PROGRAM = """
import atexit, multiprocessing, os, threading, time
from concurrent.futures import ThreadPoolExecutor
atexit.register(print, "hook")
from sandstore import _background

def upload():
    time.sleep(0.2)
    with ThreadPoolExecutor() as threads:
        threads.submit(print, "uploaded").result()

def fail():
    time.sleep(0.2)
    raise OSError("no space")

def in_child(action):
    child = multiprocessing.get_context("fork").Process(target=action)
    child.start()
    child.join()
    print("child", child.exitcode)
"""


def fail():
    raise OSError("no space")


@pytest.fixture(autouse=True)
def no_earlier_save(monkeypatch):
    monkeypatch.setattr(_background, "_last", None)


def test_result_waits_for_the_save():
    proceed = threading.Event()
    save = _background.start(1, proceed.wait)
    with pytest.raises(TimeoutError, match="step 1"):
        save.result(0.01)
    assert not save.done()
    proceed.set()
    _background.finish(bool)
    assert save.done()
    save.result()


def test_error_that_was_not_received_is_logged_and_raised_by_the_next_call_only(caplog):
    _background.start(1, fail)
    with pytest.raises(OSError, match="no space"):
        _background.finish(bool)
    _background.finish(bool)
    assert "cannot save step 1" in caplog.text


def test_received_error_is_raised_again_only_if_another_rank_has_not_received_it():
    with pytest.raises(OSError):
        _background.start(1, fail).result()
    _background.finish(bool)
    with pytest.raises(OSError):
        _background.start(2, fail).result()
    with pytest.raises(OSError):
        _background.finish(lambda _: True)


@pytest.mark.parametrize(
    ("code", "status", "output"),
    [
        ("_background.start(1, upload)", 0, "uploaded hook"),
        ("_background.start(1, fail)", 1, "hook"),
        ("try: _background.start(1, fail).result()\nexcept OSError: pass", 0, "hook"),
        ("in_child(lambda: _background.start(1, fail))", 0, "child 1 hook"),
        ("e = threading.Event(); _background.start(1, e.wait); in_child(int); e.set()", 0, "child 0 hook"),
    ],
)
def test_exit_waits_for_the_save_and_reports_its_error(code, status, output):
    ended = subprocess.run(
        [sys.executable, "-u", "-c", PROGRAM + code],
        env={**os.environ, "PYTHONPATH": str(ROOT / "clients/python/src")},
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert (ended.returncode, ended.stdout.split()) == (status, output.split()), ended.stderr
    assert ("no space" in ended.stderr) == ("fail" in code)
