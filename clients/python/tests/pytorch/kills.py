"""Kills a rank at one of its events. They are counted, not timed, so a seed reproduces a kill."""

import os
import signal
import sys
from pathlib import Path
from typing import NamedTuple

from sandstore._transport import Transport


class Kill(NamedTuple):
    rank: int
    kind: str
    """Either "compute", for a forward pass or an optimizer step, or "save", for a change to storage."""
    count: int


def die():
    """Kills this rank and its workers."""
    os.killpg(os.getpid(), signal.SIGKILL)


def watch(rank, kill):
    """Logs this process's events to `events-RANK`, and dies at the given one."""
    import torch
    from torch.optim.optimizer import register_optimizer_step_post_hook

    pid, directory, seen = os.getpid(), os.getcwd(), []
    log = os.open(f"events-{rank}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)

    def event(kind, last_act=None):
        if os.getpid() == pid:
            seen.append(kind)
            os.write(log, f"{kind}\n".encode())
            if kill == (rank, kind, seen.count(kind)):
                if last_act:
                    last_act()
                die()

    def is_checkpoint(path):
        named = isinstance(path, str | os.PathLike)
        return named and os.path.abspath(path).startswith(f"{directory}/checkpoints/")

    def audit(name, arguments):
        if name == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR) and is_checkpoint(arguments[0]):
            event("save", Path(arguments[0]).touch)  # The file stays empty.
        elif name in ("os.mkdir", "os.rename", "os.remove", "shutil.rmtree") and is_checkpoint(arguments[0]):
            event("save")

    def save(value, file, *arguments, original=torch.save, **options):
        if not is_checkpoint(file):
            return original(value, file, *arguments, **options)
        event("save")
        original(value, file, *arguments, **options)
        return event("save", lambda: os.truncate(file, os.path.getsize(file) // 2))

    def attempt(transport, request, *arguments, original=Transport.attempt, **options):
        if request.method in ("PUT", "DELETE"):
            event("save")
        return original(transport, request, *arguments, **options)

    sys.addaudithook(audit)
    torch.save, Transport.attempt = save, attempt
    torch.nn.modules.module.register_module_forward_pre_hook(lambda *_: event("compute"))
    register_optimizer_step_post_hook(lambda *_: event("compute"))
