"""Finds the ETags of many objects with few requests."""

import os
from bisect import bisect_right
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from ._errors import AccessDenied, NotFound
from ._pages import object_pages
from ._transport import Request, Transport, bucket_path, object_path

_THREADS = 8


def current_etags(transport: Transport, bucket: str, keys: list[str]) -> Iterator[tuple[str, str]]:
    """Yields each of the sorted keys with its ETag, which is empty if the object is missing or hidden."""
    prefix, at, after = os.path.commonprefix([keys[0], keys[-1]]), 0, ""
    with ThreadPoolExecutor(_THREADS) as threads:
        while at < len(keys):
            after = max(after, keys[at][:-1])  # Skips what lies between the keys.
            try:
                page = next(
                    object_pages(transport, bucket_path(bucket), {"prefix": prefix, "start-after": after})
                )
            except AccessDenied:  # A user may read files in a directory that it cannot list.
                page = []
            except NotFound:
                yield from ((key, "") for key in keys[at:])
                return
            end = bisect_right(keys, page[-1].key) if page else len(keys)
            etags = {each.key: each.etag for each in page}
            unlisted = [key for key in keys[at:end] if key not in etags]  # As those in snapshots.
            etags.update(zip(unlisted, threads.map(partial(_etag, transport, bucket), unlisted), strict=True))
            yield from ((key, etags[key]) for key in keys[at:end])
            at, after = end, page[-1].key if page else ""


def _etag(transport: Transport, bucket: str, key: str) -> str:
    try:
        return str(transport.exchange(Request("HEAD", object_path(bucket, key)))[1].get("etag", ""))
    except (AccessDenied, NotFound, ValueError):  # Reading the sample reports that.
        return ""
