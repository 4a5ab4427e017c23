"""The rows of CSV files, as the module `csv` reads them."""

import csv
import io
import json
import re
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import repeat
from typing import Any

from . import _selection
from ._chunks import RECORD_BYTES_MAX, ChunkedDataset, Index, skip_mark, too_long
from ._client import Client
from ._files import Record
from ._tables import column_list

_JSON = re.compile(r'\s*(\{\s*("|$)|\[\s*(\{|$))')


class CsvDataset(ChunkedDataset):
    """Each row as a dict of strings. No type is guessed, so "007" and "NA" stay as they are.

    Args:
        keys: Files in UTF-8, plain or compressed. Each version is scanned once, and its index is stored.
        column_names: For files without a header. Default: each file's first row.
        transform: Called with a row's `Record` and its dict.
        formatting: Arguments of `csv.reader`. The default delimiter is a comma, or a tab in ``.tsv`` files.

    Raises:
        InvalidData: A row is malformed, or has another number of fields than there are columns.
    """

    def __init__(
        self,
        client: Client,
        bucket: str,
        keys: Iterable[str],
        *,
        column_names: Iterable[str] | None = None,
        transform: Callable[[Record, Any], Any] | None = None,
        **formatting: Any,
    ) -> None:
        csv.reader([], **formatting)  # Checks them.
        self._formatting = formatting
        self._names = column_list(column_names)
        super().__init__(client, bucket, keys, _selection.CSV, transform)
        layout = "csv/" + json.dumps([self._names, formatting], sort_keys=True)
        self._open_chunks(layout, self._heads(self._files))
        self._require_common_column(index.details for index in self._indexes)

    def _delimiter(self, file: int) -> str:
        return "\t" if _selection.suffix(self._files[file].key) == ".tsv" else ","

    def _form(self, file: int) -> str:
        return self._layout + self._delimiter(file)

    def _reader(self, file: int, lines: Iterable[str]) -> Iterator[list[str]]:
        """Skips blank lines."""
        csv.field_size_limit(max(csv.field_size_limit(), RECORD_BYTES_MAX))  # There is one per process.
        formatting: dict[str, Any] = {"delimiter": self._delimiter(file), "strict": True, **self._formatting}
        return filter(None, csv.reader(lines, **formatting))

    def _scan(self, file: int) -> Index:
        contents = self._open_text(file)
        position, line_number = skip_mark(contents), 0

        def lines(text: io.TextIOWrapper) -> Iterator[str]:
            nonlocal position, line_number
            for line in iter(partial(text.readline, RECORD_BYTES_MAX + 1), ""):
                line_number += 1
                position += (size := len(line.encode("utf-8", "surrogateescape")))
                if size > RECORD_BYTES_MAX:
                    raise too_long()
                if not line.isascii():
                    line.encode()  # Fails for the bytes that were not UTF-8.
                if line_number == 1 and _JSON.match(line):
                    raise ValueError("the file is JSON: use JsonlDataset")
                yield line

        def ends(rows: Iterator[list[str]], names: list[str]) -> Iterator[int]:
            # In joined files, a later header can start with a byte order mark, which hides its quotes.
            headers = [
                [form.format(first), *names[1:]]
                for first in names[:1]
                for form in ("{}", "\ufeff{}", '\ufeff"{}"')
            ]
            for row in rows:
                if len(row) != len(names):
                    raise csv.Error(f"the row has {len(row)} fields, but there are {len(names)} columns")
                if row in headers and (len(names) > 1 or line_number == 1):
                    raise ValueError(f"line {line_number} repeats the names of the columns: remove it")
                yield position

        with io.TextIOWrapper(contents, "utf-8", "surrogateescape", newline="") as text:
            try:
                rows = self._reader(file, lines(text))
                names = self._names or self._checked_header(next(rows, []))
                return Index.of(position, ends(rows, names), names)
            except UnicodeEncodeError as e:
                raise ValueError(f"line {line_number} is not UTF-8: convert the file") from e
            except csv.Error as e:
                remedy = "repair it, or pass the file's delimiter, quoting or escapechar"
                raise ValueError(f"line {line_number}: {e}; {remedy}") from e

    def _checked_header(self, names: list[str]) -> list[str]:
        if len(set(names)) < len(names):
            raise ValueError(f"its columns {names!r:.200} repeat a name: without a header, pass column_names")
        if len(names) == 1 and "delimiter" not in self._formatting and re.search("[,;|\t]", names[0]):
            raise ValueError(f"its only column is named {names[0]!r:.200}: pass the file's delimiter")
        return names

    def _decode(self, file: int, data: bytes) -> list[dict[str, str]]:
        rows = self._reader(file, map(bytes.decode, data.splitlines(keepends=True)))
        return list(map(dict, map(zip, repeat(self._indexes[file].details), rows)))

    def _record_bytes(self, file: int) -> int:
        return 200 + 70 * len(self._indexes[file].details)

    def _parse(self, file: int, number: int, data: dict[str, str]) -> dict[str, str]:
        return data.copy()  # The chunk stays cached.
