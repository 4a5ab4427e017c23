"""Stores the checkpoints of ``lightning`` or ``pytorch_lightning`` at ``sandstore://BUCKET/PREFIX``."""

import importlib
import importlib.util
import os
import sys
import warnings
from typing import Any

import torch

from ._client import Client
from ._dcp_files import store
from ._errors import SandstoreError
from ._filesystem import FileSystem, is_remote, split
from ._listing import abort_upload, uploads

__all__ = ["CheckpointIO"]

_PLUGIN_MODULES = ("lightning.fabric.plugins", "lightning_fabric.plugins")
_ATTEMPTS = 4

_Path = str | os.PathLike[str]


class CheckpointIO:
    """A plugin for Lightning's ``Trainer`` that streams each checkpoint into one object, atomically.

    Paths other than ``sandstore://BUCKET/KEY`` are handled by Lightning's default plugin.

    Args:
        client: Default: ``Client()``. Lightning's own lookups, as for ``ckpt_path="last"``, use the client
            of the plugin that was created last.
    """

    def __init__(self, client: Client | None = None) -> None:
        self.client = FileSystem.client = client or Client()
        self._cleaned: set[tuple[str, str]] = set()
        self._directories: set[tuple[str, str]] = set()
        self._inherited: dict[str, str] = {}
        _default_plugin()  # Imports Lightning if the program has not yet.
        _register()

    def __setstate__(self, state: dict[str, Any]) -> None:
        self.__dict__.update(state)
        FileSystem.client = self.client
        _register()

    def save_checkpoint(self, checkpoint: dict[str, Any], path: _Path, storage_options: Any = None) -> None:
        """The first save in a directory aborts the uploads of checkpoints that killed jobs left there."""
        if not is_remote(path):
            if not os.path.basename(path).startswith("."):  # Lightning's temporary files.
                warnings.warn(f"{path} is not in Sand Store: use sandstore://BUCKET/PREFIX", stacklevel=2)
            _default_plugin().save_checkpoint(checkpoint, path, storage_options)
            return
        if storage_options is not None:
            raise TypeError("storage_options is not supported: pass a Client to CheckpointIO")
        bucket, key = split(path)
        self._directories.add((bucket, key.rpartition("/")[0]))
        directories = (str(state["dirpath"]) for state in _callback_states(checkpoint))
        self._directories.update(map(split, filter(is_remote, directories)))
        for remaining in reversed(range(_ATTEMPTS)):
            self._abort_uploads(bucket, key)
            try:
                store(self.client, bucket, key, checkpoint)
                return
            except SandstoreError as e:
                if e.code != "NoSuchUpload":
                    self._cleaned.clear()  # This upload may be left too.
                    raise
                if not remaining:  # Otherwise another job has started in this directory.
                    raise

    def _abort_uploads(self, bucket: str, key: str) -> None:
        directory = key[: key.rfind("/") + 1]
        if (bucket, directory) in self._cleaned:
            return
        for upload in list(uploads(self.client, bucket, directory)):
            name = upload.key.removeprefix(directory)
            if "/" not in name and os.path.splitext(name)[1] == os.path.splitext(key)[1]:
                abort_upload(self.client, bucket, upload)
        self._cleaned.add((bucket, directory))

    def load_checkpoint(
        self, path: _Path, map_location: Any = "cpu", weights_only: bool | None = None
    ) -> dict[str, Any]:
        checkpoint: dict[str, Any]
        if is_remote(path):
            with self.client.reader(*split(path)) as file:
                checkpoint = torch.load(file, map_location=map_location, weights_only=weights_only)
        else:
            options = {} if weights_only is None else {"weights_only": weights_only}
            checkpoint = _default_plugin().load_checkpoint(path, map_location, **options)
        for state in _callback_states(checkpoint):
            self._inherited[state["best_model_path"]] = str(state["dirpath"])
        return checkpoint

    def remove_checkpoint(self, path: _Path) -> None:
        """Keeps the best checkpoint of another run from which this one has resumed.

        ``ModelCheckpoint`` inherits that path, and protects it only if it is local.
        """
        if not is_remote(path):
            _default_plugin().remove_checkpoint(path)
            return
        origin = self._inherited.get(os.fspath(path))
        if origin is None or (is_remote(origin) and split(origin) in self._directories):
            self.client.delete(*split(path))

    def teardown(self) -> None:
        self.client.close()


def _callback_states(checkpoint: Any) -> list[dict[str, Any]]:
    """Returns the states of the ``ModelCheckpoint`` callbacks."""
    states = checkpoint.get("callbacks") if isinstance(checkpoint, dict) else None
    if not isinstance(states, dict):
        return []
    needed = {"dirpath", "best_model_path"}
    return [state for state in states.values() if isinstance(state, dict) and needed <= state.keys()]


def _default_plugin() -> Any:
    """Imports a package only if the program has imported neither, because each takes seconds."""
    names = [name for name in _PLUGIN_MODULES if name in sys.modules]
    if not names:
        names = [_PLUGIN_MODULES[0 if importlib.util.find_spec("lightning") else 1]]
    return importlib.import_module(names[0]).TorchCheckpointIO()


def _register() -> None:
    """Makes the class a virtual subclass of the interface, of which each package has its own copy."""
    for name in _PLUGIN_MODULES:
        if name in sys.modules:
            sys.modules[name].CheckpointIO.register(CheckpointIO)


_register()
