"""Compares the package's public API with that of the previous release."""

import importlib
import inspect
import re
import subprocess
import sys
import zipfile
from contextlib import contextmanager
from unittest import mock

import pytest

from cluster import ROOT

# Other tests read what these releases have pickled and saved.
RELEASES = {"0.3.0": "f833d8a3", "0.4.0": "21895bde", "0.5.0": "6e3fe511"}
PREVIOUS = RELEASES["0.5.0"]
PACKAGE = "clients/python/src/sandstore"
LIBRARIES = ["torch", "torch.distributed", "torch.distributed.checkpoint", "fsspec"]
LIBRARIES += ["torch.utils", "torch.utils.data", "transformers", "transformers.trainer_utils"]

# The arguments whose old defaults were unsafe. The changelog has their upgrade steps.
NEW_DEFAULTS = {"if_resized": "own", "max_bytes": None, "max_files": None}


def export(commit, directory):
    archive = directory / "release.zip"
    command = ["git", "archive", "--prefix=sandstore/", "-o", archive, f"{commit}:{PACKAGE}"]
    subprocess.run(command, cwd=ROOT, check=True, timeout=60)
    with zipfile.ZipFile(archive) as files:
        files.extractall(directory)
    return directory / "sandstore"


@contextmanager
def imported(package):
    """Makes `import sandstore` import another copy of the package."""
    with (
        mock.patch.dict(sys.modules, dict.fromkeys(LIBRARIES, mock.MagicMock())),
        mock.patch.object(sys, "path", [str(package.parent), *sys.path]),
    ):
        for name in [name for name in sys.modules if name.split(".")[0] == "sandstore"]:
            del sys.modules[name]
        yield


def api_of(package):
    """Maps each public name to its signature, or to None if it only has to exist."""
    api = {}
    with imported(package):
        for name in ["sandstore", *(f"sandstore.{file.stem}" for file in package.glob("[a-z]*.py"))]:
            module = importlib.import_module(name)
            for export_name in module.__all__:
                api.update(describe(f"{name}.{export_name}", getattr(module, export_name)))
    return api


def describe(name, value):
    yield name, inspect.signature(value) if inspect.isfunction(value) else None
    if not inspect.isclass(value):
        return
    for base in value.__mro__:
        if not base.__name__.startswith("_"):
            yield f"{name} is a {base.__name__}", None
    if hasattr(value, "_fields"):
        yield f"{name} unpacks to {', '.join(value._fields)}", None
    for attribute in re.findall(r"self\.([a-z]\w*)(?::.*)? = ", inspect.getsource(value)):
        yield f"{name}.{attribute}", None
    for key, member in inspect.getmembers(value):
        function = inspect.isfunction(member) or inspect.ismethod(member)
        if not key.startswith("_") or (function and key.endswith("__")):
            yield f"{name}.{key}", inspect.signature(member) if function else None


def accepts_calls_of(new, old):
    positions = list(new.parameters)
    for position, before in enumerate(old.parameters.values()):
        now = new.parameters.get(before.name)
        if now is None or now.kind not in (before.kind, now.POSITIONAL_OR_KEYWORD):
            return False
        if before.kind < before.KEYWORD_ONLY and positions.index(before.name) != position:
            return False
        allowed = before.default, NEW_DEFAULTS.get(before.name, before.default)
        if before.default is not before.empty and now.default not in allowed:
            return False
    added = [each for each in new.parameters.values() if each.name not in old.parameters]
    return all(p.default is not p.empty or p.kind in (p.VAR_POSITIONAL, p.VAR_KEYWORD) for p in added)


def breaks(old, new):
    return [
        name
        for name, signature in old.items()
        if name not in new or (signature and not (new[name] and accepts_calls_of(new[name], signature)))
    ]


def test_every_call_that_the_previous_release_accepted_is_still_accepted(tmp_path):
    assert breaks(api_of(export(PREVIOUS, tmp_path)), api_of(ROOT / PACKAGE)) == []


@pytest.mark.parametrize(
    ("file", "text", "replacement", "broken"),
    [
        ("torch.py", '["load", "save"]', '["load"]', ["torch.save"]),
        ("torch.py", "step: int, state", "number: int, state", ["torch.save"]),
        ("torch.py", "step: int, state", "step: int, *, state", ["torch.save"]),
        ("torch.py", "None = None)", "None = 0)", ["torch.load"]),
        ("torch.py", "None = None)", "None = None, *, required)", ["torch.load"]),
        ("torch.py", "None = None)", "None = None, optional=1)", []),
        ("_client.py", "self.quotas =", "self._quotas =", ["Client.quotas"]),
        ("_errors.py", ", FileNotFoundError)", ")", ["NotFound is a FileNotFoundError"]),
    ],
)
def test_only_incompatible_changes_are_reported(file, text, replacement, broken, tmp_path):
    package = export(RELEASES["0.3.0"], tmp_path)
    released = api_of(package)
    source = (package / file).read_text()
    assert text in source
    (package / file).write_text(source.replace(text, replacement))
    assert breaks(released, api_of(package)) == [f"sandstore.{name}" for name in broken]
