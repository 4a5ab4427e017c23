"""Lets an operation on many paths continue after one has failed."""

from collections.abc import Iterator
from contextlib import contextmanager

from ._errors import SandstoreError, Unavailable, error_for

# Every other path would fail in the same way.
_GENERAL = "InvalidAccessKeyId", "MissingSecretKey", "SignatureDoesNotMatch", "UntrustedCertificate"


class Failures:
    """A ``with`` block that ends by raising one error for all the paths that have failed. Thread-safe."""

    def __init__(self, verb: str) -> None:
        self._verb = verb
        self.by_path: dict[str, Exception] = {}

    @contextmanager
    def of(self, path: str) -> Iterator[None]:
        """Records an error and continues, unless the error concerns the whole operation."""
        try:
            yield
        except (OSError, ValueError) as e:
            self.by_path[path] = e
            if is_general(e):
                raise

    def forget(self, kind: type[Exception]) -> None:
        self.by_path = {path: error for path, error in self.by_path.items() if not isinstance(error, kind)}

    def __enter__(self) -> "Failures":
        return self

    def __exit__(self, _: object, stop: BaseException | None, __: object) -> None:
        if not self.by_path or (stop and stop not in self.by_path.values()):
            return
        failures = dict(sorted(self.by_path.items()))
        cause = stop or next(iter(failures.values()))
        count = f"{len(failures)} path{'s' * (len(failures) > 1)}"
        message = f"cannot {self._verb} {count}{', and stopped there' if stop else ''}:" + "".join(
            f"\n  {path}: {error}" for path, error in failures.items()
        )
        error: BaseException
        if isinstance(cause, SandstoreError):
            error = type(cause)(f"{cause.code}: {message}")
        elif isinstance(cause, OSError) and cause.errno:
            error = OSError(cause.errno, message)
        else:
            error = ValueError(message) if isinstance(cause, ValueError) else error_for("LocalError", message)
        vars(error)["failures"] = failures
        raise error from cause


def is_general(error: Exception) -> bool:
    return isinstance(error, Unavailable) or (isinstance(error, SandstoreError) and error.code in _GENERAL)
