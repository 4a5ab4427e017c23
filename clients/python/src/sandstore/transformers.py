"""Subclasses of Hugging Face's Trainer that resume exactly after a kill. See docs/guides/frameworks.md."""

import json
import os
import re
import warnings
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from itertools import count, dropwhile, filterfalse
from typing import Any

import transformers
from torch.utils.data import DataLoader
from transformers import TrainerCallback
from transformers.trainer_utils import seed_worker

from ._frameworks import require_directory
from ._identity import compare_across_ranks, identify
from ._loader import ResumableLoader
from ._position import check_state, new_state
from ._ranks import Ranks
from ._streaming import StreamingDataset

__all__ = ["StreamingTrainer", "Trainer"]

_STATE = "sandstore.ResumableLoader"
_DATASET = "sandstore.dataset"
_LAST_FILE = "trainer_state.json"
_CHECKPOINT = re.compile(r"checkpoint-([0-9]+)")


class Trainer(transformers.Trainer):  # type: ignore[misc]
    """A Trainer that skips a checkpoint whose save was killed, and rejects a dataset that has changed.

    Its directories must be local or mounted. It evaluates a `StreamingDataset` in the dataset's order.
    """

    def __init__(self, model: Any = None, args: Any = None, *arguments: Any, **options: Any) -> None:
        require_directory("output_dir", getattr(args, "output_dir", None))
        super().__init__(model, args, *arguments, **options)

    def train(self, resume_from_checkpoint: Any = None, *arguments: Any, **options: Any) -> Any:
        """Resumes from the checkpoint before the latest one if that is incomplete.

        Resuming from an earlier one in `output_dir` moves the later ones to ``set-aside-N`` there.
        """
        require_directory("output_dir", self.args.output_dir)
        require_directory("resume_from_checkpoint", resume_from_checkpoint)
        checkpoint = _intact(resume_from_checkpoint, self.args.output_dir)
        name = checkpoint if isinstance(checkpoint, bool | None) else os.path.basename(checkpoint)
        Ranks().combine(lambda: name, _require_one_checkpoint)
        if isinstance(name, str):
            saves = self.args.should_save
            Ranks().on_all(lambda: _set_aside_later(checkpoint, self.args.output_dir) if saves else None)
        self.remove_callback(_DatasetCheck)
        if self.train_dataset is not None and not isinstance(self.train_dataset, StreamingDataset):
            self.add_callback(_DatasetCheck(self.train_dataset))
        return super().train(checkpoint, *arguments, **options)

    def get_batch_samples(self, *arguments: Any, **options: Any) -> Any:
        # Trainer checks its limit only after a step, so a finished run would take another on each restart.
        if self.state.global_step >= self.state.max_steps:
            self.control.should_training_stop = True
            return [], None
        return super().get_batch_samples(*arguments, **options)

    def save_model(self, output_dir: Any = None, *arguments: Any, **options: Any) -> None:
        require_directory("output_dir", output_dir)
        super().save_model(output_dir, *arguments, **options)

    def _save_checkpoint(self, model: Any, trial: Any, *arguments: Any, **options: Any) -> None:
        # Trainer overwrites an earlier run's checkpoint of this step in place.
        directory = os.path.join(self._get_output_dir(trial), f"checkpoint-{self.state.global_step}")
        if self.args.should_save:
            with suppress(FileNotFoundError):
                os.remove(os.path.join(directory, _LAST_FILE))
        self.accelerator.wait_for_everyone()
        super()._save_checkpoint(model, trial, *arguments, **options)

    def _save_rng_state(self, output_dir: str) -> None:
        super()._save_rng_state(output_dir)
        # Next, rank 0 writes trainer_state.json, which completes the checkpoint, and deletes old ones.
        self.accelerator.wait_for_everyone()

    def _get_dataloader(self, dataset: Any, *arguments: Any, **options: Any) -> Any:
        # Trainer splits the samples across ranks itself, and removes the repeated ones from its metrics.
        if isinstance(dataset, StreamingDataset) and not options.get("is_training"):
            dataset = dataset.dataset
        return super()._get_dataloader(dataset, *arguments, **options)


class StreamingTrainer(Trainer):
    """A Trainer in which each rank reads its own samples, and checkpoints store the position.

    It runs epoch after epoch for ``max_steps``, which Trainer sees as one epoch. A run resumes without
    reading the samples that it has used, also with other numbers of ranks and workers.
    """

    def get_train_dataloader(self) -> Any:
        args = self.args
        if not isinstance(self.train_dataset, StreamingDataset):
            raise TypeError(
                f"train_dataset must be a StreamingDataset, not {type(self.train_dataset).__name__}"
            )
        if args.max_steps < 1:
            raise ValueError("StreamingTrainer counts steps, not epochs: set max_steps")
        for name in ("save_strategy", "eval_strategy", "logging_strategy"):
            if getattr(args, name) == "epoch":
                raise ValueError(f'StreamingTrainer counts steps, not epochs: set {name} to "steps" or "no"')
        args.ignore_data_skip = True  # Trainer would read and discard the minibatches before the checkpoint.
        loader = DataLoader(
            self.train_dataset,
            batch_size=self._train_batch_size,
            collate_fn=self._get_collator_with_removed_columns(self.data_collator, description="Training"),
            drop_last=args.dataloader_drop_last,
            num_workers=args.dataloader_num_workers,
            persistent_workers=args.dataloader_persistent_workers,
            pin_memory=args.dataloader_pin_memory,
            prefetch_factor=args.dataloader_prefetch_factor,
            multiprocessing_context=getattr(args, "dataloader_multiprocessing_context", None),
            worker_init_fn=partial(
                seed_worker, num_workers=args.dataloader_num_workers, rank=args.process_index
            ),
        )
        epochs = _Epochs(ResumableLoader(loader))
        self.remove_callback(_Epochs)
        self.add_callback(epochs)
        return epochs


class _Epochs(TrainerCallback):  # type: ignore[misc]
    """An endless loader, and the callback that stores its position in ``trainer_state.json``."""

    def __init__(self, loader: ResumableLoader) -> None:
        self._loader = loader

    def __iter__(self) -> Iterator[Any]:
        while True:
            yield from self._loader

    def on_train_begin(self, args: Any, state: Any, control: Any, **kwargs: Any) -> None:
        if _STATE in state.stateful_callbacks:
            self._loader.load_state_dict(state.stateful_callbacks[_STATE])
        elif state.global_step:
            raise ValueError(
                "cannot resume: the checkpoint has no position, so StreamingTrainer did not save it"
            )
        else:
            self._loader.set_epoch(0)

    def on_step_end(self, args: Any, state: Any, control: Any, **kwargs: Any) -> None:
        state.stateful_callbacks[_STATE] = self._loader.state_dict()


class _DatasetCheck(TrainerCallback):  # type: ignore[misc]
    """Compares a dataset's identity across ranks, and with the one in ``trainer_state.json``."""

    def __init__(self, dataset: Any) -> None:
        self._order = (
            {"size": len(dataset), "data": identify(dataset)} if hasattr(dataset, "__len__") else None
        )

    def on_train_begin(self, args: Any, state: Any, control: Any, **kwargs: Any) -> None:
        if self._order:
            compare_across_ranks(self._order, args.world_size)
            if _DATASET in state.stateful_callbacks and not args.ignore_data_skip:
                check_state(state.stateful_callbacks[_DATASET], self._order)
            state.stateful_callbacks[_DATASET] = new_state(self._order)


def _intact(requested: Any, output_dir: str) -> Any:
    """Replaces a request for the latest checkpoint in a directory by the latest complete one, or by None."""
    paths = _checkpoints(output_dir)[::-1] if requested else []
    if not paths or (requested is not True and os.path.realpath(requested) != os.path.realpath(paths[0])):
        return requested or None
    for path in paths:
        if _is_complete(path):
            return path
        warnings.warn(f"skipping {path}: its save did not finish", stacklevel=3)
    return None


def _checkpoints(output_dir: str) -> list[str]:
    """Returns the paths of the checkpoints in a directory, by rising step."""
    names = os.listdir(output_dir) if os.path.isdir(output_dir) else []
    steps = {int(match[1]): name for name in names if (match := _CHECKPOINT.fullmatch(name))}
    return [os.path.join(output_dir, steps[step]) for step in sorted(steps)]


def _is_complete(path: str) -> bool:
    try:
        with open(os.path.join(path, _LAST_FILE), "rb") as file:
            json.load(file)
    except (FileNotFoundError, ValueError):
        return False
    return True


def _set_aside_later(checkpoint: str, output_dir: str) -> None:
    """Otherwise the run would overwrite them, and after a kill continue from the last of them."""
    paths = _checkpoints(output_dir)
    later = list(dropwhile(lambda path: os.path.realpath(path) != os.path.realpath(checkpoint), paths))[1:]
    if any(map(_is_complete, later)) and _is_complete(checkpoint):
        target = next(
            filterfalse(os.path.exists, (os.path.join(output_dir, f"set-aside-{n}") for n in count(1)))
        )
        os.mkdir(target)
        warnings.warn(f"moving the {len(later)} checkpoints after {checkpoint} to {target}", stacklevel=1)
        for path in later:  # The latest goes last, so a kill meanwhile does not change which one that is.
            os.rename(path, os.path.join(target, os.path.basename(path)))


def _require_one_checkpoint(names: list[Any]) -> None:
    if len(set(names)) > 1:
        raise ValueError(
            f"cannot resume: the ranks have found different checkpoints, {sorted(set(map(str, names)))}; "
            "pass one that is complete on every node as resume_from_checkpoint"
        )
