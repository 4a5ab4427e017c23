"""Which files of a directory become samples, on a real cluster. Parquet and Arrow are in pytorch/."""

import gzip
import json
import pickle
import struct
import warnings
from array import array

import pytest

from sandstore import BatchDataset, CsvDataset, InvalidData, Item, JsonlDataset, TokenDataset
from sandstore._identity import identify, of_objects
from shards import tar

LFS = b"version https://git-lfs.github.com/spec/v1\noid sha256:" + b"0" * 64 + b"\nsize 1234\n"
TOKENS = bytes(array("H", range(1000, 1200)))

SIDE_FILES = [
    *("README.md", "sub/readme.txt", "LICENSE", "dataset_info.json", "state.json", "tokenizer.json"),
    *(".gitattributes", ".git/config", ".cache/huggingface/download/0.lock", ".DS_Store", "Thumbs.db"),
    *("_SUCCESS", "._SUCCESS.crc", "_metadata", "_committed_123", "sub_$folder$", "SHA256SUMS"),
]


def windows(client, bucket, keys, **options):
    return [each.tolist() for each in TokenDataset(client, bucket, keys, 2, **options)]


READERS = {
    "bin": (lambda *a: windows(*a, dtype="uint16"), bytes(array("H", [1, 2])), [1, 2]),
    "jsonl": (JsonlDataset, b'{"a": 1}\n', {"a": 1}),
    "csv": (CsvDataset, b"a\n1\n", {"a": "1"}),
    "tar": (BatchDataset.from_shards, tar([("0.txt", b"x")]), {"txt": b"x"}),
    "jpg": (BatchDataset, b"image", b"image"),
}


@pytest.mark.parametrize("suffix", READERS)
def test_every_dataset_skips_side_files_of_a_pinned_directory(client, bucket, suffix):
    read, data, sample = READERS[suffix]
    files = dict.fromkeys([*SIDE_FILES, f"._0.{suffix}", f"_temporary/0/1.{suffix}"], b"garbage\n" * 10)
    files |= dict.fromkeys([f"0.{suffix}", f"_lang=en/1.{suffix.upper()}"], data)
    client.put_many(bucket, {f"_raw/{key}": value for key, value in files.items()})
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert list(read(client, bucket, client.pin(f"{bucket}/_raw", "job").keys())) == [sample] * 2


def test_keys_of_several_pins_are_not_hidden(client, bucket):
    client.put_many(bucket, {"a/0.jsonl": b"1", "b/0.jsonl": b"2"})
    keys = [key for name in "ab" for key in client.pin(f"{bucket}/{name}", "job").keys()]  # noqa: SIM118
    assert list(JsonlDataset(client, bucket, keys)) == [1, 2]


def test_skipped_file_that_may_be_data_gives_a_warning_and_can_be_read_alone(client, bucket):
    client.put_many(bucket, {"0.jsonl": b"1", "_1.jsonl": b"2", "plot.png": b"image", "load.py": b"pass"})
    with pytest.warns(UserWarning, match=r"1 files, such as '_1\.jsonl'"):
        assert list(JsonlDataset(client, bucket, client.keys(bucket))) == [1]
    assert list(JsonlDataset(client, bucket, ["_1.jsonl"])) == [2]
    with pytest.raises(ValueError, match="only side files such as '_SUCCESS'"):
        JsonlDataset(client, bucket, ["_SUCCESS"])


def test_fingerprint_has_sparks_marker_as_in_release_0_5(client, bucket):
    client.put_many(bucket, {"_SUCCESS": b"", "part-0.json": b"1\n2\n", "README.md": b"text"})
    versions = [(key, client.get_with_etag(bucket, key)[1]) for key in ("_SUCCESS", "part-0.json")]
    dataset = JsonlDataset(client, bucket, client.keys(bucket))
    assert dataset._identity() == of_objects(client, bucket, "jsonl", versions)
    client.put(bucket, "README.md", b"other text")
    assert identify(JsonlDataset(client, bucket, client.keys(bucket))) == identify(dataset)


def test_files_as_samples_keep_their_positions_or_are_rejected(client, bucket):
    client.put_many(bucket, {"README.md": b"text", "_DSC1.jpg": b"1", "metadata.csv": b"a", "z.jpg": LFS})
    dataset = BatchDataset(client, bucket, client.keys(bucket))
    assert dataset.samples == ["_DSC1.jpg", "z.jpg"]
    with pytest.raises(InvalidData, match=r"z\.jpg: the file is a Git LFS pointer"):
        dataset[1]
    with pytest.raises(InvalidData, match=r"README\.md: this is a side file"):
        BatchDataset(client, bucket, list(client.keys(bucket)))
    assert list(BatchDataset(client, bucket, [Item("README.md"), "_DSC1.jpg"])) == [b"text", b"1"]


@pytest.mark.parametrize(
    ("members", "expected"),
    [
        (["a/._1.txt", "a/1.txt", "a/._1.cls", "a/1.cls", "a/._2.txt", "a/2.txt"], [["cls", "txt"], ["txt"]]),
        (["a/.DS_Store", "a/2.cls", "a/1.txt"], [["cls"], ["txt"]]),
    ],
)
def test_hidden_members_of_a_shard_are_no_samples(client, bucket, members, expected):
    client.put_many(bucket, {"0.tar": tar((name, b"x") for name in members), "0_stats.json": b"{}"})
    assert list(map(sorted, BatchDataset.from_shards(client, bucket, client.keys(bucket)))) == expected


@pytest.mark.parametrize(
    ("suffix", "key", "data", "message"),
    [
        ("jsonl", "more.csv", b"a\n1\n", "read it with CsvDataset"),
        ("jsonl", "0.jsonl.tmp", b'{"a": 1}\n', r"give it the suffix \.jsonl"),
        ("jsonl", "_delta_log/0.json", b"{}", "Delta"),
        ("jsonl", "notes", b"some words\nmore words\n", "is not JSON"),
        ("jsonl", "1.jsonl", LFS, "git lfs pull"),
        ("jsonl", "1.jsonl", b'{\n "a": 1\n}\n{\n "a": 2\n}\n', "jq -c"),
        ("jsonl", "1.jsonl", b'[{"a": 1}, {"a": 2}]', r"suffix \.json"),
        ("jsonl", "1.jsonl.gz", gzip.compress(tar([("0.jsonl", b"1")])), "tar archive"),
        ("jsonl", "squad.json", b'{"data": [{"a": 1}]}', "one JSON document"),
        ("jsonl", "squad.json.gz", gzip.compress(b'{"data": [{"a": 1}]}'), "one JSON document"),
        ("jsonl", "labels.json", b'["cat", "dog"]', "has no objects"),
        ("csv", "1.csv", LFS, "git lfs pull"),
        ("csv", "1.csv", b'{"a": 1}\n', "use JsonlDataset"),
        ("csv", "counts.csv", b"rows\n1\n", "include none of '0.csv'"),
        ("tar", "1.jsonl", b"1", "read it with JsonlDataset"),
        ("bin", "notes", b"1234", r"give it the suffix \.bin"),
        ("bin", "1.bin", LFS, "git lfs pull"),
        ("bin", "1.bin", json.dumps(dict.fromkeys("äbcdefgh"), ensure_ascii=False).encode(), "is text"),
        ("bin", "1.bin", "some words of a text".encode("utf-16"), "is text"),
        ("bin", "1.bin", pickle.dumps(list(range(100))), "pickle"),
        ("bin", "1.bin", b"PK\3\4" + TOKENS, "torch.save"),
        ("bin", "1.bin", struct.pack("<Q", 8) + b'{"a":{}}' + TOKENS, "safetensors"),
        ("bin", "1.bin", bytes(array("I", range(65_500, 65_700))), "the tokens are wider"),
        ("bin", "1.bin", struct.pack("<III1012x", 20240520, 1, 201) + TOKENS, "header and 201 tokens"),
        ("bin", "1.bin", struct.pack("<III1012x", 20240801, 7, 100) + TOKENS, "'<u4', not '<u2'"),
        ("bin", "1.bin", struct.pack("<III1012x", 20240522, 1, 200) + TOKENS, "no plain tokens"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_file_that_is_not_understood_is_rejected_on_opening(client, bucket, suffix, key, data, message):
    read, valid, _ = READERS[suffix]
    client.put_many(bucket, {f"0.{suffix}": valid, key: data})
    with pytest.raises(InvalidData, match=f"{bucket}/{key}: .*{message}"):
        read(client, bucket, client.keys(bucket))


def test_tokens_of_llm_c_and_megatron_have_the_type_that_they_state(client, bucket):
    index = b"MMIDIDX\0\0" + struct.pack("<QB", 1, 4)
    files = {"a.bin": struct.pack("<III1012x2H", 20240520, 1, 2, 5, 6), "b.bin": struct.pack("<2i", 7, 8)}
    client.put_many(bucket, files | {"b.idx": index, "meta.pkl": pickle.dumps({})})
    assert windows(client, bucket, client.keys(bucket)) == [[5, 6], [7, 8]]
    assert windows(client, bucket, ["a.bin"], dtype="uint16", offset=1024) == [[5, 6]]
    with pytest.raises(InvalidData, match=r"b\.bin: its dtype is '<i4', not '<u2'"):
        windows(client, bucket, client.keys(bucket), dtype="uint16")
