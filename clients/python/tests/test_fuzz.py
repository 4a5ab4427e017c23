"""Fuzzes the parsers of token files, JSONL files, indexes, digests and pointers. Parquet is in pytorch/."""

import json
import re
import struct
import zlib

import pytest

from fuzzing import client_with, fuzz, line_table, sizes
from sandstore import BatchDataset, InvalidData, InvalidResponse, JsonlDataset, SandstoreError, TokenDataset
from sandstore._checkpoints import Checkpoints
from sandstore._digests import Chunk, Digests, encode
from sandstore._shards import _scan
from shards import tar

_MARK = b"\xef\xbb\xbf"
_JSON_WORDS = [
    b"\n",
    b"\r",
    b" ",
    b'"',
    b"[",
    b"{}",
    b"[]",
    b"null",
    b"1e999",
    b"9" * 5000,
    b"[" * 5000,
    _MARK,
]


def read_all(dataset):
    """Reads each sample alone, and all in one batch."""
    samples = [dataset[index] for index in range(len(dataset))]
    assert repr(dataset.__getitems__(range(len(dataset)))) == repr(samples)
    return samples


@sizes
def test_npy_file_gives_its_tokens_or_invalid_data(count):
    def check(mutant):
        header, _, body = mutant.partition(b"\n")
        data = b"\x93NUMPY\x01\x00" + struct.pack("<H", len(header) + 1) + header + b"\n" + body
        tokens = [each[0] for each in read_all(TokenDataset(client_with(data), "b", ["k"], 1))]
        if stated := re.search(rb"'([<>])([iu])([1248])'", header):
            order, width = "big" if stated[1] == b">" else "little", int(stated[3])
            words = (body[at : at + width] for at in range(0, len(body), width))
            assert tokens == [int.from_bytes(word, order, signed=stated[2] == b"i") for word in words]

    seeds = [
        b"{'descr': '%s', 'fortran_order': False, 'shape': %s, }\n" % (descr, shape) + bytes(range(16, 32))
        for descr, shape in [(b"<u2", b"(2, 4)"), (b">i4", b"(4,)"), (b"<u8", b"(2,)")]
    ]
    fuzz(
        check, seeds, InvalidData, count, [b"True", b"-1", b"0x" + b"f" * 4000, b"()", b"{[]}", b"i1", b"1.0"]
    )


@pytest.mark.parametrize(
    ("header", "message"),
    [
        (b"'<u8', 'shape': (1,)", "k, byte [0-9]+: .* exceeds the range of int64"),
        (b"'<u2', 'shape': (0x%s,)" % (b"f" * 4000), "header is malformed"),
    ],
    ids=["token", "shape"],
)
def test_number_beyond_int64_is_invalid_data(header, message):
    header = (b"{'fortran_order': 0, 'descr': %s}" % header).ljust(50)
    data = b"\x93NUMPY\x01\x00" + struct.pack("<H", len(header)) + header + b"\xff" * 8
    with pytest.raises(InvalidData, match=message):
        TokenDataset(client_with(data), "b", ["k"], 1)[0]


@sizes
def test_llm_c_file_gives_the_tokens_after_its_header_or_invalid_data(count):
    def check(mutant):
        data = struct.pack("<I", 20240520) + mutant[:8].ljust(1020, b"\0") + mutant[8:]
        tokens = [each[0] for each in read_all(TokenDataset(client_with(data), "b", ["k.bin"], 1))]
        assert len(tokens) == int.from_bytes(data[8:12], "little")
        assert mutant[8:] in (struct.pack(f"<{len(tokens)}{code}", *tokens) for code in "IH")

    seeds = [struct.pack("<II", 1, tokens) + bytes(range(8)) for tokens in (2, 4)]
    fuzz(check, seeds, InvalidData, count)


@sizes
def test_index_of_megatron_gives_the_type_of_the_tokens_or_invalid_data(count):
    def check(mutant):
        data = b"MMIDIDX\0\0" + mutant
        tokens = bytes(range(128, 144))
        client = client_with(tokens, others={"k.idx": data})
        found = [each[0] for each in read_all(TokenDataset(client, "b", ["k.bin", "k.idx"], 1))]
        code = {1: "B", 2: "b", 3: "h", 4: "i", 5: "q", 8: "H"}[data[17]]
        assert struct.pack(f"<{len(found)}{code}", *found) == tokens

    fuzz(check, [struct.pack("<QBQ", 1, code, 2) for code in (1, 2, 3, 4, 5, 8)], InvalidData, count)


@sizes
def test_jsonl_file_gives_the_value_of_each_line_or_its_number(count):
    def check(data):
        dataset = JsonlDataset(client_with(data, lines=line_table(data)), "b", ["k.jsonl"])
        numbered = enumerate(data.removeprefix(_MARK).split(b"\n"), 1)
        lines = [(number, line) for number, line in numbered if line.strip(b" \t\r")]
        assert len(dataset) == len(lines)
        for index, (number, line) in enumerate(lines):
            try:
                expected = repr(json.loads(line.decode("utf-8-sig")))
            except (ValueError, RecursionError):
                with pytest.raises(InvalidData, match=f"line {number} at byte"):
                    dataset[index]
            else:
                assert repr(dataset[index]) == expected

    seeds = [b'1\n{"text": "\xc3\xa4\\n"}\n\n [2.5, null]\n', _MARK + b'"a"\r\n \r\n3']
    fuzz(check, seeds, InvalidData, count, [*_JSON_WORDS, b"\xff\xfe", b"PAR1"])


def test_lines_that_end_with_carriage_returns_are_named_as_the_cause():
    data = b"1\r2\r"
    with pytest.raises(InvalidData, match="carriage return"):
        JsonlDataset(client_with(data, lines=line_table(data)), "b", ["k"])[0]


@sizes
def test_corrupt_table_of_lines_gives_no_other_records(count):
    records = [{"id": number} for number in range(5)]
    data = b"\n".join(json.dumps(record).encode() + b"\n" * (record["id"] % 2) for record in records)

    def check(table):
        found = read_all(JsonlDataset(client_with(data, lines=table), "b", ["k"]))
        assert found == records[len(records) - len(found) :]

    fuzz(check, [line_table(data)], (InvalidData, InvalidResponse), count)


@sizes
def test_corrupt_index_of_a_shard_gives_no_other_samples(count):
    samples = [{"txt": b"%d" % number, "jpg": bytes([number]) * 600} for number in range(3)]
    data = tar((f"{at}.{field}", value) for at, each in enumerate(samples) for field, value in each.items())

    def check(table):
        dataset = BatchDataset.from_shards(client_with(data, samples=table, entries=b""), "b", ["k"])
        for sample in read_all(dataset):
            assert sample.items() <= samples[next(iter(sample.values()))[0] % 16].items()

    fuzz(check, [_scan(client_with(data), "b", "k")[0].table], SandstoreError, count)


@sizes
def test_digests_with_a_valid_checksum_plan_a_whole_part_or_are_rejected(count):
    chunks = [Chunk(100_000, bytes([number]) * 32) for number in range(3)]

    def check(body):
        digests = Digests(body + zlib.crc32(body).to_bytes(4, "big"))
        assert isinstance(digests.name, str) and isinstance(digests.etag, str)
        if patch := digests.patch(chunks, 0):
            stored = list(struct.iter_unpack(">I32s", body.partition(b"\n")[2]))
            at = {sum(size for size, _ in stored[:number]): each for number, each in enumerate(stored)}
            for start, chunk in zip(range(0, 300_000, 100_000), chunks, strict=True):
                if not any(first <= start < last for first, last in patch.writes):
                    (copy,) = (copy for copy in patch.copies if copy.start <= start < copy.end)
                    assert at[copy.source + start - copy.start] == chunk

    fuzz(check, [encode("0.distcp", "etag", chunks[::-1])[:-4]], ValueError, count, _JSON_WORDS)


@sizes
def test_pointer_of_a_run_gives_only_directories_of_that_run_or_is_rejected(count):
    def check(data):
        run = Checkpoints(client_with(data), "b", "run")
        for each in *run.committed(), *run.milestones(), *run.set_aside():
            assert re.fullmatch(f"run/step-0*{each.step}/[0-9a-f]{{32}}/", each.prefix)

    first, second, third = (f"step-{step}/{'a' * 32}/" for step in (1, 2, 3))
    pointer = {"version": 2, "checkpoints": [first, second], "attempts": [], "sequence": 4}
    pointer |= {"milestones": [first], "set_aside": [third], "rewinds": ["a"]}
    fuzz(check, [json.dumps(pointer).encode()], SandstoreError, count, [*_JSON_WORDS, b"../"])
