"""Runs code as the ranks of a job, with a model that records the samples of each minibatch."""

import faulthandler
import hashlib
import json
import multiprocessing
import os
import re
import signal
import sys
import time
import uuid
from contextlib import suppress
from multiprocessing.connection import wait
from pathlib import Path

import kills

import sandstore
from cluster import ROOT, free_port

RATE = 0.01
RUN_SECONDS_MAX = 150

# PyTorch can deadlock if it frees a DistributedDataParallel after the process group has been destroyed.
_UNTIL_EXIT = []

# Seven minibatches on two ranks, of which the last is incomplete.
SIZE = 6 * 64 + 22


def recipes(heading):
    """Returns the Python blocks in a section of the guide."""
    page = (ROOT / "docs/guides/frameworks.md").read_text()
    section = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```python\n(.*?)```", section, re.DOTALL)


def edited(code, old, new):
    assert old in code
    return code.replace(old, new)


DDP = """
torch.distributed.init_process_group("gloo")
model = torch.nn.parallel.DistributedDataParallel(model)
"""

(VALIDATION,) = recipes("Validation")
ORDERS = dict(
    zip(["stream", "sampler"], (VALIDATION + each for each in recipes("Choosing an order")), strict=True)
)
(PLAIN,) = recipes("Plain PyTorch")
(LIGHTNING,) = recipes("Lightning")
(ACCELERATE,) = recipes("Accelerate")
*_TRAINERS, _ON_CPU = recipes("Hugging Face's Trainer")
STREAMING_TRAINER, TRAINER = (_ON_CPU + recipe for recipe in _TRAINERS)


def stateful(order):
    loader = "\nloader = StatefulDataLoader(generator=torch.Generator(), dataset="
    imports = "from torchdata.stateful_dataloader import StatefulDataLoader\n"
    (recipe,) = recipes("StatefulDataLoader")
    return DDP + imports + edited(ORDERS[order], "\nloader = torch.utils.data.DataLoader(", loader) + recipe


def features(key, data):
    return {"ids": int(data)}


def numbers(client, bucket, prefix, size):
    """Uploads a dataset whose samples are their indices."""
    client.put_batch(bucket, {f"{prefix}{i:03}": str(i).encode() for i in range(size)})
    return sandstore.BatchDataset(client, bucket, client.keys(bucket, prefix), features)


class Job:
    """Runs that share a directory, and a bucket for checkpoints. Work that a kill has lost is not recorded.

    Attributes:
        steps: The samples of each minibatch and rank that the model has trained on.
        rates: The learning rate of each optimizer step, by Adam's own count.
    """

    def __init__(self, cluster, directory, dataset, held_out, launcher="torchrun"):
        self.cluster, self.directory, self.launcher = cluster, directory, launcher
        self.dataset, self.held_out = dataset, held_out
        self.bucket = uuid.uuid4().hex
        cluster.client().create_bucket(self.bucket)
        self.steps, self.rates = {}, {}
        self.first_step = self.first_update = None
        self.output = ""

    def run(self, code, ranks=2, kill_at=None, fails=False, kill=None, **variables):
        """Returns whether the run was killed.

        Args:
            kill_at: The minibatch before which all ranks die.
            kill: The event at which one rank dies, if the run gets there. The others are killed then.
        """
        context = multiprocessing.get_context("forkserver")
        variables = {
            "dataset": self.dataset,
            "held_out": self.held_out,
            "run": sandstore.Checkpoints(self.cluster.client(), self.bucket, "run"),
            "devices": ranks,
            "epochs": 3,
            "steps": 21,
            "accumulate": 1,
            "workers": 2,
            **variables,
        }
        arguments = self.directory, code.replace("://models/", f"://{self.bucket}/"), variables, kill_at, kill
        port = free_port()
        processes = [
            context.Process(target=_rank, args=(*arguments, self._environment(rank, ranks, port)))
            for rank in range(ranks)
        ]
        try:
            for process in processes:
                process.start()
            deadline = time.monotonic() + RUN_SECONDS_MAX
            if kill:
                wait([processes[kill.rank].sentinel], RUN_SECONDS_MAX)
            killed = bool(kill) and processes[kill.rank].exitcode == -signal.SIGKILL
            for process in [] if killed else processes:
                process.join(max(0, deadline - time.monotonic()))
            codes = [process.exitcode for process in processes]
        finally:
            for process in processes:
                if process.pid:
                    with suppress(ProcessLookupError):
                        os.killpg(process.pid, signal.SIGKILL)
                    process.join(10)
        self.output = "".join(self._read("output", rank) for rank in range(ranks))
        expected = 1 if fails else 0 if kill_at is None else -signal.SIGKILL
        assert killed or codes == [expected] * ranks, self.output
        self._read_steps(ranks, killed)
        return killed or kill_at is not None

    def weights(self):
        """Returns each rank's digest at the end of the last run."""
        return re.findall(r"weights (\w+)", self.output)

    def events(self, rank, kind):
        return self._read("events", rank).split().count(kind)

    def validations(self, ranks=2):
        """Returns how often the last run has evaluated each held-out sample."""
        seen = [int(index) for rank in range(ranks) for index in self._read("validated", rank).split()]
        return [seen.count(index) for index in range(len(self.held_out))]

    def epochs(self):
        """Cuts the steps into epochs, and checks that each has every sample once and another start."""
        assert sorted(self.steps) == list(range(len(self.steps)))
        epochs, seen = [], []
        for step in sorted(self.steps):
            seen += [index for batch in self.steps[step] for index in batch]
            if len(seen) >= len(self.dataset):
                assert sorted(seen) == list(range(len(self.dataset)))
                epochs.append(seen)
                seen = []
        assert not seen
        assert len({frozenset(epoch[:32]) for epoch in epochs}) == len(epochs)
        return len(epochs)

    def _environment(self, rank, ranks, port):
        environment = {"MASTER_ADDR": "127.0.0.1", "MASTER_PORT": port, "LOCAL_RANK": rank}
        if self.launcher == "torchrun":  # Lightning's own launcher does not set RANK.
            environment |= {"RANK": rank, "WORLD_SIZE": ranks, "LOCAL_WORLD_SIZE": ranks}
        environment |= dict(self.cluster.variables().items() - os.environ.items())
        return {"ACCELERATE_USE_CPU": "true", **{name: str(value) for name, value in environment.items()}}

    def _read(self, name, rank):
        return (self.directory / f"{name}-{rank}").read_text()

    def _read_steps(self, ranks, killed):
        logs = [self._read("steps", rank).splitlines() for rank in range(ranks)]
        steps = {}
        for lines in zip(*logs, strict=not killed):
            counts, batches = zip(*map(json.loads, lines), strict=True)
            assert len(set(counts)) == 1
            steps[counts[0]] = batches
        rates = dict(map(json.loads, self._read("rates", 0).splitlines()))
        self.first_step, self.first_update = min(steps, default=None), min(rates, default=None)
        self.steps, self.rates = _continued(self.steps, steps), _continued(self.rates, rates)


def _continued(earlier, later):
    return {step: value for step, value in earlier.items() if step < min(later)} | later if later else earlier


def _rank(directory, code, variables, kill_at, kill, environment):
    import lightning.pytorch
    import torch
    from torch.optim.optimizer import register_optimizer_step_pre_hook

    os.setsid()
    os.chdir(directory)
    os.environ.update(environment)
    multiprocessing.set_start_method("fork", force=True)
    rank = int(environment["LOCAL_RANK"])
    output = os.open(f"output-{rank}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    for stream in (sys.stdout, sys.stderr):
        os.dup2(output, stream.fileno())
    faulthandler.dump_traceback_later(RUN_SECONDS_MAX - 10, file=output)
    logs = {name: Path(f"{name}-{rank}").open("w", buffering=1) for name in ("steps", "rates", "validated")}  # noqa: SIM115

    class Model(torch.nn.Module):
        def __init__(self):
            super().__init__()
            self.weight = torch.nn.Parameter(torch.linspace(-1, 1, 8))
            self.register_buffer("steps", torch.zeros(1, dtype=torch.int64))  # Part of each checkpoint.

        def forward(self, ids, return_loss=True):  # Trainer evaluates the loss if it finds this argument.
            if not self.training:
                print(*ids.tolist(), file=logs["validated"])
            elif self.steps.item() == kill_at:
                if torch.distributed.is_initialized():
                    torch.distributed.barrier()
                kills.die()
            else:
                print(json.dumps([self.steps.item(), ids.tolist()]), file=logs["steps"])
                self.steps += 1
            torch.rand(rank)  # The ranks' generators differ, even if a framework gives them one seed.
            hidden = torch.nn.functional.dropout(self.weight * ids[:, None].sin(), 0.5, self.training)
            return {"loss": (hidden.sum(1) - ids / 1000).square().mean()}

    def adam(model, steps):
        optimizer = torch.optim.Adam(model.parameters(), RATE)
        return optimizer, torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, steps)

    class Module(lightning.pytorch.LightningModule):
        def __init__(self):
            super().__init__()
            self.model = Model()

        def training_step(self, batch):
            return self.model(**batch)["loss"]

        def validation_step(self, batch):
            self.model(**batch)

        def configure_optimizers(self):
            optimizer, scheduler = adam(self, self.trainer.estimated_stepping_batches)
            return [optimizer], [{"scheduler": scheduler, "interval": "step"}]

    def record_rate(optimizer, *_):
        count = max((int(state["step"]) for state in optimizer.state.values()), default=0)
        print(json.dumps([count, optimizer.param_groups[0]["lr"]]), file=logs["rates"])

    def validate(loader):
        model.eval()
        with torch.no_grad():
            for batch in loader:
                model(**batch)
        model.train()

    torch.manual_seed(rank)
    model = Model() if "RANK" in environment else Module()
    optimizer, scheduler = adam(model, variables["steps"])
    register_optimizer_step_pre_hook(record_rate)
    kills.watch(rank, kill)
    given = {"model": model, "optimizer": optimizer, "scheduler": scheduler, "validate": validate}
    scope = {"os": os, "sys": sys, "torch": torch, "sandstore": sandstore} | given | variables
    _UNTIL_EXIT.append(scope)
    exec(code, scope)
    if "model" in scope:
        print("weights", hashlib.sha256(next(model.parameters()).detach().numpy()).hexdigest(), flush=True)
    if torch.distributed.is_initialized():
        torch.distributed.barrier()
        torch.distributed.destroy_process_group()
