"""S3's paged listings."""

from collections.abc import Callable, Iterator
from datetime import datetime
from itertools import chain
from typing import NamedTuple, TypeVar
from urllib.parse import unquote_plus
from xml.etree.ElementTree import Element

from ._transport import Request, Transport, xml_document

_T = TypeVar("_T")

OBJECT_MARKERS = {"continuation-token": "NextContinuationToken"}


class Object(NamedTuple):
    key: str
    size: int
    etag: str


def objects(transport: Transport, path: str, prefix: str) -> Iterator[Object]:
    """Yields the objects with a prefix in a bucket, which is given by its path, in sorted order."""
    return chain.from_iterable(object_pages(transport, path, {"prefix": prefix}))


def object_pages(transport: Transport, path: str, query: dict[str, str]) -> Iterator[list[Object]]:
    return pages(transport, path, {**query, "list-type": "2"}, "ListBucketResult", OBJECT_MARKERS, _objects)


def _objects(page: Element) -> list[Object]:
    namespace = page.tag.removesuffix("ListBucketResult")  # A wildcard is much slower.
    return [
        Object(
            unquote_plus(_required(each.findtext(namespace + "Key"), "Key")),
            int(each.findtext(namespace + "Size", "0")),
            each.findtext(namespace + "ETag", "").strip('"'),
        )
        for each in page.iterfind(namespace + "Contents")
    ]


def pages(
    transport: Transport,
    path: str,
    query: dict[str, str],
    root: str,
    markers: dict[str, str],
    parse: Callable[[Element], list[_T]],
) -> Iterator[list[_T]]:
    """Yields what `parse` finds in each page.

    Args:
        root: The name of a page's top element.
        markers: For each parameter that selects the next page, the element that has its value.
    """
    if not isinstance(query["prefix"], str):
        raise TypeError(f"prefix must be a string, not {type(query['prefix']).__name__}")
    position: dict[str, str] = {}

    def read(body: bytes) -> tuple[list[_T], dict[str, str]]:
        page = xml_document(body, root)
        if page.findtext("{*}IsTruncated") != "true":
            return parse(page), {}
        following = {parameter: text(page, name, "") for parameter, name in markers.items()}
        if following == position or not any(following.values()):
            raise ValueError("the listing is truncated, but does not advance")
        return parse(page), following

    while True:
        request = Request("GET", path, query={**query, "encoding-type": "url", **position})
        found, position = transport.parsed(request, read)
        yield found
        if not position:
            return


def text(parent: Element, name: str, default: str | None = None) -> str:
    found = _required(parent.findtext("{*}" + name, default), name)
    return unquote_plus(found) if name in ("Key", "Prefix", "NextKeyMarker") else found


def _required(found: str | None, name: str) -> str:
    if found is None:
        raise ValueError(f"the element {name} is missing")
    return found


def time(parent: Element, name: str) -> datetime:
    return datetime.fromisoformat(text(parent, name).replace("Z", "+00:00"))
