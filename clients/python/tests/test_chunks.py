"""Compressed JSONL, JSON arrays and CSV on a real cluster. Arrow and zstd are in pytorch/."""

import bz2
import csv
import gzip
import io
import json
import lzma
import pickle
import random
import zlib
from functools import partial
from itertools import islice
from unittest import mock

import pytest

from chunk_tables import ROWS, TABLES, check_table
from fakes import streaming_loader
from fuzzing import client_with, fuzz, line_table, sizes
from sandstore import (
    AccessDenied,
    CsvDataset,
    InvalidData,
    JsonlDataset,
    MixedDataset,
    PreconditionFailed,
    SandstoreError,
    StreamingDataset,
    _chunks,
)
from sandstore._transport import Request

MARK = b"\xef\xbb\xbf"
TEXTS = ["", "007", "NA", "ä\u2028😀", 'a "b", ]\\', "one\ntwo\r\nthree\r", " [x] ", "x" * 5000]


def records(count, first=0):
    choices = random.Random(first)
    return [{"id": str(first + i), "text": choices.choice(TEXTS)} for i in range(count)]


def as_lines(rows, end="\n"):
    return end.join(json.dumps(row, ensure_ascii=False) for row in rows).encode()


def as_array(rows, **options):
    return json.dumps(rows, ensure_ascii=False, **options).encode()


def as_csv(rows, **options):
    text = io.StringIO()
    writer = csv.DictWriter(text, ["id", "text"], **options)
    writer.writeheader()
    writer.writerows(rows)
    return text.getvalue().encode()


def two_members(data):
    return gzip.compress(data[:100]) + gzip.compress(data[100:])


FILES = {
    "0.jsonl.gz": lambda rows: two_members(as_lines(rows)),
    "0.JSON.GZ": lambda rows: gzip.compress(MARK + b"\n" + as_lines(rows, "\r\n \r\n") + b"\n\n"),
    "0.jsonl.bz2": lambda rows: bz2.compress(as_lines(rows)),
    "compressed.jsonl": lambda rows: lzma.compress(as_lines(rows), preset=0),
    "plain.jsonl.gz": as_lines,
    "0.json": as_array,
    "indented.json": lambda rows: MARK + as_array(rows, indent=2).replace(b"\n", b"\r\n") + b"\r\n",
    "tabs.json": lambda rows: as_array(rows, indent="\t").replace(b"\n", b" \t\n"),
    "rows.json": lambda rows: b"[" + as_lines(rows, ",\n") + b"]",
    "array.json.gz": lambda rows: gzip.compress(as_array(rows)),
    "0.csv": as_csv,
    "excel.csv": lambda rows: MARK + as_csv(rows).rstrip(),
    "0.tsv.gz": lambda rows: gzip.compress(as_csv(rows, delimiter="\t")),
}


def open_files(client, bucket, keys, **options):
    return (JsonlDataset if "json" in keys[0].lower() else CsvDataset)(client, bucket, keys, **options)


@pytest.fixture
def small_chunks(monkeypatch):
    monkeypatch.setattr("sandstore._chunks.CHUNK_BYTES", 4000)
    monkeypatch.setattr("sandstore._json_text.READ_BYTES", 7)


@pytest.mark.parametrize("key", FILES)
def test_file_gives_its_records_in_any_order(client, bucket, small_chunks, key):
    rows = records(100)
    client.put(bucket, key, FILES[key](rows))
    dataset = open_files(client, bucket, [key])
    indices = random.Random(1).choices(range(100), k=30)
    assert [dataset[index] for index in indices] == [rows[index] for index in indices]
    dataset[5].clear()
    assert pickle.loads(pickle.dumps(dataset)).__getitems__(range(len(dataset))) == list(dataset) == rows


def test_forms_of_json_share_a_dataset(client, bucket):
    files = {
        "0.json": b"[]",
        "1.json": b'[{"a": 1}]',
        "2.jsonl": b"[2]\n[3]\n",
        "3.jsonl.gz": gzip.compress(b""),
    }
    client.put_many(bucket, files | {"part-1.json": b'{"a": 4}\n5', "part-2.json": b'{"a": 6}'})
    assert list(JsonlDataset(client, bucket, client.keys(bucket))) == [
        {"a": 1},
        [2],
        [3],
        {"a": 4},
        5,
        {"a": 6},
    ]


def test_csv_takes_names_and_the_arguments_of_its_reader(client, bucket):
    client.put(bucket, "0.txt", MARK + b'"a;1\rb;\r')
    dataset = CsvDataset(
        client, bucket, ["0.txt"], column_names=["x", "y"], delimiter=";", quoting=csv.QUOTE_NONE
    )
    assert list(dataset) == [{"x": '"a', "y": "1"}, {"x": "b", "y": ""}]
    with pytest.raises(TypeError, match="separator"):
        CsvDataset(client, bucket, ["0.txt"], separator=";")


@pytest.mark.parametrize(
    ("key", "data", "message"),
    [
        ("0.jsonl.gz", gzip.compress(b"1\n2\n")[:-9], "ended before"),
        ("0.jsonl.gz", gzip.compress(b"1\n2\n")[:-8] + bytes(8), "CRC"),
        ("0.jsonl.gz", gzip.compress(b'1\n"' + b"x" * 20_000), "exceeds"),
        ("0.json", b'[{"a": 1}, {"a": 2', "truncated in the element at byte 10"),
        ("0.json", b"[1, 2,]", "malformed"),
        ("0.json", b"[1 2]", "malformed"),
        ("0.json", b"[\n1\n]\n[\n2\n]", "the file does not"),
        ("0.csv", b'a,b\n1,"2\n3,4\n', "line 3: unexpected end of data"),
        ("0.csv", b"a,b\n1,2\n3\n", "line 3: the row has 1 fields"),
        ("0.csv", b"a,b\n1,2\na,b\n", "line 3 repeats the names"),
        ("0.csv", (MARK + b"a,b\r\n1,2\r\n") * 2, "line 3 repeats the names"),
        ("0.csv", (MARK + b'"a","b"\r\n1,2\r\n') * 2, "line 3 repeats the names"),
        ("0.csv", "a,b\n1,\u201c2,3\u201d\n".encode(), "line 2: the row has 3 fields.*quoting"),
        ("0.json", "[{\u201ca\u201d: 1}]".encode(), "malformed or truncated in the element at byte 1"),
        ("0.json", "[\r\n1]".encode("utf-16"), "UTF-16"),
        ("0.csv", b"a,b\n1,\xe4\n", "line 2 is not UTF-8"),
        ("0.csv", b"a,a\n1,2\n", "repeat a name"),
        ("0.csv", b"a;b\n1;2\n", "pass the file's delimiter"),
        ("0.csv", "a,b\n".encode("utf-16"), "UTF-16"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_malformed_file_is_rejected_on_opening(client, bucket, monkeypatch, key, data, message):
    monkeypatch.setattr("sandstore._json_text.RECORD_BYTES_MAX", 10_000)
    client.put(bucket, key, data)
    with pytest.raises(InvalidData, match=f"{bucket}/{key}: .*{message}"):
        open_files(client, bucket, [key])


def test_malformed_compressed_line_spares_the_others(client, bucket):
    client.put(bucket, "0.jsonl.gz", gzip.compress(b"1\n{\n3\n"))
    dataset = JsonlDataset(client, bucket, ["0.jsonl.gz"])
    with pytest.raises(InvalidData, match=r"0\.jsonl\.gz, record 2: invalid JSON"):
        dataset[1]
    assert dataset.__getitems__([2, 0]) == [3, 1]
    client.put(bucket, "0.jsonl.gz", gzip.compress(b"4\n5\n6\n"))
    with pytest.raises(PreconditionFailed):
        pickle.loads(pickle.dumps(dataset))[0]


def spy(name):
    method = getattr(JsonlDataset, name)
    return mock.patch.object(JsonlDataset, name, autospec=True, side_effect=method)


def test_each_version_is_scanned_once_for_each_user(cluster, client, bucket, agent_keys):
    def scans(opener, key=f"{bucket}/0.jsonl.gz"):
        with spy("_scan") as scan:
            return len(JsonlDataset(opener, "library", [key])), scan.call_count

    def store(count):
        client.put(
            "library", f"{bucket}/0.jsonl.gz", gzip.compress(as_lines(records(count)), compresslevel=0)
        )

    store(1000)
    reader = cluster.client(**agent_keys)
    assert [scans(each) for each in (reader, reader, client)] == [(1000, 1), (1000, 0), (1000, 1)]
    assert scans(cluster.client(cluster.plain)) == (1000, 0)
    assert scans(client, *client.pin(f"library/{bucket}", "job").keys()) == (1000, 0)
    store(1001)
    assert scans(reader) == (1001, 1)


def test_route_for_chunks_checks_permissions_versions_and_sizes(cluster, client, bucket, agent_keys):
    def put(sender, body, etag):
        sender._transport.call(
            Request("PUT", f"/v1/ml/chunks/{bucket}/0.json", body, headers={"if-match": etag})
        )

    etag = client.put(bucket, "0.json", as_array(["x" * 300_000]))
    with pytest.raises(AccessDenied):
        put(cluster.client(**agent_keys), b"table", etag)
    for body, sent, message in [(b"table", "other", "has changed"), (bytes(40_000), etag, "8 times")]:
        with pytest.raises(SandstoreError, match=message):
            put(client, body, sent)
    put(client, b"no index", etag)
    assert len(JsonlDataset(client, bucket, ["0.json"])) == 1


@pytest.mark.parametrize(
    ("key", "rows"),
    [
        *((key, ROWS) for key in ("lines.jsonl.gz", "objects.json", "rows.csv", "rows.tsv")),
        ("values.json", [row["text"] for row in ROWS]),
    ],
)
def test_stored_table_of_version_1_is_used_and_equals_a_new_one(key, rows):
    check_table(JsonlDataset if "json" in key else CsvDataset, key, rows)


def test_table_of_another_form_or_version_is_ignored():
    stored = (TABLES / "objects.json.table").read_bytes()
    assert _chunks.Index.decode(stored, "json")
    assert _chunks.Index.decode(stored, "arrow") is None
    assert _chunks.Index.decode(zlib.compress(b"[2" + zlib.decompress(stored)[2:]), "json") is None


@pytest.mark.parametrize(
    "chunks",
    [b"[0, 9], [-1]", b"[9, 9], [1]", b"[-1, 9], [1]", b"[0, 1, 2], [1, %d]" % (2**63 - 1), b"[" * 100_000],
    ids=range(5),
)
def test_table_with_impossible_chunks_is_ignored(chunks):
    assert _chunks.Index.decode(zlib.compress(b'[1, "json", %s, "lines"]' % chunks), "json") is None


def test_stream_decompresses_each_file_once(client, bucket, small_chunks):
    client.put_many(
        bucket, {f"{n}.jsonl.gz": gzip.compress(as_lines(records(500, 500 * n))) for n in range(4)}
    )
    dataset = JsonlDataset(client, bucket, client.keys(bucket))
    with spy("_open_text") as opened:
        ids = [int(row["id"]) for row in StreamingDataset(dataset, 10)]
    assert ids != sorted(ids) == list(range(2000))
    assert opened.call_count == 4


def test_reading_backwards_beyond_the_kept_chunks_starts_again(client, bucket, small_chunks, monkeypatch):
    monkeypatch.setattr("sandstore._compression._PASSED_BYTES_MAX", 20_000)
    rows = records(300)
    client.put(bucket, "0.jsonl.gz", gzip.compress(as_lines(rows)))
    dataset = JsonlDataset(client, bucket, ["0.jsonl.gz"])
    assert [dataset[index] for index in range(299, 0, -50)] == rows[:0:-50]
    assert 0 < dataset._groups.reader._passed_bytes <= 20_000


def test_mixture_resumes_exactly_on_two_ranks(client, bucket, small_chunks):
    sources = []
    for number, key in enumerate(["0.jsonl.gz", "0.json", "0.tsv.gz"]):
        files = {f"{n}{key}": FILES[key](records(100, 200 * number + 100 * n)) for n in range(2)}
        client.put_many(bucket, files)
        sources.append(open_files(client, bucket, list(files), transform=lambda _, row: int(row["id"])))
    new_loader = partial(streaming_loader, MixedDataset(sources, [1, 1, 1]), 10, world_size=2)
    control = [list(new_loader(rank=rank)) for rank in range(2)]
    assert sorted(each for batches in control for batch in batches for each in batch) == list(range(600))
    original, resumed = new_loader(rank=1), new_loader(rank=1)
    batches = list(islice(original, 13))
    resumed.load_state_dict(original.state_dict())
    assert [*batches, *resumed] == control[1]


@sizes
def test_array_gives_the_elements_that_json_finds_or_invalid_data(count, small_chunks):
    def check(mutant):
        data = b"[\n" + mutant
        found = list(JsonlDataset(client_with(data, lines=line_table(data)), "b", ["k.json"]))
        assert repr(found) == repr(json.loads(data))

    seeds = [b'{"a": "\xc3\xa4]"}, 1.5e3 ,\n[2, null], "\\"" ]\n']
    fuzz(check, seeds, InvalidData, count, [b",", b"]", b"[", b'"', b" ", b"\n", b"12"])


@sizes
def test_csv_gives_the_rows_that_the_module_csv_finds_or_invalid_data(count, monkeypatch):
    monkeypatch.setattr("sandstore._chunks.CHUNK_BYTES", 8)

    def check(data):
        found = list(CsvDataset(client_with(data), "b", ["k.csv"]))
        names, *rows = [*filter(None, csv.reader(io.StringIO(data.decode("utf-8-sig"), newline="")))] or [[]]
        assert found == [dict(zip(names, row, strict=True)) for row in rows]

    seeds = [MARK + b'id,text\r\n1,"a ""b"",\r\nc"\r\n\r\n2,\xc3\xa4\r3,', b'text\none\n""\n"t\rwo"\n']
    fuzz(check, seeds, InvalidData, count, [b",", b'"', b"\n", b"\r", b"\x0b", b"\xe2\x80\xa8", MARK])


@sizes
def test_compressed_jsonl_gives_the_value_of_each_line_or_invalid_data(count, monkeypatch):
    monkeypatch.setattr("sandstore._chunks.CHUNK_BYTES", 8)

    def check(text):
        dataset = JsonlDataset(client_with(gzip.compress(b"0\n" + text)), "b", ["k.jsonl.gz"])
        found = [dataset[index] for index in reversed(range(len(dataset)))]
        lines = (line for line in text.split(b"\n") if line.strip(b" \t\r"))
        assert repr(found[::-1]) == repr([0, *(json.loads(line.decode("utf-8-sig")) for line in lines)])

    seeds = [b'{"text": "\xc3\xa4\\n"}\r\n \r\n' + MARK + b'[2.5, null]\n\n"a"']
    fuzz(check, seeds, InvalidData, count, [b"\n", b"\r", b" ", b'"', b"[", b"[" * 5000, MARK])


@sizes
@pytest.mark.parametrize("key", ["lines.jsonl.gz", "objects.json", "rows.csv"])
def test_table_with_a_valid_checksum_is_ignored_or_gives_its_rows_or_an_error(count, key):
    data, kind = (TABLES / key).read_bytes(), JsonlDataset if "json" in key else CsvDataset

    def check(table):
        def stored(dataset, _):
            index = _chunks.Index.decode(zlib.compress(table), dataset._form(0))
            return {0: index} if index else {}

        with mock.patch.object(kind, "_stored_indexes", stored):
            dataset = kind(client_with(data, lines=line_table(data)), "b", [key])
        indices = range(min(len(dataset), 100))
        assert len(dataset.__getitems__(indices)) == len(indices)

    words = [b"0", b"-9", b"1000", b"9" * 18, b"9223372036854775807", b"null", b"[]", b"[" * 5000]
    fuzz(check, [zlib.decompress((TABLES / f"{key}.table").read_bytes())], SandstoreError, count, words)
