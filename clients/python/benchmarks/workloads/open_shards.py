"""Times `from_shards` on a dataset of many samples whose indexes are stored."""

import io
import tarfile

import sandstore

from .options import BUCKET, Options
from .processes import measure_in_new_process
from .result import Result


def run(options: Options) -> Result:
    per_shard = -(-options.samples // options.shards)
    prefix = f"open-{options.shards}x{per_shard}/"
    _create(prefix, options.shards, per_shard)
    opens = [measure_in_new_process(_open, prefix) for _ in range(1 + options.rounds)]
    seconds, peak_bytes = zip(*opens, strict=True)
    result = Result(f"{options.shards} shards of {per_shard} samples")
    result.add("first open", "s", list(seconds[:1]))
    result.add("later opens", "s", list(seconds[1:]))
    result.add("peak resident memory", "MB", [max(peak_bytes) / 1e6])
    return result


def _create(prefix: str, shards: int, per_shard: int) -> None:
    """The shards are copies of one, which share its blocks. The marker follows their indexes."""
    import s3fs  # Not in the measured processes.

    client = sandstore.Client()
    client.create_bucket(BUCKET)
    marker = prefix.rstrip("/") + ".indexed"
    if next(client.keys(BUCKET, marker), None):
        return
    shard = io.BytesIO()
    with tarfile.open(fileobj=shard, mode="w") as archive:
        for number in range(per_shard):
            member = tarfile.TarInfo(f"{number:09}.cls")
            member.size = 1
            archive.addfile(member, io.BytesIO(b"0"))
    first, *others = (f"{BUCKET}/{prefix}{number:06}.tar" for number in range(shards))
    files = s3fs.S3FileSystem(**client.storage_options())
    files.pipe_file(first, shard.getvalue())
    for other in others:
        files.cp_file(first, other)
    _open(prefix)
    client.put(BUCKET, marker, b"")


def _open(prefix: str) -> None:
    client = sandstore.Client()
    sandstore.BatchDataset.from_shards(client, BUCKET, client.keys(BUCKET, prefix))
