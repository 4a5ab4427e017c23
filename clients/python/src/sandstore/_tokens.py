"""Fixed windows of token files. A window's position is computed, so nothing is stored per window."""

import ast
import codecs
import math
import operator
import re
import struct
import sys
import warnings
from array import array
from collections.abc import Callable, Iterable
from functools import cache
from typing import Any, NamedTuple

from . import _selection, _signatures
from ._client import Client
from ._dataset import _require_order
from ._errors import invalid
from ._files import File, RangeDataset, Record, is_marker, open_files

_NPY_HEADER_BYTES_MAX = 10_000

# llm.c's header has 256 numbers: a magic, a version and the count of tokens.
_LLM_C = struct.Struct("<III")
_LLM_C_BYTES = 1024
_LLM_C_TOKENS = 20240520, 20240801
_LLM_C_OTHERS = 20240326, 20240327, 20240328, 20240522, 20240803  # Models, tokenizers and evaluations.

# The index of Megatron has the type of the tokens after its magic and version.
_MEGATRON_TYPE_AT = 17
_MEGATRON_TYPES = {b"\1": "u1", b"\2": "i1", b"\3": "i2", b"\4": "i4", b"\5": "i8", b"\x08": "u2"}

_TEXT = re.compile(r"[^\0-\x08\x0b\x0c\x0e-\x1f\x7f\ufffd]{16,}\ufffd?")  # The head may end in a character.

# The codes of the module `array` by NumPy's.
_CODES = {"u1": "B", "i1": "b", "u2": "H", "i2": "h", "u4": "I", "i4": "i", "i8": "q", "u8": "Q"}
_NAMES = {f"{'u' * (code[0] == 'u')}int{8 * int(code[1])}": code for code in _CODES}


class _Tokens(NamedTuple):
    """The tokens of one file."""

    dtype: str  # As NumPy spells it, such as "<u2".
    width: int
    offset: int
    length: int


class TokenDataset(RangeDataset):
    """Windows of consecutive tokens, each an int64 array of NumPy, or an ``array.array`` without it.

    A window lies within one file. The tokens after a file's last complete window are not used.

    Args:
        keys: Files of raw little-endian integers, those of llm.c or Megatron, or ``.npy`` files, whose rows
            are joined.
        length: The tokens in a window.
        dtype: That of raw files, such as "uint16" or ``numpy.uint32``. The others state their own.
        stride: The tokens from one window's start to the next. Default: `length`. For inputs and targets of
            N tokens each, pass a length of N + 1 and a stride of N.
        offset: The bytes to skip at the start of each raw file.
        transform: Called with a window's `Record` and its tokens.

    Raises:
        InvalidData: A file is compressed or truncated, or does not hold integers.
    """

    def __init__(
        self,
        client: Client,
        bucket: str,
        keys: Iterable[str],
        length: int,
        *,
        dtype: Any = None,
        stride: int | None = None,
        offset: int = 0,
        transform: Callable[[Record, Any], Any] | None = None,
    ) -> None:
        self._length = _at_least("length", length, 1)
        self._stride = _at_least("stride", length if stride is None else stride, 1)
        offset = _at_least("offset", offset, 0)
        code = None if dtype is None else _code(dtype)
        _require_order("keys", keys)
        keys = list(keys)
        super().__init__(client, bucket, keys, _selection.TOKENS, transform)
        indexed = self._megatron_types(set(keys))
        self._tokens = [
            self._npy(file, head, code)
            if _signatures.recognize(head) == _signatures.NPY
            else self._raw(file, head, code, offset, indexed.get(file.key))
            for file, head in zip(self._files, self._heads(self._files), strict=True)
        ]
        counts = [max(0, (tokens.length - self._length) // self._stride + 1) for tokens in self._tokens]
        short = [
            file.key for file, n in zip(self._files, counts, strict=True) if not n and not is_marker(file.key)
        ]
        if short:
            warnings.warn(
                f"{len(short)} files, such as {short[0]!r}, have no window of {self._length} tokens",
                stacklevel=2,
            )
        formats = ",".join(dict.fromkeys(f"{tokens.dtype}@{tokens.offset}" for tokens in self._tokens))
        self._set_records(f"tokens/{formats}/{self._length}/{self._stride}", counts)

    def _megatron_types(self, keys: set[str]) -> dict[str, str]:
        """Returns the type of each file whose index is among the keys."""
        data = {file.key.removesuffix(".bin") + ".idx": file.key for file in self._files}
        indexes = open_files(self.client, self.bucket, [key for key in data if key in keys])
        types = {}
        for index, head in zip(indexes, self._heads(indexes), strict=True):
            if _signatures.recognize(head) == _signatures.MEGATRON_INDEX:
                if not (code := _MEGATRON_TYPES.get(head[_MEGATRON_TYPE_AT:][:1])):
                    raise invalid(self.bucket, index.key, "it describes no integers, as tokens must be")
                types[data[index.key]] = code
        return types

    def _raw(self, file: File, head: bytes, code: str | None, offset: int, stated: str | None) -> _Tokens:
        with self._decoding(file):
            found = _signatures.recognize(head)
            if not offset or (found and (found.compression or found == _signatures.LFS)):
                _signatures.reject_known(head)
            if head and file.key.lower().endswith(_selection.COMPRESSED):
                raise ValueError("the file is compressed: store it uncompressed")
            if llm_c := _llm_c_type(file, head):
                if offset not in (0, _LLM_C_BYTES):
                    raise ValueError(f"it has llm.c's header of {_LLM_C_BYTES} bytes: omit offset")
                stated, offset = llm_c, _LLM_C_BYTES
            if stated and code and code != stated and {code, stated} != {"u4", "i4"}:
                raise ValueError(f"its dtype is '<{stated}', not '<{code}': omit dtype")
            if not stated and not offset:
                _require_plausible(head, code)
        code = code or stated or ("u1" if is_marker(file.key) else None)
        if code is None:
            raise ValueError(
                f'{self.bucket}/{file.key} does not state its type: pass dtype, such as "uint16"'
            )
        width = int(code[1])
        length, rest = divmod(file.size and file.size - offset, width)
        if length < 0 or rest:
            reason = f"its {file.size} bytes are not {offset} bytes and whole tokens of {width} bytes"
            position = f"byte {file.size - rest if length >= 0 else file.size}"
            raise invalid(self.bucket, file.key, f"{reason}: check dtype, or upload it again", position)
        return _Tokens("<" + code, width, offset, length)

    def _npy(self, file: File, head: bytes, code: str | None) -> _Tokens:
        start = 10 if head[6:7] == b"\x01" else 12
        offset = start + int.from_bytes(head[8:start], "little")
        if offset > min(file.size, _NPY_HEADER_BYTES_MAX):
            reason = f"its .npy header is truncated or exceeds {_NPY_HEADER_BYTES_MAX} bytes"
            raise invalid(self.bucket, file.key, reason, "byte 8")
        if offset > len(head):
            (head,) = self._read_all([file.range(0, offset)])
        try:
            header = ast.literal_eval(head[start:offset].decode("latin-1"))
            dtype, shape = str(header["descr"]), [_at_least("a dimension", n, 0) for n in header["shape"]]
            if math.prod(shape) >= 1 << 63:
                raise ValueError("the shape is too large")
            by_column = header["fortran_order"] and sum(n > 1 for n in shape) > 1
        except (ValueError, SyntaxError, TypeError, KeyError, RecursionError, MemoryError) as e:
            raise invalid(self.bucket, file.key, "its .npy header is malformed", f"byte {start}") from e
        if dtype[:1] not in "<>|" or dtype[1:] not in _CODES:
            raise invalid(self.bucket, file.key, f"its dtype is {dtype!r}, but tokens must be integers")
        if code not in (None, dtype[1:]):
            raise invalid(self.bucket, file.key, f"its dtype is {dtype!r}, not '<{code}': omit dtype")
        if by_column:
            raise invalid(self.bucket, file.key, "it is in Fortran order: save numpy.ascontiguousarray of it")
        tokens = _Tokens(dtype, int(dtype[2]), offset, math.prod(shape))
        if file.size != (end := offset + tokens.length * tokens.width):
            reason = f"it has {file.size} bytes, but its header describes {end}"
            raise invalid(self.bucket, file.key, reason, f"byte {min(file.size, end)}")
        return tokens

    def _bounds(self, file: int, number: int) -> tuple[int, int]:
        _, width, offset, _ = self._tokens[file]
        start = offset + number * self._stride * width
        return start, start + self._length * width

    def _parse(self, file: int, number: int, data: bytes) -> Any:
        dtype = self._tokens[file].dtype
        if dtype[1:] == "u8" and max(data[0 if dtype[0] == ">" else 7 :: 8]) >= 0x80:
            reason = "a token of this window exceeds the range of int64: check dtype"
            raise invalid(self.bucket, self._files[file].key, reason, f"byte {self._bounds(file, number)[0]}")
        if numpy := _numpy():
            return numpy.frombuffer(data, dtype).astype(numpy.int64)
        tokens = array(_CODES[dtype[1:]], data)
        if (dtype[0] == ">") != (sys.byteorder == "big"):
            tokens.byteswap()
        return array("q", tokens)


def _llm_c_type(file: File, head: bytes) -> str | None:
    """Returns the type of the tokens if the file has the header of llm.c."""
    magic, _, count = _LLM_C.unpack_from(head.ljust(_LLM_C.size, b"\0"))
    if magic in _LLM_C_OTHERS:
        raise ValueError("this file of llm.c holds no plain tokens: remove it from the keys")
    if magic not in _LLM_C_TOKENS:
        return None
    for code in "u2", "u4":  # Some projects write wider tokens with the same magic.
        if file.size == _LLM_C_BYTES + count * int(code[1]):
            return code
    raise ValueError(f"its {file.size} bytes are not llm.c's header and {count} tokens: upload it again")


def _require_plausible(head: bytes, code: str | None) -> None:
    """Rejects first bytes that no tokenizer produces. Text can be tokens of one byte."""
    width = int(code[1]) if code else 0
    encoding = "utf-16" if head.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8"
    if width != 1 and len(set(head)) > 4 and _TEXT.fullmatch(head.decode(encoding, "replace")):
        raise ValueError("the file is text, not tokens: tokenize it, or remove it from the keys")
    if width == 2 and len(set(head[::4])) > 32 and max(head[2::4]) < 4 and not any(head[3::4]):
        raise ValueError(
            'every other token is below 4, so the tokens are wider: pass dtype, such as "uint32"'
        )


@cache
def _numpy() -> Any:
    try:
        import numpy
    except ImportError:
        return None
    return numpy


def _code(dtype: Any) -> str:
    """Accepts a name, and the types of NumPy and PyTorch."""
    name = str(getattr(dtype, "__name__", dtype)).removeprefix("torch.").removeprefix("<")
    code = _NAMES.get(name, name)
    if code not in _CODES:
        raise ValueError(f"dtype must be one of {', '.join(_NAMES)}, not {dtype!r}")
    return code


def _at_least(name: str, value: int, minimum: int) -> int:
    if operator.index(value) < minimum:
        raise ValueError(f"{name} must be at least {minimum}, not {value}")
    return int(value)
