"""A client for Sand Store's S3 gateway, for training and serving models.

Only `sandstore.torch` needs PyTorch. See docs/guides/python.md.
"""

from ._checkpoints import Checkpoint, Checkpoints
from ._client import Client, Item, Member
from ._dataset import BatchDataset, ResumableSampler
from ._errors import AccessDenied, NotFound, PreconditionFailed, SandstoreError, Unavailable

__all__ = [
    "AccessDenied",
    "BatchDataset",
    "Checkpoint",
    "Checkpoints",
    "Client",
    "Item",
    "Member",
    "NotFound",
    "PreconditionFailed",
    "ResumableSampler",
    "SandstoreError",
    "Unavailable",
]
