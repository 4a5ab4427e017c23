"""Exceptions. Each can be built from its message alone, as PyTorch's DataLoader requires."""

import re

# DataLoader raises a worker's exception again with its traceback as the message.
_IN_TRACEBACK = re.compile(r"^sandstore\._errors\.\w+: ([^:\n]*)", re.MULTILINE)


class SandstoreError(OSError):
    """A request or an item failed. The message starts with S3's error code."""

    @property
    def code(self) -> str:
        """S3's error code, such as ``NoSuchKey``."""
        message = str(self)
        codes = _IN_TRACEBACK.findall(message) if message.startswith("Caught ") else []
        return str(codes[-1]) if codes else message.partition(":")[0]


class NotFound(SandstoreError, FileNotFoundError):
    """The bucket, object or member does not exist."""


class AccessDenied(SandstoreError, PermissionError):
    """The access key is invalid or lacks permission."""


class PreconditionFailed(SandstoreError):
    """A conditional write or a promotion lost against another writer."""


class Unavailable(SandstoreError):
    """No gateway completed the request in time. A write may or may not have taken effect."""


class OutcomeUnknown(Unavailable):
    """A request that is unsafe to repeat got no result. It may have taken effect, or still do so."""


class InvalidResponse(Unavailable, ValueError):
    """The responses were complete but malformed, as those of a server that is no gateway."""


class AlreadyExists(SandstoreError, FileExistsError):
    """The name of a new snapshot, clone or file is taken."""


class QuotaExceeded(SandstoreError):
    """A write would exceed the quota of a directory or a user."""


class DatasetChanged(PreconditionFailed, ValueError):
    """A dataset differs from that of another rank, or from the one with which a state was saved."""


class InvalidData(SandstoreError, ValueError):
    """A stored file, or a record in it, does not have the expected format."""


_BY_CODE: dict[str, type[SandstoreError]] = {
    "AlreadyExists": AlreadyExists,
    "InvalidData": InvalidData,
    "InvalidResponse": InvalidResponse,
    "QuotaExceeded": QuotaExceeded,
    "NoSuchKey": NotFound,
    "NoSuchBucket": NotFound,
    "AccessDenied": AccessDenied,
    "InvalidAccessKeyId": AccessDenied,
    "MissingSecretKey": AccessDenied,
    "SignatureDoesNotMatch": AccessDenied,
    "PreconditionFailed": PreconditionFailed,
    # A response to HEAD has no error document.
    "HTTP403": AccessDenied,
    "HTTP404": NotFound,
}


def error_for(code: str, message: str) -> SandstoreError:
    return _BY_CODE.get(code, SandstoreError)(f"{code}: {message}")


def invalid(bucket: str, key: str, reason: str, position: str = "") -> SandstoreError:
    return error_for("InvalidData", f"{bucket}/{key}{position and ', ' + position}: {reason}")
