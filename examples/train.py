"""Trains a small classifier on samples in Sand Store, and resumes from its last checkpoint.

Stop it at any time and run it again: it ends with the same weights. See docs/guides/training.md.
"""

import argparse
import hashlib
from collections.abc import Iterator

import torch
from torch.distributed.checkpoint.state_dict import get_state_dict, set_state_dict
from torch.utils.data import DataLoader

import sandstore
from sandstore.torch import load, save

SAMPLES, CLASSES, PIXELS = 4096, 10, 32 * 32


def generate() -> Iterator[tuple[str, bytes]]:
    """Yields noisy copies of one pattern per class, with the class in the key."""
    generator = torch.Generator().manual_seed(0)
    patterns = torch.randint(32, (CLASSES, PIXELS), generator=generator)
    for i in range(SAMPLES):
        image = patterns[i % CLASSES] + torch.randint(224, (PIXELS,), generator=generator)
        yield f"train/{i % CLASSES}/{i}.raw", bytes(image.tolist())


def decode(key: str, data: bytes) -> tuple[torch.Tensor, int]:
    return torch.frombuffer(bytearray(data), dtype=torch.uint8) / 255 - 0.5, int(key.split("/")[1])


def train(dataset: sandstore.BatchDataset, checkpoints: sandstore.Checkpoints, steps: int) -> None:
    torch.manual_seed(0)
    model = torch.nn.Sequential(torch.nn.Linear(PIXELS, 64), torch.nn.ReLU(), torch.nn.Linear(64, CLASSES))
    optimizer = torch.optim.Adam(model.parameters())

    weights, moments = get_state_dict(model, optimizer)
    step = load(checkpoints, {"model": weights, "optimizer": moments}) or 0
    set_state_dict(model, optimizer, model_state_dict=weights, optim_state_dict=moments)
    print(f"starting after step {step}", flush=True)

    sampler = sandstore.ResumableSampler(len(dataset), batch_size=64, seed=1)
    loader = DataLoader(dataset, batch_sampler=sampler, num_workers=2, persistent_workers=True)
    while step < steps:
        sampler.seek(step)
        for images, labels in loader:
            loss = torch.nn.functional.cross_entropy(model(images), labels)
            optimizer.zero_grad()
            loss.backward()
            optimizer.step()
            step += 1
            if step % 50 == 0 or step == steps:
                weights, moments = get_state_dict(model, optimizer)
                save(checkpoints, step, {"model": weights, "optimizer": moments})
                print(f"saved step {step}, loss {loss.item():.4f}", flush=True)
            if step == steps:
                break
    digest = hashlib.sha256(repr([each.tolist() for each in model.parameters()]).encode())
    print("weights", digest.hexdigest()[:16])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bucket", default="example")
    parser.add_argument("--run", default="first", help="name of the run to start or resume")
    parser.add_argument("--steps", type=int, default=300)
    arguments = parser.parse_args()

    torch.set_num_threads(1)
    client = sandstore.Client()
    bucket = arguments.bucket
    client.create_bucket(bucket)
    if len(list(client.keys(bucket, "train/"))) < SAMPLES:
        client.put_many(bucket, generate())
    dataset = sandstore.BatchDataset(client, bucket, client.keys(bucket, "train/"), decode)
    train(dataset, sandstore.Checkpoints(client, bucket, f"runs/{arguments.run}"), arguments.steps)


if __name__ == "__main__":
    main()
