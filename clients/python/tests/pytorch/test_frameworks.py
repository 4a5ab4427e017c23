"""Resizes the recipes of docs/guides/frameworks.md, and runs the setups that it warns of."""

import pytest

from jobs import (
    ACCELERATE,
    DDP,
    LIGHTNING,
    ORDERS,
    PLAIN,
    SIZE,
    STREAMING_TRAINER,
    Job,
    edited,
    numbers,
    stateful,
)

PLAIN_LIGHTNING = LIGHTNING.replace("sandstore.ResumableLoader(loader)", "loader").replace(
    "devices=devices", "devices=devices, use_distributed_sampler=False"
)

PREPARED = """
from accelerate import Accelerator, DataLoaderConfiguration
accelerator = Accelerator(dataloader_config=DataLoaderConfiguration(**configuration))
loader = accelerator.prepare(loader)
for epoch in range(epochs):
    for batch in loader:
        model(**batch)
"""


@pytest.fixture
def new_job(cluster, client, bucket, tmp_path):
    def new_job(launcher="torchrun", size=SIZE):
        datasets = numbers(client, bucket, "train/", size), numbers(client, bucket, "held-out/", 4)
        return Job(cluster, tmp_path, *datasets, launcher)

    return new_job


@pytest.mark.parametrize(
    ("launcher", "code"),
    [
        ("lightning", ORDERS["stream"] + LIGHTNING),
        ("torchrun", STREAMING_TRAINER),
        ("torchrun", stateful("stream")),
        ("torchrun", stateful("sampler")),
    ],
    ids=["lightning", "trainer", "stateful-stream", "stateful-sampler"],
)
def test_checkpoint_of_an_epochs_last_step_resumes(new_job, launcher, code):
    job = new_job(launcher)
    job.run(code, kill_at=9, save_steps=7)
    job.run(code, save_steps=7)
    assert (job.first_step, job.epochs()) == (7, 3)


@pytest.mark.parametrize(
    ("launcher", "code"),
    [
        ("lightning", ORDERS["stream"] + LIGHTNING),
        ("torchrun", DDP + ORDERS["stream"] + PLAIN),
        ("torchrun", ORDERS["stream"] + ACCELERATE),
        ("torchrun", STREAMING_TRAINER),
    ],
    ids=["lightning", "plain", "accelerate", "trainer"],
)
def test_two_ranks_resume_as_one_with_other_workers(new_job, launcher, code):
    job = new_job(launcher)
    variables = {"save_steps": 4, "steps": 4 + 5 + 13, "epochs": 2}
    job.run(code, kill_at=6, **variables)
    job.run(code, ranks=1, workers=3, **variables)
    assert (job.first_step, job.epochs()) == (4, 2)


@pytest.mark.parametrize("checkpoint", [4, 8])
def test_one_rank_of_lightning_resumes_as_two(new_job, checkpoint):
    job = new_job("lightning")
    job.run(ORDERS["stream"] + LIGHTNING, ranks=1, kill_at=checkpoint + 1, save_steps=checkpoint)
    job.run(ORDERS["stream"] + LIGHTNING, save_steps=checkpoint)
    assert (job.first_step, job.epochs()) == (checkpoint, 3)


def test_lightning_resumes_in_mid_epoch_after_it_has_resumed_from_a_last_step(new_job):
    job, code = new_job("lightning"), ORDERS["stream"] + LIGHTNING
    job.run(code, kill_at=8, save_steps=7)
    job.run(code, kill_at=12, save_steps=5)
    job.run(code, save_steps=5)
    assert (job.first_step, job.epochs()) == (10, 3)


def test_lightning_gives_an_unwrapped_sampler_its_rank_and_epoch(new_job):
    job = new_job("lightning")
    job.run(ORDERS["sampler"] + PLAIN_LIGHTNING, save_steps=5)
    assert job.epochs() == 3


def test_lightning_warns_when_it_resumes_an_unwrapped_sampler(new_job):
    job = new_job("lightning")
    job.run(ORDERS["sampler"] + PLAIN_LIGHTNING, kill_at=12, save_steps=5)
    job.run(ORDERS["sampler"] + PLAIN_LIGHTNING, save_steps=5)
    assert "your dataloader is not resumable" in job.output
    assert "epoch 1 has started in the order of epoch 0" in job.output


@pytest.mark.parametrize(
    ("code", "message"),
    [
        (ORDERS["stream"] + PLAIN_LIGHTNING, "would repeat epoch 0"),
        (ORDERS["sampler"] + "source.seek(3)\n" + PLAIN_LIGHTNING, "seek cannot resume"),
        (ORDERS["sampler"] + LIGHTNING.replace("sandstore.ResumableLoader", ""), "use_distributed_sampler"),
    ],
    ids=["stream", "seek", "second-split"],
)
def test_lightning_setup_that_would_lose_samples_fails(new_job, code, message):
    job = new_job("lightning")
    job.run(code, fails=True, save_steps=5)
    assert message in job.output


@pytest.mark.parametrize(
    ("code", "configuration"),
    [
        (ORDERS["stream"] + PREPARED, {}),
        (ORDERS["stream"] + PREPARED, {"dispatch_batches": False}),
        (ORDERS["sampler"] + PREPARED, {"even_batches": False}),
        (STREAMING_TRAINER.replace("= StreamingTrainer", "= __import__('transformers').Trainer"), {}),
    ],
    ids=["dispatched", "sharded", "sampler", "trainer"],
)
def test_second_split_by_accelerate_fails(new_job, code, configuration):
    job = new_job()
    job.run(code, fails=True, configuration=configuration, save_steps=5, steps=5)
    assert "Accelerate would split them again" in job.output
    assert not job.steps


@pytest.mark.parametrize(("order", "ranks"), [("stream", 1), ("stream", 2), ("sampler", 1)])
def test_prepared_loader_works_if_only_accelerate_splits(new_job, order, ranks):
    job = new_job(size=7 * 64)
    job.run(
        ORDERS[order].replace("seed=1", "seed=1, rank=0, world_size=1") + PREPARED, ranks, configuration={}
    )
    assert job.epochs() == 3


@pytest.mark.parametrize(
    ("order", "move", "step"), [("sampler", "seek(15)", 15), ("stream", "set_epoch(1)", 13)]
)
def test_prepared_loader_counts_epochs_from_the_programs_position(new_job, order, move, step):
    job = new_job()
    job.run(ORDERS[order] + PREPARED, ranks=1, configuration={})
    expected = list(job.steps.values())[step:]
    job.run(f"{ORDERS[order]}source.{move}\n{PREPARED}", ranks=1, configuration={}, epochs=2)
    assert list(job.steps.values()) == expected


def test_accelerate_does_not_take_a_url_for_a_directory(new_job):
    job = new_job()
    code = edited(ACCELERATE, 'save_state("checkpoints/partial")', 'save_state("sandstore://models/run")')
    job.run(ORDERS["stream"] + code, fails=True, save_steps=1)
    assert "save_state is the URL" in job.output


def test_trainer_rejects_ranks_with_different_checkpoints(new_job):
    job = new_job()
    code = edited(STREAMING_TRAINER, 'get_last_checkpoint("checkpoints")', '[None, "a"][args.process_index]')
    job.run(code, fails=True, save_steps=1)
    assert "the ranks have found different checkpoints" in job.output
