"""Reads the context file of ``sandstore context``. The Java class ``Contexts`` defines its format."""

import json
import os
import re
import stat
from dataclasses import dataclass, field
from pathlib import Path

_BYTES_MAX = 1 << 20
_VERSIONS = ("1", "2")
_PREAMBLE_KEYS = ("version", "current", "chosen")
_KEYS = ("target", "certs", "s3_endpoint", "s3_access_key", "s3_secret_key", "s3_ca_bundle", "source")

_SPACES = re.compile("[\xa0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000]")
_UNUSABLE = re.compile("[\x00-\x08\x0a-\x1f\x7f-\x9f\ufffd]")
_QUOTED = "(?:\"[^\"]*\"|'[^']*'|\u201c[^\u201d]*\u201d|\u2018[^\u2019]*\u2019)(?=\\s|$)"
_QUOTED_OR_COMMENT = re.compile(rf"(?<![^\s=]){_QUOTED}|(?<!\S)(#)")
_NAME = re.compile(r"[A-Za-z0-9][\w.-]{0,99}", re.ASCII)
_ASSIGNMENT = re.compile(r"([\w-]+)\s*=(.*)", re.ASCII)


@dataclass(frozen=True)
class Context:
    """The S3 settings of a named cluster. One that is not set is empty."""

    name: str
    endpoints: str
    access_key: str
    secret_key: str = field(repr=False)
    ca_bundle: str


def find(name: str | None) -> Context | None:
    """Returns the named context, or else that of ``SANDSTORE_CONTEXT``, or else the current one if any."""
    name = name or os.environ.get("SANDSTORE_CONTEXT", "").strip()
    path = _location()
    if not name and path is None:
        return None
    if path is None:
        raise ValueError(f"cannot use context {name!r}: SANDSTORECONFIG is 'off', or HOME is not set")
    preamble, sections = _read(path)
    if not name and preamble.get("chosen") != "true" and os.path.isdir(".cluster"):
        return None  # As on the command line, only a chosen context precedes a local cluster.
    name = name or preamble.get("current", "")
    if not name:
        return None
    if name.lower() not in sections:
        raise ValueError(f"there is no context {name!r} in {path}: see 'sandstore context list'")
    settings = sections[name.lower()]
    bundle = settings.get("s3_ca_bundle", "")
    return Context(
        name,
        ",".join(re.findall(r"[^,;\s]+", settings.get("s3_endpoint", ""))),
        settings.get("s3_access_key", ""),
        settings.get("s3_secret_key", ""),
        bundle and str(path.parent / _expand(bundle)),
    )


def secret_of(access_key: str) -> str:
    """Returns the secret key of the first context with an access key, or an empty string."""
    path = _location()
    contexts = _read(path)[1].values() if path else ()
    return next(
        (each.get("s3_secret_key", "") for each in contexts if each.get("s3_access_key") == access_key), ""
    )


def _location() -> Path | None:
    if named := os.environ.get("SANDSTORECONFIG", "").strip():
        return None if named == "off" else _expand(named).absolute()
    if (base := os.environ.get("XDG_CONFIG_HOME", "")).startswith("/"):
        return Path(base, "sandstore", "contexts")
    home = os.environ.get("HOME")
    return Path(home, ".config", "sandstore", "contexts") if home else None


def _expand(text: str) -> Path:
    home = os.environ.get("HOME")
    return Path(home + text[1:] if home and text.startswith("~/") else text)


def _read(path: Path) -> tuple[dict[str, str], dict[str, dict[str, str]]]:
    try:
        with path.open("rb") as file:
            data, mode = file.read(_BYTES_MAX + 1), os.fstat(file.fileno()).st_mode
    except FileNotFoundError:
        return {}, {}
    except OSError as e:
        raise ValueError(f"cannot read the context file {path}: {e.strerror}") from e
    if len(data) > _BYTES_MAX:
        raise ValueError(f"{path}: the file exceeds the limit of {_BYTES_MAX} bytes")
    preamble, sections = _parse(str(path), data.decode(json.detect_encoding(data), "replace"))
    forbidden = stat.S_IWOTH
    if any(settings.get("s3_secret_key") for settings in sections.values()):
        forbidden |= stat.S_IRGRP | stat.S_IROTH
    if sections and mode & forbidden and os.name == "posix":
        raise ValueError(f"context file {path} is accessible to other users: run chmod 600 {path}")
    return preamble, sections


def _parse(origin: str, text: str) -> tuple[dict[str, str], dict[str, dict[str, str]]]:
    """Returns the settings before the first context, and each context's by its name in lower case.

    An error never repeats a line, which may hold a secret.
    """
    preamble: dict[str, str] = {}
    sections: dict[str, dict[str, str]] = {}
    settings = preamble
    for number, raw in enumerate(re.split(r"\r\n|\r|\n", text), 1):
        line = _without_comment(_SPACES.sub(" ", raw.replace("\ufeff", ""))).strip()
        where = f"{origin}, line {number}"
        if _UNUSABLE.search(line):
            raise ValueError(f"{where}: this is not plain text: save the file as UTF-8")
        if line.startswith("[") and line.endswith("]"):
            name = line[1:-1].strip().lower()
            if not _NAME.fullmatch(name):
                raise ValueError(f"{where}: a context's name may only have letters, digits, '.', '_' and '-'")
            if name in sections:
                raise ValueError(f"{where}: context {name!r} is defined twice")
            settings = sections[name] = {}
        elif line:
            key, value = _assignment(where, line, _KEYS if sections else _PREAMBLE_KEYS)
            if settings.get(key):
                raise ValueError(f"{where}: {key} is set twice")
            if key == "version" and value not in _VERSIONS:
                raise ValueError(f"{where}: this release reads only versions 1 and 2: upgrade it")
            if key == "chosen" and value not in ("true", "false"):
                raise ValueError(f"{where}: chosen must be true or false")
            settings[key] = value
    return preamble, sections


def _without_comment(line: str) -> str:
    return next((line[: found.start()] for found in _QUOTED_OR_COMMENT.finditer(line) if found[1]), line)


def _assignment(where: str, line: str, keys: tuple[str, ...]) -> tuple[str, str]:
    found = _ASSIGNMENT.fullmatch(line)
    if not found:
        raise ValueError(f"{where}: expected [NAME] or key = value")
    key, value = found[1].lower().replace("-", "_"), found[2].strip()
    if key not in keys:
        raise ValueError(f"{where}: unknown key: expected one of {', '.join(keys)}")
    if re.fullmatch(_QUOTED, value):
        return key, value[1:-1]
    if value.startswith(tuple("\"'\u201c\u2018\u201e")):
        raise ValueError(f"{where}: quotes must enclose the whole value")
    return key, value
