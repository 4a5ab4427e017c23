"""Keeps the files of a training job unchanged, with a snapshot that lives as long as the job."""

import os
import re
import threading
import warnings
from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from hashlib import sha256
from typing import NamedTuple

from . import _pages
from ._errors import AccessDenied, AlreadyExists, NotFound, OutcomeUnknown, SandstoreError
from ._transport import Transport, bucket_path
from ._workspaces import Snapshots

_NAME = re.compile(r"[^/\0]{1,200}")
_TTL_MIN = timedelta(seconds=1)
_RENEWAL_SECONDS_MAX = 3600
_ATTEMPTS = 3

# The caller may not take a snapshot, a limit on snapshots is reached, or the cluster has none.
_NO_SNAPSHOT = ("AccessDenied", "QuotaExceeded", "InvalidRequest", "EntityTooLarge", "NotImplemented")

# The ETag of a file from another client starts with its inode, which differs in each snapshot.
_INODE_IN_ETAG = re.compile(r"^[0-9a-f]{16}(?=[0-9a-f]{28,}-1$)")

_renewals: dict[tuple[object, ...], threading.Event] = {}


class Listed(NamedTuple):
    """What a client remembers of a pin.

    Attributes:
        prefix: Of the keys that were listed.
        origin: Of the same files outside of the snapshot.
        version: A digest of all names and ETags.
        etags: Without a snapshot, the ETag that a read of each key requires.
    """

    bucket: str
    prefix: str
    origin: str
    version: str
    etags: dict[str, str] | None


class Pin:
    """The files of a directory as a job first saw them. `Client.pin` returns it.

    Attributes:
        bucket: The directory's bucket.
        prefix: What precedes a file's name in its key, such as ``train/.snapshots/pin-run-42/``.
        snapshot: The snapshot's name, or None if there is none, so that a change of the files is an error.
    """

    def __init__(
        self,
        transport: Transport,
        pins: dict[tuple[str, str], Listed],
        directory: str,
        name: str,
        ttl: timedelta,
    ) -> None:
        if not isinstance(directory, str) or not isinstance(name, str) or not isinstance(ttl, timedelta):
            raise TypeError("pin needs a directory and a name as strings, and ttl as a datetime.timedelta")
        if not _NAME.fullmatch(name):
            raise ValueError(f"invalid name {name!r} of a pin: expected 1 to 200 characters without '/'")
        if ttl < _TTL_MIN:
            raise ValueError(f"the ttl of a pin must be at least {_TTL_MIN}, not {ttl}")
        directory = directory.removeprefix("sandstore://").rstrip("/")
        self.bucket, _, origin = directory.partition("/")
        if "//" in directory or not self.bucket:
            raise ValueError(f"invalid directory {directory!r}: expected BUCKET or BUCKET/PREFIX")
        origin = origin and origin + "/"
        self._transport, self._pins, self._directory, self._name = transport, pins, directory, name
        self.snapshot = self._hold("pin-" + name, ttl)
        self.prefix = f"{origin}.snapshots/{self.snapshot}/" if self.snapshot else origin
        earlier = pins.get((directory, name))
        if earlier and earlier.etags is not None and not self.snapshot:
            self._keys = list(earlier.etags)
            return
        etags, digest = {}, sha256()
        for each in _pages.objects(transport, bucket_path(self.bucket), self.prefix):
            if not each.key.endswith("/"):
                etags[each.key] = each.etag
                digest.update(f"{each.key[len(self.prefix) :]}\0{portable_etag(each.etag)}\0".encode())
        self._keys = list(etags)
        required = None if self.snapshot else etags
        pins[directory, name] = Listed(self.bucket, self.prefix, origin, digest.hexdigest()[:32], required)

    def keys(self, prefix: str = "") -> Iterator[str]:
        """Yields the keys of the files in sorted order. The prefix is relative to the pinned directory."""
        start = self.prefix + prefix
        return (key for key in self._keys if key.startswith(start))

    def release(self) -> None:
        """Deletes the snapshot if it exists. Call it when all ranks have finished and no run will resume."""
        self._pins.pop((self._directory, self._name), None)
        if stop := _renewals.pop(self._renewal(), None):
            stop.set()
        if self.snapshot:
            with suppress(NotFound):
                Snapshots(self._transport).delete(self._directory, self.snapshot)

    def _hold(self, name: str, ttl: timedelta) -> str | None:
        """Finds or creates the snapshot. Of the ranks that race to create it, the cluster lets one win."""
        snapshots, directory = Snapshots(self._transport), self._directory
        for remaining in reversed(range(_ATTEMPTS)):
            try:
                snapshots.renew(directory, name, ttl=ttl)
                self._keep_renewing(name, ttl)
                return name
            except NotFound:
                renewable = True
            except SandstoreError as e:
                if e.code not in _NO_SNAPSHOT:
                    raise
                renewable = False
                if self._exists(name, e):
                    return name
            try:
                snapshots.create(directory, name, ttl=ttl)
            except (AlreadyExists, OutcomeUnknown):
                if not remaining:
                    raise
                continue
            except SandstoreError as e:
                if e.code not in _NO_SNAPSHOT:
                    raise
                # Another rank may have taken the last snapshot that a limit allows.
                if renewable and remaining == _ATTEMPTS - 1:
                    continue
                _warn(f"cannot take a snapshot of {directory}, so a change there will stop this job: {e}")
                return None
            if not renewable:
                _warn(f"this cluster cannot renew snapshots: {name} of {directory} expires in {ttl}")
            self._keep_renewing(name, ttl)
            break
        return name

    def _exists(self, name: str, obstacle: SandstoreError) -> bool:
        """Looks for a snapshot that the caller cannot renew."""
        try:
            found = [each for each in Snapshots(self._transport).list(self._directory) if each.name == name]
        except SandstoreError as e:
            if isinstance(e, AccessDenied) or e.code == "NotImplemented":
                return False
            raise
        if found and found[0].expires:
            message = f"the snapshot {name} of {self._directory} expires at {found[0].expires:%F %T %Z}"
            _warn(f"{message}, and this job cannot renew it: {obstacle}", depth=1)
        return bool(found)

    def _renewal(self) -> tuple[object, ...]:
        return os.getpid(), *self._transport.owner, self._directory, self._name

    def _keep_renewing(self, name: str, ttl: timedelta) -> None:
        """Runs until the process exits, because datasets hold the keys and not this object."""
        stop = threading.Event()
        if earlier := _renewals.get(self._renewal()):
            earlier.set()
        _renewals[self._renewal()] = stop
        arguments = Snapshots(self._transport), self._directory, name, ttl, stop
        threading.Thread(target=_renew, args=arguments, name="sandstore-pin", daemon=True).start()


def portable_etag(etag: str) -> str:
    """Returns the part of an ETag that a file and its copies in snapshots have in common."""
    return _INODE_IN_ETAG.sub("", etag.strip('"'))


def _renew(snapshots: Snapshots, directory: str, name: str, ttl: timedelta, stop: threading.Event) -> None:
    while not stop.wait(min(ttl.total_seconds() / 4, _RENEWAL_SECONDS_MAX)):
        try:
            snapshots.renew(directory, name, ttl=ttl)
        except NotFound:  # Another rank has released it.
            return
        except SandstoreError as e:
            warnings.warn(f"cannot renew the snapshot {name} of {directory}: {e.code}", stacklevel=1)


def _warn(message: str, depth: int = 0) -> None:
    warnings.warn(message, stacklevel=5 + depth)
