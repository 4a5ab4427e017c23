"""The parts of the benchmark workloads that need neither a cluster nor PyTorch."""

import errno
from unittest.mock import Mock

import pytest

from workloads import kv_trace
from workloads.kv_connectors import LmCache, Vllm
from workloads.kv_replay import Replay
from workloads.options import parse
from workloads.space import DoesNotFit, require_space


@pytest.fixture(params=[Vllm, LmCache])
def replay(request, tmp_path):
    return Replay(request.param(tmp_path), 8192)


@pytest.mark.parametrize("capacity, percent", [(0, 0), (1, 0), (2, 25), (3, 50)])
def test_lru_evicts_the_least_recently_used_key(capacity, percent):
    assert kv_trace.lru_hit_percent(list("abacabda"), capacity) == percent


def test_trace_depends_only_on_its_arguments():
    assert kv_trace.generate(30, 99, 1) == kv_trace.generate(30, 99, 1) != kv_trace.generate(30, 99, 2)


def test_trace_covers_the_working_set_and_shares_prefixes():
    trace = kv_trace.generate(30, 2000, 0)
    assert (len(trace), len(set(trace))) == (2000, 30)
    assert (len(set(trace[0::4])), len(set(trace[2::4]))) == (3, 12)


def test_replay_with_lru_eviction_has_the_hits_and_residency_of_lru(replay):
    lru = kv_trace.Lru(10)
    for key in kv_trace.generate(30, 100, 0):
        if evicted := lru.access(key):
            replay.connector.path(evicted).unlink()
        replay.look_up(key)
    assert len(replay.get_seconds) == lru.hits > 0
    assert replay.peak_resident == 10


def test_replay_rejects_the_value_of_another_key(replay):
    replay.look_up("aaaaa")
    replay.look_up("bbbbb")
    replay.connector.path("aaaaa").replace(replay.connector.path("bbbbb"))
    with pytest.raises(ValueError, match="differs"):
        replay.look_up("bbbbb")


def test_failed_put_is_counted_and_adds_no_throughput(replay):
    replay.connector.put = Mock(side_effect=OSError(errno.ENOSPC, "full"))
    replay.look_up("aaaaa")
    assert (replay.failed_puts, replay.put_rate(), replay.peak_resident) == ({"full": 1}, 0, 0)


@pytest.mark.parametrize("flag", ["--lookups=0", "--step-ms=nan", "--warm-up=-1", "--sample=1"])
def test_invalid_flag_is_rejected_by_name(flag, capsys):
    with pytest.raises(SystemExit):
        parse(["kvcache", "--check", "--local=.", flag])
    assert flag.partition("=")[0] in capsys.readouterr().err


def test_data_larger_than_the_free_space_is_skipped_with_the_remedy(tmp_path):
    options = parse(["kvcache", "--local=.", f"--mount={tmp_path}"])
    with pytest.raises(DoesNotFit, match="lower --value-mib"):
        require_space(options, 1 << 60, "--value-mib")
