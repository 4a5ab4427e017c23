"""Where both stores support a request, MinIO's result is the expected one."""

import io
import itertools
import json
import queue
import re
import subprocess
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime
from http.client import IncompleteRead
from pathlib import Path
from typing import Any
from urllib.parse import quote, quote_plus, urlencode, urlsplit

import boto3
import pytest
from botocore.exceptions import ClientError
from minio.commonconfig import SnowballObject, Tags
from minio.credentials import AssumeRoleProvider, Credentials
from minio.error import S3Error
from minio.signer import presign_v4
from stores import ROOT, Store, run
from urllib3.exceptions import ProtocolError

SANDSTORE = str(ROOT / "bin/sandstore")
KEYS = ["plain", "a b/c+d", "é/日本.txt", "k=v/x,y;z", "100%/(1)!*'", "~:@$&"]


@contextmanager
def watching(store: Store, bucket: str, command: list[str]) -> Iterator[Iterator[dict[str, Any]]]:
    """Yields mc's output from the moment at which it is known to listen."""
    lines: queue.Queue[dict[str, Any]] = queue.Queue()
    with subprocess.Popen(["mc", "--json", *command], stdout=subprocess.PIPE, text=True) as mc:
        threading.Thread(target=lambda: [lines.put(json.loads(line)) for line in mc.stdout or []]).start()
        try:
            for _ in range(60):
                store.put(bucket, "probe")
                try:
                    assert lines.get(timeout=1)["status"] == "success"
                    break
                except queue.Empty:
                    continue
            yield (line for line in iter(lambda: lines.get(timeout=60), None) if "probe" not in str(line))
        finally:
            mc.kill()


def listen(store: Store, bucket: str, **options: Any) -> Iterator[dict[str, Any]]:
    events = store.sdk.listen_bucket_notification(bucket, **options)
    events._response = events._func()  # minio-py would connect only when the first event is read.
    return (record for event in events for record in event["Records"])


def test_mc_watch_reports_the_same_events(sand: Store, control: Store, bucket: str) -> None:
    def watch(store: Store) -> list[tuple[str, str, int]]:
        with watching(store, bucket, ["watch", f"{store.alias}/{bucket}"]) as output:
            seen = []
            for key in KEYS:
                store.put(bucket, key)
                seen.append(next(output)["events"])
                store.sdk.remove_object(bucket, key)
                seen.append(next(output)["events"])
        return [(each["type"], each["path"].removeprefix(store.url), each["size"]) for each in seen]

    assert watch(sand) == watch(control)


def test_mc_mirror_follows_a_bucket(sand: Store, bucket: str, tmp_path: Path) -> None:
    with watching(sand, bucket, ["mirror", "--watch", "--remove", f"sand/{bucket}", str(tmp_path)]) as output:
        sand.put(bucket, "a/b")
        assert next(output)["target"] == str(tmp_path / "a/b")
        sand.sdk.remove_object(bucket, "a/b")
        assert "a/b" in str(next(output))


def test_minio_py_gets_the_same_objects_in_events(sand: Store, control: Store, bucket: str) -> None:
    def objects(store: Store) -> list[Any]:
        events = listen(store, bucket, prefix="in/", suffix=".x")
        for key in ["out/a.x", "in/a.y", *(f"in/{key}.x" for key in KEYS)]:
            store.put(bucket, key, content_type="text/x", metadata={"my-color": "red"})
        seen = [event["s3"]["object"] for event in itertools.islice(events, len(KEYS))]
        return [{**each, "sequencer": ""} for each in seen]

    assert objects(sand) == objects(control)


def test_concurrent_writers_lose_no_event(sand: Store, bucket: str) -> None:
    keys = {f"{i % 500}/{i}" for i in range(1000)}
    events = listen(sand, bucket)
    with ThreadPoolExecutor(9) as threads:
        for name, change in ("Put", sand.put), ("Delete", sand.sdk.remove_object):
            seen = threads.submit(lambda: list(itertools.islice(events, len(keys))))
            list(threads.map(change, itertools.repeat(bucket), keys))
            assert {event["s3"]["object"]["key"] for event in seen.result(60)} == keys
            assert all(event["eventName"].endswith(name) for event in seen.result())


def test_presigned_stream_ends_when_its_url_expires(sand: Store, bucket: str) -> None:
    query = {"events": "s3:ObjectCreated:*"}
    unsigned = urlsplit(f"{sand.url}/{bucket}?{urlencode(query)}")
    url = presign_v4(
        method="GET",
        url=unsigned,
        region="us-east-1",
        credentials=Credentials(sand.key, sand.secret),
        date=datetime.now(UTC),
        expires=3,
    ).geturl()
    response = sand.send(url.removeprefix(sand.url))
    assert response.status == 200
    with pytest.raises(IncompleteRead):
        response.read()


def test_both_clients_report_a_gap(sand: Store, bucket: str) -> None:
    sand.put(bucket, "tree/a")
    events = listen(sand, bucket, prefix="tree/")
    with watching(sand, bucket, ["watch", "--events", "put,delete", f"sand/{bucket}"]) as output:
        run(SANDSTORE, "mv", f"/{bucket}/tree", f"/{bucket}-moved")
        assert next(output)["status"] == "error"
    with pytest.raises(ProtocolError):
        next(events)


@pytest.mark.parametrize("option", ["--tags=team=^a b$", "--metadata=X-Amz-Meta-My-Color=red"])
def test_mc_find_selects_the_same_objects(sand: Store, control: Store, bucket: str, option: str) -> None:
    for store in sand, control:
        for key, team, color in ("d/yes", "a b", "red"), ("d/no", "c", "blue"):
            tags = Tags.new_object_tags()
            tags["team"] = team
            store.put(bucket, key, tags=tags, metadata={"my-color": color})
        store.put(bucket, "bare")
        assert run("mc", "find", f"{store.alias}/{bucket}", option) == f"{store.alias}/{bucket}/d/yes\n"


def test_everyday_mc_commands_work(sand: Store, bucket: str, tmp_path: Path) -> None:
    at = f"sand/{bucket}"
    sand.put(bucket, "d/a")
    for command in [
        "ready sand",
        "ping --count 1 sand",
        f"stat {at}",
        f"stat -r {at}/d",
        f"du {at}",
        f"tree {at}",
        f"cp -r -a {at}/d {at}/e",
        f"mirror -a {at} {tmp_path}/signed",
        f"ilm rule add --expire-days 7 {at}",
        f"anonymous set download {at}",
    ]:
        run("mc", *command.split())
    run("mc", "alias", "set", "public", sand.url, "", "")
    run("mc", "mirror", "-a", f"public/{bucket}", str(tmp_path / "public"))
    assert (tmp_path / "public/d/a").read_text() == (tmp_path / "signed/d/a").read_text() == "data"
    assert b"UserMetadata" not in sand.send(f"/{bucket}?list-type=2&metadata=true").read()
    run("mc", "rb", "--force", at)
    assert not sand.sdk.bucket_exists(bucket)


@pytest.mark.parametrize(
    "command",
    [
        "admin user list sand",
        "admin policy list sand",
        "quota info sand/BUCKET",
        "version enable sand/BUCKET",
        "event ls sand/BUCKET",
        "replicate ls sand/BUCKET",
        "watch --events get sand/BUCKET",
        "ls --zip sand/BUCKET/a.zip/",
    ],
)
def test_mc_reports_what_is_unsupported(sand: Store, bucket: str, command: str) -> None:
    arguments = command.replace("BUCKET", bucket).split()
    done = subprocess.run(["mc", "--json", *arguments], capture_output=True, text=True, timeout=60)
    assert re.search("NotImplemented|not supported", done.stdout), done


def test_sdks_report_what_is_unsupported(sand: Store, bucket: str) -> None:
    sts = boto3.client(
        "sts",
        "us-east-1",
        endpoint_url=sand.url,
        aws_access_key_id=sand.key,
        aws_secret_access_key=sand.secret,
    )
    with pytest.raises(ClientError, match=r"\(NotImplemented\).*AssumeRole"):
        sts.assume_role(RoleArn="arn:aws:iam::123456789012:role/any", RoleSessionName="any")
    with pytest.raises(ValueError, match="501"):
        AssumeRoleProvider(sts_endpoint=sand.url, access_key=sand.key, secret_key=sand.secret).retrieve()
    with pytest.raises(S3Error, match="NotImplemented"):
        sand.sdk.upload_snowball_objects(bucket, [SnowballObject("a", data=io.BytesIO(b"a"), length=1)])
    assert not list(sand.sdk.list_objects(bucket))


def test_bucket_named_minio_keeps_all_keys(sand: Store) -> None:
    sand.sdk.make_bucket("minio")
    for key in "health/live", "admin/v3/list-users":
        sand.put("minio", key)
        assert sand.sdk.get_object("minio", key).data == b"data"
    assert sand.is_ready()
    assert "not supported" in run("mc", "admin", "user", "list", "sand", check=False)


def spellings(text: str) -> set[str]:
    standard = quote(text)
    return {
        standard,
        quote(text, safe=""),
        quote(text, safe="/!$&'()*+,;=:@"),
        quote_plus(text),
        re.sub("%..", lambda escape: escape[0].lower(), standard),
        "".join(f"%{byte:02X}" for byte in text.encode()),
    }


def test_every_spelling_that_minio_accepts_has_the_same_result(
    sand: Store, control: Store, bucket: str
) -> None:
    requests = [(f"/{bucket}?{a}", f"/{bucket}?{b}") for a, b in [("z=2&z=1", "z=2&z=1"), ("&z=1&", "z=1")]]
    for key in KEYS:
        for store in sand, control:
            store.put(bucket, key, f"<Key>{key}</Key>".encode())
        for sent, signed in itertools.product(spellings(key), repeat=2):
            requests.append((f"/{bucket}/{sent}", f"/{bucket}/{signed}"))
            requests.append((f"/{bucket}?prefix={sent}&marker", f"/{bucket}?marker=&prefix={signed}"))

    def result(store: Store, sent: str, signed: str) -> tuple[int, int, str | None]:
        response = store.get(sent, signed)
        return response.status, response.read().count(b"<Key>"), response.getheader("ETag")

    accepted = {each: found for each in requests if (found := result(control, *each))[0] == 200}
    assert len(accepted) > 40
    assert {each: result(sand, *each) for each in accepted} == accepted


def test_download_name_has_the_same_bytes(sand: Store, control: Store, bucket: str) -> None:
    value = 'attachment; filename="résumé 日本.pdf"'
    for store in control, sand:
        store.put(bucket, "a")
        url = store.sdk.presigned_get_object(
            bucket, "a", response_headers={"response-content-disposition": value}
        )
        header = store.send(url.removeprefix(store.url)).headers["Content-Disposition"]
        assert header.encode("latin-1").decode() == value


def test_gateway_serves_requests_with_all_listeners_open(sand: Store, bucket: str) -> None:
    target = f"/{bucket}?events=s3%3AObjectCreated%3A%2A"
    with ExitStack() as opened:
        responses = [opened.enter_context(sand.get(target)) for _ in range(129)]
        assert responses[-1].status == 503
        sand.put(bucket, "a")
        served = [each for each in responses if each.status == 200]
        assert len(served) > 100  # Those of earlier tests may still count.
        for each in served:
            assert any(b'"key":"a"' in line for line in each)
