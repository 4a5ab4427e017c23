"""Runs the recipes of docs/guides/frameworks.md, and the setups that it warns of."""

import pytest

from jobs import Job, features, recipes
from sandstore import BatchDataset

# Seven steps on two ranks, of which the last is incomplete.
SIZE = 6 * 64 + 22

ORDERS = dict(zip(["stream", "sampler"], recipes("Choosing an order"), strict=True))
(LIGHTNING,) = recipes("Lightning")
(ACCELERATE,) = recipes("Accelerate")
*TRAINERS, ON_CPU = recipes("Hugging Face's Trainer")
STREAMING_TRAINER, TRAINER = (ON_CPU + recipe for recipe in TRAINERS)
(STATEFUL,) = recipes("StatefulDataLoader")

DDP = """
from torchdata.stateful_dataloader import StatefulDataLoader
torch.distributed.init_process_group("gloo")
model = torch.nn.parallel.DistributedDataParallel(model)
def train_step(batch):
    model(**batch)["loss"].backward()
    optimizer.step()
    optimizer.zero_grad()
"""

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

both_orders = pytest.mark.parametrize("order", ORDERS)


@pytest.fixture
def new_job(client, bucket, tmp_path):
    def new_job(launcher="torchrun", size=SIZE):
        client.put_batch(bucket, {f"{i:03}": str(i).encode() for i in range(size)})
        return Job(tmp_path, BatchDataset(client, bucket, client.keys(bucket), features), launcher)

    return new_job


def kill_twice_and_finish(job, code, checkpoints, **variables):
    """Kills the job two steps after each of two checkpoints, which are given as steps."""
    job.run(code, kill_at=checkpoints[0] + 2, **variables)
    job.run(code, kill_at=checkpoints[1] + 2, **variables)
    assert job.first_step == checkpoints[0]
    job.run(code, **variables)
    assert job.first_step == checkpoints[1]
    assert job.epochs() == 3


@both_orders
@pytest.mark.parametrize("save_steps", [5, 7], ids=["mid-epoch", "last-step"])
def test_lightning_resumes(new_job, order, save_steps):
    checkpoints = save_steps, 2 * save_steps
    kill_twice_and_finish(new_job("lightning"), ORDERS[order] + LIGHTNING, checkpoints, save_steps=save_steps)


@both_orders
def test_accelerate_resumes(new_job, order):
    kill_twice_and_finish(new_job(), ORDERS[order] + ACCELERATE, (4, 11), save_steps=4)


def test_streaming_trainer_resumes(new_job):
    kill_twice_and_finish(new_job(), STREAMING_TRAINER, (7, 14), save_steps=7, steps=21)


def test_trainer_resumes(new_job):
    kill_twice_and_finish(new_job(size=7 * 64), TRAINER, (5, 10), save_steps=5)


@both_orders
@pytest.mark.parametrize(("save_steps", "checkpoints"), [(4, (4, 11)), (7, (7, 14))])
def test_stateful_data_loader_resumes(new_job, order, save_steps, checkpoints):
    code = DDP + ORDERS[order].replace("torch.utils.data.DataLoader", "StatefulDataLoader") + STATEFUL
    kill_twice_and_finish(new_job(), code, checkpoints, save_steps=save_steps)


@pytest.mark.parametrize(
    ("launcher", "code"),
    [
        ("lightning", ORDERS["stream"] + LIGHTNING),
        ("torchrun", ORDERS["stream"] + ACCELERATE),
        ("torchrun", STREAMING_TRAINER),
    ],
    ids=["lightning", "accelerate", "trainer"],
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
