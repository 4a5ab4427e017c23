"""What killed jobs leave behind, and how the next save removes it."""

import itertools
from contextlib import suppress
from xml.etree import ElementTree

import pytest

from sandstore import Checkpoints, QuotaExceeded, _listing
from sandstore._transport import Request

FILE = 10_000
FILES = ["multipart", "plain"]


class Killed(BaseException):
    pass


def job(cluster, bucket, before_request=lambda number: None):
    client = cluster.client(cluster.plain)
    attempt, numbers = client._transport.attempt, itertools.count()
    client._transport.attempt = lambda request: before_request(next(numbers)) or attempt(request)
    return Checkpoints(client, bucket, "run", keep=1)


def contents(checkpoint):
    return checkpoint.prefix.encode().ljust(FILE)


def write(run, step, complete=True):
    checkpoint = run.begin(step)
    run.client.put(run.bucket, checkpoint.prefix + "plain", contents(checkpoint))
    call, path = run.client._transport.call, f"/{run.bucket}/{checkpoint.prefix}multipart"
    started = ElementTree.fromstring(call(Request("POST", path, query={"uploads": ""}))[0])
    upload = {"uploadId": started.findtext("{*}UploadId")}
    _, etag = call(Request("PUT", path, contents(checkpoint), {**upload, "partNumber": "1"}))
    if complete:
        part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
        call(
            Request(
                "POST", path, f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode(), upload
            )
        )
    return checkpoint


def uploads(s3, bucket):
    return s3.list_multipart_uploads(Bucket=bucket).get("Uploads", [])


def attempts(s3, bucket):
    """Returns the directories of attempts, and those of steps that have none."""

    def directories(prefix):
        listing = s3.list_objects_v2(Bucket=bucket, Prefix=prefix, Delimiter="/")
        return [each["Prefix"] for each in listing.get("CommonPrefixes", [])]

    return {each for step in directories("run/") for each in directories(step) or [step]}


def assert_intact(run):
    (checkpoint,) = run.committed()
    keys = [checkpoint.prefix + name for name in FILES]
    assert run.client.get_batch(run.bucket, keys) == [contents(checkpoint)] * len(FILES)


@pytest.mark.parametrize("complete", [False, True])
def test_jobs_that_never_commit_do_not_fill_the_quota(cluster, client, s3, bucket, complete):
    client.quotas.set(bucket, max_bytes=3 * FILE, max_files=10)
    for step in (5, 5, 9, 2):
        write(job(cluster, bucket), step, complete)
        assert len(attempts(s3, bucket)) == 1
        assert len(uploads(s3, bucket)) == (not complete)


@pytest.mark.parametrize("excess", [0, 1000])
def test_job_saves_after_its_predecessor_has_used_the_whole_quota(cluster, client, bucket, excess):
    attempt = job(cluster, bucket).begin(1)
    client.put_many(bucket, {f"{attempt.prefix}{i}": bytes(FILE) for i in range(4)})
    client.quotas.set(bucket, max_bytes=5 * FILE, max_files=0)
    usage = client.quotas.at(bucket)[0]
    client.quotas.set(bucket, max_bytes=usage.bytes - excess, max_files=usage.files)
    with pytest.raises(QuotaExceeded):
        client.put(bucket, "more", b"x")
    run = job(cluster, bucket)
    run.commit(write(run, 1))
    assert_intact(run)


def test_job_that_is_killed_at_any_request_leaves_one_attempt(cluster, client, s3, bucket):
    client.quotas.set(bucket, max_bytes=5 * FILE, max_files=0)
    observer = job(cluster, bucket)
    observer.commit(write(observer, 0))
    for last in itertools.count():

        def kill(number, last=last):
            if number >= last:
                raise Killed

        # Each round starts from the same state, and shows that the previous one did no lasting harm.
        write(job(cluster, bucket), 1000 - last, complete=False)
        assert (len(attempts(s3, bucket)), len(uploads(s3, bucket))) == (2, 1)
        run = job(cluster, bucket, kill)
        with suppress(Killed):
            run.commit(write(run, last + 1))
            break
        assert_intact(observer)
    assert last > 20
    assert attempts(s3, bucket) == {observer.latest().prefix}
    assert not uploads(s3, bucket)
    assert client.quotas.at(bucket)[0].bytes == 2 * FILE + len(client.get(bucket, "run/latest"))


def test_empty_directories_are_deleted(cluster, client, s3, bucket):
    run = job(cluster, bucket)
    attempt = run.begin(7)
    keys = [attempt.prefix + "nested/file", "run/step-8/file"]
    client.put_batch(bucket, dict.fromkeys(keys, b""))
    cluster.run("rm", *(f"/{bucket}/{key}" for key in keys))  # As if the gateway had crashed.
    assert attempts(s3, bucket) == {attempt.prefix, "run/step-8/"}
    job(cluster, bucket).begin(1)
    assert not attempts(s3, bucket)


def test_only_the_uploads_of_open_attempts_and_of_other_keys_survive_a_commit(cluster, s3, bucket):
    run = job(cluster, bucket)
    first, second = write(run, 1), run.begin(2)
    kept = ["run/step-1/notes", second.prefix + "data", "run2/" + first.prefix]
    for key in [*kept, first.prefix + "started twice"]:
        s3.create_multipart_upload(Bucket=bucket, Key=key)
    run.commit(first)
    assert [each["Key"] for each in uploads(s3, bucket)] == kept


def test_listings_continue_after_a_page(client, s3, bucket, monkeypatch):
    keys = ["a b", "a+b", "a+b/c"]
    for key in keys:
        client.put(bucket, key, b"x")
        s3.create_multipart_upload(Bucket=bucket, Key=key)
    call = client._transport.call
    monkeypatch.setattr(
        client._transport,
        "call",
        lambda r: call(Request(r.method, r.path, query={**r.query, "max-keys": "1", "max-uploads": "1"})),
    )
    assert [each.key for each in _listing.uploads(client, bucket, "a")] == keys
    assert [each.key for each in _listing.children(client, bucket, "a")] == ["a b", "a+b", "a+b/"]
