"""The subclasses of Hugging Face's Trainer, in one process."""

import shutil
import sys
from pathlib import Path

import pytest
import torch
from transformers import TrainingArguments
from transformers.trainer_utils import get_last_checkpoint

from jobs import numbers
from sandstore import DatasetChanged, StreamingDataset
from sandstore.transformers import StreamingTrainer, Trainer

both_trainers = pytest.mark.parametrize("kind", [StreamingTrainer, Trainer])


class Model(torch.nn.Linear):
    calls = 0

    def forward(self, ids, return_loss=True):
        self.calls += self.training
        return {"loss": super().forward(ids[:, None] / 10).square().mean(), "ids": ids}


@pytest.fixture
def new_trainer(client, bucket, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def new_trainer(kind, directory="out", prefix="a/"):
        dataset = numbers(client, bucket, prefix, 20)
        options = {"max_steps": 6, "save_steps": 2, "per_device_train_batch_size": 4, "use_cpu": True}
        args = TrainingArguments(directory, report_to="none", disable_tqdm=True, **options)
        stream = StreamingDataset(dataset, 4)
        return kind(Model(1, 1), args, train_dataset=stream if kind is StreamingTrainer else dataset)

    return new_trainer


def steps_after_resuming(trainer, checkpoint=True):
    trainer.train(checkpoint)
    return trainer.model.calls


@both_trainers
def test_incomplete_checkpoints_are_skipped(new_trainer, kind):
    new_trainer(kind).train()
    assert steps_after_resuming(new_trainer(kind)) == 0
    Path("out/checkpoint-6/trainer_state.json").write_text('{"global_step": ')
    with pytest.warns(UserWarning, match="skipping out/checkpoint-6"):
        assert steps_after_resuming(new_trainer(kind), get_last_checkpoint("out")) == 2
    for step in (2, 4, 6):
        Path(f"out/checkpoint-{step}/trainer_state.json").unlink()
    with pytest.raises(FileNotFoundError):  # Only the latest one stands for "where the job was".
        new_trainer(kind).train("out/checkpoint-4")
    with pytest.warns(UserWarning, match="skipping"):
        assert steps_after_resuming(new_trainer(kind)) == 6


def test_checkpoint_that_was_partly_overwritten_is_skipped(new_trainer, monkeypatch):
    new_trainer(Trainer).train()
    trainer = new_trainer(Trainer)
    monkeypatch.setattr(trainer, "_save_optimizer_and_scheduler", sys.exit)
    with pytest.raises(SystemExit):
        trainer.train("out/checkpoint-4")
    with pytest.warns(UserWarning, match="skipping out/checkpoint-6"):
        assert steps_after_resuming(new_trainer(Trainer)) == 2


@both_trainers
def test_other_samples_are_rejected(new_trainer, kind):
    new_trainer(kind).train()
    shutil.rmtree("out/checkpoint-6")
    with pytest.raises(DatasetChanged):
        new_trainer(kind, prefix="b/").train(True)


@both_trainers
@pytest.mark.parametrize("url", ["sandstore://models/run", "sandstore:/models/run", "s3://models/run"])
def test_url_is_not_taken_for_a_directory(new_trainer, kind, url):
    with pytest.raises(ValueError, match=r"output_dir is the URL.*mount"):
        new_trainer(kind, url)
    for method in ("train", "save_model"):
        with pytest.raises(ValueError, match="is the URL"):
            getattr(new_trainer(kind), method)(url)
    assert [path.name for path in Path().iterdir()] == ["out"]


def test_prediction_on_a_stream_is_in_the_datasets_order(new_trainer):
    trainer = new_trainer(StreamingTrainer)
    assert trainer.predict(trainer.train_dataset).predictions.tolist() == list(range(20))
