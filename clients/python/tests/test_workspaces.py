import threading
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from botocore.auth import HmacV1QueryAuth, S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from test_remote_buckets import gateway

from cluster import free_port
from sandstore import (
    AccessDenied,
    AlreadyExists,
    Client,
    NotFound,
    OutcomeUnknown,
    PreconditionFailed,
    SandstoreError,
)
from sandstore._transport import Request, _Pool


def test_clone_is_reviewed_and_promoted(client, s3, bucket):
    workspaces, clone = client.workspaces, f"{bucket}-clone"
    tags = [{"Key": "team", "Value": "a"}]
    s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": tags})
    client.put_batch(bucket, {"same": b"1", "changed": b"2", "removed": b"3"})
    workspaces.clone(bucket, clone)
    with pytest.raises(AlreadyExists):
        workspaces.clone(bucket, clone)
    assert workspaces.origin(bucket) is None
    assert workspaces.origin(clone)[:2] == (bucket, workspaces.version(bucket))
    outdated = workspaces.version(clone)
    client.put_batch(clone, {"same": b"1", "changed": b"4", "../a": b"", "é" * 200: b""})
    client.delete(clone, "removed")
    for page_size in (1, 1000):
        assert sorted(workspaces.diff(clone, page_size=page_size)) == [
            ("../", "added", "directory", 0),
            ("../a", "added", "file", 0),
            ("changed", "changed", "file", 1),
            ("removed", "removed", "file", 1),
            ("é" * 200, "added", "file", 0),
        ]
    with pytest.raises(PreconditionFailed):
        workspaces.promote(clone, version=outdated)
    workspaces.promote(clone, version=workspaces.version(clone))
    assert client.get(bucket, "changed") == b"4"
    assert s3.get_bucket_tagging(Bucket=bucket)["TagSet"] == tags
    with pytest.raises(NotFound):
        workspaces.discard(clone)


def test_undo_snapshot_does_not_keep_a_bucket(client, s3, bucket):
    source, clone = f"{bucket}-source", f"{bucket}-clone"
    s3.create_bucket(Bucket=source)
    client.workspaces.clone(source, clone)
    client.workspaces.promote(clone, merge=True)
    assert len(client.snapshots.list(source)) == 1
    s3.delete_bucket(Bucket=source)


def test_changed_source_needs_force(client, s3, bucket):
    source, clone = f"{bucket}/src", f"{bucket}/a/b/clone"
    client.put(bucket, "src/a", b"1")
    client.snapshots.create(source, "s")
    client.workspaces.clone(f"{source}/.snapshots/s", clone)
    client.put_many(bucket, {f"src/{i}": b"" for i in range(1001)})
    assert list(client.workspaces.diff(clone)) == []
    page = client.workspaces._call("GET", "diff", directory=clone, base=source, max_entries=1001)
    assert len(page["changes"]) <= 1000
    assert len(list(client.workspaces.diff(source, base=clone))) == 1001
    with pytest.raises(PreconditionFailed):
        client.workspaces.promote(clone)
    client.workspaces.promote(clone, force=True)
    saved = client.snapshots.list(source)[-1].name
    assert client.get(bucket, f"src/.snapshots/{saved}/1000") == b""
    assert list(client.keys(bucket)) == ["src/a"]
    assert s3.list_objects_v2(Bucket=bucket, Delimiter="/")["CommonPrefixes"] == [{"Prefix": "src/"}]


def test_diff_names_attributes_and_includes_the_top(cluster, client, bucket):
    client.put(bucket, "-a", b"1")
    client.snapshots.create(bucket, "s")
    cluster.run("chmod", "-R", "750", f"/{bucket}")
    found = client.workspaces.diff_with_attributes(bucket, base=f"{bucket}/.snapshots/s", page_size=1)
    assert [(change.key, names) for change, names in found] == [("", ["mode"]), ("-a", ["mode"])]


def test_user_acts_within_its_trees(cluster, client, bucket, agent_keys, home):
    agent, own = cluster.client(**agent_keys), f"agents/{home}"
    client.snapshots.create(own, "admins")
    client.delete("agents", f"{home}/")  # It has its own owner, so it stays.
    assert [snapshot.name for snapshot in client.snapshots.list(own)] == ["admins"]
    client.put("library", f"{bucket}/a", b"1")  # Other tests share this bucket.
    agent.workspaces.clone(f"library/{bucket}", f"{own}/clone")
    agent.snapshots.create(own, "mine")
    assert list(agent.keys("agents", f"{home}/.snapshots/mine/")) == [f"{home}/.snapshots/mine/clone/a"]
    assert list(agent.keys("agents", f"{home}/.snapshots")) == []
    for call, *arguments in [
        (agent.snapshots.create, "library", "s"),
        (agent.snapshots.list, bucket),
        (agent.snapshots.delete, own, "admins"),
        (agent.workspaces.clone, bucket, f"{own}/other"),
        (agent.workspaces.clone, own, "library/other"),
        (agent.workspaces.promote, f"{own}/clone"),
        (lambda directory: agent.quotas.set(directory, max_files=1), own),
        (lambda user: agent.quotas.set_for_user(user, max_files=1), "agent"),
        (agent.quotas.of_user, "agent"),
        (agent.quotas.of_user, "unknown"),
    ]:
        with pytest.raises(AccessDenied):
            call(*arguments)
    agent.workspaces.discard(f"{own}/clone")


def test_delete_of_a_plain_directory_names_its_snapshots(cluster, client, bucket):
    cluster.run("mkdir", f"/{bucket}/d")
    client.snapshots.create(f"{bucket}/d", "s")
    with pytest.raises(AccessDenied, match="has snapshots"):
        client.delete(bucket, "d/")


def test_routes_stay_inside_the_root_and_outside_attached_buckets(cluster, client, bucket):
    client.put(bucket, "outside/a", b"1")
    client.workspaces.clone(f"{bucket}/outside", f"{bucket}/root/clone")
    client.quotas.set(bucket, max_files=100)
    cluster.run("ln", "-s", f"/{bucket}/outside", f"/{bucket}/root/clone/link")
    options = "--root", f"/{bucket}/root", "--bucket-mode", "700", "--attach", f"cache=s3://{bucket}"
    with gateway(cluster, cluster.plain, *options) as inner:
        assert inner.workspaces.origin("clone").source is None
        assert [quota.directory for quota in inner.quotas.at("clone")] == [None]
        for reason, call, *arguments in [
            ("outside", inner.workspaces.promote, "clone"),
            ("outside", list, inner.workspaces.diff("clone")),
            ("link", inner.snapshots.create, "clone/link", "s"),
            ("link", inner.workspaces.clone, "clone/link", "copy"),
            ("link", inner.workspaces.clone, "clone", "clone/link/new/copy"),
            ("cache", inner.workspaces.clone, "clone", "cache/copy"),
            ("cache", inner.workspaces.clone, "cache", "copy"),
        ]:
            with pytest.raises(AccessDenied, match=reason):
                call(*arguments)
        with pytest.raises(NotFound):
            inner.workspaces.version("clone/../../outside")
        inner.workspaces.clone("clone", "private")
    assert "700" in cluster.run("stat", f"/{bucket}/root/private").replace(bucket, "")


@pytest.mark.parametrize(
    ("route", "query", "error"),
    [
        ("snapshots", {}, "InvalidArgument.*name"),
        ("snapshots", {"name": "a/b"}, "InvalidArgument"),
        ("snapshots", {"name": "n" * 256}, "InvalidArgument"),
        ("snapshots", {"name": "s", "ttl-ms": "9" * 19}, "InvalidArgument.*ttl-ms"),
        ("promote", {"verison": "1"}, "InvalidArgument.*verison"),
        ("discard", {}, "InvalidArgument.*not a clone"),
        ("discard", {"directory": ".s3-uploads"}, "InvalidBucketName"),
        ("", {}, "NotImplemented"),
    ],
)
def test_invalid_request_is_rejected(client, bucket, route, query, error):
    with pytest.raises(SandstoreError, match=error):
        client._transport.call(
            Request("POST", f"/v1/workspace/{route}", query={"directory": bucket, **query})
        )


@pytest.mark.parametrize(("signer", "status"), [(None, 403), ("v2", 400), ("v4", 200)])
def test_only_signature_v4_is_accepted(cluster, bucket, signer, status):
    request = AWSRequest("GET", f"{cluster.plain}/v1/workspace/version?directory={bucket}")
    keys = Credentials(cluster.key, cluster.secret)
    if signer:
        {"v2": HmacV1QueryAuth(keys), "v4": S3SigV4QueryAuth(keys, "s3", "us-east-1")}[signer].add_auth(
            request
        )
    try:
        response = urllib.request.urlopen(request.url, timeout=30)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        assert response.status == status


def test_change_is_retried_after_slow_down_but_not_after_a_lost_response():
    posts = []

    class Gateway(BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")

        def do_POST(self):
            posts.append(self.path)
            if len(posts) == 1:
                self.wfile.write(b"HTTP/1.0 503 Busy\r\n\r\n<Error><Code>SlowDown</Code></Error>")

    with HTTPServer(("127.0.0.1", 0), Gateway) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        dead, live = (f"http://127.0.0.1:{port}" for port in (free_port(), server.server_port))
        client = Client([dead, live], access_key="key", secret_key="secret")
        client._transport._pool = _Pool(dead)
        with pytest.raises(OutcomeUnknown):
            client.snapshots.restore("bucket", "s")
        server.shutdown()
    assert len(posts) == 2
