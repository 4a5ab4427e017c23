"""rsync from the local disk."""

import os
from pathlib import Path

from .program import Program, content, require_all, run

SIZES = {"small": 700, "nested/large": 150_000}
MTIME = 1_600_000_000


class Rsync(Program):
    """Copies a small tree, changes it, and updates the copy by a delta transfer."""

    pause_seconds = 1.0
    fails_only_in_faults = True

    def _source(self) -> Path:
        return self.round.local / "sources" / self.directory.name

    def step(self, key: str) -> None:
        tree = self._source() / key
        (tree / "nested").mkdir(parents=True)
        (tree / "link").symlink_to("small")
        for version in (1, 2):
            for name, size in SIZES.items():
                (tree / name).write_bytes(content(key + name, size * version // 2))
                os.utime(tree / name, (MTIME, MTIME + version))
            run("rsync", "-rlptOJ", "--no-whole-file", tree, self.directory)

    def verify(self, keys: list[str]) -> None:
        options = ("-rlptOJ", "--checksum", "--dry-run", "--delete", "--out-format=%i %n")
        changes = run("rsync", *options, f"{self.directory}/", self._source()).splitlines()
        different = {change.split()[1].split("/")[0] for change in changes}
        require_all(keys, lambda key: key not in different)
