"""A client for Sand Store's S3 gateway, for training and serving models.

Only `sandstore.torch` needs PyTorch. See docs/guides/python.md.
"""

from ._arrow import ArrowDataset
from ._checkpoints import Checkpoint, Checkpoints
from ._client import Client, Item, Member
from ._csv import CsvDataset
from ._dataset import BatchDataset, ConcatDataset
from ._errors import (
    AccessDenied,
    AlreadyExists,
    DatasetChanged,
    InvalidData,
    InvalidResponse,
    NotFound,
    OutcomeUnknown,
    PreconditionFailed,
    QuotaExceeded,
    SandstoreError,
    Unavailable,
)
from ._files import Record
from ._jsonl import JsonlDataset
from ._loader import ResumableLoader
from ._mixing import MixedDataset
from ._parquet import ParquetDataset
from ._pins import Pin
from ._sampler import ResumableSampler
from ._streaming import StreamingDataset
from ._tokens import TokenDataset
from ._workspaces import Change, Origin, Quota, Quotas, Snapshot, Snapshots, Undo, Workspaces

__all__ = [
    "AccessDenied",
    "AlreadyExists",
    "ArrowDataset",
    "BatchDataset",
    "Change",
    "Checkpoint",
    "Checkpoints",
    "Client",
    "ConcatDataset",
    "CsvDataset",
    "DatasetChanged",
    "InvalidData",
    "InvalidResponse",
    "Item",
    "JsonlDataset",
    "Member",
    "MixedDataset",
    "NotFound",
    "Origin",
    "OutcomeUnknown",
    "ParquetDataset",
    "Pin",
    "PreconditionFailed",
    "Quota",
    "QuotaExceeded",
    "Quotas",
    "Record",
    "ResumableLoader",
    "ResumableSampler",
    "SandstoreError",
    "Snapshot",
    "Snapshots",
    "StreamingDataset",
    "TokenDataset",
    "Unavailable",
    "Undo",
    "Workspaces",
]
