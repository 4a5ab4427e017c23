"""Token and JSONL files on a real cluster, without NumPy. Parquet is in pytorch/test_llm_data.py."""

import gzip
import json
import pickle
import struct
from array import array

import pytest

from sandstore import (
    AccessDenied,
    DatasetChanged,
    InvalidData,
    JsonlDataset,
    MixedDataset,
    NotFound,
    PreconditionFailed,
    Record,
    ResumableSampler,
    SandstoreError,
    StreamingDataset,
    TokenDataset,
)
from sandstore._transport import Request
from shards import items_of, record_requests


def npy(data, shape, descr="<u2", fortran_order=False):
    header = repr({"descr": descr, "fortran_order": fortran_order, "shape": shape}).encode() + b"\n"
    return b"\x93NUMPY\x01\x00" + struct.pack("<H", len(header)) + header + data


def tokens(client, bucket, data, length=2, **options):
    client.put(bucket, "t", data)
    return [window.tolist() for window in TokenDataset(client, bucket, ["t"], length, **options)]


def jsonl(client, bucket, data):
    client.put(bucket, "0.jsonl", data)
    return JsonlDataset(client, bucket, ["0.jsonl"])


@pytest.mark.parametrize(
    ("data", "options", "expected"),
    [
        (array("H", [1, 2, 3, 65535, 5]), {"dtype": "uint16"}, [[1, 2], [3, 65535]]),
        (array("I", [1, 2, 1 << 31]), {"dtype": "uint32", "stride": 1}, [[1, 2], [2, 1 << 31]]),
        (array("H", range(8)), {"dtype": "<u2", "stride": 3}, [[0, 1], [3, 4], [6, 7]]),
        (array("H", range(5)), {"dtype": "uint16", "offset": 6}, [[3, 4]]),
        (npy(bytes(array("H", range(6))), (2, 3)), {}, [[0, 1], [2, 3], [4, 5]]),
        (npy(struct.pack(">2i", -100, 7), (2,), ">i4"), {"dtype": "int32"}, [[-100, 7]]),
    ],
)
def test_windows_have_the_files_tokens(client, bucket, data, options, expected):
    assert tokens(client, bucket, data, **options) == expected


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (bytes(7), "/t, byte 6: its 7 bytes"),
        (gzip.compress(bytes(100)), "compressed with gzip"),
        (b"MMIDIDX\0\0\0", "Megatron"),
        (npy(bytes(6), (4,)), r"/t, byte \d+: it has \d+ bytes, but its header describes"),
        (npy(bytes(8), (2,), "<f4"), "must be integers"),
        (npy(bytes(8), (2,), "<u4"), "'<u4', not '<u2'"),
        (npy(bytes(8), (2, 2), fortran_order=True), "Fortran"),
        (npy(bytes(8), "four"), "header is malformed"),
        (npy(bytes(8), (4,))[:20], "header is truncated"),
    ],
)
def test_file_that_is_not_whole_tokens_is_rejected(client, bucket, data, message):
    with pytest.raises(InvalidData, match=message):
        tokens(client, bucket, data, dtype="uint16")


def test_invalid_arguments_name_the_remedy(client, bucket):
    for options, message in [({}, "pass dtype"), ({"dtype": "float32"}, "uint16"), ({"stride": 0}, "stride")]:
        with pytest.raises(ValueError, match=message):
            tokens(client, bucket, bytes(8), **options)
    with pytest.raises(ValueError, match="check the prefix"):
        JsonlDataset(client, bucket, client.keys(bucket, "absent/"))
    with pytest.raises(TypeError, match="ordered collection"):
        JsonlDataset(client, bucket, "t")
    with pytest.raises(NotFound, match="absent does not exist"):
        JsonlDataset(client, bucket, ["t"] * 20 + ["absent"])
    with pytest.warns(UserWarning, match="no window of 2 tokens"):
        assert tokens(client, bucket, b"", dtype="uint16") == []


def test_many_files_open_in_few_requests_and_adjacent_windows_are_one_range(client, bucket, monkeypatch):
    client.put_many(bucket, {f"{i:03}.bin": array("H", range(i * 10, i * 10 + 10)) for i in range(100)})
    keys = list(client.keys(bucket))[::-1]
    requests = record_requests(client, monkeypatch)
    dataset = TokenDataset(
        client, bucket, keys, 4, stride=3, dtype="uint16", transform=lambda r, t: (r, t[0])
    )
    assert (len(dataset), len(requests)) == (300, 2)
    assert dataset.__getitems__([2, -1, 0, 1, 0]) == [
        (Record("099.bin", 2), 996),
        (Record("000.bin", 2), 6),
        (Record("099.bin", 0), 990),
        (Record("099.bin", 1), 993),
        (Record("099.bin", 0), 990),
    ]
    assert [item["length"] for item in items_of(requests[2])] == [20, 8]


@pytest.mark.parametrize(
    "data",
    [
        b'{"a": 1}\n"\xc3\xa4\xe2\x80\xa8"\n[3]\n',
        b'{"a": 1}\r\n"\xc3\xa4\xe2\x80\xa8"\r\n[3]',
        b'\xef\xbb\xbf{"a": 1}\n\xef\xbb\xbf"\\u00e4\\u2028"\n[3]\n',
        b'\xef\xbb\xbf\n\n {"a": 1} \n \t\r\n"\\u00e4\\u2028"\n\n[3]\n\n  ',
    ],
)
def test_line_endings_marks_and_blank_lines_do_not_change_the_records(client, bucket, data):
    client.put_many(bucket, {"0": b"", "1": data, "2": b"\n", "3": b"4"})
    assert list(JsonlDataset(client, bucket, client.keys(bucket))) == [{"a": 1}, "ä\u2028", [3], 4]


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b'1\n{"a": }\n3', "line 2 at byte 2: invalid JSON in column 7"),
        (b'\n1\r\n\r\n{"a"\r\n3', "line 4 at byte 6: invalid JSON in column 5"),
        (b'1\n"\xe4"\n3', "line 2 at byte 2: invalid UTF-8 at byte 3"),
        (b'1\n\xef\xbb\xbf"\xe4"\n3', "line 2 at byte 2: invalid UTF-8 at byte 6"),
        (b"1\n2 2\n3", "line 2 at byte 2: .*one complete value"),
        (b"1\n" + b"[" * 200_000 + b"\n3", "line 2 at byte 2: .*recursion"),
    ],
    ids=["json", "blank lines", "utf-8", "utf-8 after a mark", "two values", "nesting"],
)
def test_malformed_line_names_its_position_and_spares_the_others(client, bucket, data, message):
    dataset = jsonl(client, bucket, data)
    with pytest.raises(InvalidData, match=f"{bucket}/0.jsonl, {message}") as raised:
        list(StreamingDataset(dataset, 1))
    assert raised.value.__cause__
    assert dataset.__getitems__([0, 2]) == [1, 3]


@pytest.mark.parametrize(
    ("encode", "message"),
    [
        (lambda data: gzip.compress(data.decode().encode("utf-16")), "UTF-16"),
        (lambda data: data.decode().encode("utf-16"), "UTF-16"),
        (lambda data: b"PAR1" + data, "ParquetDataset"),
    ],
)
def test_file_that_is_not_utf_8_text_is_rejected_on_opening(client, bucket, encode, message):
    with pytest.raises(InvalidData, match=f"0.jsonl: .*{message}"):
        jsonl(client, bucket, encode(b"1\n"))


@pytest.mark.long
def test_lines_that_span_parts_of_the_index_are_read_intact(client, bucket):
    with client.writer(bucket, "large") as file:
        file.write(b'1\n\n"' + b"x" * (130 << 20) + b'"\n\n3\nbad\n')
    dataset = JsonlDataset(client, bucket, ["large"])
    first, second, third = dataset.__getitems__(range(3))
    assert (first, len(second), third) == (1, 130 << 20, 3)
    with pytest.raises(InvalidData, match=f"line 6 at byte {(130 << 20) + 9}"):
        dataset[3]


@pytest.mark.parametrize("kind", ["tokens", "jsonl"])
def test_changed_file_is_never_read_and_has_another_fingerprint(client, bucket, kind):
    def open_dataset():
        if kind == "jsonl":
            return JsonlDataset(client, bucket, ["f"])
        return TokenDataset(client, bucket, ["f"], 1, dtype="uint16")

    client.put(bucket, "f", b"1\n2\n")
    dataset = open_dataset()
    state = iter(ResumableSampler(MixedDataset([dataset], [1]), 1)).state_dict()
    iter(ResumableSampler(MixedDataset([open_dataset()], [1]), 1)).load_state_dict(state)
    for data in b"", b"1\n2\n3\n", b"1\n3\n":
        client.put(bucket, "f", data)
        with pytest.raises(PreconditionFailed, match="f has changed"):
            dataset[1]
    with pytest.raises(DatasetChanged):
        iter(ResumableSampler(MixedDataset([open_dataset()], [1]), 1)).load_state_dict(state)


def test_reader_streams_a_mixture_from_a_snapshot(cluster, client, bucket, agent_keys):
    lines = "".join(json.dumps([i, "x" * 1000]) + "\n" for i in range(300)).encode()
    client.put_many("library", {f"{bucket}/a": lines, f"{bucket}/b": array("H", range(300, 400))})
    client.snapshots.create(f"library/{bucket}", "s")
    client.delete("library", f"{bucket}/a")
    reader, prefix = cluster.client(**agent_keys), f"{bucket}/.snapshots/s/"
    text = JsonlDataset(reader, "library", [prefix + "a"])
    windows = TokenDataset(reader, "library", [prefix + "b"], 1, dtype="uint16")
    stream = StreamingDataset(MixedDataset([text, windows], [3, 1]), 8, block_size=8)
    assert sorted(sample[0] for sample in stream) == list(range(400))
    assert len(pickle.dumps(text)) < 4 * 300 + 1500


def test_route_for_lines_checks_permissions_versions_and_parts(cluster, client, bucket, agent_keys):
    def post(sender, **fields):
        body = json.dumps({"strm": True, "in": [{"objname": "f", "length": -1, **fields}]}).encode()
        return sender._transport.call(Request("POST", f"/v1/ml/lines/{bucket}", body))[0]

    client.put(bucket, "f", b"1\n\n2")
    assert post(client)[512:536] == struct.pack("<I12sII", 3, b"1\n\n2", 0, 3)
    with pytest.raises(AccessDenied):
        post(cluster.client(**agent_keys))
    for fields, message in [
        ({"etag": "other"}, "has changed"),
        ({"start": 1}, "multiple of 67108864 below 4"),
        ({"start": 64 << 20}, "multiple of 67108864 below 4"),
        ({"length": 2}, "length -1"),
    ]:
        with pytest.raises(SandstoreError, match=message):
            post(client, **fields)
