"""The fixture of the stored tables of chunks: small files, each with its table for chunks of 40 bytes."""

import zlib
from pathlib import Path
from unittest import mock

from fuzzing import client_with, line_table
from sandstore._chunks import Index

TABLES = Path(__file__).parent / "formats/chunk-tables-v1"
ROWS = [{"id": str(i), "text": f"ä, line {i}"} for i in range(7)]


def check_table(dataset_class, key, rows):
    """Checks that the stored table gives the rows without a scan, and that a scan would store the same."""
    data, table = (TABLES / key).read_bytes(), (TABLES / f"{key}.table").read_bytes()

    def stored(dataset, _):
        return {0: Index.decode(table, dataset._form(0))}

    with mock.patch.multiple(dataset_class, _stored_indexes=stored, _scan=None):
        dataset = dataset_class(client_with(data, lines=line_table(data)), "bucket", [key])
    assert len(dataset._indexes[0].rows) > 1
    assert [dataset[at] for at in reversed(range(len(dataset)))] == rows[::-1]
    with mock.patch("sandstore._chunks.CHUNK_BYTES", 40):
        assert zlib.decompress(dataset._scan(0).encode(dataset._form(0))) == zlib.decompress(table)
