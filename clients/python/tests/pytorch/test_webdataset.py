"""Compares `from_shards` with the WebDataset library, and reads it through PyTorch's wrappers."""

import io
import random
import tarfile
from itertools import combinations

import pytest
from torch.utils import data as torch_data
from webdataset import TarWriter
from webdataset.tariterators import group_by_keys, tar_file_expander

from sandstore import BatchDataset, ConcatDataset, InvalidData, SandstoreError
from shards import record_requests, tar

DIRECTORIES = ["", "", "", "./", "/", "a/", "a.b/", "__m__/", "./__m__/", "x\n.y/", "d" * 120 + "/"]
STEMS = ["0", "0", "1", "2", "", "._0", "__0", "é", "b\udce4r", "b\udcf6r", "x\n", "n" * 90]
EXTENSIONS = ["", ".", ".jpg", ".JPG", ".txt", ".cls", ".seg.png", ".Ä", ".\udce4", ".\udcf6", ".x__", ".npy"]
OTHERS = [tarfile.DIRTYPE, tarfile.FIFOTYPE]


def generate(generator):
    members = []
    for _ in range(generator.randint(1, 12)):
        key = generator.choice(DIRECTORIES) + generator.choice(STEMS)
        for extension in generator.sample(EXTENSIONS, generator.randint(1, 3)):
            data = generator.randbytes(generator.choice([0, 1, 511, 512, 513, 3000, 70_000]))
            other = generator.choice(OTHERS), "0.jpg"
            members.append((key + extension or "x", other if generator.random() < 0.1 else data))
    format = generator.choice([tarfile.USTAR_FORMAT, tarfile.GNU_FORMAT, tarfile.PAX_FORMAT])
    return tar(members, format, pax_headers=generator.choice([{}, {"comment": "global"}]))


def of_webdataset(shard):
    files = tar_file_expander([{"url": "", "stream": io.BytesIO(shard)}])
    return [
        (
            sample["__key__"],
            {name: data for name, data in sample.items() if name not in ("__key__", "__url__")},
        )
        for sample in group_by_keys(files)
    ]


def is_unsorted(samples):
    """The documented exception: a key occurs again, but no name does."""
    keys = [key.removeprefix("./") for key, _ in samples]
    names = [(key, field) for key, (_, data) in zip(keys, samples, strict=True) for field in data]
    return len(set(keys)) < len(keys) and len(set(names)) == len(names)


def has_split_sample(samples):
    parts = [(key.removeprefix("./"), set(data)) for key, data in samples]
    return any(a[0] == b[0] and not a[1] & b[1] for a, b in combinations(parts, 2))


def of_sandstore(client, bucket, key):
    dataset = BatchDataset.from_shards(client, bucket, [key])
    fetched = dataset.fetch(range(len(dataset)))
    assert list(dataset.samples) == [sample for sample, _ in fetched]
    assert [dataset[i] for i in range(len(dataset))] == [data for _, data in fetched]
    return fetched


def test_generated_shards_give_the_same_samples_or_both_fail(client, bucket):
    rejected = samples = 0
    for seed in range(120):
        shard = generate(random.Random(seed))
        client.put(bucket, str(seed), shard)
        try:
            expected = of_webdataset(shard)
        except ValueError:
            rejected += 1
            with pytest.raises(SandstoreError, match="repeated in its sample"):
                of_sandstore(client, bucket, str(seed))
            continue
        expected = [(key, data) for key, data in expected if not key.endswith("/")]  # Hidden files.
        if is_unsorted(expected):
            continue
        try:
            fetched = of_sandstore(client, bucket, str(seed))
        except InvalidData:
            assert has_split_sample(expected), seed
            continue
        assert [list(data.items()) for _, data in fetched] == [list(d.items()) for _, d in expected], seed
        for (sample, _), (key, _) in zip(fetched, expected, strict=True):
            assert all(item.member.startswith(key.removeprefix("./") + ".") for item in sample.values())
        samples += len(expected)
    assert rejected > 0 and samples > 200


def test_shard_from_webdatasets_writer(client, bucket):
    buffer = io.BytesIO()
    with TarWriter(buffer) as writer:
        for i in range(50):
            writer.write({"__key__": f"{i % 7:06}", "cls": i, "txt": "x" * i})
    client.put(bucket, "0.tar", buffer.getvalue())
    expected = [data for _, data in of_webdataset(buffer.getvalue())]
    assert [data for _, data in of_sandstore(client, bucket, "0.tar")] == expected
    assert len(expected) == 50


class Numbers(BatchDataset):
    def __getitem__(self, index):
        return int(super().__getitem__(index)["cls"])


def test_loader_applies_a_subclass_through_wrappers_with_one_request(client, bucket, monkeypatch):
    client.put(bucket, "0.tar", tar([(f"{i}.cls", b"%d" % i) for i in range(8)]))
    dataset = Numbers.from_shards(client, bucket, ["0.tar"])
    even = torch_data.Subset(dataset, [0, 2, 4, 6])
    for wrapped, expected in (
        (dataset, [*range(8)]),
        (even, [0, 2, 4, 6]),
        (torch_data.Subset(dataset + dataset, [15, 1]), [7, 1]),
        (ConcatDataset([even, torch_data.ConcatDataset([even, dataset])]), [0, 2, 4, 6] * 2 + [*range(8)]),
    ):
        with monkeypatch.context() as patch:
            requests = record_requests(client, patch)
            (batch,) = torch_data.DataLoader(wrapped, batch_size=16)
        assert (batch.tolist(), len(requests)) == (expected, 1)
    loader = torch_data.DataLoader(
        dataset + even, batch_size=12, num_workers=1, multiprocessing_context="fork"
    )
    assert [batch.tolist() for batch in loader] == [[*range(8), 0, 2, 4, 6]]
