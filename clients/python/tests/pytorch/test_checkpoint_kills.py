"""Two ranks save and a reader loads without pause, while ranks, gateways and nodes are killed."""

import itertools
import multiprocessing
import os
import random
import sys
import time
from collections import Counter

import torch
import torch.distributed as dist
from test_checkpoint_leftovers import attempts, uploads

from sandstore import Checkpoints, _streams
from sandstore.torch import async_save, load, save

KILLS = int(os.environ.get("KILLS", 100))
RANKS = 2
ELEMENTS = 200_000
KEEP = 3
PART = 5 << 20

# A fork server imports PyTorch once, so that a job restarts in a moment.
processes = multiprocessing.get_context("forkserver")


def write(run, rank, job, rendezvous, saved):
    os.environ["GLOO_SOCKET_IFNAME"] = "lo0" if os.uname().sysname == "Darwin" else "lo"
    dist.init_process_group("gloo", init_method=rendezvous, rank=rank, world_size=RANKS)
    _streams.PART_BYTES = PART
    state = {f"rank{rank}": torch.zeros(ELEMENTS, dtype=torch.int64), "own": (0, rank)}
    loaded = load(run, state) or 0
    if state["own"] != (loaded, rank):
        saved.value = sys.maxsize  # Makes the reader fail; a rank that exits would only be restarted.
    if rank == 1:
        state["multipart"] = torch.zeros(PART, dtype=torch.uint8)
    # Every third job starts by saving the step that it has loaded.
    for step in itertools.count(loaded if job % 3 == 0 and loaded else loaded + 1):
        # Two attempts at one step differ, so that a mixture of them shows.
        state[f"rank{rank}"].fill_(step * 10_000 + job)
        state["own"] = step, rank
        if job % 2:
            pending = async_save(run, step, state)
            state[f"rank{rank}"].zero_()
            pending.result()
        else:
            save(run, step, state)
        if rank == 0 and step > saved.value:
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


def test_checkpoints_stay_intact_and_leftovers_bounded(cluster, s3, bucket, tmp_path, monkeypatch):
    monkeypatch.setenv("OMP_NUM_THREADS", "1")
    monkeypatch.setenv("PYTHONPATH", cluster.variables()["PYTHONPATH"])
    run = Checkpoints(cluster.client(cluster.variables()["SANDSTORE_ENDPOINTS"]), bucket, "run", keep=KEEP)
    # There is room for the retained checkpoints and one attempt, whose uploads count twice as they complete.
    run.client.quotas.set(bucket, max_bytes=(KEEP + 2) * (PART + RANKS * ELEMENTS * 8 + 100_000))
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
            assert len(uploads(s3, bucket)) <= 2 * RANKS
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
    run.abort(run.begin(run.latest().step + 1))
    assert attempts(s3, bucket) == {each.prefix for each in run.committed()}
    assert not uploads(s3, bucket)
    print(f"kills: {dict(Counter(victims))}, jobs: {next(jobs)}, saves: {saved.value}, loads: {loads.value}")
