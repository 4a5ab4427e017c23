"""Libraries that need no adapter, used as docs/guides/training.md shows."""

import datasets
import fsspec
import pyarrow
import pyarrow.parquet
import webdataset

from sandstore._tar import pack


def test_pyarrow_and_datasets_read_parquet_through_fsspec(client, bucket, tmp_path):
    options = client.storage_options()
    fs = fsspec.filesystem("s3", **options)
    table = pyarrow.table({"text": ["a", "b"], "label": [0, 1]})
    pyarrow.parquet.write_table(table, f"{bucket}/train/0.parquet", filesystem=fs)
    assert pyarrow.parquet.read_table(f"{bucket}/train", filesystem=fs) == table
    for streaming in (False, True):
        loaded = datasets.load_dataset(
            "parquet",
            data_files=f"s3://{bucket}/train/*.parquet",
            storage_options=options,
            streaming=streaming,
            cache_dir=str(tmp_path),
        )
        assert list(loaded["train"]) == table.to_pylist()


def test_webdataset_reads_presigned_urls(cluster, bucket):
    fs = fsspec.filesystem("s3", **cluster.client(cluster.plain).storage_options())
    fs.pipe(f"{bucket}/0.tar", pack([("0.cls", b"3"), ("0.txt", b"three")]))
    samples = webdataset.WebDataset([fs.sign(f"{bucket}/0.tar", expiration=3600)], shardshuffle=False)
    assert list(samples.decode().to_tuple("txt", "cls")) == [("three", 3)]
