"""Generates text and tokens with the statistics of web text, in the files that each loader reads."""

import json
import shutil
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet as pq

import sandstore

from .options import BUCKET

WINDOW = 2048
GROUP_ROWS = 1000

_VOCABULARY = 50_257
_LETTERS = list("etaoinshrdlcumwfgypbvkjxqz")


class Corpus:
    """Documents of an average size, and windows of 4 KiB. A marker follows the last local file."""

    def __init__(self, directory: Path, mib: int, files: int, record_bytes: int) -> None:
        self._directory = directory
        self._bytes_per_file = (mib << 20) // files
        self._files = files
        self._record_bytes = record_bytes
        self.prefix = f"llm-data-{mib}-{files}-{record_bytes}/"
        self._marker = self.prefix + "complete"

    def keys(self, suffix: str) -> list[str]:
        return [f"{self.prefix}{number:03}.{suffix}" for number in range(self._files)]

    def upload(self, client: sandstore.Client, suffixes: list[str]) -> None:
        client.create_bucket(BUCKET)
        stored = set(client.keys(BUCKET, self.prefix))
        for key in (key for suffix in suffixes for key in self.keys(suffix) if key not in stored):
            self._generate()
            with (self._directory / key).open("rb") as source, client.writer(BUCKET, key) as target:
                shutil.copyfileobj(source, target)

    def _generate(self) -> None:
        if (self._directory / self._marker).exists():
            return
        (self._directory / self.prefix).mkdir(exist_ok=True)
        random = np.random.default_rng(0)
        lengths = 2 + np.log(np.arange(1, _VOCABULARY + 1)) * random.uniform(0, 1, _VOCABULARY)
        letters = _zipf(random, len(_LETTERS), (_VOCABULARY, 16)).tolist()
        spellings = zip(letters, lengths.astype(int).tolist(), strict=True)
        words = np.array(["".join(_LETTERS[at] for at in row[:n]) for row, n in spellings], object)
        for number in range(self._files):
            stem = f"{self._directory / self.prefix}/{number:03}"
            self._write_tokens(stem, random)
            self._write_text(stem, random, words)
        (self._directory / self._marker).touch()

    def _write_tokens(self, stem: str, random: Any) -> None:
        count = max(1, self._bytes_per_file // (2 * WINDOW))
        tokens = _zipf(random, _VOCABULARY, count * WINDOW).astype("<u2")
        tokens.tofile(f"{stem}.bin")
        windows = pa.table({"input_ids": pa.FixedSizeListArray.from_arrays(tokens, WINDOW)})
        pq.write_table(windows, f"{stem}.tokens.parquet", row_group_size=GROUP_ROWS)

    def _write_text(self, stem: str, random: Any, words: Any) -> None:
        mean, count = 5.6 + np.log(self._record_bytes / 2300), self._bytes_per_file // self._record_bytes
        lengths = 1 + random.lognormal(mean, 1, max(1, count)).astype(int)
        drawn = np.split(words[_zipf(random, _VOCABULARY, lengths.sum())], lengths.cumsum()[:-1])
        rows = [
            {"id": number, "url": f"https://example.org/{number}", "text": " ".join(text.tolist())}
            for number, text in enumerate(drawn)
        ]
        lines, table = "".join(json.dumps(row) + "\n" for row in rows).encode(), pa.Table.from_pylist(rows)
        for suffix in "jsonl", "jsonl.gz", "jsonl.zst":
            with pa.output_stream(f"{stem}.{suffix}") as file:  # It compresses by the suffix.
                file.write(lines)
        Path(f"{stem}.json").write_text(json.dumps(rows))
        pyarrow.csv.write_csv(table, f"{stem}.csv")
        with pa.ipc.new_stream(f"{stem}.arrow", table.schema) as writer:
            writer.write_table(table, GROUP_ROWS)
        pq.write_table(table, f"{stem}.parquet", row_group_size=GROUP_ROWS)


def _zipf(random: Any, values: int, shape: Any) -> Any:
    """Draws numbers below a bound, each with a probability of about 1 / (number + 1)."""
    return ((values + 1.0) ** random.random(shape)).astype(np.int64) - 1
