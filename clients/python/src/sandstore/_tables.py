"""The base of the datasets that turn the tables of pyarrow into samples: Parquet and Arrow."""

import json
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from ._client import Client
from ._dataset import _require_order
from ._files import Record
from ._groups import GroupedDataset
from ._selection import Kind


def load_pyarrow() -> Any:
    try:
        import pyarrow.parquet
    except ImportError as e:
        raise ImportError("Parquet, Arrow, zstd and lz4 need pyarrow: run 'pip install pyarrow'") from e
    return pyarrow


def column_list(columns: Iterable[str] | None) -> list[str] | None:
    """Checks the argument `columns`."""
    if isinstance(columns, str):
        raise TypeError(f"columns must be a list of names, such as [{columns!r}]")
    _require_order("columns", columns)
    names = None if columns is None else list(dict.fromkeys(columns))
    if names == []:
        raise ValueError("columns is empty: pass at least one name, or None for all")
    return names


def require_columns(columns: list[str] | None, names: list[str]) -> None:
    for name in columns or names:
        if name not in names:
            raise ValueError(f"it has no column {name!r}, but {names}")
        if names.count(name) > 1:
            raise ValueError(f"it has several columns named {name!r}: pass the others as columns")


class Row:
    """A fetched row. Its length estimates its memory, as that of other samples' bytes does."""

    __slots__ = ("size", "values")

    def __init__(self, values: dict[str, Any], size: int) -> None:
        self.values = values
        self.size = size

    def __len__(self) -> int:
        return self.size


class Table:
    """A row group or a record batch."""

    def __init__(self, table: Any) -> None:
        self._table = table
        self._row_bytes = 200 + sum(map(_python_bytes, table.columns)) // max(1, table.num_rows)

    def __len__(self) -> int:
        return len(self._table)

    def rows(self, numbers: list[int]) -> list[Row]:
        # Unlike `take`, slices support every type of column.
        parts = (self._table.slice(run.start, len(run)) for run in _runs(numbers))
        return [Row(row, self._row_bytes) for part in parts for row in part.to_pylist()]


class TableDataset(GroupedDataset):
    """Each sample is a dict of some columns of a row. `_load` yields a `Table` for each group."""

    _KIND: Kind

    def __init__(
        self,
        client: Client,
        bucket: str,
        keys: Iterable[str],
        *,
        columns: Iterable[str] | None = None,
        transform: Callable[[Record, Any], Any] | None = None,
    ) -> None:
        load_pyarrow()
        self._columns = column_list(columns)
        super().__init__(client, bucket, keys, self._KIND, transform)
        self._open_tables(json.dumps(self._columns and sorted(self._columns)))

    def _open_tables(self, selection: str) -> None:
        """Completes the construction, given the columns as the layout names them."""
        raise NotImplementedError

    def _rows(self, table: Table, numbers: list[int]) -> list[Row]:
        return table.rows(numbers)

    def _parse(self, file: int, number: int, data: Row) -> Any:
        return dict(data.values)  # A subclass may ask for a fetched row twice.


def _runs(indices: list[int]) -> Iterator[range]:
    start = indices[0]
    for index, following in zip(indices, [*indices[1:], -1], strict=True):
        if following != index + 1:
            yield range(start, index + 1)
            start = following


def _python_bytes(column: Any) -> int:
    """Estimates the memory of a column as Python values. Each number in a list becomes an object."""
    item, types = getattr(column.type, "value_type", column.type), load_pyarrow().types
    factor = 320 // item.bit_width if types.is_integer(item) or types.is_floating(item) else 1
    return int(60 * len(column) + factor * column.nbytes)
