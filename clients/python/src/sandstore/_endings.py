"""Finds out whether a program has finished a file that it closes while an exception is active.

Text wrappers, ``fsspec.open`` and ``finally`` clauses close a file without passing the exception on.
"""

import dis
import signal
from enum import Enum, auto
from traceback import walk_tb
from types import FrameType

_JUMPS = {"JUMP_FORWARD", "JUMP_BACKWARD", "JUMP_BACKWARD_NO_INTERRUPT", "JUMP_ABSOLUTE"}
_RAISES = {"RERAISE", "RAISE_VARARGS", "WITH_EXCEPT_START"}


class Ending(Enum):
    COMPLETE = auto()
    UNCERTAIN = auto()
    """The program continues, but an exception may have cut its writes short."""
    INTERRUPTED = auto()
    """The exception continues on its way, and so tells the program."""
    TERMINATED = auto()
    """A signal handler has ended the program with the status 0."""


def ending_during(error: BaseException) -> Ending:
    """Classifies a `close` during an exception that was raised after the file was opened."""
    frames = [frame for frame, _ in walk_tb(error.__traceback__)]
    if type(error) is SystemExit and error.code in (None, 0):
        handlers = [getattr(signal.getsignal(each), "__code__", None) for each in signal.valid_signals()]
        if any(frame.f_code in handlers for frame in frames):
            return Ending.TERMINATED
        return Ending.COMPLETE if error.__context__ is None else Ending.UNCERTAIN
    return Ending.UNCERTAIN if not frames or _may_recover(frames[0]) else Ending.INTERRUPTED


def _may_recover(handler: FrameType) -> bool:
    """Returns whether a frame is in an ``except`` clause that can end without raising."""
    code = list(dis.get_instructions(handler.f_code))
    index = {each.offset: at for at, each in enumerate(code)}
    pending, seen = [index[max(offset for offset in index if offset <= handler.f_lasti)]], set()
    while pending:
        at = pending.pop()
        if at in seen or at == len(code) or code[at].opname in _RAISES:
            continue
        seen.add(at)
        name = code[at].opname
        if name == "POP_EXCEPT":
            return True
        if code[at].opcode in dis.hasjrel + dis.hasjabs and not name.startswith("SETUP_"):
            pending.append(index[code[at].argval])
        if name not in _JUMPS:
            pending.append(at + 1)
    return False
