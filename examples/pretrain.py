"""Trains a tiny Llama on token files in Sand Store, and stores it for ``sandstore model publish``.

Kill it at any time and run it again: it ends with the same weights. See docs/guides/llm-data.md.
"""

import argparse
import tempfile
from itertools import chain, repeat
from pathlib import Path

import torch
from tokenizers import Tokenizer
from torch.utils.data import DataLoader
from transformers import LlamaConfig, LlamaForCausalLM, PreTrainedTokenizerFast

import sandstore
from sandstore.torch import load, save

CONTEXT, BATCH, SAVE_STEPS = 64, 8, 20


def train(client: sandstore.Client, model: torch.nn.Module, arguments: argparse.Namespace) -> None:
    bucket, run = arguments.bucket, arguments.run
    pin = client.pin(f"{bucket}/{arguments.tokens}", run)
    tokens = sandstore.TokenDataset(client, bucket, pin.keys(), CONTEXT, dtype="uint32")
    stream = sandstore.StreamingDataset(tokens, batch_size=BATCH, seed=1)
    loader = sandstore.ResumableLoader(DataLoader(stream, batch_size=BATCH))
    optimizer = torch.optim.AdamW(model.parameters(), lr=3e-3)

    checkpoints = sandstore.Checkpoints(client, bucket, f"{run}/checkpoints")
    state = {"model": model, "optimizer": optimizer, "loader": loader}
    done = load(checkpoints, state) or 0
    print(f"starting after step {done}", flush=True)
    batches = chain.from_iterable(repeat(loader))  # Epoch after epoch.
    for step, batch in zip(range(done + 1, arguments.steps + 1), batches, strict=False):
        loss = model(input_ids=batch, labels=batch).loss
        loss.backward()
        optimizer.step()
        optimizer.zero_grad()
        if step % SAVE_STEPS == 0:
            save(checkpoints, step, state)
            print(f"saved step {step}, loss {loss.item():.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bucket", default="corpus")
    parser.add_argument("--tokens", default="tokens", help="directory of the token files and tokenizer.json")
    parser.add_argument("--run", default="first", help="name of the run to start or resume")
    parser.add_argument("--steps", type=int, default=200)
    arguments = parser.parse_args()

    torch.set_num_threads(1)
    torch.manual_seed(0)
    client = sandstore.Client()
    definition = client.get(arguments.bucket, f"{arguments.tokens}/tokenizer.json").decode()
    tokenizer = PreTrainedTokenizerFast(tokenizer_object=Tokenizer.from_str(definition))
    config = LlamaConfig(
        vocab_size=len(tokenizer),
        hidden_size=64,
        intermediate_size=128,
        num_hidden_layers=2,
        num_attention_heads=4,
    )
    model = LlamaForCausalLM(config)
    train(client, model, arguments)
    with tempfile.TemporaryDirectory() as directory:
        model.save_pretrained(directory)
        tokenizer.save_pretrained(directory)
        for file in Path(directory).iterdir():
            client.put(arguments.bucket, f"{arguments.run}/model/{file.name}", file.read_bytes())


if __name__ == "__main__":
    main()
