"""The fsspec file system ``sandstore://``, as far as Lightning uses it apart from its checkpoint plugin."""

import io
import os
from datetime import datetime
from typing import Any, ClassVar

import fsspec

from ._client import Client
from ._errors import error_for
from ._listing import Child, children

PROTOCOL = "sandstore"

# For ckpt_path="last", Lightning passes the names from `ls` through os.path.normpath, which would turn
# "sandstore://" into a local path. This form of fsspec's URLs has no slashes to collapse.
_LISTED = PROTOCOL + "::"
_URL = PROTOCOL + "://"


def is_remote(path: str | os.PathLike[str]) -> bool:
    """Also true for a URL that `pathlib` has damaged, so that it is not taken for a local path."""
    return os.fspath(path).startswith(PROTOCOL + ":")


def split(path: str | os.PathLike[str]) -> tuple[str, str]:
    """Returns the bucket and the key."""
    rest = os.fspath(path).removeprefix(_URL).removeprefix(_LISTED)
    bucket, _, key = rest.partition("/")
    if not bucket or ":" in bucket or "//" in key:
        raise ValueError(f"invalid path {os.fspath(path)!r}: expected a string of the form {_URL}BUCKET/KEY")
    return bucket, key.rstrip("/")


class FileSystem(fsspec.AbstractFileSystem):  # type: ignore[misc]
    """Caches nothing, and never reports a failure as a missing file."""

    protocol = PROTOCOL
    cachable = False

    client: ClassVar[Client | None] = None
    """Lightning creates instances from a URL alone, so the plugin leaves its client here."""

    def _client(self) -> Client:
        if FileSystem.client is None:
            FileSystem.client = Client()
        return FileSystem.client

    def _find(self, path: str) -> dict[str, Any] | None:
        bucket, key = split(path)
        for child in children(self._client(), bucket, key):
            if not key or child.key.rstrip("/") == key:
                return _describe(bucket, child if key else Child(""))
        return None if key else _describe(bucket, Child(""))

    def info(self, path: str, **_: Any) -> dict[str, Any]:
        found = self._find(path)
        if found is None:
            raise error_for("NoSuchKey", f"{path} does not exist")
        return found

    def exists(self, path: str, **_: Any) -> bool:
        return self._find(path) is not None

    def modified(self, path: str) -> datetime | None:
        modified: datetime | None = self.info(path)["modified"]
        return modified

    def ls(self, path: str, detail: bool = True, **_: Any) -> list[Any]:
        bucket, key = split(path)
        prefix = key and key + "/"
        listed = children(self._client(), bucket, prefix)
        entries = [_describe(bucket, child) for child in listed if child.key != prefix]
        return entries if detail else [entry["name"] for entry in entries]

    def _open(self, path: str, mode: str = "rb", autocommit: bool = True, **_: Any) -> io.IOBase:
        if mode == "rb":
            return io.BufferedReader(self._client().reader(*split(path)))
        if mode == "wb" and autocommit:
            return _SmallFile(self._client(), *split(path))
        raise io.UnsupportedOperation(
            f"cannot write {_URL}{path}: save checkpoints with plugins=[sandstore.lightning.CheckpointIO()], "
            "and keep logs elsewhere"
        )


class _SmallFile(io.BytesIO):
    """Stores its contents when it is closed."""

    def __init__(self, client: Client, bucket: str, key: str) -> None:
        super().__init__()
        self._client = client
        self._place = bucket, key

    def close(self) -> None:
        if not self.closed:
            data = self.getvalue()
            super().close()
            self._client.put(*self._place, data)


def _describe(bucket: str, child: Child) -> dict[str, Any]:
    return {
        "name": f"{_LISTED}{bucket}/{child.key}".rstrip("/"),
        "size": child.size,
        "type": "file" if child.modified and not child.key.endswith("/") else "directory",
        "modified": child.modified,
    }


fsspec.register_implementation(PROTOCOL, FileSystem, clobber=True)
