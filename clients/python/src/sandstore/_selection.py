"""The rule by which every dataset chooses its files by name. docs/reference/datasets.md states it."""

import os
import re
from collections.abc import Callable, Iterable
from typing import NamedTuple

from ._errors import invalid


class Kind(NamedTuple):
    """The files that one class of datasets reads.

    Attributes:
        companions: The suffixes of files that accompany this kind, in addition to `_NO_RECORDS`.
        recognizable: The contents show whether a file without a suffix is of this kind.
    """

    reader: str
    suffixes: tuple[str, ...]
    companions: tuple[str, ...] = ()
    recognizable: bool = True


ARROW = Kind("ArrowDataset", (".arrow", ".arrows", ".feather", ".ipc"))
CSV = Kind("CsvDataset", (".csv", ".tsv"), recognizable=False)
JSON = Kind("JsonlDataset", (".jsonl", ".ndjson", ".json"))
PARQUET = Kind("ParquetDataset", (".parquet", ".parq", ".pq"))
SHARDS = Kind("BatchDataset.from_shards", (".tar",), (".json", ".parquet"))
TOKENS = Kind("TokenDataset", (".bin", ".npy", ".ds"), (".json", ".pkl", ".model"), recognizable=False)
_KINDS = ARROW, CSV, JSON, PARQUET, SHARDS, TOKENS

COMPRESSED = ".gz", ".gzip", ".zst", ".zstd", ".xz", ".bz2", ".lz4"

# Documentation, code, checksums and indexes.
_NO_RECORDS = (
    *(".md", ".rst", ".html", ".pdf", ".png", ".jpg", ".jpeg", ".gif", ".svg"),
    *(".py", ".ipynb", ".sh", ".yaml", ".yml", ".toml", ".log", ".lock"),
    *(".crc", ".md5", ".sha1", ".sha256", ".idx", ".index", ".metadata"),
)

# These patterns match a key's path below the directory of all keys, which starts with a slash.
_TABLE = re.compile(r"/(?:_delta_log/|\.hoodie/|metadata/[^/]*\.metadata\.json$)")
_OF_TOOLS = re.compile(
    r"""/(?:
        (?:\.(?:git|hg|svn|dvc|cache|venv|vscode|idea|ipynb_checkpoints|Trash[^/]*|(?:spark|hive)-staging[^/]*)
        | __MACOSX|__pycache__|_temporary|_spark_metadata)/
      | (?:\._[^/]*|\.DS_Store|Thumbs\.db|desktop\.ini|\.git(?:attributes|ignore|keep)|\.keep|\.[^/]*\.crc
        | _[A-Z]+|_(?:common_)?metadata|_(?:started|committed)_\w+|[^/]*_\$folder\$
        | cache-[0-9a-f]{16}\w*\.arrow)$
    )""",
    re.VERBOSE,
)
_WELL_KNOWN = re.compile(
    r"""/(?:
        (?:readme|licen[sc]e|copying|notice|citation|(?:md5|sha\d+|check)sums?)(?:\.(?:md|txt|rst|cff))?
      | (?:dataset_(?:infos?|dict)|tokenizer|tokenizer_config|special_tokens_map|added_tokens)\.json
      | tokenizer\.bin|chat_template\.jinja
    )$""",
    re.VERBOSE | re.IGNORECASE,
)
# Usually descriptions, but data can have these names too.
_GENERIC = re.compile(
    r"/[._]?(?:(?:state|config|meta|metadata|index|manifest|schema|stats|vocab)\.json|(?:merges|vocab)\.txt)$",
    re.IGNORECASE,
)
# Cameras and video sites give samples names that start with "_", and Hive gives such names to partitions.
_BESIDE_RECORDS = re.compile(r"/(?:\.|_(?![^/]*=[^/]*/))")
_BESIDE_SAMPLES = re.compile(r"/(?:\.|metadata\.(?:csv|jsonl|parquet)$)", re.IGNORECASE)
_SNAPSHOT = re.compile(r"/\.snapshots/[^/]+")

_Filter = Callable[[list[str]], Iterable[str]]


def is_folder(sample: object) -> bool:
    return isinstance(sample, str) and sample.endswith("/")


def suffix(key: str) -> str:
    """Returns the suffix that names a file's format, in lower case: ".jsonl" for "0.JSONL.gz"."""
    stem, last = os.path.splitext(key.lower())
    return os.path.splitext(stem)[1] if last in COMPRESSED else last


def data_files(bucket: str, keys: Iterable[str], kind: Kind, objects: _Filter | None = None) -> list[str]:
    """Returns the keys without folders and side files. The caller checks the contents of the rest.

    Raises:
        InvalidData: A name suggests data of another kind, or `side_files` raises it.
    """
    files = [key for key in keys if not is_folder(key)]
    for key in files:
        if not isinstance(key, str):
            raise TypeError(f"a key must be a str, not {type(key).__name__}")
    skipped = side_files(bucket, files, kind, objects)
    files = [key for key in files if key not in skipped]
    if not files:
        found = f", only side files such as {min(skipped)!r}" if skipped else ""
        raise ValueError(
            f"keys has no file of the bucket {bucket!r}{found}: check the prefix that you listed"
        )
    if example := next((key for key in files if suffix(key) in kind.suffixes), None):
        for key in files:
            own = suffix(key)
            if own not in kind.suffixes and (own or not kind.recognizable):
                readers = (f"read it with {each.reader}" for each in _KINDS if own in each.suffixes)
                remedy = next(readers, f"give it the suffix {suffix(example)} if it is such data")
                reason = f"its suffix differs from that of {example!r}: remove it from the keys, or {remedy}"
                raise invalid(bucket, key, reason)
    return files


def side_files(
    bucket: str, keys: list[str], kind: Kind | None = None, objects: _Filter | None = None
) -> set[str]:
    """Returns the keys of files that are no data.

    Args:
        kind: Without one, each file would be one sample.
        objects: Returns those of some keys whose files hold one JSON object, and so no records.

    Raises:
        InvalidData: A side file may be data, or the files belong to a table with a log.
    """
    start = os.path.commonprefix(keys).rfind("/") + 1
    beside = _BESIDE_RECORDS if kind else _BESIDE_SAMPLES
    companions = (*_NO_RECORDS, *kind.companions) if kind else ()
    of_tools, well_known, data = [], [], []
    others: dict[str, str] = {}  # With their paths.
    for key in keys:
        path = "/" + key[start:]
        if "/.snapshots/" in path:
            path = _SNAPSHOT.sub("", path)
        if _TABLE.search(path):
            raise invalid(
                bucket,
                key,
                "this is the log of a Delta, Iceberg or Hudi table, whose folder also holds deleted rows: "
                "pass only the files that the table's own library lists, or export the table",
            )
        if _OF_TOOLS.search(path):
            of_tools.append(key)
        elif (name := _WELL_KNOWN.search(path)) and (kind or not name.start()):
            well_known.append(key)
        elif name or beside.search(path) or _GENERIC.search(path) or (kind and suffix(key) in companions):
            others[key] = path
        else:
            data.append(key)
    doubtful = _possible_data(others, data, kind) if others else set()
    if objects:
        doubtful.difference_update(objects(sorted(key for key in doubtful if _GENERIC.search(others[key]))))
    skipped = {*of_tools, *well_known, *others}
    if not data:  # The caller has asked for just these.
        return skipped.difference(doubtful or others or well_known)
    if doubtful:
        use = "open it as a dataset of its own" if kind else "pass Item(key)"
        more = f" ({len(doubtful)} files are like this)" if len(doubtful) > 1 else ""
        reason = f"it has the name of a hidden or side file, but may be data like {data[0]!r}{more}"
        remedy = f"remove it from the keys, or to read it, rename it or {use}"
        raise invalid(bucket, min(doubtful), f"{reason}: {remedy}")
    return skipped


def _possible_data(paths: dict[str, str], data: list[str], kind: Kind | None) -> set[str]:
    """Returns the keys of the side files that would pass for data by their suffixes."""
    suffixes = set(map(suffix, data))
    if kind is None:
        return {key for key in paths if suffix(key) in suffixes}
    if kind in (CSV, JSON) and data and suffixes.isdisjoint(kind.suffixes):
        suffixes.add(".log")
    suffixes.update(kind.suffixes)
    return {
        key for key, path in paths.items() if suffix(key) in suffixes or not (suffix(key) or "/." in path)
    }
