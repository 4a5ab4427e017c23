"""Lightning's ModelCheckpoint with the plugin, on two ranks that each start on an empty local disk."""

import importlib
import json
import multiprocessing
import os
import pickle
import signal
import sys
from functools import partial

import pytest
import torch
from test_checkpoint_leftovers import uploads

from cluster import free_port
from sandstore import NotFound, QuotaExceeded, _streams
from sandstore._filesystem import FileSystem
from sandstore.lightning import CheckpointIO

SCORES = [4.0, 1.0, 5.0, 2.0, 6.0, 3.0]
PART = 5 << 20

processes = multiprocessing.get_context("forkserver")


def model_class(package):
    class Model(package.LightningModule):
        def __init__(self):
            super().__init__()
            torch.manual_seed(0)
            self.layer = torch.nn.Linear(1, 1)
            self.epochs = []

        def training_step(self, batch, _):
            self.log("score", SCORES[self.current_epoch])
            return (self.layer(batch) - 1).square().mean()

        def on_train_epoch_start(self):
            self.epochs.append(self.current_epoch)

        def on_save_checkpoint(self, checkpoint):
            if self.current_epoch == 3:
                checkpoint["multipart"] = torch.zeros(PART, dtype=torch.uint8)

        def configure_optimizers(self):
            return torch.optim.Adam(self.parameters(), lr=0.1)

        def train_dataloader(self):
            return torch.utils.data.DataLoader(torch.arange(8.0).reshape(8, 1), batch_size=2)

    return Model


def fit(package, client, directory, epochs=6, save_last=False, **options):
    create = partial(package.callbacks.ModelCheckpoint, directory, enable_version_counter=False)
    callback = create(monitor="score", save_top_k=2, save_last=save_last)
    trainer = package.Trainer(
        accelerator="cpu",
        max_epochs=epochs,
        plugins=[CheckpointIO(client)],
        callbacks=[callback] if save_last else [callback, create(filename="last")],
        logger=False,
        enable_progress_bar=False,
        enable_model_summary=False,
        **options,
    )
    model = model_class(package)()
    trainer.fit(model, ckpt_path="last")
    return model, callback


def as_rank(rank, port, disk, client, bucket, runs):
    os.chdir(disk)
    os.environ.update(
        MASTER_ADDR="127.0.0.1",
        MASTER_PORT=str(port),
        LOCAL_RANK=str(rank),
        GLOO_SOCKET_IFNAME="lo0" if sys.platform == "darwin" else "lo",
    )
    _streams.PART_BYTES = PART
    attempt = client._transport.attempt

    def until_killed(request):
        if request.path.endswith("killed/last.ckpt") and "partNumber" in request.query and len(runs) > 1:
            os.kill(os.getpid(), signal.SIGKILL)
        return attempt(request)

    client._transport.attempt = until_killed
    package = importlib.import_module("lightning.pytorch")
    for run in runs:
        directory = f"sandstore://{bucket}/{run}"
        model, callback = fit(
            package, client, directory, save_last=run == "control", devices=2, strategy="ddp"
        )
        result = [model.epochs, model.layer.weight.item(), callback.best_model_path.rpartition("/")[2]]
        client.put(bucket, f"results/{run}/{rank}", json.dumps(result).encode())


def test_killed_job_resumes_from_last_and_retains_the_best(
    cluster, client, s3, bucket, tmp_path, monkeypatch
):
    monkeypatch.setenv("OMP_NUM_THREADS", "1")
    monkeypatch.setenv("PYTHONPATH", cluster.variables()["PYTHONPATH"])

    def job(*runs):
        disk, port = tmp_path / str(len(runs)), free_port()
        disk.mkdir()
        ranks = [
            processes.Process(target=as_rank, args=(i, port, disk, client, bucket, runs)) for i in (0, 1)
        ]
        try:
            for rank in ranks:
                rank.start()
            for rank in ranks:
                rank.join(300)
        finally:
            for rank in ranks:
                rank.kill()
        assert not list(disk.iterdir())
        return ranks[0].exitcode

    # The job dies after it has replaced one of the best checkpoints, in the upload of last.ckpt.
    # The epoch before is not among the best.
    assert job("control", "killed") == -signal.SIGKILL
    assert len(uploads(s3, bucket)) == 1
    assert job("killed") == 0
    assert not uploads(s3, bucket)
    for rank in (0, 1):
        control, resumed = (
            json.loads(client.get(bucket, f"results/{run}/{rank}")) for run in ("control", "killed")
        )
        assert (control[0], resumed[0]) == ([0, 1, 2, 3, 4, 5], [3, 4, 5])
        assert resumed[1:] == control[1:]
    names = [".sandstore-digests", "epoch=1-step=4.ckpt", "epoch=3-step=8.ckpt", "last.ckpt"]
    for run in ("control/", "killed/"):
        assert list(client.keys(bucket, run)) == [run + name for name in names]


@pytest.mark.parametrize("name", ["lightning.pytorch", "pytorch_lightning"])
def test_both_packages_resume_and_load(name, client, bucket, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    package, directory = importlib.import_module(name), f"sandstore://{bucket}/run/"
    fit(package, client, directory, epochs=1, save_last=True)
    model, callback = fit(package, client, directory, epochs=2, save_last=True)
    assert model.epochs == [1]
    loaded = model_class(package).load_from_checkpoint(callback.best_model_path)
    assert torch.equal(loaded.layer.weight, model.layer.weight)
    callback.to_yaml()
    assert b"epoch=1-step=8.ckpt" in client.get(bucket, "run/best_k_models.yaml")
    assert not list(tmp_path.iterdir())


def test_version_counter_sees_existing_checkpoints_and_links_are_rejected(client, bucket):
    package = importlib.import_module("lightning.pytorch")

    def train(**options):
        callback = package.callbacks.ModelCheckpoint(f"sandstore://{bucket}", "model", **options)
        trainer = package.Trainer(
            max_steps=1, plugins=[CheckpointIO(client)], callbacks=callback, logger=False
        )
        trainer.fit(model_class(package)())

    train()
    train()
    assert list(client.keys(bucket)) == ["model-v1.ckpt", "model.ckpt"]
    with pytest.raises(ValueError, match="link"):
        train(save_last="link")


@pytest.mark.parametrize(("target", "kept"), [("a", []), ("b", ["a/1.ckpt"]), ("a/b", ["a/1.ckpt"])])
def test_resumed_job_deletes_only_in_its_own_directory(client, bucket, target, kept):
    package = importlib.import_module("lightning.pytorch")
    for steps, directory, origin in [(1, "a", None), (2, target, f"sandstore://{bucket}/a/1.ckpt")]:
        callback = package.callbacks.ModelCheckpoint(f"sandstore://{bucket}/{directory}", str(steps))
        plugins = [CheckpointIO(client)]
        trainer = package.Trainer(max_steps=steps, plugins=plugins, callbacks=callback, logger=False)
        trainer.fit(model_class(package)(), ckpt_path=origin)
    assert list(client.keys(bucket)) == [*kept, f"{target}/2.ckpt"]


def test_misspelled_bucket_is_not_taken_for_a_new_run(client):
    with pytest.raises(NotFound, match="NoSuchBucket"):
        fit(importlib.import_module("lightning.pytorch"), client, "sandstore://absent/run")


def test_failed_save_names_the_cause_and_keeps_the_old_checkpoint(client, bucket, monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", PART)
    plugin, path = CheckpointIO(client), f"sandstore://{bucket}/last.ckpt"
    client.quotas.set(bucket, max_bytes=1 << 20)
    plugin.save_checkpoint({"x": 1}, path)
    with pytest.raises(QuotaExceeded):
        plugin.save_checkpoint({"x": torch.zeros(3 * PART, dtype=torch.uint8)}, path)
    assert plugin.load_checkpoint(path) == {"x": 1}


def test_save_is_repeated_if_another_job_aborts_its_upload(cluster, client, bucket, monkeypatch):
    monkeypatch.setattr(_streams, "PART_BYTES", PART)
    neighbors, attempt = [CheckpointIO(cluster.client())], client._transport.attempt

    def disturbed(request):
        if request.query.get("partNumber") == "1" and neighbors:
            neighbors.pop().save_checkpoint({}, f"sandstore://{bucket}/b.ckpt")
        return attempt(request)

    monkeypatch.setattr(client._transport, "attempt", disturbed)
    CheckpointIO(client).save_checkpoint({"x": torch.zeros(PART // 4)}, f"sandstore://{bucket}/a.ckpt")
    assert list(client.keys(bucket)) == [".sandstore-digests", "a.ckpt", "b.ckpt"]


def test_local_path_goes_to_the_local_disk_with_a_warning(client, tmp_path):
    plugin, path = CheckpointIO(client), tmp_path / "a.ckpt"
    with pytest.warns(UserWarning, match="not in Sand Store"):
        plugin.save_checkpoint({"x": 1}, path)
    assert plugin.load_checkpoint(path) == {"x": 1}
    plugin.remove_checkpoint(path)
    assert not path.exists()
    with pytest.raises(ValueError, match="BUCKET/KEY"):
        plugin.save_checkpoint({}, "sandstore:/bucket/a.ckpt")


def test_plugin_brings_its_client_to_a_spawned_process(client, bucket, monkeypatch):
    pickled = pickle.dumps(CheckpointIO(client))
    monkeypatch.setattr(FileSystem, "client", None)
    pickle.loads(pickled)
    assert FileSystem().exists(f"sandstore://{bucket}")
