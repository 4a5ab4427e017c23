import pytest

from sandstore import Checkpoint, Checkpoints, NotFound, PreconditionFailed, SandstoreError


@pytest.fixture
def run(client, bucket):
    return Checkpoints(client, bucket, "run", keep=2)


def write(run, step):
    checkpoint = run.begin(step)
    run.client.put(run.bucket, checkpoint.prefix + "data", b"x")
    return checkpoint


def test_retention_deletes_only_old_and_abandoned_checkpoints(client, bucket, run):
    client.put(bucket, "run/step-1/notes", b"")
    write(run, 10)
    unfinished = write(run, 11)
    assert run.latest() is None
    for step in (8, 9, 10):
        run.commit(write(run, step))
    assert [each.step for each in run.committed()] == [9, 10]
    files = {each.prefix + "data" for each in [*run.committed(), unfinished]}
    assert set(client.keys(bucket)) == files | {"run/latest", "run/step-1/notes"}


@pytest.mark.parametrize("earlier", [[], [0]])
def test_writer_that_stalls_before_its_commit_loses(cluster, client, bucket, run, monkeypatch, earlier):
    for step in earlier:
        run.commit(write(run, step))
    rival = Checkpoints(cluster.client(), bucket, "/run/")
    stale, fresh = write(run, 1), write(rival, 1)
    put = client.put
    monkeypatch.setattr(client, "put", lambda *args, **options: rival.commit(fresh) or put(*args, **options))
    with pytest.raises(PreconditionFailed, match="step 1 is committed"):
        run.commit(stale)
    assert run.latest() == fresh


def test_commit_whose_request_is_sent_twice_succeeds(client, run, monkeypatch):
    checkpoint = write(run, 1)
    put = client.put
    monkeypatch.setattr(
        client, "put", lambda *args, **options: put(*args, **options) and put(*args, **options)
    )
    run.commit(checkpoint)
    assert run.committed() == [checkpoint]


def test_pointer_of_version_1_is_read(client, bucket, run):
    client.put(bucket, "run/latest", b'{"version": 1, "checkpoints": ["step-7/' + b"a" * 32 + b'/"]}')
    assert run.latest() == Checkpoint(7, f"run/step-7/{'a' * 32}/")


@pytest.mark.parametrize(
    "pointer", [b"", b"7", b'{"version":2,"checkpoints":[]}', b'{"version":1,"checkpoints":["x"]}']
)
def test_unknown_pointer_is_not_taken_for_an_empty_run(client, bucket, run, pointer):
    client.put(bucket, "run/latest", pointer)
    with pytest.raises(SandstoreError, match="InvalidPointer"):
        run.latest()


def test_misspelled_bucket_is_not_taken_for_an_empty_run(client):
    with pytest.raises(NotFound):
        Checkpoints(client, "absent", "run").latest()
