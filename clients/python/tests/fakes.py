"""A dataset and a DataLoader that need neither a cluster nor PyTorch."""

import copy
import threading
from contextlib import contextmanager
from itertools import islice
from unittest import mock

from sandstore import BatchDataset, ResumableLoader, StreamingDataset


class Numbers(BatchDataset):
    """Each sample is its index. Records the requests and the most bytes that were fetched but not decoded."""

    def __init__(self, count, size=lambda index: 1):
        self.samples = range(count)
        self.size = size
        self.requests = []
        self.held = self.held_max = 0
        self.changed = threading.Condition()

    def __deepcopy__(self, memo):
        return self

    def _fetch_pairs(self, indices):
        pairs = [(index, bytes(self.size(index))) for index in indices]
        with self.changed:
            self.requests.append(indices)
            self.held += sum(len(data) for _, data in pairs)
            self.held_max = max(self.held_max, self.held)
            self.changed.notify_all()
        return pairs

    def _decode_pair(self, index, pair):
        assert pair[0] == index
        with self.changed:
            self.held -= len(pair[1])
        return index


@contextmanager
def in_worker(index, count):
    with mock.patch("sandstore._streaming.worker", lambda: (index, count)):
        yield


class Loader:
    """Takes minibatches from copies of an iterable dataset in turn, as DataLoader does from its workers."""

    drop_last = False
    batch_sampler = None

    def __init__(self, dataset, batch_size, num_workers=0):
        self.dataset, self.batch_size, self.num_workers = dataset, batch_size, num_workers

    def __iter__(self):
        workers = []
        for index in range(self.num_workers):
            with in_worker(index, self.num_workers):
                workers.append(iter(copy.deepcopy(self.dataset)))
        workers = workers or [iter(self.dataset)]
        while workers:
            worker = workers.pop(0)
            if batch := list(islice(worker, self.batch_size)):
                workers.append(worker)
                yield batch


class SamplerLoader:
    num_workers = 0

    def __init__(self, batch_sampler):
        self.batch_sampler = batch_sampler

    def __iter__(self):
        return iter(list(self.batch_sampler))  # Runs ahead.


def streaming_loader(dataset, batch_size, workers=0, **options):
    return ResumableLoader(Loader(StreamingDataset(dataset, batch_size, **options), batch_size, workers))
