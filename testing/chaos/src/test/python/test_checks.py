"""Each program's check must pass on a local disk, and must notice a lost step and corrupt files."""

import tempfile
import unittest
from contextlib import closing
from pathlib import Path
from shutil import copytree, rmtree

from desk.databases import Lmdb, Sqlite, SqliteWal
from desk.git import Git
from desk.hdf5 import Hdf5
from desk.program import Program, Violation
from desk.rounds import Round
from desk.rsync import Rsync
from desk.saves import ContestedSaves, Saves


class ChecksTest(unittest.TestCase):
    def test_loss_and_corruption_are_violations(self) -> None:
        kinds: list[type[Program]] = [Sqlite, SqliteWal, Lmdb, Git, Rsync, Hdf5, Saves, ContestedSaves]
        for kind in kinds:
            with self.subTest(kind.__name__), tempfile.TemporaryDirectory() as local:
                self.check(kind(Round(Path(local), 0), Path(local, "job")), Path(local, "old"))

    def check(self, program: Program, old: Path) -> None:
        with closing(program):
            program.prepare()
            program.step("one")
        copytree(program.directory, old, symlinks=True)
        with closing(program):
            program.step("two")
            program.verify(["one", "two"])

        for path in program.directory.rglob("*"):
            if path.is_file():
                path.chmod(0o644)
                path.write_bytes(bytes(path.stat().st_size))
        with closing(program), self.assertRaises(Violation):
            program.verify(["one"])

        rmtree(program.directory)
        old.rename(program.directory)
        with closing(program):
            program.verify(["one"])
            self.assertRaises(Violation, program.verify, ["one", "two"])
