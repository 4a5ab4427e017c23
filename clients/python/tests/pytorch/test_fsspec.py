"""fsspec's own tests for implementations, and what they omit."""

import gzip
import io
import pickle
import subprocess
import sys

import fsspec
import pytest
from fsspec.tests import abstract
from test_checkpoint_leftovers import uploads

from cluster import ROOT, free_port
from sandstore import AlreadyExists, NotFound, PreconditionFailed, QuotaExceeded, Unavailable, _streams
from sandstore._errors import error_for
from sandstore._transport import Transport
from sandstore.fsspec import FileSystem

PART = 5 << 20


class Fixtures(abstract.AbstractFixtures):
    @pytest.fixture
    def fs(self, client):
        return fsspec.filesystem("sandstore", client=client)

    @pytest.fixture
    def fs_path(self, bucket):
        return bucket


class TestCopy(abstract.AbstractCopyTests, Fixtures):
    pass


class TestGet(abstract.AbstractGetTests, Fixtures):
    pass


class TestPut(abstract.AbstractPutTests, Fixtures):
    pass


class TestOpen(abstract.AbstractOpenTests, Fixtures):
    pass


class TestPipe(abstract.AbstractPipeTests, Fixtures):
    pass


@pytest.fixture
def fs(client, monkeypatch):
    monkeypatch.setattr(FileSystem, "client", client)
    monkeypatch.setattr(_streams, "PART_BYTES", PART)
    return fsspec.filesystem("sandstore")


def test_glob_and_listings_find_objects_that_have_no_directory_marker(fs, client, bucket):
    client.put_batch(bucket, dict.fromkeys(["d-1", "d/a.txt", "d/b ü+.bin", "d/e/c.txt"], b"0123"))
    assert fs.glob(f"sandstore://{bucket}/d/*.txt") == [f"{bucket}/d/a.txt"]
    assert fs.glob(f"{bucket}/**/*.txt") == [f"{bucket}/d/a.txt", f"{bucket}/d/e/c.txt"]
    assert fs.ls(f"{bucket}/d/a.txt", detail=False) == [f"{bucket}/d/a.txt"]
    assert (fs.isdir(f"{bucket}/d"), fs.du(f"{bucket}/d"), fs.glob(f"{bucket}/absent/*")) == (True, 12, [])
    assert fs.cat_file(f"{bucket}/d/b ü+.bin", -3, -1) == b"12"
    assert len(fsspec.open_files(f"sandstore://{bucket}/d/*.*")) == 2
    with pytest.raises(NotFound):
        fs.ls(f"{bucket}/absent")
    fs.mv(f"{bucket}/d", f"{bucket}/moved", recursive=True)
    assert fs.find(bucket) == [
        f"{bucket}/{key}" for key in ["d-1", "moved/a.txt", "moved/b ü+.bin", "moved/e/c.txt"]
    ]
    fs.rm(bucket, recursive=True)
    assert not fs.exists(bucket)


OPENERS = {
    "binary": lambda fs, url: fs.open(url, "wb"),
    "text": lambda fs, url: fs.open(url, "w"),
    "append": lambda fs, url: fs.open(url, "ab"),
    "gzip": lambda fs, url: fs.open(url, "wb", compression="gzip"),
    "gzip text": lambda fs, url: fs.open(url, "w", compression="gzip"),
    "fsspec.open": lambda fs, url: fsspec.open(url, "wb"),
    "fsspec.open gzip text": lambda fs, url: fsspec.open(url, "wt", compression="gzip"),
}


def write(file, size):
    file.write("x" * size if isinstance(file, io.TextIOBase) else b"x" * size)


@pytest.mark.parametrize("size", [3, 2 * PART + 1])
@pytest.mark.parametrize("opener", OPENERS)
def test_interrupted_write_keeps_the_old_object_and_a_complete_one_replaces_it(fs, s3, bucket, opener, size):
    url = f"sandstore://{bucket}/file"
    fs.pipe(url, b"good")
    with pytest.raises(KeyboardInterrupt), OPENERS[opener](fs, url) as file:
        write(file, size)
        raise KeyboardInterrupt
    assert fs.cat(url) == b"good"
    assert not uploads(s3, bucket)
    try:
        raise KeyboardInterrupt
    except KeyboardInterrupt:  # A handler saves the program's state.
        with OPENERS[opener](fs, url) as file:
            write(file, size)
    stored = gzip.decompress(fs.cat(url)) if "gzip" in opener else fs.cat(url)
    assert stored == (b"good" if opener == "append" else b"") + b"x" * size


@pytest.mark.parametrize("opener", ["binary", "text", "gzip"])
def test_file_that_is_never_closed_is_stored_unless_it_would_replace_one(fs, bucket, opener):
    path = f"{bucket}/file"
    write(OPENERS[opener](fs, path), 3)
    stored = fs.cat(path)
    assert (gzip.decompress(stored) if opener == "gzip" else stored) == b"xxx"
    with pytest.warns(UserWarning, match="never closed"):
        write(OPENERS[opener](fs, path), 5)
    assert fs.cat(path) == stored
    fs.pipe(path, b"Without this, the tests would exit with an error.")


@pytest.mark.parametrize("opener", OPENERS)
def test_exit_with_status_0_in_a_with_block_stores_the_file(fs, bucket, opener):
    url = f"sandstore://{bucket}/file"
    fs.pipe(url, b"")
    with pytest.raises(SystemExit), OPENERS[opener](fs, url) as file:
        write(file, 3)
        sys.exit(0)
    assert (gzip.decompress(fs.cat(url)) if "gzip" in opener else fs.cat(url)) == b"xxx"


def test_recursive_operations_finish_the_rest_and_name_each_failure(fs, bucket, tmp_path, monkeypatch):
    names = ["a", "b", "c", "d"]
    for name in names:
        (tmp_path / "in" / name).parent.mkdir(exist_ok=True)
        (tmp_path / "in" / name).write_text(name)
    fs.put(f"{tmp_path}/in", f"{bucket}/all", recursive=True)
    attempt = Transport.attempt

    def reject(self, request):
        if request.path.endswith(("/a", "/c")):
            raise error_for("AccessDenied", "not yours")
        return attempt(self, request)

    monkeypatch.setattr(Transport, "attempt", reject)
    for source, operation in [
        (f"{tmp_path}/in", lambda path: fs.put(path, f"{bucket}/put", recursive=True)),
        (f"{bucket}/all", lambda path: fs.get(path, f"{tmp_path}/out", recursive=True)),
        (f"{bucket}/all", lambda path: fs.copy(path, f"{bucket}/copy", recursive=True)),
        (f"{bucket}/all", lambda path: fs.mv(path, f"{bucket}/moved", recursive=True)),
        (f"{bucket}/all", lambda path: fs.rm(f"{path}/*")),
    ]:
        with pytest.raises(PermissionError, match=f"{source}/c: AccessDenied") as caught:
            operation(source)
        assert list(caught.value.failures) == [f"{source}/a", f"{source}/c"]
    assert sorted(each.name for each in (tmp_path / "out").iterdir()) == ["b", "d"]
    assert fs.find(bucket) == [
        f"{bucket}/{key}"
        for key in ["all/a", "all/c", "copy/b", "copy/d", "moved/b", "moved/d", "put/b", "put/d"]
    ]


def test_recursive_delete_returns_the_way_back(fs, client, bucket):
    files = {f"{bucket}/{key}": b"data" for key in ("a/b/c/file", "a/b/other", "stays")}
    fs.pipe(files)
    (undo,) = fs.rm([f"{bucket}/a/b", f"{bucket}/a/b/c"], recursive=True)
    assert fs.find(bucket) == [f"{bucket}/stays"]
    client.snapshots.restore(undo.directory, undo.snapshot)
    assert fs.cat(list(files)) == files
    assert fs.rm(f"{bucket}/a", recursive=True, snapshot=False) == []


def test_brackets_in_a_name_never_delete_or_move_other_files(fs, bucket):
    fs.pipe({f"{bucket}/s/page": b"", f"{bucket}/[slug]/page": b"slug"})
    fs.mv(f"{bucket}/[slug]/*", f"{bucket}/[id]/")
    assert fs.cat(f"{bucket}/[id]/page") == b"slug"
    fs.rm(f"{bucket}/[id]", recursive=True)
    for path in (f"{bucket}/[sx]", f"{bucket}/[sx]/*"):
        with pytest.raises(NotFound):
            fs.rm(path, recursive=True)
        with pytest.raises(NotFound):
            fs.mv(path, f"{bucket}/elsewhere", recursive=True)
    assert fs.find(bucket) == [f"{bucket}/s/page"]


@pytest.mark.parametrize("size", [3, PART + 1])
@pytest.mark.parametrize(("mode", "error"), [("xb", AlreadyExists), ("ab", PreconditionFailed)])
def test_exclusive_and_appending_writers_do_not_overwrite_a_rival(fs, bucket, mode, error, size):
    if mode == "ab":
        fs.pipe(f"{bucket}/file", b"old")
    with pytest.raises(error), fs.open(f"{bucket}/file", mode) as file:
        write(file, size)
        fs.pipe(f"{bucket}/file", b"rival")
    assert fs.cat(f"{bucket}/file") == b"rival"


def test_failed_store_raises_from_close(fs, client, bucket):
    client.quotas.set(bucket, max_bytes=1 << 20)
    with pytest.raises(QuotaExceeded), fsspec.open(f"sandstore://{bucket}/file", "w") as file:
        write(file, 3 * PART)
    assert fs.ls(bucket) == []


def test_move_onto_or_into_itself_loses_nothing(fs, bucket):
    fs.pipe(f"{bucket}/d/file", b"good")
    for source, target in [("d/file", "d/file"), ("d/file", "d/"), ("d", "d/sub")]:
        with pytest.raises(ValueError, match="itself"):
            fs.mv(f"{bucket}/{source}", f"sandstore://{bucket}/{target}", recursive=source == "d")
    assert fs.cat(f"{bucket}/**/file") == {f"{bucket}/d/file": b"good"}


@pytest.mark.parametrize(("pattern", "recursive"), [("*", True), ("**/*.json", False)])
def test_move_keeps_the_copies_that_its_pattern_matches(fs, bucket, pattern, recursive):
    fs.pipe({f"{bucket}/d/{name}.json": b"good" for name in "ab"})
    fs.mv(f"{bucket}/d/{pattern}", f"{bucket}/d/done/", recursive=recursive)
    assert fs.find(bucket) == [f"{bucket}/d/done/{name}.json" for name in "ab"]


@pytest.mark.parametrize("method", ["exists", "isdir", "isfile", "find", "glob", "walk"])
def test_outage_is_not_reported_as_a_missing_file(method):
    fs = FileSystem(endpoints=f"http://127.0.0.1:{free_port()}", access_key="k", secret_key="s", timeout=0.05)
    with pytest.raises(Unavailable):
        list(getattr(fs, method)("bucket/*"))


def test_pickled_file_systems_work_without_containing_the_secret(cluster, client, bucket):
    client.put(bucket, "file", b"data")
    options = cluster.client(cluster.plain).storage_options()
    for fs in [
        FileSystem(client),
        FileSystem(endpoints=cluster.plain, access_key=cluster.key, secret_key=cluster.secret),
        FileSystem(**client.storage_options()),
        fsspec.filesystem("s3", **options),
    ]:
        pickled = pickle.dumps(fs)
        assert cluster.secret.encode() not in pickled + repr(fs.storage_options).encode()
        assert pickle.loads(pickled).cat(f"{bucket}/file") == b"data"


def test_pandas_writes_and_reads_urls(fs, bucket):
    pandas = pytest.importorskip("pandas")
    table, url = pandas.DataFrame({"x": [1, 2]}), f"sandstore://{bucket}/table"
    table.to_csv(url + ".csv.gz", index=False)
    table.to_parquet(url + "/0.parquet")
    assert pandas.read_csv(url + ".csv.gz").equals(table)
    assert pandas.read_parquet(url).equals(table)


def test_installed_package_needs_no_import(cluster, client, bucket, tmp_path):
    client.put(bucket, "file", b"data")
    info = tmp_path / "sandstore-0.dist-info"
    info.mkdir()
    (info / "METADATA").write_text("Name: sandstore\nVersion: 0\n")
    declared = pytest.importorskip("tomllib").loads((ROOT / "clients/python/pyproject.toml").read_text())
    target = declared["project"]["entry-points"]["fsspec.specs"]["sandstore"]
    (info / "entry_points.txt").write_text(f"[fsspec.specs]\nsandstore = {target}\n")
    program = f"import fsspec; print(fsspec.open('sandstore://{bucket}/file', 'r').open().read())"
    output = subprocess.check_output(
        [sys.executable, "-c", program], cwd=tmp_path, env=cluster.variables(), timeout=60
    )
    assert output == b"data\n"
