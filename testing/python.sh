#!/usr/bin/env bash
# python.sh [PYTEST_ARGUMENT...]: lints and type-checks the Python code, and runs its tests of the gate.
set -euo pipefail
cd "$(dirname "$0")/../clients/python"
python=$(../../.ci/python-env gate)
sources=(. ../../examples ../../testing/kubernetes ../../testing/chaos/src ../../testing/minio ../../testing/tables)
"$python" -m ruff format --config pyproject.toml --check "${sources[@]}"
"$python" -m ruff check --config pyproject.toml "${sources[@]}"
"$python" -m mypy
# The gate's nodes and gateways get too little load to repay the CPU time of C2.
[[ $* == *'-m long'* ]] || export JDK_JAVA_OPTIONS="-XX:TieredStopAtLevel=1 ${JDK_JAVA_OPTIONS:-}"
"$python" -m pytest --ignore tests/pytorch -m 'not long' "$@"
