import importlib
import json
import pickle
import random
from contextlib import suppress
from unittest import mock

import pytest
from test_compatibility import RELEASES, export, imported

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
    stale = write(run, 1)
    put = client.put
    monkeypatch.setattr(
        client, "put", lambda *args, **options: rival.commit(write(rival, 1)) or put(*args, **options)
    )
    with pytest.raises(PreconditionFailed, match="step 1 is committed"):
        run.commit(stale)
    assert run.latest().step == 1
    assert stale not in run.committed()


def test_attempt_cannot_be_committed_after_another_writer_has_begun(client, bucket, run):
    stale = write(run, 2)
    rival = pickle.loads(pickle.dumps(run))
    fresh = write(rival, 1)
    assert set(client.keys(bucket)) == {"run/latest", fresh.prefix + "data"}
    with pytest.raises(PreconditionFailed, match="another job"):
        run.commit(stale)
    assert not run.abort(stale)
    rival.commit(fresh)
    assert run.committed() == [fresh]


def test_delayed_write_of_the_pointer_cannot_reopen_an_attempt(client, run):
    run.commit(write(run, 1))
    with mock.patch.object(client, "put", wraps=client.put) as put:
        attempt = run.begin(2)
    assert run.abort(attempt)
    with pytest.raises(PreconditionFailed):
        client.put(*put.call_args.args, **put.call_args.kwargs)


def test_writer_has_at_most_four_open_attempts(client, bucket, run):
    first, *others = (write(run, step) for step in range(5))
    assert len(list(client.keys(bucket, "run/step-"))) == 4
    with pytest.raises(PreconditionFailed):
        run.commit(first)
    for attempt in others:
        run.commit(attempt)
    assert run.committed() == others[-2:]


def test_abort_keeps_a_committed_checkpoint(client, bucket, run):
    checkpoint = write(run, 1)
    run.commit(checkpoint)
    assert not run.abort(checkpoint)
    assert client.get(bucket, run.latest().prefix + "data") == b"x"


def test_latest_step_is_saved_again_only_in_place_of_the_named_checkpoint(client, bucket, run):
    for step in (1, 2):
        run.commit(write(run, step))
    first, second = run.committed()
    for step, replaces in [(2, None), (2, first), (1, first), (1, second)]:
        with pytest.raises(PreconditionFailed, match="step 2 is committed"):
            run.begin(step, replaces=replaces)
    again = run.begin(2, replaces=second)
    assert client.get(bucket, second.prefix + "data") == b"x"
    run.commit(again)
    assert run.committed() == [first, again]
    assert not list(client.keys(bucket, second.prefix))
    with pytest.raises(PreconditionFailed):
        run.begin(2, replaces=second)


def test_writers_of_0_3_0_share_a_run(cluster, client, bucket, run, tmp_path):
    with imported(export(RELEASES["0.3.0"], tmp_path)):
        released = importlib.import_module("sandstore")
    old_client = released.Client(cluster.plain, access_key=cluster.key, secret_key=cluster.secret)
    old = released.Checkpoints(old_client, bucket, "run")
    live, abandoned = write(old, 1), write(old, 2)
    overtaken = write(run, 2)
    assert old.latest() is None
    old.commit(live)
    assert client.get(bucket, run.latest().prefix + "data") == b"x"
    with pytest.raises(PreconditionFailed):
        run.commit(overtaken)
    with pytest.raises(PreconditionFailed):
        run.begin(1, replaces=run.latest())
    run.commit(write(run, 2))
    assert old.committed() == run.committed()
    assert not list(client.keys(bucket, abandoned.prefix))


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


def test_pointer_with_an_open_attempt_is_read(client, bucket, run):
    directory = "step-7/aaaaaaaaaaaa8aaaaaaaaaaaaaaaaaaa/"
    pointer = f'{{"version": 1, "checkpoints": [], "attempts": ["{directory}"], "sequence": 3}}'
    client.put(bucket, "run/latest", pointer.encode())
    assert run.latest() is None
    run.commit(Checkpoint(7, "run/" + directory))
    assert run.latest().step == 7


@pytest.mark.parametrize(
    "pointer",
    [
        b"",
        b"7",
        b'{"version":3,"checkpoints":[]}',
        b'{"version":1,"checkpoints":["x"]}',
        b'{"version":1,"checkpoints":[],"attempts":[7]}',
    ],
)
def test_unknown_pointer_is_not_taken_for_an_empty_run(client, bucket, run, pointer):
    client.put(bucket, "run/latest", pointer)
    with pytest.raises(SandstoreError, match="InvalidPointer"):
        run.latest()


def test_misspelled_bucket_is_not_taken_for_an_empty_run(client):
    with pytest.raises(NotFound):
        Checkpoints(client, "absent", "run").latest()


def steps(checkpoints):
    return [each.step for each in checkpoints]


def stored(client, bucket):
    return {key.removesuffix("data") for key in client.keys(bucket, "run/step-")}


class KilledError(Exception):
    pass


@pytest.mark.parametrize("seed", [0, *(pytest.param(n, marks=pytest.mark.long) for n in range(1, 6))])
def test_saves_rewinds_and_deletes_match_a_model_also_if_killed_after_the_pointer(client, bucket, seed):
    pick = random.Random(seed)
    line, aside, spared = [], set(), set()
    for _ in range(20):
        every = pick.choice([None, 3])
        run = Checkpoints(client, bucket, "run", keep=2, keep_every=every)
        action = pick.choice(["save", "save", "save", "rewind", "delete", "mark"]) if line[1:] else "save"
        if action == "save":
            target = write(run, (line[-1].step if line else 0) + pick.randint(1, 2))
            line.append(target)
            spared |= {each for each in line if every and each.step % every == 0}
            line = [each for each in line if each in spared or each in line[-2:]]
        else:
            target = pick.choice([*line[:-1], *sorted(aside, key=lambda each: each.step)])
        if action == "rewind":
            earlier = [each for each in line if each.step < target.step]
            line, aside = [*earlier, target], {*aside, *line} - {*earlier, target}
            run.rewind(target)
        elif action == "mark":
            spared.add(line[0])
            run.mark_milestone(line[0].step)
        else:
            if action == "delete":
                line, aside = [each for each in line if each != target], aside - {target}
            cleanup = KilledError if pick.random() < 0.3 else run._abort_uploads
            with suppress(KilledError), mock.patch.object(run, "_abort_uploads", side_effect=cleanup):
                (run.commit if action == "save" else run.delete)(target)
        assert (run.committed(), run.latest(), set(run.set_aside())) == (line, line[-1], aside)
        assert run.milestones() == [each for each in line if each in spared]
        assert stored(client, bucket) >= {each.prefix for each in [*line, *aside]}
    run.commit(write(run, 1000))
    assert stored(client, bucket) == {each.prefix for each in [*run.committed(), *aside]}


def test_rewind_stops_a_running_job_and_with_a_name_happens_once(client, bucket, run):
    for step in (1, 2):
        run.commit(write(run, step))
    open_attempt, (_, second) = write(run, 3), run.committed()
    for step in (2, 3):  # Two starts of one script.
        restarted = Checkpoints(client, bucket, "run", keep=2)
        restarted.rewind(1, name="spike")
        assert restarted.latest().step == step - 1
        for stale in (open_attempt, second):
            with pytest.raises(PreconditionFailed):
                run.commit(stale)
        with pytest.raises(PreconditionFailed, match="was rewound"):
            run.begin(9)
        restarted.commit(write(restarted, step))
    assert (steps(run.committed()), run.set_aside()) == ([2, 3], [second])
    with pytest.raises(NotFound, match=r"step 1 is not among \[2, 3\]"):
        run.rewind(1)
    with pytest.raises(ValueError, match="it is the latest"):
        run.delete(run.latest())


def test_release_0_5_0_refuses_a_run_with_milestones_instead_of_deleting_them(cluster, bucket, run, tmp_path):
    with imported(export(RELEASES["0.5.0"], tmp_path)):
        released = importlib.import_module("sandstore")
    old_client = released.Client(cluster.plain, access_key=cluster.key, secret_key=cluster.secret)
    old = released.Checkpoints(old_client, bucket, "run", keep=1)
    run.commit(write(run, 1))
    assert old.latest() == run.latest()
    run.mark_milestone(1)
    with pytest.raises(released.SandstoreError, match="InvalidPointer"):
        old.begin(2)


def test_pointer_of_version_2_is_read(client, bucket, run):
    first, second = (f"step-{step}/aaaaaaaaaaaa8aaaaaaaaaaaaaaaaaaa/" for step in (7, 8))
    lists = {"checkpoints": [first], "attempts": [], "milestones": [first], "set_aside": [second]}
    client.put(bucket, "run/latest", json.dumps({"version": 2, **lists, "rewinds": ["a"]}).encode())
    assert [steps(each) for each in (run.committed(), run.milestones(), run.set_aside())] == [[7], [7], [8]]
