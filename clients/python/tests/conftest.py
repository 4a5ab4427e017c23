import os
import uuid

import pytest

from cluster import HTTPS, Cluster

for name in list(os.environ):
    if name.startswith(("AWS_", "SANDSTORE_")) or name in ("RANK", "WORLD_SIZE"):
        del os.environ[name]
os.environ.update(
    AWS_EC2_METADATA_DISABLED="true",
    HF_ENDPOINT=HTTPS,  # Offline mode would block S3 too.
    HF_HUB_DISABLE_TELEMETRY="1",
    HF_UPDATE_DOWNLOAD_COUNTS="0",
    SANDSTORECONFIG="off",
    no_proxy="*",
)


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("cluster"))
    try:
        cluster.start()
        cluster.start_plain()
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture
def client(cluster):
    return cluster.client()


@pytest.fixture
def bucket(client):
    name = uuid.uuid4().hex
    client.create_bucket(name)
    return name


@pytest.fixture(scope="session")
def s3(cluster):
    return cluster.boto3()


@pytest.fixture(scope="session")
def agent_keys(cluster):
    """The keys of a user who may only write in the bucket `agents` and read in `library`."""
    for bucket in ("agents", "library"):
        cluster.client().create_bucket(bucket)
        cluster.run("chmod", "755", f"/{bucket}")
    return cluster.add_user("agent", "--tree", "/agents=user", "--tree", "/library=reader")


@pytest.fixture
def home(client, bucket, agent_keys):
    """An empty prefix in `agents` that belongs to that user."""
    client.workspaces.clone(bucket, f"agents/{bucket}", owner="agent")
    return bucket
