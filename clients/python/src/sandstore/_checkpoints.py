"""Immutable checkpoint directories behind a conditionally replaced pointer, for any framework."""

import json
import logging
import operator
import re
import uuid
from typing import NamedTuple

from ._client import Client
from ._errors import NotFound, PreconditionFailed, SandstoreError, error_for

_VERSION = 1
_DIRECTORY = re.compile(r"step-([0-9]+)/[0-9a-f]{32}/")
_COMMIT_ATTEMPTS = 100

_log = logging.getLogger("sandstore")


class Checkpoint(NamedTuple):
    step: int
    prefix: str
    """The start of the keys of its files, with a trailing slash."""


class Checkpoints:
    """The checkpoints of one run, below a prefix. The last `keep` are retained.

    Each attempt to save a step has its own directory, ``step-N/ID/``, so a writer that was presumed
    dead cannot change a committed checkpoint. The object ``latest`` lists the committed ones.
    """

    def __init__(self, client: Client, bucket: str, prefix: str, *, keep: int = 3) -> None:
        if keep < 1:
            raise ValueError(f"keep must be at least 1, not {keep}")
        self.client = client
        self.bucket = bucket
        self._prefix = (prefix.strip("/") + "/").lstrip("/")
        self._pointer = self._prefix + "latest"
        self._keep = keep

    def committed(self) -> list[Checkpoint]:
        """Returns the retained checkpoints, oldest first."""
        return self._read()[0]

    def latest(self) -> Checkpoint | None:
        return max(self.committed(), default=None)

    def begin(self, step: int) -> Checkpoint:
        """Returns a new directory for a step, which must follow the latest committed one."""
        step = operator.index(step)
        if step < 0:
            raise ValueError(f"step must be at least 0, not {step}")
        _require_later(step, self.committed())
        return Checkpoint(step, f"{self._prefix}step-{step}/{uuid.uuid4().hex}/")

    def commit(self, checkpoint: Checkpoint) -> None:
        """Makes a checkpoint the latest, and deletes old ones. Call it after all its files are stored.

        Raises:
            PreconditionFailed: Another writer has committed this step or a later one.
        """
        if self._containing(checkpoint.prefix) != checkpoint:
            raise ValueError(f"{checkpoint} does not belong to this run: use the result of begin()")
        for _ in range(_COMMIT_ATTEMPTS):
            committed, etag = self._read()
            if checkpoint in committed:  # Also if the response to an earlier attempt was lost.
                self._prune(committed)
                return
            _require_later(checkpoint.step, committed)
            retained = [
                each.prefix.removeprefix(self._prefix) for each in [*committed, checkpoint][-self._keep :]
            ]
            pointer = json.dumps({"version": _VERSION, "checkpoints": retained}).encode()
            try:
                self.client.put(self.bucket, self._pointer, pointer, if_match=etag, if_absent=etag is None)
            except PreconditionFailed:
                continue
        raise error_for("PreconditionFailed", f"other writers keep replacing {self._pointer}")

    def _read(self) -> tuple[list[Checkpoint], str | None]:
        try:
            body, etag = self.client.get_with_etag(self.bucket, self._pointer)
        except NotFound as e:
            if e.code == "NoSuchKey":
                return [], None
            raise
        try:
            pointer = json.loads(body)
            listed = [self._containing(self._prefix + each) for each in pointer["checkpoints"]]
            if pointer["version"] == _VERSION and all(listed):
                return [each for each in listed if each], etag
        except (ValueError, KeyError, TypeError):
            pass
        raise error_for(
            "InvalidPointer", f"{self._pointer} is not a checkpoint pointer of version {_VERSION}"
        )

    def _containing(self, key: str) -> Checkpoint | None:
        match = _DIRECTORY.match(key, len(self._prefix))
        return Checkpoint(int(match[1]), self._prefix + match[0]) if match else None

    def _prune(self, committed: list[Checkpoint]) -> None:
        """Deletes what can never be committed. Steps only rise, so an outdated list is safe too."""
        try:
            for key in self.client.keys(self.bucket, self._prefix + "step-"):
                owner = self._containing(key)
                if owner and owner.step <= committed[-1].step and owner not in committed:
                    self.client.delete(self.bucket, key)
        except SandstoreError as e:
            _log.warning("cannot delete old checkpoints; the next commit will retry: %s", e)


def _require_later(step: int, committed: list[Checkpoint]) -> None:
    if committed and step <= committed[-1].step:
        raise error_for(
            "PreconditionFailed",
            f"cannot save step {step}: step {committed[-1].step} is committed; resume, or use a new prefix",
        )
