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

# A pointer has version 2 only if it uses that version's fields. Older releases would delete what they list.
_VERSIONS = 1, 2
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
    milestones: list[Checkpoint]
    """Those that retention spares. One that is set aside is a milestone again when it returns."""
    set_aside: list[Checkpoint]
    rewinds: list[str]
    """The name of each, or an empty string."""

    @property
    def step(self) -> int:
        return self.committed[-1].step if self.committed else -1

    def retains(self, checkpoint: Checkpoint) -> bool:
        """Returns whether a checkpoint is committed or can still be."""
        if checkpoint in self.committed or checkpoint in self.attempts or checkpoint in self.set_aside:
            return True
        return _is_unlisted(checkpoint) and checkpoint.step > self.step


class Checkpoints:
    """The checkpoints of one run, below a prefix. The last `keep` are retained, and all milestones.

    Each attempt to save a step has its own directory, ``step-N/ID/``, so a writer that was presumed
    dead cannot change a committed checkpoint. The object ``latest`` lists the committed ones.

    Each instance is a writer, and a run has one at a time: `begin` aborts the attempts of all others.

    Args:
        keep_every: A step that is a multiple of it becomes a milestone. It stays one for every later writer.
    """

    # Also for instances that release 0.5.0 has pickled.
    _keep_every: int | None = None
    _rewinds: int | None = None  # Those of the run when this writer resumed or first saved.

    def __init__(
        self, client: Client, bucket: str, prefix: str, *, keep: int = 3, keep_every: int | None = None
    ) -> None:
        if keep < 1:
            raise ValueError(f"keep must be at least 1, not {keep}")
        if keep_every is not None and operator.index(keep_every) < 1:
            raise ValueError(f"keep_every must be at least 1, not {keep_every}")
        self._keep_every = keep_every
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

    def milestones(self) -> list[Checkpoint]:
        """Returns those of the committed checkpoints that retention spares, oldest first."""
        pointer = self._read()[0]
        return [each for each in pointer.committed if each in pointer.milestones]

    def set_aside(self) -> list[Checkpoint]:
        """Returns the checkpoints that `rewind` has taken out of the run. They stay until `delete`."""
        return self._read()[0].set_aside

    def mark_milestone(self, step: int) -> None:
        """Spares a committed step from retention until `delete`.

        Raises:
            NotFound: The step is not committed.
        """

        def marked(pointer: _Pointer) -> _Pointer:
            return pointer._replace(milestones=sorted({*pointer.milestones, _find(step, pointer.committed)}))

        self._update(marked)

    def rewind(self, to: int | Checkpoint, *, name: str = "") -> None:
        """Makes an earlier checkpoint the latest atomically, and sets the later ones aside.

        A job that resumed or saved before this call can no longer save, unless it loads again.

        Args:
            to: A committed step, or any checkpoint that is committed or set aside.
            name: A rewind with a name takes effect once per run, so a job that restarts can contain the call.

        Raises:
            NotFound: The run has no such checkpoint.
        """
        if not isinstance(name, str):
            raise TypeError(f"the name of a rewind must be a str, not {type(name).__name__}")

        def rewound(pointer: _Pointer) -> _Pointer:
            if name and name in pointer.rewinds:
                return pointer
            known = [*pointer.committed, *pointer.set_aside]
            target = _find(to, known if isinstance(to, Checkpoint) else pointer.committed)
            if not name and pointer.committed[-1:] == [target]:
                return pointer
            committed = [*(each for each in pointer.committed if each.step < target.step), target]
            return pointer._replace(
                committed=committed,
                attempts=[],
                set_aside=sorted(each for each in known if each not in committed),
                rewinds=[*pointer.rewinds, name],
            )

        self._rewinds = len(self._update(rewound).rewinds)

    def delete(self, checkpoint: Checkpoint) -> None:
        """Deletes a checkpoint that is committed or set aside, also a milestone, if it still exists.

        Raises:
            ValueError: It is the latest one.
        """

        def without_checkpoint(pointer: _Pointer) -> _Pointer:
            if pointer.committed[-1:] == [checkpoint]:
                raise ValueError(f"cannot delete step {checkpoint.step}: it is the latest; rewind first")
            return pointer._replace(
                committed=[each for each in pointer.committed if each != checkpoint],
                milestones=[each for each in pointer.milestones if each != checkpoint],
                set_aside=[each for each in pointer.set_aside if each != checkpoint],
            )

        self._end(checkpoint, without_checkpoint)

    def _resume(self) -> list[Checkpoint]:
        """Returns the committed checkpoints to a job that continues from one of them."""
        pointer = self._read()[0]
        self._rewinds = len(pointer.rewinds)
        return pointer.committed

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
            if self._rewinds is None:
                self._rewinds = len(pointer.rewinds)
            if self._rewinds != len(pointer.rewinds):
                raise error_for(
                    "PreconditionFailed",
                    f"cannot save step {step}: the run was rewound after this job resumed; restart the job",
                )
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
            if checkpoint in pointer.set_aside or not pointer.retains(checkpoint):
                _require_later(checkpoint.step, pointer)
                raise superseded(checkpoint)
            earlier = [each for each in pointer.committed if each.step < checkpoint.step]
            committed, every = [*earlier, checkpoint], self._keep_every
            spared = {each.step for each in pointer.committed if each in pointer.milestones}
            milestones = [
                each for each in committed if each.step in spared or (every and not each.step % every)
            ]
            return pointer._replace(
                committed=sorted({*milestones, *committed[-self._keep :]}),
                milestones=sorted([*milestones, *(m for m in pointer.milestones if m in pointer.set_aside)]),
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
            raise ValueError(f"{checkpoint} does not belong to this run: use one that it has returned")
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
                "version": 1,
                "checkpoints": self._names(after.committed),
                "attempts": self._names(after.attempts),
                "sequence": before.sequence + 1,
            }
            if after.milestones or after.rewinds:
                lists = {
                    "milestones": self._names(after.milestones),
                    "set_aside": self._names(after.set_aside),
                }
                document.update(lists, version=2, rewinds=after.rewinds)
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
                return _Pointer([], [], 0, [], [], []), None
            raise
        cause = None
        try:
            document = json.loads(body)
            if document["version"] in _VERSIONS:
                committed = self._parse(document["checkpoints"])
                attempts, milestones, set_aside = (
                    self._parse(document.get(name, [])) for name in ("attempts", "milestones", "set_aside")
                )
                rewinds = list(document.get("rewinds", []))
                sequence = operator.index(document.get("sequence", 0))
                return _Pointer(committed, attempts, sequence, milestones, set_aside, rewinds), etag
        except (ValueError, KeyError, TypeError, RecursionError) as e:
            cause = e
        raise error_for(
            "InvalidPointer", f"{self._pointer} is not a checkpoint pointer of version 1 or 2"
        ) from cause

    def _names(self, checkpoints: list[Checkpoint]) -> list[str]:
        return [each.prefix.removeprefix(self._prefix) for each in checkpoints]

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
        # After a rewind, such a step can have a second checkpoint, which can be deleted at any time.
        skipped = set() if recent.rewinds else {each.step for each in recent.committed[:-1]}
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


def _find(wanted: int | Checkpoint, checkpoints: list[Checkpoint]) -> Checkpoint:
    for each in checkpoints:
        if wanted in (each, each.step):
            return each
    name = wanted.prefix if isinstance(wanted, Checkpoint) else f"step {wanted}"
    raise error_for("NoSuchKey", f"{name} is not among {[each.step for each in checkpoints]}")


def _is_unlisted(checkpoint: Checkpoint) -> bool:
    return not _LISTED_ID.search(checkpoint.prefix)


def _require_later(step: int, pointer: _Pointer) -> None:
    if step <= pointer.step:
        raise error_for(
            "PreconditionFailed",
            f"cannot save step {step}: step {pointer.step} is committed; "
            "resume, rewind the run, or use a new prefix",
        )
