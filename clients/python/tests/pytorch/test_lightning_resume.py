"""Ends Lightning at each minibatch, in each way, and compares the resumed run with a complete one."""

import importlib
from contextlib import suppress

import pytest
import torch
from torch.utils.data import DataLoader

from fakes import Numbers
from sandstore import ResumableLoader, ResumableSampler, StreamingDataset

pytestmark = pytest.mark.filterwarnings("ignore")

SIZE, BATCHES, EPOCHS = 20, 5, 2
SAVERS = {
    "step": {"every_n_train_steps": 1},
    "epoch": {"save_on_train_epoch_end": True},
    "validation": {"save_on_train_epoch_end": False},
    "exception": {"save_on_exception": True},
}


class CrashError(Exception):
    pass


def new_loader(size=SIZE, batch_size=4, seed=0):
    return ResumableLoader(DataLoader(StreamingDataset(Numbers(size), batch_size, seed=seed), batch_size))


def new_model(package="lightning.pytorch", crash_at=None, stop_at=None, estimates=True):
    class Model(importlib.import_module(package).LightningModule):
        """Its checkpoints have the samples and the learning rate of each optimizer step."""

        def __init__(self):
            super().__init__()
            self.weight = torch.nn.Parameter(torch.zeros(1))
            self.history, self.accumulated, self.validated = [], [], []

        def training_step(self, ids):
            if self.trainer.fit_loop.total_batch_idx == crash_at:
                raise CrashError
            self.trainer.should_stop = self.trainer.fit_loop.total_batch_idx == stop_at
            self.accumulated += ids.tolist()
            return (self.weight - ids).square().mean()

        def on_before_optimizer_step(self, optimizer):
            counts = self.current_epoch, self.trainer.fit_loop.total_batch_idx
            self.history.append((self.accumulated, optimizer.param_groups[0]["lr"], *counts))
            self.accumulated = []

        def on_validation_start(self):
            self.validated.append([])

        def validation_step(self, ids):
            self.validated[-1] += ids.tolist()

        def predict_step(self, ids):
            return ids.tolist()

        def on_save_checkpoint(self, checkpoint):
            checkpoint["history"] = self.history

        def on_load_checkpoint(self, checkpoint):
            self.history = checkpoint["history"]

        def configure_optimizers(self):
            assert not estimates or self.trainer.estimated_stepping_batches
            optimizer = torch.optim.Adam(self.parameters(), 0.1)
            scheduler = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, 20)
            return [optimizer], [{"scheduler": scheduler, "interval": "step"}]

    return Model()


def fit(model, directory, saver="epoch", loader=None, validation=None, **options):
    package = importlib.import_module(type(model).__mro__[1].__module__.removesuffix(".core.module"))
    callback = package.callbacks.ModelCheckpoint(directory, save_last=True, **SAVERS[saver])
    quiet = {"logger": False, "enable_progress_bar": False, "enable_model_summary": False}
    trainer = package.Trainer(callbacks=callback, **{"max_epochs": EPOCHS, **quiet, **options})
    with suppress(CrashError):
        trainer.fit(model, None if loader is False else loader or new_loader(), validation, ckpt_path="last")
    return model


def outcome(model):
    return model.history, model.weight.item()


def samples(model, epoch):
    return sorted(index for ids, _, counted, _ in model.history if counted == epoch for index in ids)


@pytest.mark.parametrize("saver", SAVERS)
@pytest.mark.parametrize(
    ("estimates", "options"),
    [
        (True, {"accumulate_grad_batches": 2}),
        (False, {"max_steps": 9, "val_check_interval": 1}),
        (False, {"limit_train_batches": 4, "accumulate_grad_batches": 3, "limit_val_batches": 0}),
    ],
    ids=["estimated-steps", "max-steps", "limited"],
)
def test_crashed_or_stopped_run_continues_with_the_same_steps(tmp_path, saver, estimates, options):
    def run(name, **end):
        model = new_model(estimates=estimates, **end)
        return fit(model, tmp_path / name, saver, validation=new_loader(8), **options)

    expected = outcome(run("control"))
    for end in ("crash_at", "stop_at"):
        for at in range(1, 8):
            run(f"{end}{at}", **{end: at})
            run(f"{end}{at}", **{end: at + 1})
            assert outcome(run(f"{end}{at}")) == expected, (end, at)


@pytest.mark.parametrize("package", ["lightning.pytorch", "pytorch_lightning"])
@pytest.mark.parametrize("validates", [False, True])
def test_run_continues_its_epoch_after_max_steps(tmp_path, package, validates):
    def run(name, steps):
        validation = new_loader(8) if validates else None
        return fit(new_model(package), tmp_path / name, validation=validation, max_epochs=-1, max_steps=steps)

    for steps in (2, 3, BATCHES, 7, 2 * BATCHES, 12):
        resumed = run("parts", steps)
    assert outcome(resumed) == outcome(run("control", 12))


def test_second_fit_continues_the_epoch(tmp_path):
    loader = new_loader()
    model = fit(new_model(), tmp_path / "parts", loader=loader, max_steps=1)
    for steps in (3, 2 * BATCHES):
        model.trainer.fit_loop.epoch_loop.max_steps = steps
        model.trainer.fit(model, loader)
    control = fit(new_model(), tmp_path / "control")  # Each call of `fit` has a new optimizer.
    assert [(ids, *counts) for ids, _, *counts in model.history] == [
        (ids, *counts) for ids, _, *counts in control.history
    ]


@pytest.mark.parametrize("saver", ["step", "validation"])
@pytest.mark.parametrize("batch_size", [2, 10])
@pytest.mark.parametrize("crash_at", [3, BATCHES])
def test_run_resumes_with_another_batch_size(tmp_path, saver, batch_size, crash_at):
    fit(new_model(crash_at=crash_at), tmp_path, saver, validation=new_loader(8))
    model = fit(new_model(), tmp_path, saver, new_loader(batch_size=batch_size), new_loader(8))
    assert samples(model, 0) == samples(model, 1) == list(range(SIZE))


@pytest.mark.parametrize(("saver", "end"), [("step", {"crash_at": BATCHES}), ("epoch", {"stop_at": 2})])
def test_reloaded_loader_belongs_to_its_epoch(tmp_path, saver, end):
    def run(name, **end):
        model = new_model(**end)
        type(model).train_dataloader = lambda self: new_loader(SIZE + 4 * self.current_epoch)
        return fit(model, tmp_path / name, saver, False, reload_dataloaders_every_n_epochs=1)

    run("parts", **end)
    assert outcome(run("parts")) == outcome(run("control"))


def test_other_order_is_an_error_within_an_epoch_and_a_warning_after_it(tmp_path):
    fit(new_model(crash_at=2), tmp_path / "within", "step")
    with pytest.raises(ValueError, match="cannot resume"):
        fit(new_model(), tmp_path / "within", "step", new_loader(seed=1))
    fit(new_model(), tmp_path / "after", max_epochs=1)
    with pytest.warns(UserWarning, match="without the loader's state"):
        model = fit(new_model(), tmp_path / "after", loader=new_loader(SIZE + 4))
    assert samples(model, 1) == list(range(SIZE + 4))


@pytest.mark.parametrize("kind", ["stream", "stream-in-worker", "sampler", "wrapped"])
def test_each_validation_test_and_prediction_has_every_sample(tmp_path, kind):
    if kind == "sampler":
        validation = DataLoader(range(12), batch_sampler=ResumableSampler(12, 4))
    else:
        validation = DataLoader(StreamingDataset(Numbers(12), 4), 4, num_workers=int(kind.endswith("worker")))
    validation = ResumableLoader(validation) if kind == "wrapped" else validation
    model = fit(new_model(), tmp_path, validation=validation, val_check_interval=2)
    model.trainer.validate(model, validation, verbose=False)
    assert list(map(sorted, model.validated[1:])) == [list(range(12))] * 5
    if kind != "sampler":
        assert sorted(i for ids in model.trainer.predict(model, validation) for i in ids) == list(range(12))
