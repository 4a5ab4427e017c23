"""Lists what `Client.keys` does not show: directories, which may be empty, and incomplete uploads."""

from collections.abc import Iterator
from datetime import datetime
from itertools import chain
from typing import NamedTuple
from xml.etree.ElementTree import Element

from . import _pages
from ._client import Client
from ._errors import SandstoreError
from ._transport import Request, bucket_path, object_path


class Child(NamedTuple):
    key: str
    size: int = 0
    modified: datetime | None = None
    """None for a directory, whose key ends with a slash."""
    etag: str = ""


class Upload(NamedTuple):
    key: str
    id: str


def children(
    client: Client, bucket: str, prefix: str, *, recursive: bool = False, page_size: int = 1000
) -> Iterator[Child]:
    """Yields the objects and directories with a prefix, or else all objects at any depth."""
    query = {"list-type": "2", "prefix": prefix, "max-keys": str(page_size)}
    if not recursive:
        query["delimiter"] = "/"
    path = bucket_path(bucket)
    return chain.from_iterable(
        _pages.pages(client._transport, path, query, "ListBucketResult", _pages.OBJECT_MARKERS, _children)
    )


def _children(page: Element) -> list[Child]:
    text = _pages.text
    return [
        Child(
            text(each, "Key"),
            int(text(each, "Size")),
            _pages.time(each, "LastModified"),
            text(each, "ETag", ""),
        )
        for each in page.iterfind("{*}Contents")
    ] + [Child(text(each, "Prefix")) for each in page.iterfind("{*}CommonPrefixes")]


def uploads(client: Client, bucket: str, prefix: str) -> Iterator[Upload]:
    """Yields the caller's incomplete multipart uploads of keys with a prefix."""
    query = {"uploads": "", "prefix": prefix}
    markers = {"key-marker": "NextKeyMarker", "upload-id-marker": "NextUploadIdMarker"}
    path = bucket_path(bucket)
    return chain.from_iterable(
        _pages.pages(client._transport, path, query, "ListMultipartUploadsResult", markers, _uploads)
    )


def _uploads(page: Element) -> list[Upload]:
    return [
        Upload(_pages.text(each, "Key"), _pages.text(each, "UploadId")) for each in page.iterfind("{*}Upload")
    ]


def abort_upload(client: Client, bucket: str, upload: Upload) -> None:
    """Frees the parts of an upload, unless it has ended. Its writer can no longer complete it."""
    try:
        client._transport.call(
            Request("DELETE", object_path(bucket, upload.key), query={"uploadId": upload.id})
        )
    except SandstoreError as e:
        if e.code != "NoSuchUpload":
            raise


def delete_tree(client: Client, bucket: str, directory: str) -> None:
    """Deletes a directory, also the empty ones that a crashed gateway has left in it."""
    for child in list(children(client, bucket, directory)):
        if child.modified is None:
            delete_tree(client, bucket, child.key)
        else:
            client.delete(bucket, child.key)
    client.delete(bucket, directory)
