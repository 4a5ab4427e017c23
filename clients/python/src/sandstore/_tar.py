"""The tar streams of batch requests. Reading avoids `tarfile`, which is slow for small members."""

import tarfile
from collections.abc import Iterable
from http.client import HTTPException, HTTPResponse, IncompleteRead

from ._errors import SandstoreError, error_for

_BLOCK = tarfile.BLOCKSIZE
_SIZE = slice(124, 135)
_TYPE = slice(156, 157)
_MAGIC = slice(257, 262)


def pack(objects: Iterable[tuple[str, bytes]]) -> bytes:
    parts: list[bytes] = []
    for key, data in objects:
        member = tarfile.TarInfo("./" + key)  # The gateway removes this prefix, so any key survives.
        member.size = len(data)
        parts += member.tobuf(tarfile.GNU_FORMAT, "utf-8", "strict"), data, bytes(-len(data) % _BLOCK)
    return b"".join([*parts, bytes(2 * _BLOCK)])


def read_member(stream: HTTPResponse) -> bytes | SandstoreError:
    """Returns the next member's data, or the error in its pax comment."""
    pax: dict[bytes, bytes] = {}
    while True:
        header = _read(stream, _BLOCK)
        if header[_MAGIC] != b"ustar":
            raise HTTPException("the response is not a tar archive with one member per item")
        size = int(pax[b"size"]) if b"size" in pax else int(header[_SIZE], 8)
        data = _read(stream, size)
        _read(stream, -size % _BLOCK)
        if header[_TYPE] == tarfile.XHDTYPE:
            pax = _parse_pax(data)
        elif b"comment" in pax:
            code, _, message = pax[b"comment"].decode().partition(": ")
            return error_for(code, message)
        else:
            return data


def _parse_pax(records: bytes) -> dict[bytes, bytes]:
    values = {}
    while records:
        length = records.partition(b" ")[0]
        name, value = records[len(length) + 1 : int(length) - 1].split(b"=", 1)
        values[name] = value
        records = records[max(1, int(length)) :]
    return values


def _read(stream: HTTPResponse, size: int) -> bytes:
    data = stream.read(size) if size else b""
    if len(data) < size:
        raise IncompleteRead(data, size - len(data))
    return data
