"""pyarrow, DuckDB, deltalake and the AWS CLI write on one side, and read or delete on the other."""

import os
import shutil
import subprocess
import sys
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import deltalake
import duckdb
import pyarrow as pa
import pyarrow.dataset as ds
import pytest
from pyarrow.fs import S3FileSystem

from cluster import HTTPS, Cluster

ROWS = pa.table({"day": [1, 1, 2, 3], "value": [1, 20, 300, 4000]})
TOTAL = 4321


@dataclass
class User:
    """A member of the group that owns the buckets."""

    key: str
    secret: str
    ca: Path

    def arrow(self) -> S3FileSystem:
        return S3FileSystem(
            access_key=self.key,
            secret_key=self.secret,
            endpoint_override=HTTPS,
            region="us-east-1",
            tls_ca_file_path=str(self.ca),
        )

    def variables(self) -> dict[str, str]:
        return {
            "AWS_ACCESS_KEY_ID": self.key,
            "AWS_SECRET_ACCESS_KEY": self.secret,
            "AWS_ENDPOINT_URL": HTTPS,
            "AWS_REGION": "us-east-1",
        }

    def aws(self, *words: str) -> list[str]:
        environment = {**os.environ, **self.variables(), "AWS_CA_BUNDLE": str(self.ca)}
        command = [str(Path(sys.prefix, "bin/aws")), "--endpoint-url", HTTPS, *words]
        return subprocess.check_output(command, env=environment, text=True, timeout=120).split()


@pytest.fixture(scope="session")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    cluster = Cluster(tmp_path_factory.mktemp("cluster"))
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(AWS_EC2_METADATA_DISABLED="true", no_proxy="*", SSL_CERT_FILE=str(cluster.ca))
    os.umask(0o002)
    try:
        cluster.start()
        cluster.run("group", "add", "lab")
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture(scope="session")
def mount(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    directory = tmp_path_factory.mktemp("mount")
    cluster.run("mount", directory)
    yield directory
    subprocess.run(["umount", directory], check=True, timeout=60)


def member(cluster: Cluster, name: str) -> User:
    keys = cluster.add_user(name, "--group", "lab")
    return User(keys["access_key"], keys["secret_key"], cluster.ca)


@pytest.fixture(scope="session")
def ann(cluster: Cluster) -> User:
    return member(cluster, "ann")


@pytest.fixture(scope="session")
def bob(cluster: Cluster) -> User:
    return member(cluster, "bob")


@pytest.fixture
def bucket(cluster: Cluster, mount: Path, ann: User) -> Path:
    """Returns a bucket of the group as a directory of the mount."""
    directory = mount / uuid.uuid4().hex
    directory.mkdir()
    cluster.run("chown", "ann:lab", f"/{directory.name}")
    cluster.run("chmod", "2775", f"/{directory.name}")
    return directory


def connect() -> duckdb.DuckDBPyConnection:
    """DuckDB works only on the mount: it rejects conda-forge's unsigned extension for S3."""
    return duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})


def total(glob: str) -> int:
    return int(connect().sql(f"SELECT sum(value) FROM read_parquet('{glob}')").fetchall()[0][0])


def write_dataset(path: str, filesystem: S3FileSystem | None = None, name: str = "part") -> None:
    ds.write_dataset(
        ROWS,
        path,
        filesystem=filesystem,
        format="parquet",
        partitioning=["day"],
        partitioning_flavor="hive",
        basename_template=name + "-{i}.parquet",
        existing_data_behavior="overwrite_or_ignore",
    )


def test_datasets_of_two_users_over_s3_match_every_glob_on_the_mount(
    bucket: Path, ann: User, bob: User
) -> None:
    write_dataset(f"{bucket.name}/table", ann.arrow(), "ann")
    write_dataset(f"{bucket.name}/table", bob.arrow(), "bob")

    assert len([path for path in bucket.rglob("*") if path.is_file()]) == 6
    assert total(f"{bucket}/table/*/*") == 2 * TOTAL
    assert total(f"{bucket}/table/**") == 2 * TOTAL
    assert ds.dataset(bucket / "table", partitioning="hive").count_rows() == 8

    shutil.rmtree(bucket / "table")
    assert bob.aws("s3", "ls", f"s3://{bucket.name}") == []


def test_dataset_from_the_mount_is_read_and_deleted_by_pyarrow(bucket: Path, bob: User) -> None:
    write_dataset(f"{bucket}/table")

    assert ds.dataset(f"{bucket.name}/table", filesystem=bob.arrow()).count_rows() == 4

    bob.arrow().delete_dir(f"{bucket.name}/table")
    assert os.listdir(bucket) == []


def test_partitions_from_duckdb_are_read_over_s3_and_deleted_by_aws(
    cluster: Cluster, bucket: Path, bob: User
) -> None:
    db = connect()
    db.register("source", ROWS)
    db.sql(f"COPY source TO '{bucket}/table' (FORMAT parquet, PARTITION_BY day)")

    table = ds.dataset(f"{bucket.name}/table", filesystem=bob.arrow()).to_table()
    assert sum(table["value"].to_pylist()) == TOTAL

    assert (bucket / "table").stat().st_mode & 0o777 == 0o755  # DuckDB's choice, so the group cannot delete.
    User(cluster.key, cluster.secret, cluster.ca).aws("s3", "rm", "--recursive", f"s3://{bucket.name}/table")
    assert list(bucket.rglob("*")) == [bucket / "table"]  # A new prefix would let the group in.


def test_delta_table_takes_commits_of_two_users_and_the_mount(bucket: Path, ann: User, bob: User) -> None:
    url = f"s3://{bucket.name}/table"
    deltalake.write_deltalake(url, ROWS, partition_by=["day"], storage_options=ann.variables())
    deltalake.write_deltalake(url, ROWS, mode="append", storage_options=bob.variables())
    deltalake.write_deltalake(bucket / "table", ROWS, mode="append")
    on_mount = deltalake.DeltaTable(bucket / "table")
    assert sum(on_mount.to_pyarrow_table()["value"].to_pylist()) == 3 * TOTAL

    on_mount.delete("day = 2")
    assert len(on_mount.vacuum(retention_hours=0, enforce_retention_duration=False, dry_run=False)) == 3
    over_s3 = deltalake.DeltaTable(url, storage_options=bob.variables())
    assert sum(over_s3.to_pyarrow_table()["value"].to_pylist()) == 3 * (TOTAL - 300)

    bob.aws("s3", "rm", "--recursive", url)
    assert os.listdir(bucket) == []


def test_aws_syncs_a_tree_from_the_mount_and_deletes_it(bucket: Path, ann: User, tmp_path: Path) -> None:
    for name in ("run/model/0", "run/optimizer/0"):
        (bucket / name).parent.mkdir(parents=True)
        (bucket / name).write_text(name)
    (bucket / "run/empty").mkdir()
    ann.aws("s3api", "put-object", "--bucket", bucket.name, "--key", "run/model/")

    ann.aws("s3", "sync", f"s3://{bucket.name}", str(tmp_path))
    assert sorted(path.read_text() for path in tmp_path.rglob("0")) == ["run/model/0", "run/optimizer/0"]

    ann.aws("s3", "rm", "--recursive", f"s3://{bucket.name}")
    assert os.listdir(bucket) == []
