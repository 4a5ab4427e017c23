"""Changes the ranks, the dataset and the checkpoint of real jobs."""

import json
from collections import Counter
from itertools import islice

import numpy as np
import pytest
import torch
from test_lightning_resume import fit, new_model
from test_llm_data import first_value, parquet
from torch.utils.data import DataLoader
from transformers import TrainingArguments

import sandstore.torch
from sandstore import (
    Checkpoints,
    DatasetChanged,
    MixedDataset,
    ParquetDataset,
    PreconditionFailed,
    ResumableLoader,
    StreamingDataset,
    TokenDataset,
)
from sandstore.transformers import StreamingTrainer


def put_tokens(client, bucket, key, start, count):
    client.put(bucket, key, np.arange(start, start + count, dtype="<u2"))


def tokens(client, bucket, prefix, transform=first_value):
    return TokenDataset(client, bucket, client.keys(bucket, prefix), 1, dtype="uint16", transform=transform)


def train(rank, client, bucket, directory, weights, ranks, workers, steps):
    """Resumes, takes some steps or the rest of the epoch, and saves."""
    rows = ParquetDataset(client, bucket, client.keys(bucket, "rows/"), transform=first_value)
    mixture = MixedDataset([tokens(client, bucket, "tokens/"), rows], weights)
    stream = StreamingDataset(mixture, 20 // ranks, accept_changes=True)
    options = {"num_workers": workers, "multiprocessing_context": "fork", "persistent_workers": True}
    loader = ResumableLoader(DataLoader(stream, 20 // ranks, **options))
    next(iter(loader))  # Starts the workers before they can know the state.
    run = Checkpoints(client, bucket, "run")
    done = sandstore.torch.load(run, {"loader": loader}) or 0
    batches = [batch.tolist() for batch in islice(loader, steps)]
    sandstore.torch.save(run, done + len(batches), {"loader": loader})
    (directory / str(rank)).write_text(json.dumps(batches))


def test_job_is_steered_and_rewound_with_other_ranks_and_workers(client, bucket, run, on_two_ranks, tmp_path):
    def job(weights, ranks, workers, steps=None):
        arguments = client, bucket, tmp_path, weights, ranks, workers, steps
        on_two_ranks(train, *arguments) if ranks == 2 else train(0, *arguments)
        by_rank = [json.loads((tmp_path / str(rank)).read_text()) for rank in range(ranks)]
        return [[sample for batch in step for sample in batch] for step in zip(*by_rank, strict=True)]

    def put_rows(key, start, count):
        client.put(bucket, key, parquet({"id": range(start, start + count)}, row_group_size=25))

    for name, start in [("a", 0), ("c", 300)]:
        put_tokens(client, bucket, f"tokens/{name}", start, 300)
        put_rows(f"rows/{name}.parquet", 1000 + start, 300)
    first = job([1, 1], 2, 2, 10)
    abandoned = job([1, 1], 1, 3, 7)
    run.rewind(10)
    assert job([1, 1], 2, 1, 7) == abandoned
    assert [each.step for each in run.set_aside()] == [17]

    put_tokens(client, bucket, "tokens/b", 600, 400)
    second = job([3, 1], 1, 2, 8)
    put_rows("rows/b.parquet", 1600, 280)
    rest = job([1, 1], 2, 3)
    counts = Counter(sample >= 1000 for batch in second for sample in batch)
    assert counts[False] > 2 * counts[True]
    seen = Counter(sample for batch in first + abandoned + second + rest for sample in batch)
    assert set(seen) == set(range(1880))
    used_up = min(
        (False, True), key=lambda rows: sum(n for s, n in seen.items() if (s >= 1000) == rows and n == 1)
    )
    assert all(count == 1 for sample, count in seen.items() if (sample >= 1000) != used_up)


def test_job_that_was_running_during_a_rewind_saves_only_after_a_load(client, bucket, run):
    state = {"weight": torch.zeros(1)}
    for step in (1, 2):
        sandstore.torch.save(run, step, {"weight": torch.full([1], float(step))})
    Checkpoints(client, bucket, "run").rewind(1)
    with pytest.raises(PreconditionFailed, match="was rewound"):
        sandstore.torch.save(run, 3, state)
    assert sandstore.torch.load(run, state) == state["weight"].item() == 1
    sandstore.torch.save(run, 2, state)
    run.rewind(run.set_aside()[0])
    assert sandstore.torch.load(run, state) == state["weight"].item() == 2


@pytest.mark.filterwarnings("ignore")
@pytest.mark.parametrize("estimates", [True, False])
@pytest.mark.parametrize("change", ["longer", "shorter"])
def test_lightning_finishes_a_steered_epoch(client, bucket, tmp_path, change, estimates):
    def loader(weights, **options):
        mixture = MixedDataset([tokens(client, bucket, "a/"), tokens(client, bucket, "b/")], weights)
        return ResumableLoader(DataLoader(StreamingDataset(mixture, 4, **options), 4))

    def run(loader, **end):
        return fit(new_model(estimates=estimates, **end), tmp_path, "step", loader)

    put_tokens(client, bucket, "a/0", 0, 12)
    put_tokens(client, bucket, "b/0", 100, 12)
    steps = 4 if change == "longer" else 14
    run(loader([1, 1] if change == "longer" else [7, 1]), crash_at=steps)
    put_tokens(client, bucket, "b/1", 112, 30 if change == "longer" else 4)
    with pytest.raises(DatasetChanged, match=r"added: 'b/1'.*accept_changes=True"):
        run(loader([1, 1]))
    steered = loader([1, 1], accept_changes=True)
    history = run(steered).history
    epochs = [[ids for ids, _, counted, _ in history if counted == epoch] for epoch in range(2)]
    assert sorted(i for ids in epochs[0] for i in ids if i >= 100) == [
        *range(100, 100 + len(tokens(client, bucket, "b/")))
    ]
    assert len(epochs[1]) == len(steered)


class Recorder(torch.nn.Linear):
    def forward(self, ids, return_loss=True):
        self.seen += ids.tolist()
        return {"loss": super().forward(ids[:, None] / 100).square().mean()}


def test_trainer_finishes_a_steered_epoch_and_goes_back(client, bucket, tmp_path):
    def run(steps, resume, **options):
        dataset = tokens(client, bucket, "a/", lambda _, window: {"ids": int(window[0])})
        sizes = {"max_steps": steps, "save_steps": 3, "per_device_train_batch_size": 4}
        args = TrainingArguments(tmp_path, report_to="none", disable_tqdm=True, use_cpu=True, **sizes)
        model = Recorder(1, 1)
        model.seen = []
        StreamingTrainer(model, args, train_dataset=StreamingDataset(dataset, 4, **options)).train(resume)
        return model.seen

    put_tokens(client, bucket, "a/1", 0, 20)
    first = run(3, None)
    put_tokens(client, bucket, "a/0", 20, 20)
    with pytest.raises(DatasetChanged, match="added: 'a/0'"):
        run(10, True)
    rest = run(10, True, accept_changes=True)
    assert sorted(first + rest) == list(range(40))
    with pytest.warns(UserWarning, match="moving the 2 checkpoints"):
        assert run(7, str(tmp_path / "checkpoint-6")) == rest[12:16]
    assert {path.name for path in (tmp_path / "set-aside-1").iterdir()} == {"checkpoint-9", "checkpoint-10"}
    assert run(10, True) == rest[16:]
