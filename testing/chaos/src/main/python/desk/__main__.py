"""python -m desk PHASE ROUND_DIRECTORY SEED JOBS_REGEX: runs a phase, with a process per job or worker."""

import re
import resource
import sys
from collections.abc import Callable, Mapping
from contextlib import closing
from functools import partial
from multiprocessing import get_context
from pathlib import Path

from . import verify, work
from .jobs import JOBS, Job
from .rounds import Round


def prepare(round: Round, job: Job) -> None:
    for worker in job.workers:
        round.ledger(job.name, worker.name).touch()
    with closing(job.program(round, round.on(job.mount) / job.name)) as program:
        program.prepare()
    verify.sync(round.on(job.mount))


def tasks(phase: str, round: Round, jobs: list[Job]) -> Mapping[str, Callable[[], None]]:
    if phase in ("work-on-laptop", "work-on-server"):
        return {
            f"{job.name}.{worker.name}": partial(work.supervise, round, job, worker)
            for job in jobs
            for worker in job.workers
            if (worker.mount == "server") == (phase == "work-on-server")
        }
    action = {"prepare": prepare, "verify": verify.as_owner, "verify-read-only": verify.read_only}[phase]
    return {job.name: partial(action, round, job) for job in jobs}


def main(phase: str, directory: str, seed: str, pattern: str) -> None:
    jobs = [job for job in JOBS if re.search(pattern, job.name)]
    if not jobs:
        sys.exit(f"no job matches {pattern}; the jobs are {[job.name for job in JOBS]}")
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    round = Round(Path(directory), int(seed))
    if phase == "prepare":
        (round.local / "ledgers").mkdir()
        round.on("server").mkdir()
    fork = get_context("fork")
    processes = [fork.Process(name=name, target=task) for name, task in tasks(phase, round, jobs).items()]
    for process in processes:
        process.start()
    for process in processes:
        process.join()
        if process.exitcode:
            round.report(process.name, f"{phase} exited with {process.exitcode}; see programs.log")


main(*sys.argv[1:])
