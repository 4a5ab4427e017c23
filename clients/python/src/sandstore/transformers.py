"""Trains on a `StreamingDataset` with Hugging Face's Trainer. See docs/guides/frameworks.md."""

from collections.abc import Iterator
from functools import partial
from typing import Any

from torch.utils.data import DataLoader
from transformers import Trainer, TrainerCallback
from transformers.trainer_utils import seed_worker

from ._loader import ResumableLoader
from ._streaming import StreamingDataset

__all__ = ["StreamingTrainer"]

_STATE = "sandstore.ResumableLoader"


class StreamingTrainer(Trainer):  # type: ignore[misc]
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
