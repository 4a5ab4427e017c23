"""Times shuffled epochs of tokens and of text against Hugging Face `datasets` in streaming mode.

Both sides have the same samples, workers and minibatches, shuffle the same number of samples at a time,
and must deliver the same Python values. `datasets` cannot read raw tokens, so it gets them as Parquet rows.
"""

import os
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from torch.utils.data import DataLoader

import sandstore

from .corpus import WINDOW, Corpus
from .options import BUCKET, MIB, Options
from .result import Result
from .space import require_space

_BATCH_SIZE = 64
_FILES_PER_WORKER = 10  # `datasets` reads from ten at a time. With fewer, it leaves a worker idle.

# The files that `datasets` mixes. Ten is its default, and closest to our 16 blocks. One is much faster.
_PEERS = {"datasets": 10, "datasets, one file at a time": 1}

# For each suffix, our class and the peer's loader.
_READERS: dict[str, tuple[Callable[..., Any], str]] = {
    "tokens": (partial(sandstore.TokenDataset, length=WINDOW, dtype="uint16"), "parquet"),
    **dict.fromkeys(["jsonl", "jsonl.gz", "jsonl.zst", "json"], (sandstore.JsonlDataset, "json")),
    "csv": (sandstore.CsvDataset, "csv"),
    "arrow": (sandstore.ArrowDataset, "arrow"),
    "parquet": (sandstore.ParquetDataset, "parquet"),
}
_OUR_SUFFIXES = {"tokens": "bin"}
_PEER_SUFFIXES = {"tokens": "tokens.parquet"}

_Totals = tuple[int, int]  # Of samples, and of a checksum.


def run(options: Options) -> Result:
    corpus = Corpus(
        options.local, options.data_mib, _FILES_PER_WORKER * options.workers, options.record_bytes
    )
    require_space(options, len(options.kinds) * options.data_mib * MIB, "--data-mib")
    client = sandstore.Client()
    corpus.upload(client, [_OUR_SUFFIXES.get(kind, kind) for kind in options.kinds])
    if options.peer:
        corpus.upload(
            sandstore.Client(options.peer), [_PEER_SUFFIXES.get(kind, kind) for kind in options.kinds]
        )
    result = Result(f"{options.data_mib} MiB per format, {options.workers} workers")
    for kind in options.kinds:
        stream = _our_stream(client, corpus, kind, options)
        streams = {kind: stream}
        if options.peer:
            for name, files in _PEERS.items():
                streams[name] = _peer_stream(corpus, kind, stream, files, options)
        rates: dict[str, list[float]] = {name: [] for name in streams}
        cpu: dict[str, list[float]] = {name: [] for name in streams}
        totals = set()
        for epoch in range(1 + options.rounds):  # The first warms up the servers.
            for name in streams:
                start, start_cpu = time.monotonic(), sum(os.times()[:4])
                total = _epoch(streams[name], epoch, _tokens if kind == "tokens" else _rows, options)
                rates[name].append(total[0] / (time.monotonic() - start))
                cpu[name].append(1e6 * (sum(os.times()[:4]) - start_cpu) / total[0])
                totals.add(total)
        if len(totals) != 1:
            raise ValueError(f"the epochs of {kind} had different samples and checksums: {sorted(totals)}")
        for name in streams:
            title = kind if name == kind else f"{kind}, {name}"
            result.add(title, "samples/s", rates[name][1:], headline=name == kind)
            result.add(f"{title}: loader's CPU time", "us/sample", cpu[name][1:])
            if name != kind:
                result.add_ratio(f"{kind} / {name}", rates[kind][1:], rates[name][1:])
    return result


def _our_stream(client: sandstore.Client, corpus: Corpus, kind: str, options: Options) -> Any:
    dataset = _READERS[kind][0](client, BUCKET, corpus.keys(_OUR_SUFFIXES.get(kind, kind)))
    return sandstore.StreamingDataset(dataset, _BATCH_SIZE, seed=options.seed)


def _peer_stream(
    corpus: Corpus, kind: str, ours: sandstore.StreamingDataset, files: int, options: Options
) -> Any:
    os.environ.update(HF_HUB_DISABLE_TELEMETRY="1", HF_UPDATE_DOWNLOAD_COUNTS="0")
    import datasets
    import fsspec
    import s3fs

    class PeerFileSystem(s3fs.S3FileSystem):  # type: ignore[misc]
        """For a compressed file, `datasets` 5.0 passes options of an HTTP client, which s3fs rejects."""

        def __init__(self, **_: Any) -> None:
            super().__init__(endpoint_url=options.peer)

    if kind.endswith((".gz", ".zst")):
        fsspec.register_implementation("s3", PeerFileSystem, clobber=True)
    stream = datasets.load_dataset(
        _READERS[kind][1],
        data_files=[f"s3://{BUCKET}/{key}" for key in corpus.keys(_PEER_SUFFIXES.get(kind, kind))],
        storage_options={"endpoint_url": options.peer},
        cache_dir=str(options.local / "datasets"),
        split="train",
        streaming=True,
    ).shuffle(seed=options.seed, buffer_size=ours._window_size(), max_buffer_input_shards=files)
    return stream.with_format("numpy") if kind == "tokens" else stream


def _epoch(stream: Any, epoch: int, collate: Callable[[list[Any]], _Totals], options: Options) -> _Totals:
    """Includes the start of the workers. They return only totals, so that no copying to here is measured."""
    stream.set_epoch(epoch)
    loader = DataLoader(
        stream, _BATCH_SIZE, num_workers=options.workers, collate_fn=collate, multiprocessing_context="fork"
    )
    counts, checksums = zip(*loader, strict=True)
    return sum(counts), sum(checksums)


def _tokens(batch: list[Any]) -> _Totals:
    windows = [sample["input_ids"] if isinstance(sample, dict) else sample for sample in batch]
    if any(window.shape != (WINDOW,) or window.dtype != "int64" for window in windows):
        raise ValueError(f"expected windows of {WINDOW} tokens of int64")
    return len(batch), sum(int(window.sum()) for window in windows)


def _rows(batch: list[Any]) -> _Totals:
    return len(batch), sum(int(row["id"]) + len(row["url"]) + len(row["text"]) for row in batch)
