"""`sandstore model` and `sandstore import hf://`, with real nodes and a mock of the public Hub."""

import random
import signal
import subprocess
import time
from pathlib import Path

import pytest
from hubs import COMMIT, Hub, mock_hub, read, write

WEIGHTS = random.Random(2).randbytes(3 << 20)
UPSTREAM = {"a.json": b"{}", "d/ü #.txt": b"text", "d/w.bin": WEIGHTS, "empty": b"", "tiny.bin": b"lfs"}


def stored(hub: Hub, directory: str) -> dict[str, bytes]:
    copy = hub.scratch / f"copy-{len(list(hub.scratch.iterdir()))}"
    hub.cluster.run("get", "-q", directory, copy)
    return read(copy)


def test_known_contents_are_not_copied_again(hub: Hub, name: str) -> None:
    first = hub.publish(name, {"w": WEIGHTS, "x/y": b"1"})
    second = hub.publish(name, {"w": WEIGHTS[::-1], "x": b"2"})
    third = hub.publish(name, {"renamed/w": WEIGHTS, "x": b"2", "new": b"3"})
    again = hub.publish(name, {"w": WEIGHTS, "x/y": b"1"})
    assert [each["copied_files"] for each in (first, second, third, again)] == [2, 2, 1, 0]
    assert (again["version"], again["tags"]) == (first["version"], ["main"])
    assert hub.download(name, third["version"]) == {"renamed/w": WEIGHTS, "x": b"2", "new": b"3"}
    assert stored(hub, first["path"]) == {"w": WEIGHTS, "x/y": b"1"}


def test_directory_in_the_store_is_published_and_stays_independent(hub: Hub, name: str, bucket: str) -> None:
    client = hub.cluster.client()
    client.put_many(bucket, [("out/w", WEIGHTS), ("out/d/c", b"c"), ("out/log", b"log")])
    hub.cluster.run("chmod", "600", f"/{bucket}/out/w")
    hub.json("model", "publish", f"sand:/{bucket}/out", name, "--exclude", "log")
    client.put(bucket, "out/w", b"later")
    assert hub.download(name) == {"w": WEIGHTS, "d/c": b"c"}


def test_tags_move_and_a_deleted_version_leaves_nothing(hub: Hub, name: str) -> None:
    old = hub.publish(name, {"a": b"old"}, "--tag", "v1")["version"]
    new = hub.publish(name, {"b": b"secret"}, "--tag", "v2", "--keep-main")["version"]
    assert hub.download(name) == {"a": b"old"}
    hub.cluster.run("model", "tag", name, "main", "v2")
    hub.cluster.run("model", "untag", name, "v1")
    listed = hub.json("model", "list", name)
    assert [(each["version"], each["tags"]) for each in listed] == [(new, ["main", "v2"]), (old, [])]
    assert "is main" in hub.error("model", "delete", name, "v2")
    hub.cluster.run("model", "tag", name, "main", old[:7])
    hub.cluster.run("model", "delete", name, "v2")
    assert not hub.api.revision_exists(name, new) and not hub.api.revision_exists(name, "v2")
    assert stored(hub, f"/hub/models/{name}/files") == {"a": b"old"}
    hub.cluster.run("model", "delete", name, "main")
    assert not hub.api.repo_exists(name)
    assert hub.json("snapshot", "list", f"/hub/models/{name}/files") == []


def test_bad_sources_publish_nothing(hub: Hub, name: str) -> None:
    source = write(hub.scratch / "source", {"a": b"a", ".git/config": b"", ".cache/huggingface/x": b""})
    (source / "link").symlink_to("a")
    assert "-L" in hub.error("model", "publish", source, name)
    assert "no files" in hub.error("model", "publish", source, name, "--exclude", "*")
    assert "invalid tag" in hub.error("model", "publish", source, name, "--tag", "../x")
    assert "invalid name" in hub.error("model", "publish", source, "acme/..")
    assert not hub.api.repo_exists(name)
    hub.json("model", "publish", source, name, "-L")
    assert hub.download(name) == {"a": b"a", "link": b"a"}


def test_two_users_publish_concurrently(hub: Hub, name: str) -> None:
    directory, certificates = f"/hub/models/team{name[4:]}", hub.cluster.directory / "certs"
    hub.cluster.run("mkdir", "-p", directory)
    for user in ("writer-0", "writer-1"):
        hub.cluster.run("user", "add", user)
        hub.cluster.run("certs", "create", certificates, "--client", user)
        hub.cluster.run("share", directory, user, "--write")
    hub.cluster.run("share", directory, "consumer")
    name = "team" + name[4:]
    contents = [{"same": WEIGHTS, "d/w": WEIGHTS[i + 1 :], f"d/{i}/c": b"c"} for i in range(4)]
    publishers = []
    for i, files in enumerate(contents):
        source = write(hub.scratch / f"source-{i}", files)
        for path in source.rglob("*"):
            path.chmod(0o700)
        certs = str(certificates / f"writer-{i % 2}")
        publishers.append(
            hub.start("model", "publish", source, name, "--tag", f"t{i}", SANDSTORE_CERTS=certs)
        )
    for publisher in publishers:
        errors = publisher.communicate(timeout=180)[1]
        assert publisher.returncode == 0, errors
    assert [hub.download(name, f"t{i}") for i in range(4)] == contents
    assert "EACCES" in hub.error("model", "tag", name, "x", "main", "--as", "4711")


def interrupt(hub: Hub, name: str, source: Path, how: signal.Signals) -> "subprocess.Popen[str]":
    """Signals a publisher once it has stored its first file."""
    publisher = hub.start("model", "publish", "-q", "--parallel", "1", source, name)
    client, deadline = hub.cluster.client(), time.monotonic() + 60
    prefix = f"models/{name}/files/new/"
    while not any(
        key.removeprefix(prefix).isdigit() for key in client.keys("hub", prefix)
    ):  # Not a partial one.
        assert time.monotonic() < deadline
    publisher.send_signal(how)
    return publisher


def test_killed_or_paused_publisher_causes_no_wrong_version(hub: Hub, name: str) -> None:
    """Both cases share the minute in which the locks lapse."""
    files = {f"new/{i}": random.Random(i).randbytes(4 << 20) for i in range(24)}
    source, other = write(hub.scratch / "source", files), {"new/0": b"other"}
    for each in (name, name + "-paused"):
        hub.publish(each, {"old": b"old"})
    interrupt(hub, name, source, signal.SIGKILL).communicate()
    paused = interrupt(hub, name + "-paused", source, signal.SIGSTOP)
    try:
        assert hub.download(name) == hub.download(name + "-paused") == {"old": b"old"}
        assert hub.json("model", "publish", source, name)["copied_files"] < len(files)
        hub.publish(name + "-paused", other)
    finally:
        paused.send_signal(signal.SIGCONT)
    paused.communicate(timeout=180)
    assert paused.returncode != 0
    assert hub.download(name) == files
    assert hub.download(name + "-paused") == other
    assert len(hub.json("model", "list", name + "-paused")) == 2


def test_import_keeps_the_commit_and_gives_the_cdn_no_token(hub: Hub, name: str) -> None:
    with mock_hub(UPSTREAM) as mock:
        variables = {"HF_ENDPOINT": mock.endpoint, "HF_TOKEN": "hf_secret"}
        assert "HF_TOKEN" in hub.error("import", f"hf://{name}", HF_ENDPOINT=mock.endpoint)
        assert hub.json("import", f"hf://{name}@v1", **variables)["version"] == COMMIT
        assert hub.json("import", f"hf://{name}", **variables)["copied"] == 0
        part = hub.json("import", f"hf://{name}@part", "--prefix", "d/", **variables)
    assert mock.cdn_requests == [(None, 0)] * 2
    assert hub.download(name, COMMIT) == hub.download(name, "v1") == hub.download(name) == UPSTREAM
    assert part["version"] != COMMIT and set(hub.download(name, "part")) == {"d/ü #.txt", "d/w.bin"}


@pytest.mark.parametrize("ignores_ranges", [False, True])
def test_import_resumes_a_file(hub: Hub, bucket: str, name: str, ignores_ranges: bool) -> None:
    with mock_hub({"w.bin": WEIGHTS}) as mock:
        command = ("import", f"hf://datasets/{name}", f"/{bucket}")
        variables = {"HF_ENDPOINT": mock.endpoint, "HF_TOKEN": "hf_secret"}
        mock.cut_after, mock.fail_from = 1 << 20, 2 << 20
        message = hub.error(*command, **variables)
        assert "403" in message and "classified" not in message
        assert "w.bin" not in list(hub.cluster.client().keys(bucket))
        mock.cut_after, mock.fail_from, mock.ignores_ranges = None, None, ignores_ranges
        assert [hub.json(*command, **variables)["current"] for _ in range(2)] == [0, 1]
    assert [offset >> 20 for _, offset in mock.cdn_requests] == [0, 1, 2, 2]
    assert stored(hub, f"/{bucket}") == {"w.bin": WEIGHTS}


@pytest.mark.parametrize("path", ["a.json", "d/w.bin", "tiny.bin"])
def test_import_rejects_corrupt_contents(hub: Hub, bucket: str, name: str, path: str) -> None:
    with mock_hub(UPSTREAM) as mock:
        mock.served[path] = UPSTREAM[path][::-1]
        for target in ([], [f"/{bucket}"]):
            message = hub.error(
                "import", f"hf://{name}", *target, HF_ENDPOINT=mock.endpoint, HF_TOKEN="hf_secret"
            )
            assert f"{path} does not match" in message
    assert not hub.api.repo_exists(name)
    assert path not in stored(hub, f"/{bucket}")


@pytest.mark.parametrize("path", ["../escaped", "/escaped", "d/../../escaped", "..\\escaped", "a/b"])
def test_import_rejects_names_outside_its_tree(hub: Hub, bucket: str, name: str, path: str) -> None:
    with mock_hub({"a": b"a", path: b"x"}) as mock:
        command = ("import", f"hf://{name}", f"/{bucket}/d")
        assert path in hub.error(*command, HF_ENDPOINT=mock.endpoint, HF_TOKEN="hf_secret")
    assert stored(hub, f"/{bucket}") == {}
