"""The rows of Parquet files. pyarrow decides which bytes it needs, and decodes them."""

import sys
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Any

from . import _selection, _signatures
from ._errors import invalid
from ._files import FileReader
from ._groups import Loaded
from ._tables import Table, TableDataset, load_pyarrow, require_columns

_MAGIC = b"PAR1"
_TAIL_BYTES = 8

_PARSED_FOOTER_BYTES = 16 << 20  # A parsed footer takes several times as much.


class ParquetDataset(TableDataset):
    """Each row as a dict of Python values. It needs pyarrow.

    Reading a row reads its row group, so use a `StreamingDataset`, which shuffles row groups.

    Args:
        columns: The top-level columns to read. Default: all.
        transform: Called with a row's `Record` and its dict.

    Raises:
        InvalidData: A file is no Parquet file, or lacks a column.
    """

    _KIND = _selection.PARQUET

    def _open_tables(self, selection: str) -> None:
        self._footers = list(self._read_footers())
        names, rows = [], []
        total = size = 0
        for file, footer in zip(self._files, self._footers, strict=True):
            with self._decoding(file, "footer"):
                metadata = _parse_footer(footer)
                names.append(metadata.schema.to_arrow_schema().names)
                require_columns(self._columns, names[-1])
                # Never ask a row group for a column: pyarrow aborts the process if that is encrypted.
                groups = list(map(metadata.row_group, range(metadata.num_row_groups)))
                rows.append([group.num_rows for group in groups])
                total += sum(rows[-1])
                if min(rows[-1], default=0) < 0 or total > sys.maxsize:
                    raise ValueError("a row group has an impossible number of rows")
                if metadata.num_rows not in (0, sum(rows[-1])):  # Some writers put 0.
                    raise ValueError(f"its row groups do not add up to its {metadata.num_rows} rows")
                size += sum(group.total_byte_size for group in groups)
        self._require_common_column(names)
        self._set_groups("parquet/" + selection, rows, size)

    def _read_footers(self) -> Iterator[bytes]:
        """Fetches all footers with two requests, where pyarrow would send one for each."""
        files = self._files
        tails = list(self._read_all(file.range(max(0, file.size - _TAIL_BYTES), file.size) for file in files))
        footers = []
        for file, tail in zip(files, tails, strict=True):
            start = file.size - _TAIL_BYTES - int.from_bytes(tail[:4], "little")
            if tail[4:] != _MAGIC or start < len(_MAGIC):
                with self._decoding(file):
                    _signatures.reject_known(self._heads([file])[0], _signatures.PARQUET)
                reason = (
                    "there is no Parquet footer: the file is truncated, encrypted or of another format; "
                    "upload it again, or remove it from the keys"
                )
                raise invalid(self.bucket, file.key, reason, f"byte {file.size - len(tail)}")
            footers.append(file.range(start, file.size))
        return self._read_all(footers)

    def _new_reader(self) -> Callable[[bytes], Any]:
        return lru_cache(max(16, _PARSED_FOOTER_BYTES // max(map(len, self._footers))))(_parse_footer)

    def _load(self, reader: Callable[[bytes], Any], groups: list[int]) -> Iterator[Loaded]:
        for group in groups:
            file, number, position = self._locate(group)
            with self._decoding(self._files[file], position):
                table = (
                    load_pyarrow()
                    .parquet.ParquetFile(
                        FileReader(self.client, self.bucket, self._files[file]),
                        metadata=reader(self._footers[file]),
                        pre_buffer=True,  # Adjacent columns take one request.
                        page_checksum_verification=True,
                    )
                    .read_row_group(number, self._columns, use_threads=False)
                )
                self._require_rows(group, table)
            yield group, Table(table), table.nbytes


def _parse_footer(footer: bytes) -> Any:
    pyarrow = load_pyarrow()
    return pyarrow.parquet.read_metadata(pyarrow.BufferReader(_MAGIC + footer))
