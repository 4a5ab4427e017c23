"""Fuzzes Parquet files against pyarrow's own reader."""

import io

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from fuzzing import client_with, fuzz
from sandstore import InvalidData, ParquetDataset

_ROWS_MAX = 100  # A footer may claim any number.

_NESTED = pa.table({"id": range(6), "text": ["a", "b", None] * 2, "tokens": [[1, 2], [], [3]] * 2})


def _file(table, **options):
    file = io.BytesIO()
    pq.write_table(table, file, row_group_size=3, store_schema=False, write_statistics=False, **options)
    return file.getvalue()


def _check(data):
    dataset = ParquetDataset(client_with(data), "b", ["k"])
    rows = dataset.__getitems__(range(min(len(dataset), _ROWS_MAX)))
    file = pq.ParquetFile(pa.BufferReader(data))
    groups = (file.read_row_group(group, use_threads=False) for group in range(file.num_row_groups))
    assert file.metadata.num_rows in (0, len(dataset))
    assert repr(rows) == repr([row for group in groups for row in group.to_pylist()])


@pytest.mark.parametrize("options", [{"compression": "none"}, {"write_page_checksum": True}])
def test_corrupt_pages_give_the_rows_of_pyarrow_or_invalid_data(options):
    data = _file(_NESTED, **options)
    start = len(data) - 8 - int.from_bytes(data[-8:-4], "little")
    fuzz(lambda pages: _check(pages[:start].ljust(start) + data[start:]), [data[:start]], InvalidData, 500)


def test_corrupt_footer_gives_the_rows_of_pyarrow_or_invalid_data():
    data = _file(_NESTED)
    start = len(data) - 8 - int.from_bytes(data[-8:-4], "little")

    def check(footer):
        _check(data[:start] + footer + len(footer).to_bytes(4, "little") + b"PAR1")

    fuzz(check, [data[start:-8]], InvalidData, 2000)
