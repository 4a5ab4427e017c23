"""The rows of Arrow files and streams, which pyarrow reads batch by batch."""

import io
from collections.abc import Callable, Iterable, Iterator
from itertools import groupby
from typing import Any

from . import _selection, _signatures
from ._chunks import READ_BYTES, ChunkedDataset, Index
from ._files import FileReader
from ._groups import Loaded
from ._tables import Table, TableDataset, load_pyarrow, require_columns


class _Messages(io.RawIOBase):
    """Joins ranges of whole messages to a stream, without copying them."""

    def __init__(self, ranges: Iterable[bytes]) -> None:
        self._rest = [memoryview(each) for each in ranges]

    def readable(self) -> bool:
        return True

    def read(self, size: int = -1) -> Any:
        if size and len(self._rest) > 1 and not self._rest[0]:
            del self._rest[0]
        data, self._rest[0] = self._rest[0][:size], self._rest[0][size:]
        return data


class ArrowDataset(TableDataset, ChunkedDataset):
    """Each row as a dict of Python values. It needs pyarrow.

    Reading a row reads its record batch, so use a `StreamingDataset`, which shuffles batches.

    Args:
        keys: Files in Arrow's file format (Feather), or its stream format, as `datasets` saves them.
            Each version is scanned once, and its index is stored.
        columns: The columns to return. Default: all.
        transform: Called with a row's `Record` and its dict.

    Raises:
        InvalidData: A file is no Arrow file, or lacks a column.
    """

    _GROUP = "batch"
    _KIND = _selection.ARROW

    def _open_tables(self, selection: str) -> None:
        heads = self._heads(self._files)
        for file, head in zip(self._files, heads, strict=True):
            with self._decoding(file):
                _signatures.reject_known(head, _signatures.ARROW_FILE, _signatures.ARROW_STREAM)
                if not _signatures.recognize(head):
                    raise ValueError("the file is in neither of Arrow's formats: remove it from the keys")
        self._has_footer = [_signatures.recognize(head) == _signatures.ARROW_FILE for head in heads]
        self._open_chunks("arrow/" + selection, heads)
        for file, index in zip(self._files, self._indexes, strict=True):
            with self._decoding(file):
                require_columns(self._columns, index.details["columns"])
        self._require_common_column(index.details["columns"] for index in self._indexes)

    def _form(self, file: int) -> str:
        return "arrow"

    def _scan(self, file: int) -> Index:
        """A chunk is a batch. In a stream, it includes the dictionaries since the previous batch."""
        source = FileReader(self.client, self.bucket, self._files[file], READ_BYTES)
        if self._has_footer[file]:
            reader = load_pyarrow().ipc.open_file(source)
            rows = [reader.get_batch(number).num_rows for number in range(reader.num_record_batches)]
            return Index(range(len(rows) + 1), rows, {"columns": reader.schema.names})
        reader = load_pyarrow().ipc.open_stream(source)
        bounds, rows, with_dictionaries, dictionaries = [source.tell()], [], [], 0
        for number, batch in enumerate(reader):
            bounds.append(source.tell())
            rows.append(batch.num_rows)
            if reader.stats.num_dictionary_batches > dictionaries:
                dictionaries = reader.stats.num_dictionary_batches
                with_dictionaries.append(number)
        if source.tell() < self._files[file].size:
            raise ValueError(f"the stream ends at byte {source.tell()}, but the file does not: split it")
        return Index(bounds, rows, {"columns": reader.schema.names, "dictionaries": with_dictionaries})

    def _load(self, reader: object, groups: list[int]) -> Iterator[Loaded]:
        places = [(group, *self._locate(group)) for group in sorted(groups)]
        for file, own in groupby(places, lambda place: place[1]):
            with self._decoding(self._files[file]):
                read = self._batches(file)
            for group, _, number, position in own:
                with self._decoding(self._files[file], position):
                    batch = read(number)
                    size = batch.get_total_buffer_size()  # The columns share one buffer.
                    batch = batch.select(self._columns) if self._columns else batch
                    batch.validate(full=True)  # A corrupt offset would crash the process.
                    self._require_rows(group, batch)
                yield group, Table(batch), size

    def _batches(self, file: int) -> Callable[[int], Any]:
        """Returns a function that reads a batch by its number."""
        ipc, stored = load_pyarrow().ipc, self._files[file]
        if self._has_footer[file]:
            return ipc.open_file(FileReader(self.client, self.bucket, stored)).get_batch  # type: ignore[no-any-return]
        bounds, _, details = self._indexes[file]

        def read(number: int) -> Any:
            chunks = [*(each for each in details["dictionaries"] if each < number), number]
            ranges = [stored.range(0, bounds[0]), *(stored.range(*bounds[at : at + 2]) for at in chunks)]
            *_, batch = ipc.open_stream(_Messages(self._read_all(ranges)))
            return batch

        return read
