"""Two ranks save and a reader loads without pause, while ranks, gateways and nodes are killed."""

import multiprocessing
import os
import random
import time
from collections import Counter

import torch
import torch.distributed as dist

from sandstore import Checkpoints
from sandstore.torch import load, save

KILLS = int(os.environ.get("KILLS", 100))
RANKS = 2
ELEMENTS = 200_000

# A fork server imports PyTorch once, so that a job restarts in a moment.
processes = multiprocessing.get_context("forkserver")
processes.set_forkserver_preload(["sandstore.torch"])


def write(run, rank, job, rendezvous, saved):
    os.environ["GLOO_SOCKET_IFNAME"] = "lo0" if os.uname().sysname == "Darwin" else "lo"
    dist.init_process_group("gloo", init_method=rendezvous, rank=rank, world_size=RANKS)
    step = load(run, {f"rank{rank}": torch.zeros(ELEMENTS, dtype=torch.int64)}) or 0
    while True:
        step += 1
        # Two attempts at one step differ, so that a mixture of them shows.
        save(run, step, {f"rank{rank}": torch.full((ELEMENTS,), step * 10_000 + job)})
        if rank == 0:
            saved.value = step


def read(run, saved, loads):
    while True:
        acknowledged = saved.value
        state = {f"rank{rank}": torch.zeros(ELEMENTS, dtype=torch.int64) for rank in range(RANKS)}
        step = load(run, state) or 0
        values = torch.cat(list(state.values()))
        assert values.min() == values.max()
        assert values[0] // 10_000 == step >= acknowledged
        loads.value += 1


def start(target, *arguments):
    process = processes.Process(target=target, args=arguments, daemon=True)
    process.start()
    return process


def stop(group):
    for process in group:
        process.kill()
        process.join()


def test_reader_never_sees_a_missing_partial_or_mixed_checkpoint(cluster, bucket, tmp_path, monkeypatch):
    monkeypatch.setenv("OMP_NUM_THREADS", "1")
    monkeypatch.setenv("PYTHONPATH", cluster.variables()["PYTHONPATH"])
    run = Checkpoints(cluster.client(cluster.variables()["SANDSTORE_ENDPOINTS"]), bucket, "run")
    saved, loads = processes.RawValue("q"), processes.RawValue("q")
    reader = start(read, run, saved, loads)
    jobs = iter(range(10_000))
    ranks = []

    def await_progress():
        """Restarts a job that has lost a rank, as a launcher would."""
        step, loaded, deadline = saved.value, loads.value, time.monotonic() + 180
        while saved.value == step or loads.value == loaded:
            if not ranks or not all(rank.is_alive() for rank in ranks):
                stop(ranks)
                job = next(jobs)
                ranks[:] = [
                    start(write, run, rank, job, (tmp_path / str(job)).as_uri(), saved)
                    for rank in range(RANKS)
                ]
            assert reader.is_alive()
            assert time.monotonic() < deadline
            time.sleep(0.05)

    chance = random.Random(1)
    victims = chance.choices(["rank", "gateway", "node"], [4, 1, 1], k=KILLS)
    try:
        for victim in victims:
            await_progress()
            time.sleep(chance.random() / 2)
            if victim == "rank":
                stop([chance.choice(ranks)])
            elif victim == "gateway":
                cluster.kill_plain()
                cluster.start_plain()
            else:
                cluster.kill(f"sandstore-{chance.randrange(3)}")
                await_progress()
                cluster.start()
        await_progress()
    finally:
        stop([reader, *ranks])
    print(f"kills: {dict(Counter(victims))}, jobs: {next(jobs)}, saves: {saved.value}, loads: {loads.value}")
