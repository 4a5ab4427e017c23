import gzip
import json
import os
import pickle
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from sandstore import (
    AccessDenied,
    BatchDataset,
    ConcatDataset,
    InvalidData,
    Item,
    NotFound,
    PreconditionFailed,
    SandstoreError,
    Unavailable,
)
from sandstore._transport import Request
from shards import items_of, record_requests, tar

MEMBERS = [
    ("__meta__/0.json", b"skipped"),
    ("0.JPEG", b"cat"),
    ("README", bytes(3000)),
    ("0.seg.txt", b""),
    ("dir.d", (tarfile.DIRTYPE, "")),
    ("./.hidden", b"skipped"),
    ("dir/" + "n" * 200 + ".jpg", b"long"),
    ("0.jpeg", b"dog"),
    ("b\udce4r.jpg", b"1"),
    ("b\udcf6r.jpg", b"2"),
    ("LICENSE", b"skipped"),
]
SAMPLES = [
    {"jpeg": b"cat", "seg.txt": b""},
    {"jpg": b"long"},
    {"jpeg": b"dog"},
    {"jpg": b"1"},
    {"jpg": b"2"},
]


def numbered(client, bucket, shards=2, samples=10, padding=0):
    """Returns a dataset whose samples have their index as the field `i`."""
    for shard in range(shards):
        numbers = range(shard * samples, (shard + 1) * samples)
        members = [m for i in numbers for m in ((f"{i}.i", b"%d" % i), (f"{i}.bin", bytes(padding)))]
        client.put(bucket, f"{shard}.tar", tar(members))
    return BatchDataset.from_shards(client, bucket, [f"{shard}.tar" for shard in range(shards)])


def numbers(batch):
    return [int(data["i"]) for data in batch]


@pytest.mark.parametrize("format", [tarfile.GNU_FORMAT, tarfile.PAX_FORMAT])
def test_samples_are_consecutive_members_in_archive_order(client, bucket, format):
    client.put_batch(bucket, {"a.tar": tar(MEMBERS, format), "empty.tar": tar([])})
    dataset = BatchDataset.from_shards(client, bucket, ["a.tar", "empty.tar", "a.tar"])
    assert list(dataset) == dataset.__getitems__(range(10)) == SAMPLES * 2
    assert dataset.__getitems__([7, -1, 7, 0]) == [SAMPLES[2], SAMPLES[4], SAMPLES[2], SAMPLES[0]]
    described = list(dataset.samples)
    assert described[0] == {"jpeg": Item("a.tar", "0.JPEG"), "seg.txt": Item("a.tar", "0.seg.txt")}
    assert described[3] == {"jpg": Item("a.tar", "b\udce4r.jpg")}
    assert [dataset.samples[i] for i in (8, 2, 3, 4, -10)] == [described[i] for i in (8, 2, 3, 4, 0)]
    assert dataset.samples == described == [sample for sample, _ in dataset.fetch(range(10))]


def test_descriptions_of_repeated_names_lead_to_their_own_data(client, bucket):
    client.put(bucket, "a.tar", tar([("0.x", b"cat"), ("1.x", b""), ("0.x", b"dog")]))
    samples = BatchDataset.from_shards(client, bucket, ["a.tar"]).samples
    copied = pickle.loads(pickle.dumps(samples[::-1]))
    assert BatchDataset(client, bucket, copied).__getitems__(range(3)) == [
        {"x": b"dog"},
        {"x": b""},
        {"x": b"cat"},
    ]
    assert client.get_batch(bucket, [samples[0]["x"]._replace(start=1)]) == [b"at"]


@pytest.mark.parametrize(
    ("shard", "message"),
    [
        (tar([("0.jpg", b""), ("0.JPG", b"")]), "0.JPG"),
        (tar([("0.ä", b""), ("0.Ä", b"")]), "0.Ä"),
        (tar([("0.__key__", b"")]), "reserved"),
        (tar([("0.jpg", bytes(2000))])[:1500], "complete"),
        (gzip.compress(tar([("0.jpg", os.urandom(2000))])), "invalid tar entry"),
        (tar([("0.jpg", b"")], tarfile.PAX_FORMAT, pax_headers={"path": "1.jpg"}), "invalid tar entry"),
    ],
    ids=["repeated", "repeated in Unicode", "reserved", "truncated", "compressed", "global path"],
)
def test_invalid_shard_is_named_in_an_error(client, bucket, shard, message):
    client.put(bucket, "bad.tar", shard)
    with pytest.raises(SandstoreError, match=f"InvalidArgument: cannot read bad.tar: .*{message}"):
        list(BatchDataset.from_shards(client, bucket, ["bad.tar"]))


@pytest.mark.parametrize("samples", [1, 10])
def test_replaced_shard_is_an_error(client, bucket, samples):
    dataset = numbered(client, bucket)
    described = dataset.samples[19:]
    assert numbers([dataset[19]]) == [19]
    members = [(f"{i}.{field}", b"99") for i in range(10, 10 + samples) for field in ("i", "bin")]
    client.put(bucket, "1.tar", tar(members))
    for read in (
        lambda: dataset[10],
        lambda: dataset[19],
        lambda: list(dataset.samples),
        lambda: BatchDataset(client, bucket, described)[0],
    ):
        with pytest.raises(PreconditionFailed, match=r"1\.tar has changed"):
            read()
    client.delete(bucket, "1.tar")
    with pytest.raises(NotFound):
        dataset[10]
    numbered(client, bucket)
    assert numbers([dataset[19]]) == [19]


def test_folders_are_skipped_and_empty_ranges_are_read(client, bucket):
    client.put_batch(bucket, {"d/": b"", "d/0.tar": tar([("0.txt", b"")])})
    keys = list(client.keys(bucket))
    assert BatchDataset(client, bucket, client.keys(bucket)).samples == ["d/0.tar"]
    with pytest.warns(UserWarning, match="'d/' is a folder"):
        assert BatchDataset(client, bucket, keys).samples == keys
    assert list(BatchDataset.from_shards(client, bucket, keys)) == [{"txt": b""}]
    empty = Item("d/0.tar", start=512, length=0)
    assert client.get_batch(bucket, [empty, Item("d/0.tar", length=1), empty]) == [b"", b"0", b""]


def test_ambiguous_shard_is_rejected_and_repeated_keys_are_not(client, bucket):
    names = {
        "repeated": ["0.jpg", "0.txt", "1.jpg", "0.txt"],
        "unsorted": ["0.jpg", "1.jpg", "0.txt", "1.jpg"],
    }
    client.put_batch(bucket, {key: tar((name, b"") for name in each) for key, each in names.items()})
    assert len(BatchDataset.from_shards(client, bucket, ["repeated"])) == 3
    with pytest.raises(InvalidData, match=r"unsorted: the files of '0' are not adjacent.*--sort=name"):
        BatchDataset.from_shards(client, bucket, names)


def test_unsorted_shard_with_unique_names_gives_whole_samples_by_name(client, bucket, recwarn):
    names = {"sorted": ["5.jpg", "5.txt"], "unsorted": ["1.txt", "0.jpg", "1.jpg", "0.txt"]}
    client.put_batch(bucket, {key: tar((n, n.encode()) for n in each) for key, each in names.items()})
    dataset = pickle.loads(pickle.dumps(BatchDataset.from_shards(client, bucket, names)))
    expected = [{"jpg": b"%d.jpg" % i, "txt": b"%d.txt" % i} for i in (5, 0, 1)]
    assert dataset.__getitems__(range(len(dataset))) == expected
    assert not recwarn


def test_samples_of_shards_can_be_changed_in_place(client, bucket):
    dataset = numbered(client, bucket, samples=2)
    other = BatchDataset(client, bucket, dataset.samples)
    dataset.samples.reverse()
    del dataset.samples[1]
    dataset.samples.append(dataset.samples[0])
    assert numbers(dataset.__getitems__(range(len(dataset)))) == [3, 1, 0, 3]
    assert numbers(other.__getitems__(range(len(other)))) == [0, 1, 2, 3]


def test_shards_are_opened_one_at_a_time_after_a_timeout(client, bucket, monkeypatch):
    numbered(client, bucket, shards=6, samples=1)
    call, failures = client._transport.call, [Unavailable("Unavailable: no progress")]

    def slow(request):
        if request.path.endswith("/3.tar") and failures:
            raise failures.pop()
        return call(request)

    monkeypatch.setattr(client._transport, "call", slow)
    assert numbers(BatchDataset.from_shards(client, bucket, client.keys(bucket))) == list(range(6))
    assert not failures


def test_shards_with_stored_indexes_are_opened_together(client, bucket, monkeypatch):
    expected = numbers(numbered(client, bucket, shards=5, samples=2, padding=200_000))
    monkeypatch.setattr("sandstore._shards._SHARDS_PER_REQUEST", 3)
    keys = list(client.keys(bucket))
    requests = record_requests(client, monkeypatch)
    dataset = BatchDataset.from_shards(client, bucket, keys)
    assert [request.method for request in requests] == ["POST", "POST"]
    assert numbers(dataset) == expected == list(range(10))

    client.put(bucket, keys[1], tar([("7.i", b"7"), ("7.bin", bytes(300_000))]))
    requests.clear()
    dataset = BatchDataset.from_shards(client, bucket, [keys[4], keys[1], keys[4]])
    assert [request.path.rpartition("/")[2] for request in requests] == [bucket, keys[1]]
    assert numbers(dataset) == [8, 9, 7, 8, 9]
    with pytest.raises(FileNotFoundError, match="absent"):
        BatchDataset.from_shards(client, bucket, [keys[0], "absent"])


def test_request_for_stored_samples_has_a_bound_and_takes_only_keys(client, bucket):
    def post(items):
        body = json.dumps({"strm": True, "in": items}).encode()
        return client._transport.call(Request("POST", f"/v1/ml/samples/{bucket}", body))[0]

    assert post([{"objname": "absent"}] * 1000) == bytes(1024)
    for items in [{"objname": "absent"}] * 1001, [{"objname": "a", "archpath": "b"}]:
        with pytest.raises(SandstoreError, match="at most 1000 items"):
            post(items)


def test_consecutive_samples_are_one_range_per_shard_up_to_a_size(client, bucket, monkeypatch):
    dataset = numbered(client, bucket, padding=200_000)
    requests = record_requests(client, monkeypatch)
    assert numbers(dataset.__getitems__(range(2, 18))) == list(range(2, 18))
    monkeypatch.setattr("sandstore._shards._RANGE_BYTES_MAX", 1 << 20)
    assert numbers(dataset.__getitems__(range(10))) == list(range(10))
    assert [len(items_of(request)) for request in requests] == [2, 2]
    with ThreadPoolExecutor(4) as threads:
        blocks = threads.map(dataset.__getitems__, [range(i, i + 5) for i in range(0, 20, 5)])
        assert numbers(data for block in blocks for data in block) == list(range(20))


def test_dataset_takes_four_bytes_per_sample_and_its_index_is_private(cluster, client, bucket, agent_keys):
    dataset = numbered(client, bucket, shards=1, samples=2000)
    assert len(dataset.samples[:]) == 2000
    assert len(pickle.dumps(dataset)) < 4 * 2000 + 1000
    assert numbers([pickle.loads(pickle.dumps(dataset))[1999]]) == [1999]
    assert list(client.keys(bucket)) == ["0.tar"]
    assert "-file-" in cluster.run("ls", "/.s3-indexes")
    with pytest.raises(AccessDenied):
        BatchDataset.from_shards(cluster.client(**agent_keys), bucket, ["0.tar"])


def test_reader_opens_shards_in_a_snapshot(cluster, client, bucket, agent_keys):
    client.put("library", f"{bucket}/0.tar", tar([("0.bin", bytes(300_000))]))
    client.snapshots.create(f"library/{bucket}", "s")
    client.delete("library", f"{bucket}/0.tar")
    reader = cluster.client(**agent_keys)
    dataset = BatchDataset.from_shards(reader, "library", [f"{bucket}/.snapshots/s/0.tar"])
    assert list(dataset) == [{"bin": bytes(300_000)}]


class Labelled(BatchDataset):
    def __getitem__(self, index):
        return super().__getitem__(index)["i"], self.samples[index]["i"].member

    def decode(self):
        raise AssertionError("a subclass may use this name")


def test_override_of_getitem_is_applied_to_one_request(client, bucket, monkeypatch):
    dataset = Labelled(client, bucket, numbered(client, bucket).samples)
    requests = record_requests(client, monkeypatch)
    assert dataset.__getitems__([12, 3, 4]) == [(b"12", "12.i"), (b"3", "3.i"), (b"4", "4.i")]
    assert len(requests) == 1
    assert dataset[7] == (b"7", "7.i")


def test_override_can_handle_errors_and_change_indices(client, bucket):
    class Tolerant(BatchDataset):
        def __getitem__(self, index):
            try:
                return super().__getitem__(index)
            except NotFound:
                return self[index + 1]

    class Twice(BatchDataset):
        def __len__(self):
            return 2 * len(self.samples)

        def __getitem__(self, index):
            return super().__getitem__(index // 2)

    client.put_batch(bucket, {"a": b"a", "b": b"b"})
    assert Tolerant(client, bucket, ["a", "none", "b"]).__getitems__([0, 1]) == [b"a", b"b"]
    assert Twice(client, bucket, ["a", "b"]).__getitems__([1, 3]) == [b"a", b"b"]


def test_overrides_of_getitems_are_applied_once(client, bucket):
    class Batches(BatchDataset):
        def __getitems__(self, indices):
            return [data + b"!" for data in super().__getitems__(indices)]

    class Both(Batches):
        def __getitem__(self, index):
            return super().__getitem__(index) + b"!"

    class Circular(BatchDataset):
        def __getitem__(self, index):
            return self.__getitems__([index])[0] + b"!"

    client.put(bucket, "a", b"a")
    for dataset in (Batches(client, bucket, ["a"]), Both(client, bucket, ["a"])):
        assert [dataset[0], *dataset.__getitems__([0]), (dataset + dataset)[1]] == [b"a!"] * 3
    with pytest.raises(TypeError, match="must call super"):
        Circular(client, bucket, ["a"])[0]


def test_concatenation_takes_one_request_and_decodes_separately(client, bucket, monkeypatch):
    other = bucket + "-2"
    client.create_bucket(other)
    client.put(bucket, "a", b"a")
    shards = numbered(client, other, shards=1, samples=3)
    dataset = (
        BatchDataset(client, bucket, ["a"], lambda key, data: (key, data))
        + BatchDataset(client, bucket, [])
        + Labelled(client, other, shards.samples)
        + BatchDataset(client, other, shards.samples[:1])
        + ["foreign"]
    )
    expected = [("a", b"a"), (b"0", "0.i"), (b"1", "1.i"), (b"2", "2.i"), {"i": b"0", "bin": b""}, "foreign"]
    requests = record_requests(client, monkeypatch)
    assert dataset.__getitems__(range(5, -1, -1)) == expected[::-1]
    fetched = dataset.fetch(range(6))
    assert fetched[0] == ("a", b"a")
    assert [dataset.decode(i, *pair) for i, pair in enumerate(fetched)] == expected
    assert len(requests) == 2
    assert list(dataset) == expected
    assert len(ConcatDataset([])) == 0
