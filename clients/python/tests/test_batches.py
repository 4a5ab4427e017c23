import array
import gzip
import hashlib
import io
import json
import os
import subprocess
import tarfile

import pytest

from sandstore import AccessDenied, BatchDataset, Item, NotFound, SandstoreError
from sandstore._tar import pack
from sandstore._transport import Request, Transient

AWKWARD_KEYS = [
    "a",
    "a/b",
    "a/b/c",
    "dir/",
    "/rooted",
    "./dot",
    "../up",
    "x//y",
    "sp ace+%2F?#&=",
    "line\nfeed",
    "back\\slash",
    "日本語/😀",
    "é" * 300,
    "long/" + "n" * 1019,
    "__404__/present",
    ".s3o-a",
]


def outcomes(client, bucket, items):
    return [each if isinstance(each, bytes) else each.code for each in client.iter_batch(bucket, items)]


def moss(client, bucket, body):
    body = body if isinstance(body, bytes) else json.dumps(body).encode()
    return client._transport.call(Request("GET", f"/v1/ml/moss/{bucket}", body))[0]


def test_any_key_is_an_ordinary_object(client, bucket):
    objects = {key: os.urandom(100 * i) for i, key in enumerate(AWKWARD_KEYS)}
    client.put_batch(bucket, objects)
    assert client.get_batch(bucket, objects) == list(objects.values())
    assert list(client.keys(bucket)) == sorted(objects)
    for key, data in objects.items():
        assert client.get_with_etag(bucket, key) == (data, f'"{hashlib.md5(data).hexdigest()}"')


def test_batch_moves_an_object_that_is_in_the_way_of_its_directory(client, bucket):
    client.put(bucket, "a", b"1")
    client.put_batch(bucket, {"a/b/c": b"2"})
    assert client.get_batch(bucket, ["a", "a/b/c"]) == [b"1", b"2"]


def test_ranges_and_errors_are_per_item(client, bucket):
    client.put_batch(bucket, {"d/a": b"0123456789"})
    items = [
        Item("d/a", start=8),
        "none",
        "d",
        Item("d/a", start=8, length=3),
        Item("d/a", bucket="other"),
        Item("d/a", length=2),
    ]
    assert outcomes(client, bucket, items) == [
        b"89",
        "NoSuchKey",
        "NoSuchKey",
        "InvalidRange",
        "NoSuchKey",
        b"01",
    ]
    with pytest.raises(FileNotFoundError, match="none does not exist"):
        client.get_batch(bucket, items)
    with pytest.raises(NotFound, match="NoSuchBucket"):
        client.get_batch("other", ["a"])


def test_permissions_are_per_item_and_a_denied_write_stores_nothing(cluster, client, bucket):
    client.put_batch(bucket, {"public": b"1", "private": b"2", "closed/a": b"3"})
    cluster.run("chmod", "600", f"/{bucket}/private")
    cluster.run("chmod", "777", f"/{bucket}")
    client.put_batch(bucket, {"private": b"keeps its mode"})
    ann = cluster.client(**cluster.add_user("ann"))
    assert outcomes(ann, bucket, ["private", "public"]) == ["AccessDenied", b"1"]
    audit = [
        json.loads(line)
        for log in cluster.directory.rglob("audit.log")
        for line in log.read_text().splitlines()
    ]
    assert {line["files"][0] for line in audit if line.get("for") == "ann"} == {f"/{bucket}/private"}
    with pytest.raises(AccessDenied):
        ann.members(bucket, "private")
    with pytest.raises(AccessDenied, match="closed/b"):
        ann.put_batch(bucket, {"new/a": b"", "public": b"changed", "closed/b": b""})
    assert outcomes(client, bucket, ["public", "new/a"]) == [b"1", "NoSuchKey"]
    assert "new" not in cluster.run("ls", f"/{bucket}")


def test_put_many_and_get_batch_split_what_exceeds_a_request(client, bucket):
    objects = {f"{i:0200}": os.urandom(10) for i in range(1100)}
    objects |= {"large": os.urandom(5 << 20), "array": array.array("d", [1, 2]), "empty": b""}
    client.put_many(bucket, objects)
    assert list(client.keys(bucket)) == sorted(objects)
    keys = [*objects, *["empty"] * 10_000]
    assert client.get_batch(bucket, keys) == [bytes(objects[key]) for key in keys]


def test_put_many_stores_the_rest_and_names_each_rejected_object(cluster, home, agent_keys):
    user, good = cluster.client(**agent_keys), [f"{home}/{i}" for i in range(4)]
    bad = [f"{home}/{'x' * 2000}", ""]
    with pytest.raises((SandstoreError, ValueError), match="cannot store 2 paths") as caught:
        user.put_many("agents", dict.fromkeys([bad[0], *good[:2], bad[1], *good[2:]], b""))
    assert sorted(caught.value.failures) == sorted(bad)
    assert list(user.keys("agents", f"{home}/")) == good


@pytest.mark.parametrize(("count", "size"), [(1025, 0), (1, (4 << 20) + 1), (1, 8 << 20)])
def test_write_beyond_a_limit_is_rejected(client, bucket, count, size):
    objects = [(str(i), bytes(size)) for i in range(count)]
    with pytest.raises(ValueError, match="use put_many"):
        client.put_batch(bucket, objects)
    with pytest.raises(SandstoreError, match="EntityTooLarge"):
        client._transport.call(Request("PUT", f"/v1/ml/batch/{bucket}", pack(objects)))
    assert list(client.keys(bucket)) == []


def test_write_at_both_limits_succeeds(client, bucket):
    objects = {f"train/{i}.jpg": os.urandom(4096) for i in range(1024)}
    client.put_batch(bucket, objects)
    assert client.get_batch(bucket, objects) == list(objects.values())


@pytest.mark.parametrize(
    "body", [b"", b"text" * 300, pack([("a", b"1")])[:1024], pack([("a", b"1")] * 2)], ids=len
)
def test_invalid_archive_stores_nothing(client, bucket, body):
    with pytest.raises(SandstoreError, match="InvalidArgument"):
        client._transport.call(Request("PUT", f"/v1/ml/batch/{bucket}", body))
    assert list(client.keys(bucket)) == []


def test_response_is_a_standard_tar_archive(client, bucket):
    long = "é" * 90
    client.put_batch(bucket, {"a": b"abc", long: b"d"})
    items = [{"objname": "a", "opaque": "AA=="}, {"objname": "b", "archpath": "m"}, {"objname": long}]
    for omit_bucket, prefix in ((True, ""), (False, bucket + "/")):
        body = moss(client, bucket, {"in": items, "strm": True, "coer": True, "onob": omit_bucket})
        with tarfile.open(fileobj=io.BytesIO(body), mode="r|") as tar:
            members = [(each.name, tar.extractfile(each).read()) for each in tar]
        assert members == [(prefix + "a", b"abc"), (f"__404__/{prefix}b/m", b""), (prefix + long, b"d")]


def test_without_coer_a_missing_item_fails_the_request(client, bucket):
    client.put(bucket, "large", bytes(2 << 20))
    with pytest.raises(NotFound):
        moss(client, bucket, {"in": [{"objname": "none"}], "strm": True})
    late = json.dumps({"in": [{"objname": "large"}, {"objname": "none"}], "strm": True}).encode()
    with (
        pytest.raises(Transient),
        client._transport.attempt(Request("GET", f"/v1/ml/moss/{bucket}", late)) as response,
    ):
        response.read()


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"in": []}, "1 to 10000 items"),
        ({"in": [{"objname": "a"}] * 10_001}, "has 10001"),
        ({"in": [{}] * 100_000}, "at most 10000 items"),
        ({"in": [{"objname": "a" * 1000}] * 2100}, "EntityTooLarge"),
        ({"in": [{"objname": "a", "offset": 1}]}, "item 0: the field 'offset'"),
        ({"in": [{"objname": "a", "start": 1}]}, "invalid range"),
        ({"in": [{"objname": "a", "length": "1"}]}, "must be an integer"),
        ({"in": [{"objname": "\ud800"}]}, "valid Unicode"),
        ({"in": [{"objname": "a", "bucket": ".s3-uploads"}]}, "valid bucket"),
        ({"strm": False}, "set strm"),
        ({"mime": ".zip"}, ".zip is not supported"),
    ],
)
def test_invalid_read_is_rejected_with_its_reason(client, bucket, change, message):
    with pytest.raises(SandstoreError, match=message):
        moss(client, bucket, {"in": [{"objname": "a"}], "strm": True} | change)


@pytest.mark.parametrize("options", [[], ["--format=pax"]])
def test_members_of_a_shard_from_tar(client, bucket, tmp_path, options):
    files = {"0.cls": b"7", "0.seg.png": os.urandom(700), "ü" * 100 + ".cls": b""}
    for name, data in files.items():
        (tmp_path / name).write_bytes(data)
    os.link(tmp_path / "0.cls", tmp_path / "1.cls")
    os.symlink("/etc/passwd", tmp_path / "2.cls")
    names = sorted("./" + file.name for file in tmp_path.iterdir())
    shard = subprocess.check_output(["tar", *options, "-cf", "-", "-C", tmp_path, *names])
    client.put_batch(bucket, {"s.tar": shard, "s.tgz": gzip.compress(shard)})
    with pytest.raises(SandstoreError, match="--hard-dereference"):
        BatchDataset.from_shards(client, bucket, ["s.tar"])
    command = ["tar", *options, "--hard-dereference", "--exclude=2.cls", "-cf", "-", "-C", tmp_path, *names]
    client.put(bucket, "copies.tar", subprocess.check_output(command))
    dataset = BatchDataset.from_shards(client, bucket, ["copies.tar"])
    assert list(dataset) == [{"cls": b"7", "seg.png": files["0.seg.png"]}, {"cls": b"7"}, {"cls": b""}]
    members = client.members(bucket, "s.tar")
    assert [member.name for member in members] == sorted([*files, "1.cls"])
    assert client.get_batch(bucket, [Item("s.tar", "1.cls")]) == [b"7"]
    items = [Item("s.tar", "./0.seg.png", 690), Item("s.tar", "2.cls"), Item("s.tgz", "0.cls")]
    assert outcomes(client, bucket, items) == [files["0.seg.png"][690:], "NoSuchKey", "InvalidArgument"]


def test_member_of_a_replaced_shard_is_gone(client, bucket):
    client.put_batch(bucket, {"s.tar": pack([("old", b"1")]), "s.tar/x": b""})
    assert outcomes(client, bucket, [Item("s.tar", "old")]) == [b"1"]
    client.delete(bucket, "s.tar/x")
    client.put(bucket, "s.tar", pack([("new", b"2")]))
    assert outcomes(client, bucket, [Item("s.tar", "old"), Item("s.tar", "new")]) == ["NoSuchKey", b"2"]


@pytest.mark.parametrize("command", ["put", "sync", "restore"])
def test_command_packs_small_files_and_keeps_their_attributes(cluster, bucket, tmp_path, command):
    source = tmp_path / "source"
    source.mkdir()
    for i in range(300):
        (source / str(i)).write_bytes(os.urandom(300 * i))
    (source / "7").chmod(0o771)
    target = f"/{bucket}/tree"
    if command == "restore":
        cluster.run("put", source, f"/{bucket}/original")
        cluster.run("backup", f"/{bucket}/original", tmp_path / "backup")
    arguments = {
        "put": (source, target),
        "sync": (source, "sand:" + target),
        "restore": (tmp_path / "backup", target),
    }
    cluster.run(command, *arguments[command])
    assert json.loads(cluster.run("fsck", "--data-only", "--json", target))["blocks"] == 4  # 12.8 MiB
    cluster.run("get", target, tmp_path / "copy")

    def contents(directory):
        return {f.name: (f.read_bytes(), f.stat().st_mode, f.stat().st_mtime_ns) for f in directory.iterdir()}

    assert contents(tmp_path / "copy") == contents(source)
