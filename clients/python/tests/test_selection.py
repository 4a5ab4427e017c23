"""Which files of a directory become samples, on a real cluster. Parquet and Arrow are in pytorch/."""

import gzip
import json
import pickle
import struct
import tarfile
import warnings
from array import array

import pytest

from sandstore import BatchDataset, CsvDataset, InvalidData, Item, JsonlDataset, SandstoreError, TokenDataset
from sandstore._identity import identify, of_objects
from shards import tar

LFS = b"version https://git-lfs.github.com/spec/v1\noid sha256:" + b"0" * 64 + b"\nsize 1234\n"
TOKENS = bytes(array("H", range(1000, 1200)))

SIDE_FILES = [
    *("README.md", "sub/readme.txt", "LICENSE", "dataset_info.json", "tokenizer.json"),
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
    files["state.json"] = b'{"_split": "train"}'
    files |= dict.fromkeys([f"0.{suffix}", f"_lang=en/1.{suffix.upper()}"], data)
    client.put_many(bucket, {f"_raw/{key}": value for key, value in files.items()})
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert list(read(client, bucket, client.pin(f"{bucket}/_raw", "job").keys())) == [sample] * 2


def test_keys_of_several_pins_are_not_hidden(client, bucket):
    client.put_many(bucket, {"a/0.jsonl": b"1", "b/0.jsonl": b"2"})
    keys = [key for name in "ab" for key in client.pin(f"{bucket}/{name}", "job").keys()]  # noqa: SIM118
    assert list(JsonlDataset(client, bucket, keys)) == [1, 2]


@pytest.mark.parametrize("suffix", READERS)
@pytest.mark.parametrize("name", ["_part", ".part", "_old/0", "a/.b/0"])
def test_hidden_file_with_the_suffix_of_the_data_is_never_left_out(client, bucket, suffix, name):
    read, data, sample = READERS[suffix]
    key = f"{name}.{suffix}"
    client.put_many(bucket, {f"0.{suffix}": data, key: data, "README.md": b"text"})
    if suffix == "jpg" and "." not in name:
        assert list(read(client, bucket, client.keys(bucket))) == [sample] * 2
        return
    with pytest.raises(InvalidData, match=f"{bucket}/{key}: .*may be data"):
        read(client, bucket, client.keys(bucket))
    assert list(read(client, bucket, iter(["README.md", key]))) == [sample]


@pytest.mark.parametrize(
    ("read", "data", "key", "contents"),
    [
        (JsonlDataset, "0.jsonl", "metadata.json", b'{"a": 1}\n{"a": 2}\n'),
        (JsonlDataset, "city.json", "state.json", b'[{"a": 1}]'),
        (JsonlDataset, "0.jsonl.gz", "_1.json", b'{"a": 1}'),
        (JsonlDataset, "0.jsonl", "_part-1", b'{"a": 1}'),
        (JsonlDataset, "0.txt", "_1.txt", b'{"a": 1}'),
        (JsonlDataset, "app.log.1", "app.log", b'{"a": 1}'),
        (BatchDataset, "0.json", "config.json", b"{}"),
        (BatchDataset, "0.csv", "metadata.csv", b"a"),
        (BatchDataset, "intro.md", "tool/README.md", b"a"),
    ],
)
def test_side_file_that_may_be_data_is_rejected(client, bucket, read, data, key, contents):
    client.put_many(bucket, {data: b"1\n2\n", key: contents})
    with pytest.raises(InvalidData, match=f"{bucket}/{key}: .*may be data"):
        read(client, bucket, client.keys(bucket))


def test_descriptions_with_the_suffix_of_the_data_are_skipped(client, bucket):
    objects = ["metadata.json", "config.json", "_manifest.json", "tokenizer.json", "dataset_info.json"]
    files = dict.fromkeys(objects, b'{\n  "rows": 2\n}\n') | dict.fromkeys(["_DONE", ".env", "load.py"], b"")
    client.put_many(bucket, files | {"0.json": b"1\n2\n"})
    assert list(JsonlDataset(client, bucket, client.keys(bucket))) == [1, 2]
    assert BatchDataset(client, bucket, iter(["0.txt", "README.txt"])).samples == ["0.txt"]
    with pytest.raises(ValueError, match="only side files such as '_SUCCESS'"):
        JsonlDataset(client, bucket, ["_SUCCESS"])


def test_records_with_the_name_of_a_description_are_read_if_there_are_no_others(client, bucket):
    client.put_many(bucket, {"README.md": b"text", "config.json": b"{}", "metadata.json": b'[{"a": 1}]'})
    assert list(JsonlDataset(client, bucket, client.keys(bucket))) == [{"a": 1}]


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


def test_hidden_member_that_a_gateway_of_0_5_0_does_not_report_is_an_error(client, bucket, monkeypatch):
    client.put(bucket, "0.tar", tar([("a/._1.txt", b"attributes"), ("a/1.txt", b"x")]))
    monkeypatch.setattr("sandstore._shards._Shard.looks_scattered", lambda _: False)
    dataset = BatchDataset.from_shards(client, bucket, ["0.tar"])
    assert dataset[1] == {"txt": b"x"}
    with pytest.raises(SandstoreError, match=r"hidden file 'a/\._1\.txt'.*upgrade"):
        dataset[0]


@pytest.mark.parametrize("kind", [tarfile.LNKTYPE, tarfile.SYMTYPE])
def test_shard_with_a_link_is_rejected(client, bucket, kind):
    client.put(bucket, "0.tar", tar([("0.cls", b"7"), ("1.cls", (kind, "0.cls"))]))
    with pytest.raises(InvalidData, match=r"0\.tar: it has links.*--hard-dereference"):
        BatchDataset.from_shards(client, bucket, ["0.tar"])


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
