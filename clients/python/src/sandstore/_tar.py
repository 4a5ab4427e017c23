"""The tar streams of batches and shards. Reading avoids `tarfile`, which is slow for small members."""

import tarfile
from collections.abc import Callable, Iterable
from http.client import IncompleteRead

BLOCK = tarfile.BLOCKSIZE

FILE_TYPES = b"0\x007"
LINK_TYPES = b"12"
_TYPES_WITHOUT_DATA = b"123456"
_EXTENDED_TYPES = b"xXgLK"
_LONG_NAME, _LONG_LINK, _SPARSE, _DIRECTORY = b"LKS5"
_HEADER_BYTES_MAX = 64 << 10  # As in the gateway.
_SKIP_BYTES = 1 << 20
_END = bytes(BLOCK)


class InvalidArchive(Exception):
    """A header is corrupt or not supported."""


def pack(objects: Iterable[tuple[str, bytes]]) -> bytes:
    parts: list[bytes] = []
    for key, data in objects:
        member = tarfile.TarInfo("./" + key)  # The gateway removes this prefix, so any key survives.
        member.size = len(data)
        parts += member.tobuf(tarfile.GNU_FORMAT, "utf-8", "strict"), data, bytes(-len(data) % BLOCK)
    return b"".join([*parts, bytes(2 * BLOCK)])


class Reader:
    """Reads a tar stream, and interprets its headers as the gateway's `TarReader` does.

    Args:
        read: Returns the next bytes, and fewer than requested only at the end.
        position: The offset of the stream's first byte in the archive.
        verify: Whether to verify the checksums of headers.
    """

    def __init__(self, read: Callable[[int], bytes], position: int = 0, *, verify: bool = False) -> None:
        self._read = read
        self._verify = verify
        self.position = position
        self.end = position  # Where the current entry's padding ends.
        self.pax: dict[bytes, bytes] = {}
        self.has_magic = False  # Of the current entry. The oldest format has none.

    def next(self) -> tuple[bytes, int, int] | None:
        """Skips to the next entry's data. Returns its name, type and size, or None at the end marker."""
        pax = self.pax = {}
        start = self.end
        try:
            while (header := self._header()) != _END:
                kind = header[156]
                if kind not in _EXTENDED_TYPES:
                    return self._entry(header, kind)
                size = _number(header[124:136])
                if self.position + size - start > _HEADER_BYTES_MAX:
                    raise ValueError("the headers are too long")
                self.end += size + -size % BLOCK
                data = self.read(size)
                if kind == _LONG_NAME:
                    pax.setdefault(b"path", data.partition(b"\0")[0])
                elif kind != _LONG_LINK:
                    _parse_pax(data, pax, is_global=kind == ord("g"))
            if pax:
                raise ValueError("an extended header has no entry")
        except ValueError as e:
            raise InvalidArchive(f"invalid tar entry at offset {start}: {e}") from e
        return None

    def _header(self) -> bytes:
        if self.end - self.position >= BLOCK:
            self.skip()
        header = self.read(self.end - self.position + BLOCK)[-BLOCK:]  # One read with the padding.
        self.end = self.position
        if self._verify and header != _END and _number(header[148:156]) not in _checksums(header):
            raise ValueError("the archive must be complete and uncompressed")
        return header

    def _entry(self, header: bytes, kind: int) -> tuple[bytes, int, int]:
        pax = self.pax
        self.has_magic = header.startswith(b"ustar", 257)
        name = pax.get(b"path")
        if name is None:
            name = header[:100].partition(b"\0")[0]
            if header[345] and header[257:263] == b"ustar\0":
                name = header[345:500].partition(b"\0")[0] + b"/" + name
        if kind == _SPARSE:
            raise ValueError("sparse files are not supported")
        if kind == 0 and name.endswith(b"/"):
            kind = _DIRECTORY
        if kind in _TYPES_WITHOUT_DATA:
            return name, kind, 0
        size = int(pax[b"size"]) if b"size" in pax else _number(header[124:136])
        if size < 0:
            raise ValueError("the size is negative")
        self.end += size + -size % BLOCK
        return name, kind, size

    def read(self, size: int) -> bytes:
        """Returns the next bytes of the current entry's data."""
        data = self._read(size) if size else b""
        if len(data) < size:
            raise IncompleteRead(data, size - len(data))
        self.position += size
        return data

    def skip(self) -> None:
        """Discards the rest of the current entry."""
        while self.position < self.end:
            self.read(min(self.end - self.position, _SKIP_BYTES))


def _number(field: bytes) -> int:
    if field[0] == 0x80:  # GNU's encoding of sizes from 8 GiB on.
        return int.from_bytes(field[1:], "big")
    number = int(field.partition(b"\0")[0].strip() or b"0", 8)
    if number < 0:
        raise ValueError("a number is negative")
    return number


def _checksums(header: bytes) -> Iterable[int]:
    counted = header[:148] + b" " * 8 + header[156:]
    yield sum(counted)
    yield sum(memoryview(counted).cast("b"))  # Some old programs add signed bytes.


def _parse_pax(records: bytes, into: dict[bytes, bytes], *, is_global: bool) -> None:
    """Adds the records. Those of an earlier header of the same entry take precedence."""
    values = {}
    at = 0
    while at < len(records) and records[at]:
        space = records.index(b" ", at)
        end = at + int(records[at:space])
        if not space < end <= len(records):
            raise ValueError("a pax record has a wrong length")
        name, value = records[space + 1 : end - 1].split(b"=", 1)
        if name.startswith(b"GNU.sparse.") or (is_global and name in (b"path", b"linkpath", b"size")):
            raise ValueError(f"the pax record {name!r} is not supported")
        values[name] = value.rstrip(b"/") if name == b"path" else value
        at = end
    if not is_global:
        into.update(values | into)
