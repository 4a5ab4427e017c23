"""A job that is overtaken before each of its requests. It needs no PyTorch, but is too slow for the gate."""

import itertools
from contextlib import suppress

import pytest
from test_checkpoint_leftovers import assert_intact, job, write

from sandstore import PreconditionFailed, SandstoreError


@pytest.mark.parametrize("commits_first", [False, True])
def test_checkpoint_is_intact_if_a_rival_starts_before_any_request(cluster, bucket, commits_first):
    observer = job(cluster, bucket)
    observer.commit(write(observer, 0))
    for pause in itertools.count():
        rival, written = job(cluster, bucket), []

        def overtake(number, pause=pause, rival=rival, written=written):
            if number == pause:
                written.append(write(rival, 2 * pause + 2))
                if commits_first:
                    rival.commit(written[0])

        run = job(cluster, bucket, overtake)
        try:
            run.commit(write(run, 2 * pause + 1))
        except SandstoreError as e:
            assert e.code in ("PreconditionFailed", "NoSuchUpload")
        if not written:
            break
        if not commits_first:
            assert_intact(observer)
            with suppress(PreconditionFailed):
                rival.commit(written[0])
        assert observer.latest().step > 2 * pause
        assert_intact(observer)
    assert pause > 20
