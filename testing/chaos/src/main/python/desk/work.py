"""Keeps a worker running through errors and crashes."""

import itertools
import random
import time
from contextlib import closing
from multiprocessing import get_context

from .jobs import Job, Worker
from .program import Violation
from .rounds import Flag, Round, log

# Bounded, because another worker may be waiting for this one to close a failed connection.
YIELD_SECONDS = 10

# For this long after a fault, a mount may still fail new calls.
RECOVERY_SECONDS = 15


def supervise(round: Round, job: Job, worker: Worker) -> None:
    """Restarts the worker's process until the round ends. SIGBUS is how a mapping reports an error."""
    for life in itertools.count():
        if round.has(Flag.STOP):
            return
        process = get_context("fork").Process(target=_live, args=(round, job, worker, life))
        process.start()
        process.join()
        if process.exitcode:
            log(f"{job.name}.{worker.name}", f"exited with {process.exitcode}")
        _pause(round, job, worker)


def _live(round: Round, job: Job, worker: Worker, life: int) -> None:
    """Runs some steps. After the first error it continues with the same descriptors, as programs do."""
    subject = f"{job.name}.{worker.name}"
    random.seed(f"{round.seed} {subject} {life}")
    # Only one mount at a time can use shared memory, so competitors must close it to take turns.
    takes_turns = job.shared and worker.program.shares_memory
    steps = random.randint(1, 3) if takes_turns else random.randint(10, 60)
    errors = 0
    with closing(worker.program(round, round.on(worker.mount) / job.name)) as program:
        for number in range(steps):
            if number:
                if takes_turns and round.is_ahead(job.name, worker.name):
                    return
                _pause(round, job, worker)
            if round.has(Flag.STOP):
                return
            key = f"{worker.name}-{life}-{number}"
            calm = _calm_period(round)
            try:
                program.step(key)
            except Violation as violation:
                round.report(subject, violation)
            except Exception as error:
                log(subject, f"{key}: {error!r} {getattr(error, 'sqlite_errorname', '')}")
                if program.fails_only_in_faults and not job.shared and calm and calm == _calm_period(round):
                    round.report(subject, f"{type(error).__name__} without a fault; see programs.log")
                errors += 1
                if errors == 2:
                    return
            else:
                round.acknowledge(job.name, worker.name, key)


def _calm_period(round: Round) -> int | None:
    """Identifies the time between two faults, or returns None while errors are expected."""
    since = round.raised_at(Flag.CALM)
    recovering = since and round.has(Flag.DISTURBED) and time.time() - since / 1e9 < RECOVERY_SECONDS
    return None if recovering else since


def _pause(round: Round, job: Job, worker: Worker) -> None:
    """Also leaves locks and CPU time to workers that are behind, which could otherwise starve."""
    deadline = time.monotonic() + YIELD_SECONDS
    while round.is_ahead(job.name, worker.name) and time.monotonic() < deadline:
        time.sleep(0.2)
    time.sleep(random.uniform(0, 2 * worker.program.pause_seconds))
