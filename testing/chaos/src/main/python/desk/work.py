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
            try:
                program.step(key)
            except Violation as violation:
                round.report(subject, violation)
            except Exception as error:
                log(subject, f"{key}: {error!r} {getattr(error, 'sqlite_errorname', '')}")
                errors += 1
                if errors == 2:
                    return
            else:
                round.acknowledge(job.name, worker.name, key)


def _pause(round: Round, job: Job, worker: Worker) -> None:
    """Also leaves locks and CPU time to workers that are behind, which could otherwise starve."""
    deadline = time.monotonic() + YIELD_SECONDS
    while round.is_ahead(job.name, worker.name) and time.monotonic() < deadline:
        time.sleep(0.2)
    time.sleep(random.uniform(0, 2 * worker.program.pause_seconds))
