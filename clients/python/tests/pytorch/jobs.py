"""Runs code as the ranks of a job, with a model that records the samples of each step."""

import json
import multiprocessing
import os
import re
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path

import sandstore
from cluster import ROOT, free_port


def recipes(heading):
    """Returns the Python blocks in a section of the guide."""
    page = (ROOT / "docs/guides/frameworks.md").read_text()
    section = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```python\n(.*?)```", section, re.DOTALL)


def features(key, data):
    return {"ids": int(data)}


class Job:
    """Runs that share a directory. `steps` has the samples of each step and rank that a model has used."""

    def __init__(self, directory, dataset, launcher="torchrun"):
        self.directory, self.dataset, self.launcher = directory, dataset, launcher
        self.steps = {}
        self.first_step = None
        self.output = ""

    def run(self, code, ranks=2, kill_at=None, fails=False, **variables):
        context = multiprocessing.get_context("forkserver")
        variables = {"dataset": self.dataset, "devices": ranks, "epochs": 3, "workers": 2, **variables}
        port = free_port()
        processes = [
            context.Process(
                target=_rank,
                args=(self.directory, code, variables, kill_at, self._environment(rank, ranks, port)),
            )
            for rank in range(ranks)
        ]
        try:
            for process in processes:
                process.start()
            deadline = time.monotonic() + 150
            for process in processes:
                process.join(max(0, deadline - time.monotonic()))
            codes = [process.exitcode for process in processes]
        finally:
            for process in processes:
                if process.pid:
                    with suppress(ProcessLookupError):
                        os.killpg(process.pid, signal.SIGKILL)
        self.output = "".join((self.directory / f"output-{rank}").read_text() for rank in range(ranks))
        assert codes == [1 if fails else 0 if kill_at is None else -signal.SIGKILL] * ranks, self.output
        self._read_steps(ranks)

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
        return {"ACCELERATE_USE_CPU": "true", **{name: str(value) for name, value in environment.items()}}

    def _read_steps(self, ranks):
        logs = [(self.directory / f"steps-{rank}").read_text().splitlines() for rank in range(ranks)]
        steps = {}
        for lines in zip(*logs, strict=True):
            numbers, batches = zip(*map(json.loads, lines), strict=True)
            assert len(set(numbers)) == 1
            steps[numbers[0]] = batches
        self.first_step = min(steps, default=None)
        if steps:  # The previous run's steps after its checkpoint are lost.
            self.steps = {step: self.steps[step] for step in range(self.first_step)} | steps


def _rank(directory, code, variables, kill_at, environment):
    import lightning.pytorch
    import torch

    os.setsid()
    os.chdir(directory)
    os.environ.update(environment)
    multiprocessing.set_start_method("fork", force=True)
    rank = environment["LOCAL_RANK"]
    output = os.open(f"output-{rank}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
    for stream in (sys.stdout, sys.stderr):
        os.dup2(output, stream.fileno())
    log = Path(f"steps-{rank}")
    log.write_text("")

    class Model(torch.nn.Module):
        def __init__(self):
            super().__init__()
            self.weight = torch.nn.Parameter(torch.zeros(1))
            self.register_buffer("steps", torch.zeros(1, dtype=torch.int64))  # Part of each checkpoint.

        def forward(self, ids):
            if self.steps.item() == kill_at:
                if torch.distributed.is_initialized():
                    torch.distributed.barrier()
                os.killpg(os.getpid(), signal.SIGKILL)
            with log.open("a") as file:
                print(json.dumps([self.steps.item(), ids.tolist()]), file=file)
            self.steps += 1
            return {"loss": (self.weight - ids / 1000).square().mean()}

    class Module(lightning.pytorch.LightningModule):
        def __init__(self):
            super().__init__()
            self.model = Model()

        def training_step(self, batch):
            return self.model(**batch)["loss"]

        def configure_optimizers(self):
            return torch.optim.SGD(self.parameters(), 0.1)

    model = Model() if "RANK" in environment else Module()
    optimizer = torch.optim.SGD(model.parameters(), 0.1)
    given = {"os": os, "torch": torch, "sandstore": sandstore, "model": model, "optimizer": optimizer}
    exec(code, given | variables)
    if torch.distributed.is_initialized():
        torch.distributed.barrier()
        torch.distributed.destroy_process_group()
