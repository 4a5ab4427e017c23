"""Runs the benchmark workloads that need only a gateway, at small sizes."""

import json
import subprocess
import sys

import pytest

from cluster import ROOT


def run(cluster, directory, *arguments):
    variables = cluster.variables()
    variables["PYTHONPATH"] += f":{ROOT}/clients/python/benchmarks"
    command = [sys.executable, "-m", "workloads", *arguments, "--local", directory, "--rounds", "1"]
    result = json.loads(subprocess.check_output(command, env=variables, timeout=300))
    assert not result["skipped"]
    return {metric["name"]: metric["value"] for metric in result["metrics"]}


@pytest.mark.parametrize("order", ["streaming", "shuffled"])
def test_epochs_compares_our_loader_with_the_peers_and_local_files(cluster, tmp_path, order):
    peers = ["--peer-mount", tmp_path / "peer", "--cached", cluster.plain]
    metrics = run(cluster, tmp_path, "epochs", "--samples", "1100", "--order", order, *peers)
    assert metrics[f"{order} / best peer"] > 0
    assert metrics[f"{order}, cached / local"] > 0
    assert 0 < metrics[f"accelerator utilisation at 1786 samples/s, {order}"] <= 100


def test_open_shards_reports_time_and_memory(cluster, tmp_path):
    metrics = run(cluster, tmp_path, "open-shards", "--samples", "1500", "--shards", "3")
    assert list(metrics) == ["first open", "later opens", "peak resident memory"]
    assert min(metrics.values()) > 0


def test_llm_data_gets_the_same_samples_as_hugging_face_datasets(cluster, tmp_path):
    kinds = "tokens", "jsonl", "parquet"
    flags = "--data-mib", "2", "--workers", "1", "--peer", cluster.plain, "--kinds", *kinds
    metrics = run(cluster, tmp_path, "llm-data", *flags)
    assert all(metrics[f"{kind} / datasets"] > 0 for kind in kinds)


def test_open_tokens_resumes_a_billion_windows_in_100_mb(cluster, tmp_path):
    metrics = run(cluster, tmp_path, "open-tokens")
    for order in ("streaming", "shuffled"):
        assert 0 < metrics[f"{order}: peak resident memory"] < 100, metrics
