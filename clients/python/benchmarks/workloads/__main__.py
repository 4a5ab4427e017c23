"""Runs one workload and prints its result as one line of JSON."""

import dataclasses
import importlib
import json
import sys

from .options import parse
from .result import Result
from .space import DoesNotFit


def main() -> None:
    options = parse(sys.argv[1:])
    if options.check:
        return
    options.local.mkdir(parents=True, exist_ok=True)
    workload = importlib.import_module("." + options.workload.replace("-", "_"), __package__)
    try:
        result = workload.run(options)
    except DoesNotFit as e:
        result = Result(skipped=str(e))
    print(json.dumps({"workload": options.workload, **dataclasses.asdict(result)}))


if __name__ == "__main__":
    main()
