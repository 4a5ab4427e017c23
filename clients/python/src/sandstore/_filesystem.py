"""The fsspec file system ``sandstore://``."""

import io
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import datetime
from functools import partial
from glob import has_magic
from importlib import import_module
from itertools import accumulate
from shutil import copyfileobj
from typing import Any, ClassVar
from urllib.parse import quote

import fsspec

from ._client import Client
from ._errors import NotFound, PreconditionFailed, SandstoreError, error_for
from ._failures import Failures
from ._frameworks import caller
from ._listing import Child, children
from ._open_files import Download, Upload
from ._streams import ObjectReader, ObjectWriter
from ._transport import Request, bucket_path, object_path, xml_document
from ._workspaces import Undo, _undo, _waiver

PROTOCOL = "sandstore"

# For ckpt_path="last", Lightning passes the names from `ls` through os.path.normpath, which would turn
# "sandstore://" into a local path. This form of fsspec's URLs has no slashes to collapse.
_LISTED = PROTOCOL + "::"
_URL = PROTOCOL + "://"

_CLIENT_OPTIONS = "endpoints", "access_key", "secret_key", "ca_bundle", "timeout", "context"
_S3FS_OPTIONS = {"endpoint_url": "endpoints", "key": "access_key", "secret": "secret_key"}
_DELETING_THREADS = 16

_Info = dict[str, Any]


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
    """Caches nothing, never reports a failure as a missing file, and stores a file whole or not at all.

    Args:
        client: Default: that of the last ``sandstore.lightning.CheckpointIO``, or else ``Client()``.
        options: The arguments of a new `Client`, or the result of `Client.storage_options`.
    """

    protocol = PROTOCOL
    cachable = False

    client: ClassVar[Client | None] = None
    """Lightning creates instances from a URL alone, so the plugin leaves its client here."""

    def __init__(self, client: Client | None = None, **options: Any) -> None:
        super().__init__()
        settings = {_S3FS_OPTIONS.get(name, name): value for name, value in options.items()}
        if isinstance(verify := (options.get("client_kwargs") or {}).get("verify"), str):
            settings.setdefault("ca_bundle", verify)
        settings = {name: settings[name] for name in _CLIENT_OPTIONS if name in settings}
        if client is not None and not isinstance(client, Client):
            raise TypeError(f"client must be a sandstore.Client, not {type(client).__name__}")
        if client and settings:
            raise ValueError(f"pass either a client or {', '.join(settings)}, not both")
        self._own = Client(**settings) if settings else client

    @property
    def storage_options(self) -> dict[str, Any]:
        """What fsspec pickles. The arguments as they were given could include a secret key."""
        return {"client": self._own} if self._own and not self.storage_args else {}

    @storage_options.setter
    def storage_options(self, given: object) -> None:
        pass

    def _client(self) -> Client:
        if self._own:
            return self._own
        if FileSystem.client is None:
            FileSystem.client = Client()
        return FileSystem.client

    def _find(self, path: str) -> _Info | None:
        """Raises `NotFound` for a missing bucket, whose name is probably misspelled."""
        bucket, key = split(path)
        first = next(children(self._client(), bucket, key, page_size=1), None)
        if first and key and first.key.rstrip("/") == key:
            return _describe(bucket, first)
        if not key or next(children(self._client(), bucket, key + "/", page_size=1), None):
            return _describe(bucket, Child(key))
        return None

    def info(self, path: str, **_: Any) -> _Info:
        found = self._find(path)
        if found is None:
            raise error_for("NoSuchKey", f"{path} does not exist")
        return found

    def exists(self, path: str, **_: Any) -> bool:
        try:
            return self._find(path) is not None
        except NotFound:
            if split(path)[1] or _called_by_lightning():
                raise
            return False

    def isdir(self, path: str) -> bool:
        return self._type(path) == "directory"

    def isfile(self, path: str) -> bool:
        return self._type(path) == "file"

    def _type(self, path: str) -> str | None:
        with suppress(NotFound):
            return str(self.info(path)["type"])
        return None

    def modified(self, path: str) -> datetime | None:
        modified: datetime | None = self.info(path)["modified"]
        return modified

    def ls(self, path: str, detail: bool = True, **_: Any) -> list[Any]:
        bucket, key = split(path)
        prefix = key and key + "/"
        listed = list(children(self._client(), bucket, prefix))
        entries = [_describe(bucket, child) for child in listed if child.key != prefix]
        if key and not listed and (own := self.info(path))["type"] == "file":
            entries = [own]
        if detail:
            return entries
        start = _LISTED if _called_by_lightning() else ""
        return [start + entry["name"] for entry in entries]

    def walk(
        self,
        path: str,
        maxdepth: int | None = None,
        topdown: bool = True,
        on_error: Any = None,
        **options: Any,
    ) -> Any:
        return super().walk(path, maxdepth, topdown, on_error or _raise_unless_absent, **options)

    def find(
        self, path: str, maxdepth: int | None = None, withdirs: bool = False, detail: bool = False, **_: Any
    ) -> Any:
        found = {
            each["name"]: each for each in self._tree(path, maxdepth) if withdirs or each["type"] == "file"
        }
        return dict(sorted(found.items())) if detail else sorted(found)

    def _tree(self, path: str, maxdepth: int | None) -> list[_Info]:
        """Returns a path and everything below it, with the directories first."""
        bucket, key = split(path)
        top = self._find(path)
        if top is None:
            return []
        if maxdepth is not None:
            found = [top]
            for _, directories, files in self.walk(path, maxdepth, detail=True):
                found += [*directories.values(), *files.values()]
            return sorted(found, key=lambda each: each["type"])
        names, objects = set(), [top]
        for child in children(self._client(), bucket, key and key + "/", recursive=True):
            if not child.key.endswith("/"):
                objects.append(_describe(bucket, child))
            parent = child.key.rpartition("/")[0]
            while len(parent) > len(key) and parent not in names:
                names.add(parent)
                parent = parent.rpartition("/")[0]
        return [_describe(bucket, Child(name)) for name in names] + objects

    def mkdir(self, path: str, create_parents: bool = True, **_: Any) -> None:
        """Creates a directory and its parents, or a bucket. An existing one is no error."""
        bucket, key = split(path)
        if not key:
            self._client().create_bucket(bucket)
        elif self.isfile(path):
            raise error_for("AlreadyExists", f"cannot create the directory {path}: it is a file")
        else:
            self._client().put(bucket, key + "/", b"")

    def makedirs(self, path: str, exist_ok: bool = False) -> None:
        if not self.isdir(path):
            self.mkdir(path)
        elif not exist_ok:
            raise error_for("AlreadyExists", f"the directory {path} exists")

    def rmdir(self, path: str) -> None:
        if self.ls(path):
            raise error_for("DirectoryNotEmpty", f"{path} is no empty directory: use rm with recursive=True")
        self._delete(self.info(path))

    def rm_file(self, path: str) -> None:
        found = self.info(path)
        if found["type"] == "file":
            self._delete(found)
        else:
            self.rmdir(path)

    def expand_path(
        self, path: Any, recursive: bool = False, maxdepth: int | None = None, **_: Any
    ) -> list[str]:
        """A path that exists is never a pattern. A missing one stays, so that its use fails."""
        if maxdepth is not None and maxdepth < 1:
            raise ValueError(f"maxdepth must be at least 1, not {maxdepth}")
        found = set()
        for each in self._paths(path):
            tops, depth = [each], maxdepth
            if has_magic(each) and not self._type(each):
                tops, depth = self.glob(each, maxdepth=maxdepth), maxdepth and maxdepth - 1
            found.update(tops)
            if recursive and depth != 0:
                found.update(*(self.find(top, depth, withdirs=True) for top in tops))
        if not found:
            raise error_for("NoSuchKey", f"{path} does not exist")
        return sorted(found)

    def _paths(self, path: Any) -> list[str]:
        return list(map(self._strip_protocol, [path] if isinstance(path, str | os.PathLike) else path))

    def _without_ranges(self, path: Any) -> Any:
        """Escapes the brackets in patterns. They are common in names, and a mistake would delete others."""
        if not isinstance(path, str | os.PathLike):
            return list(map(self._without_ranges, path))
        name = os.fspath(path)
        return name if "[" not in name or self._type(name) else name.replace("[", "[[]")

    def _victims(self, path: Any) -> list[str]:
        """Returns the paths that `rm` or `mv` names. A missing one stays, so that its use fails."""
        found = set()
        for each in self._paths(path):
            try:
                found.update(self.expand_path(self._without_ranges(each)))
            except NotFound:
                found.add(each)
        return sorted(found)

    def rm(
        self,
        path: str | list[str],
        recursive: bool = False,
        maxdepth: int | None = None,
        snapshot: bool = True,
    ) -> list[Undo]:
        """Saves each directory first, unless `snapshot` is false, and returns the ways back."""
        if recursive and maxdepth is not None:
            raise ValueError("rm does not support maxdepth: pass it the result of find")
        undos, trees = [], set[str]()
        with Failures("delete") as failures:
            files = []
            for each in self._victims(path):
                if not trees.isdisjoint(accumulate(each.split("/"), "{}/{}".format)):
                    continue
                with failures.of(each):
                    if recursive and self.isdir(each):
                        trees.add(each)
                        undos.append(self._remove_tree(each, snapshot))
                    else:
                        files.append(each)
            _in_parallel(self.rm_file, files, failures)
        return list(filter(None, undos))

    def _remove_tree(self, path: str, snapshot: bool) -> Undo | None:
        routes = self._client().workspaces
        return _undo(routes._call("POST", "remove", directory=path, no_snapshot=_waiver(snapshot)))

    def _delete_all(self, entries: list[_Info], failures: Failures) -> None:
        """Deletes exactly these. A directory that has other files keeps them."""
        files = {each["name"]: each for each in entries if each["type"] == "file"}
        directories = {each["name"]: each for each in entries if each["type"] == "directory"}
        _in_parallel(lambda name: self._delete(files[name]), list(files), failures)
        failed = list(failures.by_path)
        for name in sorted(directories, reverse=True):
            if not any(each.startswith(name + "/") for each in failed):
                with failures.of(name):
                    self._delete(directories[name])

    def _delete(self, found: _Info) -> None:
        bucket, key = split(found["name"])
        if key:
            self._client().delete(bucket, key if found["type"] == "file" else key + "/")
        else:
            self._client()._transport.call(Request("DELETE", bucket_path(bucket)))

    def copy(
        self,
        path1: Any,
        path2: Any,
        recursive: bool = False,
        maxdepth: int | None = None,
        on_error: str | None = None,
        **_: Any,
    ) -> None:
        with Failures("copy") as failures:
            self._copy(path1, path2, recursive, maxdepth, failures)
            if on_error == "ignore":
                failures.forget(FileNotFoundError)

    def _copy(
        self, path1: Any, path2: Any, recursive: bool, maxdepth: int | None, failures: Failures
    ) -> None:
        super(FileSystem, self._tolerant("cp_file", failures)).copy(path1, path2, recursive, maxdepth)

    def get(self, *arguments: Any, **options: Any) -> None:
        with Failures("download") as failures:
            super(FileSystem, self._tolerant("get_file", failures)).get(*arguments, **options)

    def put(self, *arguments: Any, **options: Any) -> None:
        with Failures("upload") as failures:
            super(FileSystem, self._tolerant("put_file", failures)).put(*arguments, **options)

    def pipe(self, *arguments: Any, **options: Any) -> None:
        with Failures("write") as failures:
            super(FileSystem, self._tolerant("pipe_file", failures)).pipe(*arguments, **options)

    def _tolerant(self, method: str, failures: Failures) -> "FileSystem":
        """Returns a twin whose method for one file records its errors, so that fsspec's loop continues."""

        def attempt(path: str, *arguments: Any, **options: Any) -> None:
            with failures.of(self._strip_protocol(path)):
                getattr(self, method)(path, *arguments, **options)

        twin = object.__new__(type(self))
        twin.__dict__ = {**vars(self), method: attempt}
        return twin

    def cp_file(self, path1: str, path2: str, **_: Any) -> None:
        """Copies within the cluster."""
        if split(path1) == split(path2):  # `mv` would delete the only copy.
            raise ValueError(f"cannot copy or move {path1} onto itself")
        if self.info(path1)["type"] == "directory":
            self.makedirs(path2, exist_ok=True)
            return
        source = {"x-amz-copy-source": quote(object_path(*split(path1)))}
        request = Request("PUT", object_path(*split(path2)), headers=source)
        self._client()._transport.parsed(request, lambda body: xml_document(body, "CopyObjectResult"))

    def mv(
        self, path1: Any, path2: Any, recursive: bool = False, maxdepth: int | None = None, **_: Any
    ) -> None:
        """Copies, and then deletes the source. It is not atomic."""
        if path1 == path2:
            return
        if maxdepth is not None:
            raise ValueError("mv does not support maxdepth: use copy and then rm")
        sources = self._victims(path1)
        for target in self._paths(path2):
            if any((target + "/").startswith(source + "/") for source in sources):
                raise ValueError(f"cannot move {target} or a directory above it into itself")
        # After the copy, a pattern could also match the copies, and files that were not copied.
        if recursive:
            moved = [each for source in sources for each in self._tree(source, None)]
        else:
            moved = [each for each in map(self._find, sources) if each and each["type"] == "file"]
            if all(map(self.isdir, sources)):
                raise ValueError(f"cannot move the directory {path1} without recursive=True")
        with Failures("move") as failures:
            self._copy(self._without_ranges(path1), path2, recursive, None, failures)
            self._delete_all([each for each in moved if each["name"] not in failures.by_path], failures)

    def cat_file(self, path: str, start: int | None = None, end: int | None = None, **_: Any) -> bytes:
        if start is None and end is None:
            return self._client().get(*split(path))
        with ObjectReader(self._client()._transport, object_path(*split(path))) as file:
            span = range(file.size)[start:end]
            file.seek(span.start)
            return file.read(len(span)) or b""

    def pipe_file(self, path: str, value: bytes, mode: str = "overwrite", **_: Any) -> None:
        with self.open(path, "xb" if mode == "create" else "wb") as file:
            file.write(value)

    def put_file(
        self, lpath: str, rpath: str, callback: Any = None, mode: str = "overwrite", **_: Any
    ) -> None:
        if os.path.isdir(lpath):
            os.scandir(lpath).close()  # fsspec takes a directory that it cannot list for an empty one.
            self.makedirs(rpath, exist_ok=True)
            return
        with open(lpath, "rb") as source, self.open(rpath, "xb" if mode == "create" else "wb") as target:
            if callback is not None:
                callback.set_size(os.fstat(source.fileno()).st_size)
            while data := source.read(self.blocksize):
                target.write(data)
                if callback is not None:
                    callback.relative_update(len(data))

    def open(
        self,
        path: str,
        mode: str = "rb",
        block_size: int | None = None,
        cache_options: Any = None,
        compression: str | None = None,
        **options: Any,
    ) -> Any:
        # fsspec's compressors do not close the file below them, and so would not store it.
        if compression and "r" not in mode:
            if name := import_module("fsspec.core").get_compression(os.fspath(path), compression):
                options["compress"] = partial(import_module("fsspec.compression").compr[name], mode="w")
            compression = None
        return super().open(path, mode, block_size, cache_options, compression, **options)

    def _open(
        self, path: str, mode: str = "rb", autocommit: bool = True, compress: Any = None, **_: Any
    ) -> io.IOBase:
        transport, place = self._client()._transport, object_path(*split(path))
        if mode == "rb":
            return Download(ObjectReader(transport, place))
        if mode not in ("wb", "xb", "ab"):
            raise io.UnsupportedOperation(
                f"cannot open {_URL}{path} with the mode {mode!r}: use r, w, x or a"
            )
        if not autocommit:  # Lightning's default plugin would use one, and ignore a PermissionError.
            raise io.UnsupportedOperation(
                f"cannot write {_URL}{path} in a transaction: each file is atomic by itself; with Lightning, "
                "save checkpoints with plugins=[sandstore.lightning.CheckpointIO()]"
            )
        if mode == "wb":
            return Upload(ObjectWriter(transport, place), _URL + path, compress)
        if not self.exists(path):
            return Upload(_NewObject(transport, place, {"if-none-match": "*"}), _URL + path, compress)
        if mode == "xb":
            raise error_for("AlreadyExists", f"{_URL}{path} exists")
        with ObjectReader(transport, place) as old:
            writer = ObjectWriter(transport, place, {"if-match": old.etag})
            try:
                copyfileobj(old, writer, self.blocksize)
            except BaseException:
                writer.abort()
                raise
        return Upload(writer, _URL + path, compress)


class _NewObject(ObjectWriter):
    """Raises `AlreadyExists` if another writer has created the object since it was opened."""

    def _complete(self) -> str:
        try:
            return super()._complete()
        except PreconditionFailed as e:
            raise error_for("AlreadyExists", f"{self._path} was created by another writer") from e


def _describe(bucket: str, child: Child) -> _Info:
    is_file = child.modified is not None and not child.key.endswith("/")
    return {
        "name": f"{bucket}/{child.key}".rstrip("/"),
        "size": child.size,
        "type": "file" if is_file else "directory",
        "modified": child.modified,
        **({"ETag": child.etag} if is_file else {}),  # `checksum` and `ukey` must change with the contents.
    }


def _in_parallel(action: Callable[[str], None], paths: list[str], failures: Failures) -> None:
    def attempt(path: str) -> None:
        with failures.of(path):
            action(path)

    with ThreadPoolExecutor(_DELETING_THREADS) as threads:
        list(threads.map(attempt, paths))


def _raise_unless_absent(error: OSError) -> None:
    if not (isinstance(error, SandstoreError) and error.code == "NoSuchKey"):
        raise error


def _called_by_lightning() -> bool:
    return any(
        caller(f"{each}.callbacks.model_checkpoint") for each in ("lightning.pytorch", "pytorch_lightning")
    )


fsspec.register_implementation(PROTOCOL, FileSystem, clobber=True)
