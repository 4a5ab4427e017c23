"""Immutable checkpoint directories behind a conditionally replaced pointer, for any framework.

The pointer also lists the open attempts. An attempt enters that list before its first file exists, never
returns to it, and can be committed only from it. So a directory that was seen before the pointer was read,
and that the pointer does not list, is safe to delete at any later time.
"""

import json
import logging
import operator
import re
import uuid
from collections.abc import Callable
from typing import Any, NamedTuple

from ._client import Client
from ._errors import NotFound, PreconditionFailed, SandstoreError, error_for
from ._listing import abort_upload, children, delete_tree, uploads

_VERSION = 1
_STEP = re.compile(r"step-([0-9]+)/")
_DIRECTORY = re.compile(_STEP.pattern + r"[0-9a-f]{32}/")
_POINTER_WRITES_MAX = 100
_OPEN_MAX = 4

# Release 0.3.0 does not list its attempts in the pointer. Their IDs are UUIDs of version 4, and ours are
# of version 8.
_LISTED_ID = re.compile(r"/[0-9a-f]{12}8[0-9a-f]{19}/$")

_log = logging.getLogger("sandstore")


class Checkpoint(NamedTuple):
    step: int
    prefix: str
    """The start of the keys of its files, with a trailing slash."""


class _Pointer(NamedTuple):
    committed: list[Checkpoint]
    attempts: list[Checkpoint]
    sequence: int
    """Makes each version's ETag unique, so that a delayed write cannot reopen an attempt."""

    @property
    def step(self) -> int:
        return self.committed[-1].step if self.committed else -1

    def retains(self, checkpoint: Checkpoint) -> bool:
        """Returns whether a checkpoint is committed or can still be."""
        if checkpoint in self.committed or checkpoint in self.attempts:
            return True
        return _is_unlisted(checkpoint) and checkpoint.step > self.step


class Checkpoints:
    """The checkpoints of one run, below a prefix. The last `keep` are retained.

    Each attempt to save a step has its own directory, ``step-N/ID/``, so a writer that was presumed
    dead cannot change a committed checkpoint. The object ``latest`` lists the committed ones.

    Each instance is a writer, and a run has one at a time: `begin` aborts the attempts of all others.
    """

    def __init__(self, client: Client, bucket: str, prefix: str, *, keep: int = 3) -> None:
        if keep < 1:
            raise ValueError(f"keep must be at least 1, not {keep}")
        self.client = client
        self.bucket = bucket
        self._prefix = (prefix.strip("/") + "/").lstrip("/")
        self._pointer = self._prefix + "latest"
        self._keep = keep
        self._open: list[Checkpoint] = []

    def __setstate__(self, state: dict[str, Any]) -> None:
        self.__dict__.update(state, _open=[])  # A copy is another writer.

    def committed(self) -> list[Checkpoint]:
        """Returns the retained checkpoints, oldest first."""
        return self._read()[0].committed

    def latest(self) -> Checkpoint | None:
        return max(self.committed(), default=None)

    def begin(self, step: int, *, replaces: Checkpoint | None = None) -> Checkpoint:
        """Returns a new directory for a step, which must follow the latest committed one.

        It first aborts and deletes the attempts of other writers, and all but this writer's last three.

        Args:
            replaces: The checkpoint from which the caller has resumed. While that is the latest, its step
                can be saved again.
        """
        step = operator.index(step)
        if step < 0:
            raise ValueError(f"step must be at least 0, not {step}")
        digits = uuid.uuid4().hex
        attempt = Checkpoint(step, f"{self._prefix}step-{step}/{digits[:12]}8{digits[13:]}/")

        def without_others(pointer: _Pointer) -> _Pointer:
            # A stalled writer of 0.3.0 would delete the replacement as an abandoned attempt.
            replaceable = pointer.committed[-1:] == [replaces] and not any(
                map(_is_unlisted, pointer.committed)
            )
            if step != pointer.step or not replaceable:
                _require_later(step, pointer)
            return pointer._replace(attempts=[each for each in pointer.attempts if each in self._open])

        def with_attempt(pointer: _Pointer) -> _Pointer:
            pointer = without_others(pointer)
            if attempt in pointer.attempts:
                return pointer
            return pointer._replace(attempts=[*pointer.attempts, attempt])

        without_others(self._read()[0])
        self._open.append(attempt)
        del self._open[:-_OPEN_MAX]
        try:
            # The leftovers may have filled the quota or the cluster, so the pointer grows last.
            self._abort_uploads(lambda: self._open)
            self._delete_leftovers(self._update(without_others))
            self._update(with_attempt)
        except BaseException:
            self._forget(attempt)
            raise
        return attempt

    def commit(self, checkpoint: Checkpoint) -> None:
        """Makes a checkpoint the latest, and deletes old ones. Call it after all its files are stored.

        Raises:
            PreconditionFailed: Another writer has committed this step or a later one, or the attempt
                was aborted.
        """

        def with_checkpoint(pointer: _Pointer) -> _Pointer:
            if checkpoint in pointer.committed:  # Also if the response to an earlier write was lost.
                return pointer
            if not pointer.retains(checkpoint):
                _require_later(checkpoint.step, pointer)
                raise superseded(checkpoint)
            earlier = [each for each in pointer.committed if each.step < checkpoint.step]
            return pointer._replace(
                committed=[*earlier, checkpoint][-self._keep :],
                attempts=[each for each in pointer.attempts if each.step > checkpoint.step],
            )

        self._end(checkpoint, with_checkpoint)

    def abort(self, checkpoint: Checkpoint) -> bool:
        """Deletes an attempt, unless it is committed. Returns whether it was still open."""
        was_open = False

        def without_attempt(pointer: _Pointer) -> _Pointer:
            nonlocal was_open
            was_open |= checkpoint in pointer.attempts
            return pointer._replace(attempts=[each for each in pointer.attempts if each != checkpoint])

        self._end(checkpoint, without_attempt)
        return was_open

    def _end(self, checkpoint: Checkpoint, change: Callable[[_Pointer], _Pointer]) -> None:
        if self._containing(checkpoint.prefix) != checkpoint:
            raise ValueError(f"{checkpoint} does not belong to this run: use the result of begin()")
        try:
            pointer = self._update(change)
        finally:
            self._forget(checkpoint)
        self._abort_uploads(lambda: self._read()[0].attempts)
        self._delete_leftovers(pointer)

    def _forget(self, attempt: Checkpoint) -> None:
        if attempt in self._open:
            self._open.remove(attempt)

    def _update(self, change: Callable[[_Pointer], _Pointer]) -> _Pointer:
        """Changes the pointer atomically. Applying `change` to its own result must change nothing."""
        for _ in range(_POINTER_WRITES_MAX):
            before, etag = self._read()
            after = change(before)
            if after == before:
                return after
            document = {
                "version": _VERSION,
                "checkpoints": [each.prefix.removeprefix(self._prefix) for each in after.committed],
                "attempts": [each.prefix.removeprefix(self._prefix) for each in after.attempts],
                "sequence": before.sequence + 1,
            }
            body = json.dumps(document).encode()
            try:
                self.client.put(self.bucket, self._pointer, body, if_match=etag, if_absent=etag is None)
            except PreconditionFailed:
                continue
            return after
        raise error_for("PreconditionFailed", f"other writers keep replacing {self._pointer}")

    def _read(self) -> tuple[_Pointer, str | None]:
        try:
            body, etag = self.client.get_with_etag(self.bucket, self._pointer)
        except NotFound as e:
            if e.code == "NoSuchKey":
                return _Pointer([], [], 0), None
            raise
        cause = None
        try:
            document = json.loads(body)
            if document["version"] == _VERSION:
                committed, attempts = document["checkpoints"], document.get("attempts", [])
                sequence = operator.index(document.get("sequence", 0))
                return _Pointer(self._parse(committed), self._parse(attempts), sequence), etag
        except (ValueError, KeyError, TypeError, RecursionError) as e:
            cause = e
        raise error_for(
            "InvalidPointer", f"{self._pointer} is not a checkpoint pointer of version {_VERSION}"
        ) from cause

    def _parse(self, directories: list[str]) -> list[Checkpoint]:
        parsed = [each for name in directories if (each := self._containing(self._prefix + name))]
        if len(parsed) != len(directories):
            raise ValueError(directories)
        return parsed

    def _containing(self, key: str) -> Checkpoint | None:
        match = _DIRECTORY.match(key, len(self._prefix))
        return Checkpoint(int(match[1]), self._prefix + match[0]) if match else None

    def _abort_uploads(self, spared: Callable[[], list[Checkpoint]]) -> None:
        """Needs no change of the pointer first, because a writer whose upload is aborted gets an error."""
        try:
            found = list(uploads(self.client, self.bucket, self._prefix + "step-"))
            attempts = spared() if found else []
            for upload in found:
                owner = self._containing(upload.key)
                if owner and owner not in attempts:
                    abort_upload(self.client, self.bucket, upload)
        except SandstoreError as e:
            _log.warning("cannot abort the uploads of old attempts; the next save will retry: %s", e)

    def _delete_leftovers(self, recent: _Pointer) -> None:
        """Deletes the directories that are not committed and never can be."""
        # Retained steps were cleaned when they were the latest, and are again when they expire.
        skipped = {each.step for each in recent.committed[:-1]}
        found: list[Checkpoint] = []
        try:
            for directory in list(children(self.client, self.bucket, self._prefix + "step-")):
                match = _STEP.fullmatch(directory.key, len(self._prefix))
                if not match or int(match[1]) in skipped:
                    continue
                keys = [each.key for each in children(self.client, self.bucket, directory.key)]
                found.extend(filter(None, map(self._containing, keys)))
                if keys in ([], [directory.key]):
                    self.client.delete(self.bucket, directory.key)  # Has no effect unless it is empty.
            candidates = [each for each in found if not recent.retains(each)]
            current = self._read()[0] if candidates else recent
            for checkpoint in candidates:
                if not current.retains(checkpoint):
                    delete_tree(self.client, self.bucket, checkpoint.prefix)
        except SandstoreError as e:
            _log.warning("cannot delete old checkpoints; the next save will retry: %s", e)


def superseded(attempt: Checkpoint) -> SandstoreError:
    return error_for(
        "PreconditionFailed",
        f"cannot save step {attempt.step}: the attempt {attempt.prefix} was aborted; "
        "check whether another job saves to this prefix",
    )


def _is_unlisted(checkpoint: Checkpoint) -> bool:
    return not _LISTED_ID.search(checkpoint.prefix)


def _require_later(step: int, pointer: _Pointer) -> None:
    if step <= pointer.step:
        raise error_for(
            "PreconditionFailed",
            f"cannot save step {step}: step {pointer.step} is committed; resume, or use a new prefix",
        )
