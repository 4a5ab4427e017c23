"""Files that NumPy and pyarrow have written, read with and without a DataLoader's workers."""

import io
from decimal import Decimal
from itertools import islice

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
import torch
from torch.utils.data import DataLoader

from sandstore import (
    DatasetChanged,
    InvalidData,
    JsonlDataset,
    MixedDataset,
    ParquetDataset,
    PreconditionFailed,
    ResumableLoader,
    ResumableSampler,
    StreamingDataset,
    TokenDataset,
)
from shards import items_of, record_requests


def parquet(table, **options):
    file = io.BytesIO()
    pq.write_table(pa.table(table), file, **options)
    return file.getvalue()


def numbered(client, bucket, files=3, rows=1000, group_rows=100):
    for number in range(files):
        ids = range(number * rows, (number + 1) * rows)
        table = {"id": ids, "text": [np.random.bytes(100).hex() for _ in ids]}
        client.put(bucket, f"{number}.parquet", parquet(table, row_group_size=group_rows))
    return [f"{number}.parquet" for number in range(files)]


@pytest.mark.parametrize("dtype", [np.uint16, np.uint32, np.int64, ">u2"])
def test_npy_and_raw_files_give_int64_windows(client, bucket, dtype):
    values = np.arange(60_000, 60_012).astype(dtype)
    with client.writer(bucket, "a.npy") as file:
        np.save(file, values.reshape(3, 4))
    client.put(bucket, "b.npy", values.astype("<u4"))  # Some projects give raw files this name.
    dataset = TokenDataset(client, bucket, ["a.npy"], 5, stride=4)
    dataset += TokenDataset(client, bucket, ["b.npy"], 5, stride=4, dtype=torch.uint32)
    (batch,) = DataLoader(dataset, batch_size=4)
    assert batch.dtype == torch.int64
    assert (batch - 60_000).tolist() == [[0, 1, 2, 3, 4], [4, 5, 6, 7, 8]] * 2


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"compression": "zstd", "data_page_version": "2.0", "write_page_index": True},
        {"compression": "none", "use_dictionary": False, "row_group_size": 7},
    ],
)
@pytest.mark.parametrize("columns", [None, ["nested", "a"], ["a.b", "tokens"]])
def test_rows_equal_those_that_pyarrow_reads(client, bucket, options, columns):
    rows = [
        {
            "a": i if i % 3 else None,
            "tokens": list(range(i)),
            "nested": {"x": str(i), "y": [{"z": 0.5}]},
            "a.b": Decimal(i),
        }
        for i in range(50)
    ]
    table = pa.Table.from_pylist(rows)
    client.put_many(bucket, {"0": parquet(table.slice(0, 0)), "1": parquet(table, **options)})
    dataset = ParquetDataset(client, bucket, ["0", "1", "0"], columns=columns)
    indices = [49, 3, 4, 5, 3, 20, -50]
    expected = [{name: rows[i][name] for name in columns or rows[i]} for i in indices]
    assert dataset.__getitems__(indices) == expected
    assert len(dataset) == 50


@pytest.mark.parametrize(("group_rows", "prefetch_bytes"), [(100, 1 << 28), (100, 20_000), (1000, 1 << 28)])
def test_stream_reads_each_row_group_once(client, bucket, monkeypatch, group_rows, prefetch_bytes):
    monkeypatch.setattr("sandstore._groups._BLOCK_ROWS_MAX", 100)
    dataset = ParquetDataset(client, bucket, numbered(client, bucket, group_rows=group_rows), columns=["id"])
    requests = record_requests(client, monkeypatch)
    stream = StreamingDataset(dataset, 10, shuffle_blocks=4, prefetch_bytes=prefetch_bytes)
    ids = [row["id"] for row in stream]
    assert sorted(ids) == list(range(3000))
    assert len({i // 100 for i in ids[:50]}) >= 4
    ranges = [item for request in requests for item in items_of(request)]
    assert len(ranges) == 3000 // group_rows
    assert sum(item["length"] for item in ranges) < 3000 * 12, "other columns must not be read"
    assert not dataset._groups._tables


def test_cache_of_row_groups_is_bounded(client, bucket, monkeypatch):
    monkeypatch.setattr("sandstore._groups._CACHE_BYTES", 100_000)
    dataset = ParquetDataset(client, bucket, numbered(client, bucket))
    assert [row["id"] for row in dataset.__getitems__(range(0, 3000, 100))] == list(range(0, 3000, 100))
    assert len(dataset._groups._tables) == 4


def test_state_does_not_load_with_other_columns(client, bucket):
    keys = numbered(client, bucket, files=1)

    def batches(columns):
        return iter(ResumableSampler(ParquetDataset(client, bucket, keys, columns=columns), 10))

    state = batches(["id", "text"]).state_dict()
    batches(["text", "id"]).load_state_dict(state)
    with pytest.raises(DatasetChanged):
        batches(["text"]).load_state_dict(state)


def test_unusable_parquet_file_is_rejected_on_opening(client, bucket):
    data = parquet({"id": [1]})
    for content, message in [
        (b"", "byte 0: there is no Parquet footer"),
        (data[:-1], "there is no Parquet footer"),
        (data[:-60] + bytes([255] * 52) + data[-8:], "footer: "),
    ]:
        client.put(bucket, "p", content)
        with pytest.raises(InvalidData, match=f"{bucket}/p, .*{message}"):
            ParquetDataset(client, bucket, ["p"])
    client.put(bucket, "p", data)
    with pytest.raises(InvalidData, match=r"no column 'text', but \['id'\]"):
        ParquetDataset(client, bucket, ["p"], columns=["text"])


class Tolerant(ParquetDataset):
    def __getitem__(self, index):
        try:
            return super().__getitem__(index)["id"]
        except InvalidData:
            return -1


def test_errors_keep_their_class_and_position_in_a_worker(client, bucket):
    def read(dataset):
        return list(DataLoader(StreamingDataset(dataset, 2), batch_size=2, num_workers=1))

    data = bytearray(parquet({"id": range(6)}, row_group_size=2, write_page_checksum=True))
    chunk = pq.read_metadata(io.BytesIO(data)).row_group(1).column(0)
    data[chunk.data_page_offset - 1] ^= 1
    client.put_many(bucket, {"p": data, "j": b"1\n{\n"})
    with pytest.raises(InvalidData, match=rf"{bucket}/p, row group 1 \(rows 2 to 3\)"):
        read(ParquetDataset(client, bucket, ["p"]))
    with pytest.raises(InvalidData, match=f"{bucket}/j, line 2 at byte 2"):
        read(JsonlDataset(client, bucket, ["j"]))
    assert Tolerant(client, bucket, ["p"]).__getitems__(range(6)) == [0, 1, -1, -1, 4, 5]
    dataset = ParquetDataset(client, bucket, ["p"])
    client.put(bucket, "p", parquet({"id": range(6, 12)}, row_group_size=2, write_page_checksum=True))
    with pytest.raises(PreconditionFailed, match="p has changed"):
        read(dataset)


def first_value(record, value):
    return int(value["id"] if isinstance(value, dict) else value[0])


@pytest.mark.parametrize("context", ["fork", "forkserver"])
def test_mixture_of_all_formats_resumes_exactly_with_workers(client, bucket, context):
    client.put(bucket, "t", np.arange(3000, 4000, dtype="<u2"))
    client.put(bucket, "j", "".join(f"[{i}]\n" for i in range(4000, 4500)).encode())
    sources = [
        ParquetDataset(client, bucket, numbered(client, bucket), transform=first_value),
        TokenDataset(client, bucket, ["t"], 1, dtype=np.uint16, transform=first_value),
        JsonlDataset(client, bucket, ["j"], transform=first_value),
    ]
    assert sources[0][5] == 5  # The workers must not use this process's cache.

    def new_loader(rank):
        stream = StreamingDataset(MixedDataset(sources, [3, 1, 1]), 50, rank=rank, world_size=2)
        return ResumableLoader(DataLoader(stream, 50, num_workers=2, multiprocessing_context=context))

    control = [torch.cat(list(new_loader(rank))).tolist() for rank in range(2)]
    assert sorted(control[0] + control[1]) == sorted([*range(4500), *range(4000, 4500)])
    original, resumed = new_loader(1), new_loader(1)
    batches = list(islice(original, 17))
    resumed.load_state_dict(original.state_dict())
    assert torch.cat([*batches, *resumed]).tolist() == control[1]
