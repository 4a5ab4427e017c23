"""git, in a work tree that also has ignored files."""

import time

from .program import CommandError, Program, Violation, content, require, require_all, run

SETTINGS = ("user.name=Ann", "user.email=ann@example.invalid", "safe.directory=*", "maintenance.auto=false")
IGNORED = ("build/output", "key.secret")
MOUNT_TIMEOUT_SECONDS = 60


def _text(key: str) -> str:
    return content(key, 1000).hex()


class Git(Program):
    def git(self, *arguments: str) -> str:
        options = [word for setting in SETTINGS for word in ("-c", setting)]
        # Without --git-dir, an I/O error would make git look for a repository further up.
        return run("git", "-C", self.directory, "--git-dir=.git", "--work-tree=.", *options, *arguments)

    def prepare(self) -> None:
        run("git", "init", "--quiet", "--template=", "--initial-branch=main", self.directory)
        (self.directory / ".gitignore").write_text("build/\n*.secret\n")
        (self.directory / "build").mkdir()
        for name in IGNORED:
            (self.directory / name).write_text(_text(name))

    def step(self, key: str) -> None:
        failed = self.round.local / f"{self.directory.name}.failed"
        if failed.exists():
            self._clean_up()
        failed.touch()
        (self.directory / key).write_text(_text(key))
        started = time.time()
        self.git("add", "--all")
        if time.time() - started >= MOUNT_TIMEOUT_SECONDS:
            raise TimeoutError("git add may have failed to read .gitignore, which it does not report")
        self.git("commit", "--quiet", "--message", key)
        failed.unlink()

    def _clean_up(self) -> None:
        """Removes stale locks and unstages everything, as a user does after an error."""
        for name in ("index.lock", "HEAD.lock", "refs/heads/main.lock", "index"):
            (self.directory / ".git" / name).unlink(missing_ok=True)

    def verify(self, keys: list[str]) -> None:
        try:
            self.git("fsck", "--full", "--strict", "--no-dangling")
            subjects = self.git("log", "--format=%s").split()
            committed = self.git("log", "--format=", "--name-only").split()
            lines = self.git("grep", "", "HEAD").splitlines()
            status = self.git("status", "--porcelain", "--ignored", "--untracked-files=all").splitlines()
        except CommandError as error:
            raise Violation(error) from error
        require_all(keys, lambda key: key in subjects and f"HEAD:{key}:{_text(key)}" in lines)
        require_all([*keys, *IGNORED], lambda name: (self.directory / name).read_text() == _text(name))
        for name in IGNORED:
            require(f"!! {name}" in status and name not in committed, f"git has not ignored {name}")
