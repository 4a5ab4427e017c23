"""A run that is killed at random events, also in saves, ends with the weights of an uninterrupted one.

Each recipe runs on two ranks with Adam, a cosine schedule, dropout, gradient accumulation and validation.
RECIPE_KILLS is the number of kills for each, and SEED chooses them.
"""

import math
import os
import random
from array import array
from itertools import count

import pytest
from kills import Kill

from cluster import ROOT
from jobs import (
    ACCELERATE,
    DDP,
    LIGHTNING,
    ORDERS,
    PLAIN,
    RATE,
    SIZE,
    STREAMING_TRAINER,
    TRAINER,
    Job,
    edited,
    features,
    numbers,
    stateful,
)

KILLS = int(os.environ.get("RECIPE_KILLS", 3))
SEED = os.environ.get("SEED", "1")

# Four epochs of seven minibatches. Lightning and Trainer's own sampler also step at the end of an epoch.
EPOCHS, STEPS, STEPS_BY_EPOCH = 4, 14, 16

TRAINER_OPTIONS = f"""report_to="none", learning_rate={RATE}, lr_scheduler_type="cosine", save_total_limit=1,
    gradient_accumulation_steps=accumulate, eval_strategy="steps", eval_steps=3,
    per_device_eval_batch_size=32"""

EXAMPLE = f"""
import runpy
del model
sys.argv[1:] = ["--bucket", bucket, "--run", run.bucket]
sys.argv += [f"--steps={{steps}}", f"--save-steps={{save_steps}}"]
runpy.run_path("{ROOT}/examples/train.py", run_name="__main__")
"""

PINNED = """
pin = dataset.client.pin(pinned, "job")
dataset = sandstore.BatchDataset(dataset.client, dataset.bucket, pin.keys(), transform)

def validate(loader, evaluate=validate, other=sandstore.Client()):
    evaluate(loader)
    if torch.distributed.get_rank() == 0:
        deleted, replaced, *_ = other.keys(dataset.bucket, "train/")
        other.delete(dataset.bucket, deleted)
        other.put_batch(dataset.bucket, {replaced: b"-1", "train/new-" + os.urandom(4).hex(): b"-2"})
"""

MIXED_TOKENS = """
dataset = sandstore.MixedDataset(
    [
        sandstore.TokenDataset(dataset.client, dataset.bucket, [key], 8, dtype="uint16", transform=transform)
        for key in ("tokens/web.bin", "tokens/code.bin")
    ],
    [3, 1],
    size=len(dataset),
)
"""


def with_validation(trainer):
    held_out = "eval_dataset=sandstore.StreamingDataset(held_out, 32), train_dataset="
    return edited(edited(trainer, 'report_to="none"', TRAINER_OPTIONS), "train_dataset=", held_out)


def first_token(record, window):
    return {"ids": int(window[0])}


def cosine(rate, period, steps):
    return pytest.approx({step: rate * (1 + math.cos(math.pi * step / period)) / 2 for step in range(steps)})


@pytest.fixture
def compare(cluster, client, bucket, tmp_path, request):
    """Returns a function that compares killed jobs with an uninterrupted one, and returns the latter."""
    chance = random.Random(f"{SEED}/{request.node.name}")
    datasets = numbers(client, bucket, "train/", SIZE), numbers(client, bucket, "held-out/", 70)
    names = count()

    def compare(code, launcher="torchrun", **variables):
        def new_job():
            directory = tmp_path / str(next(names))
            directory.mkdir()
            return Job(cluster, directory, *datasets, launcher)

        save_steps = chance.randint(1, 3)
        variables = {"epochs": EPOCHS, "steps": STEPS, "accumulate": 2, "save_steps": save_steps, **variables}
        control = new_job()
        control.run(code, **variables)
        assert len(control.weights()) == 2

        def next_kill(kind):
            rank = chance.choice([rank for rank in (0, 1) if control.events(rank, kind)])
            return Kill(rank, kind, chance.randint(1, max(1, control.events(rank, kind) // 2)))

        kills = 0
        while kills < KILLS:
            job, killed = new_job(), True
            while killed:
                kill = next_kill(["save", "compute"][kills % 2]) if kills < KILLS else None
                print(f"SEED={SEED}: save_steps={save_steps}, {len(job.rates)} steps done, {kill}")
                done = len(job.rates)
                killed = job.run(code, kill=kill, **variables)
                kills += killed
                # Rank 0 can be one step ahead of a rank that dies in a save.
                assert job.first_update is None or job.first_update >= done - save_steps - 1
            assert job.steps == control.steps
            assert job.rates == control.rates
            assert job.weights() == control.weights()
        return control

    return compare


RECIPES = {
    **{f"plain-{order}": (DDP + code + PLAIN, STEPS) for order, code in ORDERS.items()},
    **{f"lightning-{order}": (code + LIGHTNING, STEPS_BY_EPOCH) for order, code in ORDERS.items()},
    **{f"accelerate-{order}": (code + ACCELERATE, STEPS) for order, code in ORDERS.items()},
    **{f"stateful-{order}": (stateful(order), STEPS) for order in ORDERS},
    "trainer-stream": (with_validation(STREAMING_TRAINER), STEPS),
    "trainer-sampler": (with_validation(TRAINER), STEPS_BY_EPOCH),
}


@pytest.mark.parametrize("name", RECIPES)
def test_recipe_ends_with_equal_weights(compare, name):
    code, steps = RECIPES[name]
    control = compare(code, "lightning" if name.startswith("lightning") else "torchrun")
    assert control.rates == cosine(RATE, steps, steps)
    assert min(control.validations()) > 1
    if name != "trainer-sampler":  # It repeats samples to fill the last step.
        assert control.epochs() == EPOCHS


def test_example_ends_with_equal_weights(compare, bucket):
    assert compare(EXAMPLE, bucket=bucket + "-example").rates == cosine(0.001, 300, STEPS)


def test_pinned_dataset_gives_equal_weights_while_its_files_change(compare, client, bucket):
    code = DDP + PINNED + ORDERS["stream"] + PLAIN
    assert compare(code, pinned=f"{bucket}/train", transform=features).epochs() == EPOCHS
    assert "train/000" not in client.keys(bucket, "train/")


def test_mixed_token_windows_give_equal_weights(compare, client, bucket):
    client.put(bucket, "tokens/web.bin", array("H", range(8 * 500)))
    client.put(bucket, "tokens/code.bin", array("H", range(10_000, 10_000 + 8 * 40)))
    control = compare(DDP + MIXED_TOKENS + ORDERS["stream"] + PLAIN, transform=first_token)
    tokens = [token for ranks in control.steps.values() for batch in ranks for token in batch]
    assert sum(token >= 10_000 for token in tokens) / len(tokens) == pytest.approx(1 / 4, abs=0.01)
