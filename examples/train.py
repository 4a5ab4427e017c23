"""Trains a small classifier on samples in Sand Store, and resumes from its last checkpoint.

Stop it at any time and run it again: it ends with the same weights. Start it with ``torchrun`` for several
ranks. See docs/guides/training.md.
"""

import argparse
import hashlib
import os
from collections.abc import Iterator
from itertools import islice
from typing import Any

import torch
import torch.distributed as dist
from torch import nn
from torch.utils.data import DataLoader

import sandstore
from sandstore.torch import load, save

SAMPLES, HELD_OUT, CLASSES, PIXELS = 4096, 128, 10, 32 * 32
ACCUMULATE = 2  # Minibatches per optimizer step.


def generate() -> Iterator[tuple[str, bytes]]:
    """Yields noisy copies of one pattern per class, with the class in the key."""
    generator = torch.Generator().manual_seed(0)
    patterns = torch.randint(32, (CLASSES, PIXELS), generator=generator)
    for i in range(SAMPLES + HELD_OUT):
        image = patterns[i % CLASSES] + torch.randint(224, (PIXELS,), generator=generator)
        yield f"{'train' if i < SAMPLES else 'test'}/{i % CLASSES}/{i}.raw", bytes(image.tolist())


def decode(key: str, data: bytes) -> tuple[torch.Tensor, int]:
    return torch.frombuffer(bytearray(data), dtype=torch.uint8) / 255 - 0.5, int(key.split("/")[-2])


def minibatches(dataset: sandstore.BatchDataset, done: int) -> Iterator[Any]:
    """Yields this rank's minibatches after the first `done`, epoch after epoch."""
    sampler = sandstore.ResumableSampler(len(dataset), batch_size=32, seed=1)
    # Without its own generator, the loader would draw from that of dropout whenever a run starts.
    loader = DataLoader(
        dataset, batch_sampler=sampler, num_workers=2, persistent_workers=True, generator=torch.Generator()
    )
    while True:
        sampler.seek(done)
        for batch in loader:
            done += 1
            yield batch


def accuracy(model: nn.Module, dataset: sandstore.BatchDataset) -> float:
    model.eval()
    with torch.no_grad():
        batches = DataLoader(dataset, batch_size=HELD_OUT)
        correct = sum(int((model(images).argmax(1) == labels).sum()) for images, labels in batches)
    model.train()
    return correct / len(dataset)


def train(client: sandstore.Client, rank: int, arguments: argparse.Namespace) -> None:
    bucket, steps = arguments.bucket, arguments.steps
    dataset = sandstore.BatchDataset(client, bucket, client.keys(bucket, "train/"), decode)
    held_out = sandstore.BatchDataset(client, bucket, client.keys(bucket, "test/"), decode)
    checkpoints = sandstore.Checkpoints(client, bucket, f"runs/{arguments.run}")

    torch.manual_seed(rank)
    model = nn.Sequential(nn.Linear(PIXELS, 64), nn.ReLU(), nn.Dropout(0.1), nn.Linear(64, CLASSES))
    parallel = nn.parallel.DistributedDataParallel(model) if dist.is_initialized() else model
    optimizer = torch.optim.Adam(model.parameters())
    scheduler = torch.optim.lr_scheduler.CosineAnnealingWarmRestarts(optimizer, 300)

    state = {"model": model, "optimizer": optimizer, "scheduler": scheduler, "rng": torch.get_rng_state()}
    done = load(checkpoints, state) or 0
    torch.set_rng_state(state["rng"])
    if rank == 0:
        print(f"starting after step {done}", flush=True)

    batches = minibatches(dataset, done * ACCUMULATE)
    for step in range(done + 1, steps + 1):
        for images, labels in islice(batches, ACCUMULATE):
            (nn.functional.cross_entropy(parallel(images), labels) / ACCUMULATE).backward()
        optimizer.step()
        optimizer.zero_grad()
        scheduler.step()
        if step % arguments.save_steps == 0 or step == steps:
            score = accuracy(model, held_out)
            save(checkpoints, step, {**state, "rng": torch.get_rng_state()})
            if rank == 0:
                print(f"saved step {step}, accuracy {score:.2f}", flush=True)
    digest = hashlib.sha256(repr([each.tolist() for each in model.parameters()]).encode())
    print("weights", digest.hexdigest()[:16], flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bucket", default="example")
    parser.add_argument("--run", default="first", help="name of the run to start or resume")
    parser.add_argument("--steps", type=int, default=300)
    parser.add_argument("--save-steps", type=int, default=50, help="steps between checkpoints")
    arguments = parser.parse_args()

    torch.set_num_threads(1)
    client, rank = sandstore.Client(), int(os.environ.get("RANK", 0))
    if rank == 0:
        client.create_bucket(arguments.bucket)
        if len(list(client.keys(arguments.bucket, "test/"))) < HELD_OUT:  # These are uploaded last.
            client.put_many(arguments.bucket, generate())
    if "RANK" in os.environ:
        dist.init_process_group("gloo")
        dist.barrier()
    train(client, rank, arguments)
    if dist.is_initialized():
        dist.destroy_process_group()


if __name__ == "__main__":
    main()
