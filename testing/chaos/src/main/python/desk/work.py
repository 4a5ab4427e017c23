"""Keeps a worker running through errors and crashes."""

import itertools
import random
import time
from contextlib import closing
from multiprocessing import get_context

from .jobs import Job, Worker
from .program import Program, Violation
from .rounds import Flag, Round, log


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
        _pause(worker.program)


def _live(round: Round, job: Job, worker: Worker, life: int) -> None:
    """Runs some steps. After the first error it continues with the same descriptors, as programs do."""
    subject = f"{job.name}.{worker.name}"
    random.seed(f"{round.seed} {subject} {life}")
    # Only one mount at a time can use shared memory, so competitors must close it to take turns.
    steps = random.randint(1, 3) if job.shared and worker.program.shares_memory else random.randint(10, 60)
    errors = 0
    with closing(worker.program(round, round.on(worker.mount) / job.name)) as program:
        for number in range(steps):
            if number:
                _pause(worker.program)
            if errors == 2 or round.has(Flag.STOP):
                return
            key = f"{worker.name}-{life}-{number}"
            try:
                program.step(key)
            except Violation as violation:
                round.report(subject, violation)
            except Exception as error:
                log(subject, f"{key}: {error!r} {getattr(error, 'sqlite_errorname', '')}")
                errors += 1
            else:
                round.acknowledge(job.name, worker.name, key)


def _pause(program: type[Program]) -> None:
    time.sleep(random.uniform(0, 2 * program.pause_seconds))
