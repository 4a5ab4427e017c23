"""Folders as pyarrow and `datasets` write them, and files that only pyarrow can decode."""

import base64
import io
import json
import subprocess
import sys

import datasets
import pyarrow as pa
import pyarrow.parquet as pq
import pyarrow.parquet.encryption as pe
import pytest
from torch.utils.data import DataLoader

import chunk_tables
from fuzzing import client_with, fuzz
from sandstore import ArrowDataset, InvalidData, JsonlDataset, ParquetDataset, StreamingDataset

ROWS = [{"id": i, "label": f"class {i // 7}", "tokens": list(range(i % 5))} for i in range(40)]
TABLE = pa.Table.from_pylist(ROWS)


def upload(client, bucket, directory):
    files = (path for path in directory.rglob("*") if path.is_file())
    client.put_many(bucket, {str(path.relative_to(directory)): path.read_bytes() for path in files})
    return client.keys(bucket)


def arrow(new_writer, batches, **options):
    file = io.BytesIO()
    with new_writer(file, batches[0].schema, options=pa.ipc.IpcWriteOptions(**options)) as writer:
        for batch in batches:
            writer.write_batch(batch)
    return file.getvalue()


def test_saved_dataset_streams_with_workers(client, bucket, tmp_path):
    datasets.DatasetDict(train=datasets.Dataset.from_list(ROWS)).save_to_disk(
        tmp_path, num_shards={"train": 3}
    )
    datasets.load_from_disk(tmp_path).map(lambda row: {"id": -1})  # Leaves a cache among the shards.
    dataset = ArrowDataset(client, bucket, upload(client, bucket, tmp_path))
    assert list(dataset) == ROWS
    loader = DataLoader(StreamingDataset(dataset, 4), 4, num_workers=2, collate_fn=list)
    assert sorted(row["id"] for batch in loader for row in batch) == list(range(40))


@pytest.mark.parametrize("new_writer", [pa.ipc.new_file, pa.ipc.new_stream])
@pytest.mark.parametrize("options", [{}, {"compression": "zstd"}])
def test_arrow_gives_its_rows_in_any_order(client, bucket, new_writer, options):
    table = TABLE.set_column(1, "label", TABLE["label"].dictionary_encode())
    batches = table.to_batches(6)
    client.put(bucket, "0", arrow(new_writer, [batches[0].slice(0, 0), *batches], **options))
    dataset = ArrowDataset(client, bucket, ["0"], columns=["label", "id"])
    assert dataset.__getitems__([39, 0, 17]) == [{"label": ROWS[i]["label"], "id": i} for i in (39, 0, 17)]
    with pytest.raises(InvalidData, match="no column 'text'"):
        ArrowDataset(client, bucket, ["0"], columns=["text"])


@pytest.mark.parametrize("key", ["file.arrow", "stream.arrow"])
def test_stored_table_of_version_1_is_used_and_equals_a_new_one(key):
    chunk_tables.check_table(ArrowDataset, key, chunk_tables.ROWS)


@pytest.mark.parametrize("deltas", [False, True])
def test_batch_of_a_stream_gets_the_dictionary_of_its_time(client, bucket, deltas):
    labels = [["a"], ["a", "b"], ["a", "b"], ["c"], ["c", "d"]]
    batches = [pa.record_batch({"label": pa.array(each).dictionary_encode()}) for each in labels]
    client.put(bucket, "0.arrow", arrow(pa.ipc.new_stream, batches, emit_dictionary_deltas=deltas))
    dataset = ArrowDataset(client, bucket, ["0.arrow"])
    assert "".join(dataset[index]["label"] for index in reversed(range(8))) == "dccbabaa"


def test_unusable_arrow_file_is_rejected_on_opening(client, bucket):
    stream, file = (arrow(each, TABLE.to_batches()) for each in (pa.ipc.new_stream, pa.ipc.new_file))
    for data in stream[:-100], stream + stream, file[:-1], b"", b"id,label\n":
        client.put(bucket, "0.arrow", data)
        with pytest.raises(InvalidData, match=rf"{bucket}/0\.arrow: "):
            ArrowDataset(client, bucket, ["0.arrow"])


@pytest.mark.parametrize("new_writer", [pa.ipc.new_file, pa.ipc.new_stream])
def test_corrupt_arrow_file_gives_rows_or_invalid_data(new_writer):
    def check(data):
        dataset = ArrowDataset(client_with(data), "b", ["k"])
        count = min(len(dataset), 100)
        assert len(dataset.__getitems__(range(count))) == count

    fuzz(check, [arrow(new_writer, TABLE.slice(0, 6).to_batches(3))], InvalidData, 500)


@pytest.mark.parametrize("compression", ["zstd", "lz4"])
def test_jsonl_of_several_frames_gives_all_lines_unless_it_is_truncated(client, bucket, compression):
    data = b"".join(pa.compress(json.dumps(row).encode() + b"\n", compression, True) for row in ROWS)
    client.put_many(bucket, {"0.jsonl.zst": data, "1.jsonl.zst": data[:-5]})
    assert list(JsonlDataset(client, bucket, ["0.jsonl.zst"])) == ROWS
    with pytest.raises(InvalidData, match=r"1\.jsonl\.zst: .*[Tt]runcated"):
        JsonlDataset(client, bucket, ["1.jsonl.zst"])


def test_parquet_folder_gives_the_rows_that_pyarrow_gives(client, bucket, tmp_path):
    parts = []
    pq.write_to_dataset(TABLE, tmp_path, metadata_collector=parts)
    pq.write_metadata(TABLE.schema, tmp_path / "_metadata", metadata_collector=parts)
    pq.write_metadata(TABLE.schema, tmp_path / "_common_metadata")
    (tmp_path / "_SUCCESS").touch()
    assert list(ParquetDataset(client, bucket, upload(client, bucket, tmp_path))) == ROWS


def test_column_whose_size_an_old_writer_understates_is_read_whole(client, bucket):
    table, file = (
        TABLE.select(["label"]).set_column(0, "label", [[f"class {i}" for i in range(40)]]),
        io.BytesIO(),
    )
    pq.write_table(table, file, compression="none", write_statistics=False)
    data, metadata = file.getvalue(), pq.read_metadata(file)
    size, writer = metadata.row_group(0).column(0).total_compressed_size, metadata.created_by.encode()
    right, wrong = (bytes([0x16, 2 * n % 128 + 128, n // 64]) for n in (size, size - 15))  # As in Thrift.
    assert right in data[4 + size :]
    footer = (
        data[4 + size :].replace(right, wrong).replace(writer, b"parquet-mr version 1.2".ljust(len(writer)))
    )
    client.put(bucket, "0.parquet", data[: 4 + size] + footer)
    assert list(ParquetDataset(client, bucket, ["0.parquet"])) == table.to_pylist()


class Keys(pe.KmsClient):
    def wrap_key(self, key, name):
        return base64.b64encode(key)


def test_only_the_plain_columns_of_an_encrypted_file_are_read(client, bucket):
    settings = pe.EncryptionConfiguration(footer_key="f", column_keys={"c": ["label"]}, plaintext_footer=True)
    properties = pe.CryptoFactory(lambda _: Keys()).file_encryption_properties(
        pe.KmsConnectionConfig(), settings
    )
    with client.writer(bucket, "0.parquet") as file:
        pq.write_table(TABLE, file, encryption_properties=properties)
    assert ParquetDataset(client, bucket, ["0.parquet"], columns=["id"])[8] == {"id": 8}
    with pytest.raises(InvalidData, match="row group 0"):
        ParquetDataset(client, bucket, ["0.parquet"])[8]


def test_process_exits_while_pyarrow_reads_ahead(cluster, client, bucket):
    with client.writer(bucket, "0.parquet") as file:
        pq.write_table(pa.table({"id": range(100_000)}), file, row_group_size=100)
    program = f"""
import sys
sys.modules["torch"] = None
import sandstore
data = sandstore.ParquetDataset(sandstore.Client(), {bucket!r}, ["0.parquet"])
samples = iter(sandstore.StreamingDataset(data, 1, shuffle=False, block_size=5000))
next(samples)
"""
    for _ in range(5):
        subprocess.run([sys.executable, "-c", program], env=cluster.variables(), check=True, timeout=60)
