import json
from datetime import timedelta

import pytest
from botocore import UNSIGNED
from botocore.exceptions import ClientError

from sandstore import AccessDenied, AlreadyExists, NotFound

OLD = "d/.snapshots/s/a"


@pytest.fixture(autouse=True)
def snapshot(client, bucket):
    client.put_batch(bucket, {"d/a": b"old", "d/e/.snapshots/x": b"ordinary"})
    client.snapshots.create(f"{bucket}/d", "s")
    client.put(bucket, "d/a", b"new")


def listed(s3, bucket, **options):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, MaxKeys=1, **options)
    return list(pages.search("[Contents[].Key, CommonPrefixes[].Prefix][] | [?@]"))


def test_create_list_restore_and_delete(client, bucket):
    directory = f"{bucket}/d/"
    client.snapshots.create(directory, "ü +&", ttl=timedelta(hours=1))
    with pytest.raises(AlreadyExists):
        client.snapshots.create(directory, "s")
    first, second = client.snapshots.list(directory)
    assert (first.name, first.expires, first.bytes) == ("s", None, 11)
    assert (second.name, second.expires - second.created) == ("ü +&", timedelta(hours=1))
    client.snapshots.restore(directory, "s")
    client.snapshots.delete(directory, "s")
    assert client.get(bucket, "d/a") == b"old"
    with pytest.raises(NotFound):
        client.snapshots.restore(directory, "s")


def test_restore_returns_its_way_back(client, bucket):
    undo = client.snapshots.restore(f"{bucket}/d", "s")
    assert undo.command.startswith("sandstore snapshot restore ")
    assert client.snapshots.restore(undo.directory, undo.snapshot, snapshot=False) is None
    assert client.get(bucket, "d/a") == b"new"


def test_discard_returns_its_way_back(client, bucket):
    client.workspaces.clone(f"{bucket}/d", f"{bucket}/w")
    client.put(bucket, "w/own", b"work")
    undo = client.workspaces.discard(f"{bucket}/w")
    client.snapshots.restore(undo.directory, undo.snapshot)
    assert client.get(bucket, "w/own") == b"work"


def test_snapshot_is_readable_and_listed_only_under_its_prefix(client, s3, bucket):
    assert s3.get_object(Bucket=bucket, Key=OLD)["Body"].read() == b"old"
    assert s3.head_object(Bucket=bucket, Key=OLD)["ContentLength"] == 3
    assert listed(s3, bucket, Prefix="d/.snapshots/") == [OLD, "d/.snapshots/s/e/.snapshots/x"]
    assert listed(s3, bucket, Prefix="d/.snapshots/", Delimiter="/") == ["d/.snapshots/s/"]
    for marker in ("", "d/.snapshots", "d/.snapshots-", "d/.snapshots/s"):
        assert listed(s3, bucket, StartAfter=marker) == ["d/a", "d/e/.snapshots/x"]
    s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/{OLD}")
    assert client.get_batch(bucket, [OLD, "copy"]) == [b"old", b"old"]


@pytest.mark.parametrize("key", [OLD, OLD + "/b", "d/.snapshots/new/a", "d/.snapshots/s/"])
def test_changes_in_a_snapshot_are_denied(client, s3, bucket, key):
    for call, options in [
        (s3.put_object, {"Body": b"x"}),
        (s3.put_object, {"Body": bytes(2 << 20)}),
        (s3.copy_object, {"CopySource": f"{bucket}/d/a"}),
        (s3.create_multipart_upload, {}),
        (s3.delete_object, {}),
        (s3.delete_object_tagging, {"Key": OLD}),
    ]:
        with pytest.raises(ClientError, match=r"AccessDenied.*read-only"):
            call(**{"Bucket": bucket, "Key": key, **options})
    with pytest.raises(AccessDenied, match="read-only"):
        client.put_batch(bucket, {key: b"x"})
    (error,) = s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key}]})["Errors"]
    assert error["Code"] == "AccessDenied"


@pytest.mark.parametrize("grant", ["policy", "acl"])
def test_snapshots_are_never_public(cluster, client, s3, bucket, grant):
    if grant == "acl":
        s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
        for key in ("d/a", "d/e/.snapshots/x"):
            s3.put_object_acl(Bucket=bucket, Key=key, ACL="public-read")
    else:
        statement = {
            "Effect": "Allow",
            "Principal": "*",
            "Action": ["s3:GetObject", "s3:ListBucket"],
            "Resource": [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"],
        }
        s3.put_bucket_policy(
            Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]})
        )
    client.snapshots.create(bucket, "public")
    anyone = cluster.boto3(signature_version=UNSIGNED)
    assert anyone.get_object(Bucket=bucket, Key="d/e/.snapshots/x")["Body"].read() == b"ordinary"
    assert listed(anyone, bucket, Prefix="d/e/.snapshots/") == ["d/e/.snapshots/x"]
    assert listed(anyone, bucket, Prefix=".snapshots/") == []
    for read in (anyone.get_object, anyone.head_object):
        with pytest.raises(ClientError, match=r"NoSuchKey|404"):
            read(Bucket=bucket, Key=".snapshots/public/d/a")


def test_snapshot_has_no_expiration_header(s3, bucket):
    rule = {"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration={"Rules": [rule]})
    assert "Expiration" in s3.head_object(Bucket=bucket, Key="d/e/.snapshots/x")
    assert "Expiration" not in s3.head_object(Bucket=bucket, Key=OLD)


def test_bucket_is_deleted_only_after_its_snapshots(client, s3, bucket):
    client.put(bucket, "d/.snapshots", b"an object")
    assert list(client.keys(bucket, "d/.snapshots")) == ["d/.snapshots"]
    for key in client.keys(bucket):
        client.delete(bucket, key)
    with pytest.raises(ClientError, match=f"BucketNotEmpty.*{bucket}/d has snapshots"):
        s3.delete_bucket(Bucket=bucket)
    client.snapshots.delete(f"{bucket}/d", "s")
    s3.delete_bucket(Bucket=bucket)
