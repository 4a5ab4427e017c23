import http.client
import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from stores import Store

SECONDS = 220


def test_slow_downloads_complete_and_a_stalled_one_is_cut(sand: Store, bucket: str) -> None:
    data = os.urandom(48 << 20)
    sand.put(bucket, "large", data)

    def download(bytes_per_second: int) -> bytes:
        response = sand.get(f"/{bucket}/large")
        received = bytearray()
        for _ in range(SECONDS):
            received += response.read(bytes_per_second)
            time.sleep(1)
        return bytes(received) + response.read()

    with ThreadPoolExecutor() as threads:
        stalled, *slow = [threads.submit(download, rate) for rate in (0, 1536, 8 << 10)]
    assert [each.result() == data for each in slow] == [True, True]
    with pytest.raises(http.client.IncompleteRead):
        stalled.result()
