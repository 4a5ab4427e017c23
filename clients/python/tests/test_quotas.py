import io
import time
from http.client import HTTPConnection

import pytest
from botocore.exceptions import ClientError

from sandstore import QuotaExceeded

MIB = 1 << 20


def exceeded():
    return pytest.raises(ClientError, match="QuotaExceeded")


def usage(client, directory):
    quota = client.quotas.at(directory)[0]
    return quota.bytes, quota.files


def stage(s3, bucket, key, *sizes):
    upload = {"Bucket": bucket, "Key": key}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    parts = [
        {"PartNumber": n, "ETag": s3.upload_part(**upload, PartNumber=n, Body=bytes([n]) * size)["ETag"]}
        for n, size in enumerate(sizes, 1)
    ]
    return upload, {"Parts": parts}


def test_rejected_writes_leave_nothing_and_delete_frees_space(client, s3, bucket):
    client.quotas.set(bucket, max_files=6)
    client.quotas.set(bucket, max_bytes=10 * MIB)
    client.put(bucket, "d/a", bytes(6 * MIB))
    with exceeded() as error:
        s3.put_object(Bucket=bucket, Key="new/b", Body=bytes(48 * MIB))
    assert error.value.response["ResponseMetadata"]["HTTPStatusCode"] == 403
    client.put(bucket, "rest", bytes(4 * MIB))
    for key, size in [("new/b", 1), ("new/b", MIB), ("new/b", 2 * MIB), ("1/2/3/4", 0)]:
        with pytest.raises(QuotaExceeded):
            client.put(bucket, key, bytes(size))
        with pytest.raises(QuotaExceeded):
            client.put_batch(bucket, {key: bytes(size)})
    with pytest.raises(QuotaExceeded):
        client.workspaces.clone(f"{bucket}/d", f"{bucket}/new/clone")
    with exceeded():
        s3.copy_object(Bucket=bucket, Key="new/b", CopySource=f"{bucket}/rest")
    with exceeded():
        s3.create_multipart_upload(Bucket=bucket, Key="b")
    assert usage(client, bucket) == (10 * MIB, 4)
    client.delete(bucket, "d/a")
    s3.copy_object(Bucket=bucket, Key="rest/below", CopySource=f"{bucket}/rest")
    assert usage(client, bucket) == (8 * MIB, 4)


@pytest.fixture(params=["directory", "user"])
def limited(request, client, home):
    """A directory in which the agent can store 10 MiB more."""
    if request.param == "directory":
        client.quotas.set(f"agents/{home}", max_bytes=10 * MIB)
    else:
        client.quotas.set_for_user("agent", max_bytes=1)
        client.quotas.set_for_user("agent", max_bytes=client.quotas.of_user("agent").bytes + 10 * MIB)
    yield f"agents/{home}"
    client.quotas.set_for_user("agent", max_bytes=0)
    client.workspaces.discard(f"agents/{home}")


def test_parts_count_and_an_upload_of_nine_tenths_completes(cluster, agent_keys, home, limited):
    agent, s3 = cluster.client(**agent_keys), cluster.boto3(**agent_keys)
    before, key = usage(agent, limited)[0], f"{home}/new/big"
    upload, _ = stage(s3, "agents", key, 10 * MIB - len(key))
    with exceeded():
        s3.upload_part(**upload, PartNumber=2, Body=b"x")
    s3.abort_multipart_upload(**upload)
    upload, parts = stage(s3, "agents", key, 5 * MIB, 4 * MIB)
    assert usage(agent, limited)[0] == before + 9 * MIB + len(key)
    with pytest.raises(ClientError, match=r"NoSuchKey|PreconditionFailed"):
        s3.complete_multipart_upload(**upload, MultipartUpload=parts, IfMatch="other")
    for _ in range(2):
        s3.complete_multipart_upload(**upload, MultipartUpload=parts)
        assert usage(agent, limited)[0] == before + 9 * MIB
    assert agent.get("agents", key) == b"\1" * 5 * MIB + b"\2" * 4 * MIB


def test_parts_do_not_count_as_files(client, s3, bucket):
    client.quotas.set(bucket, max_files=6)
    s3.upload_fileobj(io.BytesIO(bytes(48 * MIB)), bucket, "big")
    assert usage(client, bucket) == (48 * MIB, 2)

    client.quotas.set(bucket, max_files=3)
    upload, parts = stage(s3, bucket, "last", 5 * MIB, 1)
    assert usage(client, bucket) == (53 * MIB + 1 + len("last"), 2)
    s3.complete_multipart_upload(**upload, MultipartUpload=parts)
    assert usage(client, bucket) == (53 * MIB + 1, 3)
    with exceeded():
        s3.create_multipart_upload(Bucket=bucket, Key="more")


def test_admin_sets_quotas_and_that_of_a_prefix_outlives_its_objects(cluster, bucket, agent_keys):
    admin = cluster.client(**cluster.add_user("boss", "--role", "admin"))
    assert admin.quotas.of_user("agent") is None
    admin.put(bucket, "d/a", b"1")
    admin.quotas.set(f"{bucket}/d", max_bytes=1)
    admin.delete(bucket, "d/a")
    with pytest.raises(QuotaExceeded):
        admin.put(bucket, "d/a", b"12")


def test_part_with_another_name_does_not_pay_for_the_object(cluster, client, s3, bucket):
    client.quotas.set(bucket, max_bytes=1500)
    upload, parts = stage(s3, bucket, "a", 1000)
    cluster.run("ln", f"/.s3-uploads/{bucket}/{upload['UploadId']}/00001", f"/{bucket}/kept")
    with exceeded():
        s3.complete_multipart_upload(**upload, MultipartUpload=parts)
    assert usage(client, bucket)[0] == 1001


def test_private_object_is_replaced_within_the_quota(cluster, client, agent_keys, home):
    agent = cluster.client(**agent_keys)
    client.quotas.set(f"agents/{home}", max_bytes=3 * MIB)
    agent.put("agents", f"{home}/a", b"")
    cluster.run("chmod", "600", f"/agents/{home}/a")
    agent.put("agents", f"{home}/a", bytes(2 * MIB))
    agent.put("agents", f"{home}/a", b"x" * (2 * MIB))
    with pytest.raises(QuotaExceeded):
        agent.put("agents", f"{home}/a", bytes(4 * MIB))
    assert agent.get("agents", f"{home}/a") == b"x" * (2 * MIB)
    assert usage(client, f"agents/{home}") == (2 * MIB, 2)


def test_unfinished_put_counts_until_its_connection_closes(cluster, client, s3, bucket):
    def await_usage(condition):
        deadline = time.monotonic() + 20
        while not condition(usage(client, bucket)[0]):
            assert time.monotonic() < deadline
            time.sleep(0.05)

    client.quotas.set(bucket, max_bytes=100 * MIB)
    url = s3.generate_presigned_url("put_object", {"Bucket": bucket, "Key": "a"})
    connection = HTTPConnection(cluster.plain.removeprefix("http://"), timeout=60)
    connection.request("PUT", url, bytes(40 * MIB), {"content-length": str(50 * MIB)})
    await_usage(lambda used: used > 0)
    connection.close()
    await_usage(lambda used: used == 0)
