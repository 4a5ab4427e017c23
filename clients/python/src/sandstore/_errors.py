"""Exceptions. Each can be built from its message alone, as PyTorch's DataLoader requires."""


class SandstoreError(OSError):
    """A request or an item failed. The message starts with S3's error code."""

    @property
    def code(self) -> str:
        """S3's error code, such as ``NoSuchKey``."""
        return str(self).partition(":")[0]


class NotFound(SandstoreError, FileNotFoundError):
    """The bucket, object or member does not exist."""


class AccessDenied(SandstoreError, PermissionError):
    """The access key is invalid or lacks permission."""


class PreconditionFailed(SandstoreError):
    """A conditional write lost against another writer."""


class Unavailable(SandstoreError):
    """No gateway completed the request in time. A write may or may not have taken effect."""


_BY_CODE: dict[str, type[SandstoreError]] = {
    "NoSuchKey": NotFound,
    "NoSuchBucket": NotFound,
    "AccessDenied": AccessDenied,
    "InvalidAccessKeyId": AccessDenied,
    "SignatureDoesNotMatch": AccessDenied,
    "PreconditionFailed": PreconditionFailed,
    # A response to HEAD has no error document.
    "HTTP403": AccessDenied,
    "HTTP404": NotFound,
}


def error_for(code: str, message: str) -> SandstoreError:
    return _BY_CODE.get(code, SandstoreError)(f"{code}: {message}")
