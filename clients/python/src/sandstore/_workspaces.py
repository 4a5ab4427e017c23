"""Snapshots, clones and quotas. A directory is ``BUCKET`` or ``BUCKET/PREFIX``."""

import json
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from typing import Any, Literal, NamedTuple, TypeVar

from ._transport import Request, Transport


class Snapshot(NamedTuple):
    """A read-only copy of a directory. The creator is a uid, and directories count as files."""

    name: str
    created: datetime
    expires: datetime | None
    creator: int
    bytes: int
    files: int


class Origin(NamedTuple):
    """A clone at its creation. The source is None if it is outside the gateway's buckets."""

    source: str | None
    source_version: str
    created: datetime
    bytes: int
    files: int


class Change(NamedTuple):
    """A key that differs, relative to the compared directories."""

    key: str
    kind: Literal["added", "removed", "changed", "attributes"]
    type: str
    size: int


class Quota(NamedTuple):
    """The limits (0: none) and usage of a directory or a user. One above the bucket has neither name."""

    directory: str | None
    uid: int | None
    max_bytes: int
    max_files: int
    bytes: int
    files: int


class Undo(NamedTuple):
    """The way back, for seven days: ``snapshots.restore(directory, snapshot)``, or a shell command.

    The directory is None for a removed bucket, which only the command brings back.
    """

    directory: str | None
    snapshot: str
    command: str


_T = TypeVar("_T")
_Record = TypeVar("_Record", Undo, Snapshot, Origin, Change, Quota)


def _parse(record: type[_Record], fields: dict[str, Any]) -> _Record:
    for name in ("created", "expires"):
        if fields.get(name):
            fields[name] = datetime.fromisoformat(fields[name].replace("Z", "+00:00"))
    return record._make(fields[name] for name in record._fields)


class _Routes:
    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def _call(self, method: str, route: str, **parameters: str | int | None) -> dict[str, Any]:
        return self._send(method, route, dict, parameters)

    def _get(self, route: str, parse: Callable[[Any], _T], **parameters: str | int | None) -> _T:
        return self._send("GET", route, parse, parameters)

    def _send(
        self, method: str, route: str, parse: Callable[[Any], _T], parameters: dict[str, str | int | None]
    ) -> _T:
        query = {
            name.replace("_", "-"): str(value) for name, value in parameters.items() if value is not None
        }
        request = Request(method, "/v1/workspace/" + route, query=query)
        send = self._transport.parsed if method in ("GET", "PUT") else self._transport.call_at_most_once
        return send(request, lambda body: parse(json.loads(body)))


def _milliseconds(ttl: timedelta) -> int:
    if not isinstance(ttl, timedelta):
        raise TypeError(f"ttl must be a datetime.timedelta, not {type(ttl).__name__}")
    return ttl // timedelta(milliseconds=1)


def _snapshots(result: Any) -> list[Snapshot]:
    return [_parse(Snapshot, each) for each in result["snapshots"]]


def _undo(result: Any) -> Undo | None:
    return _parse(Undo, result["undo"]) if "undo" in result else None


def _waiver(snapshot: bool) -> str | None:
    return None if snapshot else "true"


def _origin(result: Any) -> Origin | None:
    return None if result["origin"] is None else _parse(Origin, result["origin"])


def _changes(page: Any) -> tuple[list[tuple[Change, list[str]]], str | None]:
    return [(_parse(Change, each), each.get("attributes", [])) for each in page["changes"]], page["next"]


def _quotas(result: Any) -> list[Quota]:
    return [_parse(Quota, each) for each in result["quotas"]]


class Snapshots(_Routes):
    """`Client.snapshots`. A snapshot's objects are readable at ``PREFIX/.snapshots/NAME/KEY``."""

    def create(self, directory: str, name: str, *, ttl: timedelta | None = None) -> None:
        """Creates a snapshot, which the cluster deletes after `ttl`. Raises `AlreadyExists`."""
        ttl_ms = None if ttl is None else _milliseconds(ttl)
        self._call("POST", "snapshots", directory=directory, name=name, ttl_ms=ttl_ms)

    def renew(self, directory: str, name: str, *, ttl: timedelta) -> None:
        """Postpones a snapshot's expiry to at least `ttl` from now. Whoever may delete it may do this."""
        self._call("PUT", "snapshots", directory=directory, name=name, ttl_ms=_milliseconds(ttl))

    def list(self, directory: str) -> list[Snapshot]:
        """Returns the snapshots of a directory, oldest first."""
        return self._get("snapshots", _snapshots, directory=directory)

    def restore(self, directory: str, name: str, *, snapshot: bool = True) -> Undo | None:
        """Makes a directory equal to its snapshot, which remains. Atomic up to 100,000 changes.

        Saves the present state first, unless `snapshot` is false, and returns the way back to it.
        """
        return _undo(
            self._call("POST", "restore", directory=directory, name=name, no_snapshot=_waiver(snapshot))
        )

    def delete(self, directory: str, name: str) -> None:
        """Deletes a snapshot. Only its creator or an admin may."""
        self._call("DELETE", "snapshots", directory=directory, name=name)


class Workspaces(_Routes):
    """`Client.workspaces`: writable clones that share their source's blocks."""

    def clone(self, source: str, target: str, *, owner: str | None = None) -> None:
        """Copies a directory or snapshot to a new bucket or prefix. An admin can name the owner."""
        self._call("POST", "clone", directory=target, source=source, owner=owner)

    def origin(self, directory: str) -> Origin | None:
        """Returns the origin of a clone, or None for any other directory."""
        return self._get("origin", _origin, directory=directory)

    def version(self, directory: str) -> str:
        """Returns a string that changes with any name, content or permission below a directory."""
        return self._get("version", lambda result: str(result["version"]), directory=directory)

    def diff(self, directory: str, *, base: str | None = None, page_size: int = 1000) -> Iterator[Change]:
        """Yields how a directory differs from `base`, or else what a clone has changed since its start."""
        for change, _ in self.diff_with_attributes(directory, base=base, page_size=page_size):
            yield change

    def diff_with_attributes(
        self, directory: str, *, base: str | None = None, page_size: int = 1000
    ) -> Iterator[tuple[Change, list[str]]]:
        """Like `diff`, with the attributes that differ, such as ``mode`` or ``xattr:NAME``."""
        token = None
        while True:
            changes, token = self._get(
                "diff",
                _changes,
                directory=directory,
                base=base,
                max_entries=page_size,
                continuation_token=token,
            )
            yield from changes
            if token is None:
                return

    def promote(
        self,
        clone: str,
        *,
        version: str | None = None,
        force: bool = False,
        merge: bool = False,
        source: str | None = None,
        snapshot: bool = True,
    ) -> str | None:
        """Atomically applies a clone to its source, and removes it.

        Returns the name of the source's snapshot that undoes this for seven days.

        Args:
            version: Raise `PreconditionFailed` unless the clone still has this version.
            force: Overwrite changes to the source, which otherwise raise `PreconditionFailed`.
            merge: Keep the changes to the source, as git would merge them. If there are
                conflicts, `PreconditionFailed` lists their paths and nothing changes.
            source: The source's current name, if it was renamed.
            snapshot: If false, keep no way back.
        """
        result = self._call(
            "POST",
            "promote",
            directory=clone,
            version=version,
            force=json.dumps(force),
            merge="true" if merge else None,
            source=source,
            no_snapshot=_waiver(snapshot),
        )
        name: str | None = result.get("snapshot")
        return name

    def discard(self, clone: str, *, snapshot: bool = True) -> Undo | None:
        """Removes a clone. Any other directory is rejected.

        Saves its files first, unless `snapshot` is false, and returns the way back to them.
        """
        return _undo(self._call("POST", "discard", directory=clone, no_snapshot=_waiver(snapshot)))


class Quotas(_Routes):
    """`Client.quotas`. Every method except `at` needs an admin's key."""

    def at(self, directory: str) -> list[Quota]:
        """Returns the quotas at and above a directory, nearest first, and then the caller's."""
        return self._get("quota", _quotas, directory=directory)

    def of_user(self, user: str) -> Quota | None:
        """Returns the quota of a user, if it has one."""
        return next(iter(self._get("user-quota", _quotas, user=user)), None)

    def set(self, directory: str, *, max_bytes: int | None = None, max_files: int | None = None) -> None:
        """Sets the given limits of a directory, and keeps the other. 0 means no limit."""
        self._call("PUT", "quota", directory=directory, max_bytes=max_bytes, max_files=max_files)

    def set_for_user(self, user: str, *, max_bytes: int | None = None, max_files: int | None = None) -> None:
        """Sets the given limits of a user, and keeps the other. 0 means no limit."""
        self._call("PUT", "user-quota", user=user, max_bytes=max_bytes, max_files=max_files)
