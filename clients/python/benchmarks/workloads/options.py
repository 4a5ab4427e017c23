"""The command line. All workloads share it, so that an experiment can pass the same flags to each."""

import argparse
import importlib.util
import math
import sys
from pathlib import Path
from typing import NoReturn

BUCKET = "benchmark"
MIB = 1 << 20

_MODULES = {
    "training": ["sandstore", "torch"],
    "epochs": ["sandstore", "torch"],
    "open-shards": ["sandstore", "s3fs"],
    "llm-data": ["sandstore", "torch", "numpy", "pyarrow"],
    "open-tokens": ["sandstore", "s3fs"],
    "checkpoint": ["sandstore", "torch", "numpy"],
    "model-load": ["torch", "numpy", "safetensors", "gguf"],
    "kvcache": [],
}


class Options(argparse.Namespace):
    workload: str
    mount: Path | None
    local: Path
    check: bool
    rounds: int
    seed: int
    samples: int
    batch_size: int
    workers: int
    seconds: float
    warm_up: float
    step_ms: float
    peer: str | None
    peer_samples: int | None
    peer_mount: Path | None
    cached: str | None
    order: str
    shards: int
    data_mib: int
    record_bytes: int
    kinds: list[str]
    checkpoint_mib: int
    ranks: int
    model_mib: int
    formats: list[str]
    value_mib: int
    working_set_mib: int | None
    lookups: int
    connectors: list[str]


class _Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        self.exit(2, f"{self.prog}: {message}\n")


def parse(arguments: list[str]) -> Options:
    """Exits with status 2 if a flag is invalid or a required module is missing."""
    parser = _parser()
    options = parser.parse_args(arguments, Options())
    for name, value in vars(options).items():
        if type(value) in (int, float) and not 0 < value < math.inf:
            allows_zero = name in ("seed", "warm_up") or (name, options.workload) == ("workers", "epochs")
            if value != 0 or not allows_zero:
                allowed = "at least 0" if allows_zero else "positive"
                parser.error(f"--{name.replace('_', '-')} must be {allowed}, not {value}")
    modules = _MODULES[options.workload] + (["s3fs"] if options.peer else [])
    if options.workload == "epochs" and (options.peer or options.peer_mount):
        modules.append("webdataset")
    if options.workload == "llm-data" and options.peer:
        modules.append("datasets")
    if missing := [name for name in modules if not importlib.util.find_spec(name)]:
        parser.error(f"{options.workload} needs {', '.join(missing)}, which {sys.executable} cannot import")
    if options.workload in ("model-load", "kvcache") and not options.mount and not options.check:
        parser.error(f"{options.workload} needs --mount")
    if options.mount and not options.mount.is_dir():
        parser.error(f"--mount {options.mount} is not a directory")
    return options


def _parser() -> argparse.ArgumentParser:
    parser = _Parser(
        prog="workloads",
        allow_abbrev=False,
        description="Run a workload on the cluster that the AWS_* variables and --mount name.",
        formatter_class=argparse.ArgumentDefaultsHelpFormatter,
    )
    add = parser.add_argument
    add("workload", choices=list(_MODULES))
    add("--mount", type=Path, help="directory on a mount; training and checkpoint only check its free space")
    add("--local", type=Path, required=True, help="directory for the control")
    add("--check", action="store_true", help="only check the flags and the installed modules")
    add("--rounds", type=int, default=3, help="alternating rounds after the warm-up; kvcache runs once")
    add("--seed", type=int, default=0, help="seed of the sample order and the KV trace")

    add = parser.add_argument_group("training").add_argument
    add("--samples", type=int, default=50_000, help="number of samples of 10 to 110 kB")
    add("--batch-size", type=int, default=256, help="samples per step")
    add("--workers", type=int, default=2, help="DataLoader processes")
    add("--seconds", type=float, default=6, help="duration of each measurement")
    add("--warm-up", type=float, default=10, help="seconds of warm-up per S3 store")
    add("--step-ms", type=float, default=100, help="simulated accelerator time per step")
    add("--peer", metavar="URL", help="another S3 store that accepts the same key, to read with s3fs")
    add("--peer-samples", type=int, help="store only this many samples on the peer")

    add = parser.add_argument_group(
        "epochs, with --samples, --workers, --peer and --peer-samples"
    ).add_argument
    add("--order", choices=["streaming", "shuffled"], default="streaming", help="which of our loaders to use")
    add("--cached", metavar="URL", help="a second gateway with the same key and a disk cache")
    add("--peer-mount", type=Path, help="directory on another store's mount")

    add = parser.add_argument_group("open-shards, with --samples, and open-tokens").add_argument
    add("--shards", type=int, default=100, help="number of tar shards or token files")

    add = parser.add_argument_group("llm-data, with --workers and --peer").add_argument
    kinds = ["tokens", "jsonl", "jsonl.gz", "jsonl.zst", "json", "csv", "arrow", "parquet"]
    add("--data-mib", type=int, default=512, help="size of the tokens, and of the text")
    add("--record-bytes", type=int, default=2300, help="average size of a text")
    add("--kinds", nargs="+", choices=kinds, default=kinds, help="datasets to read")

    add = parser.add_argument_group("checkpoint").add_argument
    add("--checkpoint-mib", type=int, default=1024, help="size of all ranks' state together")
    add("--ranks", type=int, default=4, help="number of processes")

    add = parser.add_argument_group("model-load").add_argument
    formats = ["safetensors", "gguf"]
    add("--model-mib", type=int, default=1024, help="size of each file")
    add("--formats", nargs="+", choices=formats, default=formats, help="file formats")

    add = parser.add_argument_group("kvcache").add_argument
    connectors = ["vllm", "lmcache"]
    add("--value-mib", type=int, default=32, help="size of a value")
    add("--working-set-mib", type=int, help="if unset, 3 x the capacity; 1024 if the capacity exceeds 4 GiB")
    add("--lookups", type=int, default=400, help="length of the trace")
    add("--connectors", nargs="+", choices=connectors, default=connectors, help="system calls to replay")
    return parser
