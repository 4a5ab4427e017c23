"""Keeps secret keys out of pickles, and thereby out of checkpoints and YAML files."""

import os
import sys
from contextlib import suppress
from multiprocessing.reduction import ForkingPickler
from typing import Any

from . import _contexts

_KNOWN_MAX = 1024

# The secrets that this process, or the one from which it was forked, used last.
_known: dict[tuple[str, str], str] = {}


class Secret(str):
    """A secret key whose `repr` and `str` are a placeholder, and whose pickle only names its owner.

    The pickles that `multiprocessing` sends through its pipes do contain it. It is empty if it was unpickled
    in a process that does not know it.
    """

    _owner: tuple[str, str]

    @staticmethod
    def of(access_key: str, endpoints: str, value: str) -> "Secret":
        secret = Secret(str.__str__(value))
        owner = secret._owner = access_key, endpoints
        if value:
            _known.pop(owner, None)
            _known[owner] = secret
            for oldest in list(_known)[:-_KNOWN_MAX]:
                _known.pop(oldest, None)
        _register()
        return secret

    def __repr__(self) -> str:
        return "<secret>" if self else "<unknown secret>"

    def __str__(self) -> str:
        """Loggers convert hyperparameters with this."""
        return repr(self)

    def __format__(self, specification: str) -> str:
        """Signers, such as botocore's, need the value here."""
        return format(str.__str__(self), specification)

    def __reduce__(self) -> tuple[Any, ...]:
        return find, self._owner

    def __copy__(self) -> "Secret":
        return self

    def __deepcopy__(self, memo: object) -> "Secret":
        return self


def find(access_key: str, endpoints: str) -> Secret:
    """Looks for a secret in this process, the environment and the contexts. Pickles name this function."""
    value = _known.get((access_key, endpoints), "")
    if not value and os.environ.get("AWS_ACCESS_KEY_ID", "").strip() == access_key:
        value = os.environ.get("AWS_SECRET_ACCESS_KEY", "").strip()
    if not value:
        with suppress(ValueError):  # A checkpoint must load even if the context file is invalid.
            value = _contexts.secret_of(access_key)
    return Secret.of(access_key, endpoints, value)


def _unknown(access_key: str, endpoints: str) -> Secret:
    """Replaces `find` under ``weights_only``, whose untrusted checkpoints must not obtain a secret."""
    return Secret.of(access_key, endpoints, "")


def _reduce_for_process(secret: Secret) -> tuple[Any, ...]:
    if not secret:
        return secret.__reduce__()
    return Secret.of, (*secret._owner, str.__str__(secret))


def _register() -> None:
    ForkingPickler.register(Secret, _reduce_for_process)
    # Hugging Face's datasets start their workers with this variant of multiprocessing.
    if variant := getattr(sys.modules.get("multiprocess.reduction"), "ForkingPickler", None):
        variant.register(Secret, _reduce_for_process)
    # Storage options among a model's hyperparameters must not make torch.load reject its checkpoints.
    if allow := getattr(sys.modules.get("torch.serialization"), "add_safe_globals", None):
        allow([(_unknown, f"{__name__}.find")])


_register()
