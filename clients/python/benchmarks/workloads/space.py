"""Checks the free space before a workload writes its data."""

import shutil

from .options import MIB, Options

_HEADROOM = 1.05


class DoesNotFit(Exception):
    """The workload is skipped, with this message as the reason."""


def require_space(options: Options, size: int, flag: str) -> None:
    """Checks that the cluster can store `size` more bytes. Without a mount, its free space is unknown."""
    if options.mount and (free := shutil.disk_usage(options.mount).free) < size * _HEADROOM:
        raise DoesNotFit(
            f"needs {size * _HEADROOM / MIB:.0f} MiB, but the cluster has {free // MIB} MiB free: "
            f"lower {flag}, or raise the disk size or a memory profile's SANDSTORE_MEMORY_MB"
        )
