"""Recognizes a file by its first bytes, so that no dataset takes another format for its own."""

import json
import re
from typing import NamedTuple

HEAD_BYTES = 512

LFS_POINTER = b"version https://git-lfs.github.com/spec/"


class Signature(NamedTuple):
    """A file format and its magic bytes, which are long enough to be unlikely in a token file."""

    pattern: bytes
    description: str
    remedy: str = "remove it from the keys"
    compression: str = ""


def _compressed(name: str, pattern: bytes) -> Signature:
    return Signature(pattern, f"compressed with {name}", "store it uncompressed", name)


ARROW_FILE = Signature(rb"ARROW1\0\0", "an Arrow file", "use ArrowDataset")
ARROW_STREAM = Signature(rb"\xff{4}...\0[\x04-\x40]\0\0\0", "an Arrow stream", "use ArrowDataset")
LFS = Signature(re.escape(LFS_POINTER), "a Git LFS pointer", "run 'git lfs pull', and upload it again")
MEGATRON_INDEX = Signature(rb"MMIDIDX\0\0", "the index of a Megatron dataset")
NPY = Signature(rb"\x93NUMPY", "a NumPy array", "use TokenDataset")
PARQUET = Signature(rb"PAR1|PARE[^A-Z]", "a Parquet file", "use ParquetDataset")

_SIGNATURES = [
    (re.compile(each.pattern, re.DOTALL), each)
    for each in (
        *(ARROW_FILE, ARROW_STREAM, LFS, MEGATRON_INDEX, NPY, PARQUET),
        _compressed("gzip", rb"\x1f\x8b\x08[\0-\x1f]"),
        _compressed("zstd", rb"\x28\xb5\x2f\xfd|\x50\x2a\x4d\x18"),  # pzstd starts with a skippable frame.
        _compressed("xz", rb"\xfd7zXZ\0"),
        _compressed("bzip2", rb"BZh[1-9](1AY&SY|\x17rE8P\x90)"),
        _compressed("lz4", rb"\x04\x22\x4d\x18"),
        Signature(rb"PK\x03\x04", "a zip archive, as .npz and torch.save's files are", "store its contents"),
        Signature(rb".{257}ustar[\0 ]", "a tar archive", "unpack it, or use BatchDataset.from_shards"),
        Signature(rb"\x80[\x04\x05]\x95.{4}\0{4}|\x80\x02\x8a\x0al\xfc|\x80[\x02\x03]cnumpy", "a pickle"),
        Signature(rb'.{4}\0{4}\{"', "a safetensors file"),
        Signature(rb"\x89HDF\r\n", "an HDF5 file"),
        Signature(rb"GGUF.\0\0\0", "a GGUF file"),
        Signature(rb"LITPKDS", "a packed dataset of lit-gpt", "pass the size of its header as offset"),
        Signature(rb"\0\x05\x16\x07\0\x02", "an AppleDouble file"),
    )
]


def recognize(head: bytes) -> Signature | None:
    return next((signature for pattern, signature in _SIGNATURES if pattern.match(head)), None)


def reject_known(head: bytes, *expected: Signature) -> None:
    """Raises `ValueError` if the file has a known format other than these."""
    found = recognize(head)
    if found and found not in expected:
        raise ValueError(f"the file is {found.description}: {found.remedy}")


def require_utf_8(head: bytes) -> None:
    reject_known(head)
    if not json.detect_encoding(head).startswith("utf-8"):
        raise ValueError("the file is binary or in UTF-16: convert it to UTF-8, or remove it from the keys")
