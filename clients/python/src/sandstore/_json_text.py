"""Finds the records in JSON text: its lines, or the elements of its array."""

import codecs
import io
import json
import re
from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise
from typing import Any, BinaryIO

from ._chunks import READ_BYTES, RECORD_BYTES_MAX, Index, skip_mark, too_long
from ._selection import suffix

# The forms of files, as indexes store them: JSONL, an array of objects, and any other array.
LINES, OBJECTS, VALUES = "lines", "objects", "values"

BY_LINE = ".jsonl", ".ndjson"
PROBE_BYTES = 4096

ONE_DOCUMENT = (
    "the file is one JSON document, not records: remove it from the keys, extract its records with "
    "\"jq -c '.FIELD[]'\", or if it is one record, store it on one line of a .jsonl file"
)

_MARK = codecs.BOM_UTF8
_BLANK = b" \t\r\n"
_LONG_VALUE = re.compile(rb'\{\s*"|["[]')
_SPACE = re.compile(r"[ \t\r\n]*")
_SEPARATOR = re.compile(r"[ \t\r\n]*([,\]])")
_DECODER = json.JSONDecoder()


def parse(record: bytes) -> Any:
    return _DECODER.decode(record.removeprefix(_MARK).decode())  # Joined files have a mark in any line.


def holds_array(key: str, lines: list[bytes]) -> bool:
    """Tells an array from JSONL, and raises `ValueError` if the file is neither.

    Args:
        lines: The first two that are not blank, each cut to `PROBE_BYTES`.
    """
    if not lines:
        return False
    first, *rest = map(_stripped, lines)
    if first.startswith(b"["):
        if rest:
            return not _is_value(lines[0]) or (len(lines[0]) == PROBE_BYTES and not rest[0].startswith(b"["))
        if suffix(key) not in BY_LINE:
            return True
        if first[1:].lstrip().startswith(b"{"):
            raise ValueError(
                "its only line is an array: give it the suffix .json if its elements are records"
            )
    if _is_value(lines[0]):
        return False
    if b"\r" in first:
        raise ValueError("each line must end with a line feed instead of a carriage return alone")
    if not first.startswith(b"{"):
        raise ValueError(f"it starts with {first[:40]!r}, which is not JSON: remove it from the keys")
    if first == b"{" or not rest or not _is_value(lines[1]):  # One malformed line is reported on reading.
        raise ValueError(
            "its first lines are no complete JSON values: if it holds records, put each on one line with "
            '"jq -c ." or "jq -c \'.FIELD[]\'", and otherwise remove it from the keys'
        )
    return False


def _stripped(line: bytes) -> bytes:
    return line.removeprefix(_MARK).strip(_BLANK)


def _is_value(line: bytes) -> bool:
    if len(line) == PROBE_BYTES:
        return bool(_LONG_VALUE.match(_stripped(line)))
    try:
        parse(line)
    except UnicodeDecodeError:
        return bool(_LONG_VALUE.match(_stripped(line)))  # Reading it reports the byte.
    except (ValueError, RecursionError):
        return False
    return True


def scan(key: str, reopen: Callable[[], io.BufferedReader]) -> Index:
    with reopen() as text:
        lines = _first_lines(text)
    array = holds_array(key, lines)
    with reopen() as text:
        start = skip_mark(text)
        if not array:
            return Index.of(start, _line_ends(text, start), LINES)
        while (byte := text.read(1)) != b"[":
            start += 1
            if not byte:
                raise ValueError("the array has no start")
        form = OBJECTS if _stripped(b"".join(lines))[1:].lstrip().startswith(b"{") else VALUES
        return Index.of(start + 1, _element_ends(text, start + 1), form)


def _first_lines(text: BinaryIO) -> list[bytes]:
    lines: list[bytes] = []
    while len(lines) < 2 and (line := text.readline(PROBE_BYTES)):
        if _stripped(line):
            lines.append(line)
            while len(lines) < 2 and line and not line.endswith(b"\n"):
                line = text.readline(READ_BYTES)
    return lines


def _line_ends(text: BinaryIO, position: int) -> Iterator[int]:
    previous = position
    for line in iter(partial(text.readline, RECORD_BYTES_MAX + 1), b""):
        position += len(line)
        if position - previous > RECORD_BYTES_MAX:
            raise too_long()
        if line.lstrip(_BLANK):
            yield (previous := position)


def _element_ends(text: BinaryIO, position: int) -> Iterator[int]:
    """Yields the offset after the comma or bracket that follows each element.

    `json` finds the end of each. It gets the bytes as Latin-1, so that its positions are those of bytes.
    """
    buffer, at, is_first, closed = "", 0, True, False
    while not closed:
        start = _SPACE.match(buffer, at).end()  # type: ignore[union-attr]
        if is_first and buffer.startswith("]", start):
            at = start + 1
            break
        try:
            separator = _SEPARATOR.match(buffer, _DECODER.raw_decode(buffer, start)[1])
        except json.JSONDecodeError:
            separator = None
        if separator:
            at, is_first, closed = separator.end(), False, separator[1] == "]"
            yield position + at
            continue
        if len(buffer) - at > RECORD_BYTES_MAX:
            raise ValueError(f"at byte {position + at}, {too_long()}")
        if not (more := text.read(max(READ_BYTES, len(buffer) - at))):
            raise ValueError(f"the array is malformed or truncated in the element at byte {position + at}")
        buffer, position, at = buffer[at:] + more.decode("latin-1"), position + at, 0
    rest = buffer[at:].encode("latin-1") or text.read(READ_BYTES)
    while rest:
        if rest.strip(_BLANK):
            raise ValueError(f"the array ends at byte {position + at}, but the file does not: split it")
        rest = text.read(READ_BYTES)


def split(form: str, chunk: bytes) -> list[bytes]:
    """Returns the text of each record."""
    if form == LINES:
        return [line for line in io.BytesIO(chunk) if line.lstrip(_BLANK)]
    ends = _element_ends(io.BytesIO(chunk[:-1] + b"]"), 0)
    return [chunk[start : end - 1] for start, end in pairwise([0, *ends])]
