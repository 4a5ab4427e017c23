"""Importing this registers ``sandstore://BUCKET/KEY`` with fsspec. An installed package needs no import."""

from ._filesystem import FileSystem

__all__ = ["FileSystem"]
