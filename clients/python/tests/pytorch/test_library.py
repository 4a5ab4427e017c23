"""Secrets, errors and fingerprints in real workers, ranks and Lightning runs. Keys are only arguments."""

import multiprocessing
import os
import threading
import zipfile
from concurrent.futures import ProcessPoolExecutor

import lightning.pytorch as lightning
import pytest
import torch
import torch.distributed as dist
import yaml
from torch.utils.data import DataLoader, Subset

from sandstore import BatchDataset, DatasetChanged, NotFound, ResumableSampler, StreamingDataset
from sandstore._identity import identify
from sandstore._ranks import Ranks


def number(key, data):
    return torch.tensor([float(data)])


@pytest.fixture
def dataset(client, bucket):
    client.put_batch(bucket, {str(i): b"%d" % i for i in range(8)})
    return BatchDataset(client, bucket, client.pin(bucket, "job").keys(), number)


@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_worker_reads_and_its_error_keeps_class_and_code(dataset, method):
    dataset.samples.append("absent")
    batches = iter(DataLoader(dataset, batch_size=8, num_workers=1, multiprocessing_context=method))
    assert next(batches).flatten().tolist() == list(range(8))
    with pytest.raises(NotFound) as caught:
        next(batches)
    assert caught.value.code == "NoSuchKey"


class Model(lightning.LightningModule):
    def __init__(self, **settings):
        super().__init__()
        self.save_hyperparameters()
        self.layer = torch.nn.Linear(1, 1)

    def training_step(self, batch, _):
        return self.layer(batch).square().mean()

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=0.01)


def fit(model, dataset, directory, **options):
    logger = lightning.loggers.CSVLogger(directory)
    trainer = lightning.Trainer(
        accelerator="cpu", max_epochs=1, logger=logger, enable_progress_bar=False, **options
    )
    trainer.fit(model, DataLoader(dataset, batch_size=2))
    (checkpoint,) = directory.rglob("*.ckpt")
    (hparams,) = directory.rglob("hparams.yaml")
    with zipfile.ZipFile(checkpoint) as archive:
        return checkpoint, hparams.read_bytes(), b"".join(map(archive.read, archive.namelist()))


def test_ddp_spawn_trains_and_writes_no_secret(cluster, client, dataset, tmp_path, monkeypatch):
    monkeypatch.setenv("GLOO_SOCKET_IFNAME", "lo")
    model = Model(client=client, dataset=dataset, options=client.storage_options())
    assert cluster.secret not in repr(model.hparams) + yaml.dump(dict(model.hparams))
    checkpoint, *written = fit(model, dataset, tmp_path, strategy="ddp_spawn", devices=2)
    for data in written:
        assert cluster.key.encode() in data
        assert cluster.secret.encode() not in data
    assert Model.load_from_checkpoint(checkpoint, weights_only=False).hparams.dataset[3] == 3


def test_checkpoint_with_storage_options_loads_with_weights_only_and_obtains_no_secret(
    cluster, client, dataset, tmp_path
):
    checkpoint, *written = fit(Model(options=client.storage_options()), dataset, tmp_path)
    assert cluster.secret.encode() not in b"".join(written)
    for weights_only, secret in [(True, ""), (False, cluster.secret)]:
        assert (
            torch.load(checkpoint, weights_only=weights_only)["hyper_parameters"]["options"]["secret"]
            == secret
        )


def test_fingerprint_covers_subsets_and_concatenations(dataset):
    variants = [dataset, Subset(dataset, [0, 1]), Subset(dataset, [1, 0]), Subset(dataset, [0]) + dataset]
    variants += [dataset + Subset(dataset, [0]), list(range(8))]
    assert len({identify(each).fingerprint for each in variants}) == len(variants)


class Unpicklable(Exception):
    def __init__(self):
        super().__init__("holds a lock")
        self.lock = threading.Lock()


def as_rank(rank, meeting, dataset):
    os.environ["GLOO_SOCKET_IFNAME"] = "lo"
    dist.init_process_group("gloo", init_method=f"file://{meeting}", rank=rank, world_size=2)
    outcomes = []

    def attempt(action):
        try:
            action()
            outcomes.append(None)
        except Exception as e:
            outcomes.append((type(e), type(e.__cause__)))

    def fail(error):
        if rank == 1:
            raise error from TimeoutError()

    if rank == 0:
        list(
            DataLoader(StreamingDataset(dataset, 2, seed=7), 2, num_workers=1, multiprocessing_context="fork")
        )
    attempt(lambda: list(DataLoader(dataset, batch_sampler=ResumableSampler(dataset, 2))))
    for turn in range(2):
        if turn == rank:
            attempt(lambda: list(ResumableSampler(Subset(dataset, [rank, 5]), 1)))
        dist.barrier()
    attempt(lambda: Ranks().on_all(lambda: fail(NotFound("NoSuchKey: a"))))
    attempt(lambda: Ranks().on_all(lambda: fail(Unpicklable())))
    dist.destroy_process_group()
    return outcomes


def test_ranks_compare_datasets_without_waiting_and_share_errors_with_their_cause(dataset, tmp_path):
    with ProcessPoolExecutor(2, multiprocessing.get_context("forkserver")) as pool:
        ranks = [pool.submit(as_rank, rank, tmp_path / "meeting", dataset) for rank in range(2)]
        first, second = (each.result(120) for each in ranks)
    shared = [(NotFound, TimeoutError), (RuntimeError, TimeoutError)]
    assert first == [None, None, *shared]
    assert second == [None, (DatasetChanged, type(None)), *shared]
