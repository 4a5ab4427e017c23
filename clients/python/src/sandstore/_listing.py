"""Lists what `Client.keys` does not show: directories, which may be empty, and incomplete uploads."""

from collections.abc import Iterator
from datetime import datetime
from typing import NamedTuple
from urllib.parse import unquote_plus
from xml.etree import ElementTree

from ._client import Client
from ._errors import SandstoreError
from ._transport import Request, bucket_path, object_path


class Child(NamedTuple):
    key: str
    size: int = 0
    modified: datetime | None = None
    """None for a directory, whose key ends with a slash."""


class Upload(NamedTuple):
    key: str
    id: str


def children(client: Client, bucket: str, prefix: str) -> Iterator[Child]:
    """Yields the objects and directories with a prefix, but not the contents of those directories."""
    query = {"list-type": "2", "delimiter": "/", "prefix": prefix}
    for page in _pages(client, bucket, query, {"continuation-token": "NextContinuationToken"}):
        for entry in page.iterfind("{*}Contents"):
            modified = datetime.fromisoformat(_text(entry, "LastModified").replace("Z", "+00:00"))
            yield Child(_text(entry, "Key"), int(_text(entry, "Size")), modified)
        for entry in page.iterfind("{*}CommonPrefixes"):
            yield Child(_text(entry, "Prefix"))


def uploads(client: Client, bucket: str, prefix: str) -> Iterator[Upload]:
    """Yields the caller's incomplete multipart uploads of keys with a prefix."""
    markers = {"key-marker": "NextKeyMarker", "upload-id-marker": "NextUploadIdMarker"}
    for page in _pages(client, bucket, {"uploads": "", "prefix": prefix}, markers):
        for entry in page.iterfind("{*}Upload"):
            yield Upload(_text(entry, "Key"), _text(entry, "UploadId"))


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


def _pages(
    client: Client, bucket: str, query: dict[str, str], markers: dict[str, str]
) -> Iterator[ElementTree.Element]:
    query = {**query, "encoding-type": "url"}
    while True:
        body, _ = client._transport.call(Request("GET", bucket_path(bucket), query=query))
        page = ElementTree.fromstring(body)
        yield page
        if _text(page, "IsTruncated") != "true":
            return
        query = {**query, **{parameter: _text(page, element) for parameter, element in markers.items()}}


def _text(parent: ElementTree.Element, name: str) -> str:
    text = parent.findtext("{*}" + name, "")
    return unquote_plus(text) if name in ("Key", "Prefix", "NextKeyMarker") else text
