#!/usr/bin/env bash
# python.sh [PYTEST_ARGUMENT...]: lints and type-checks the Python code, and runs its tests of the gate.
set -euo pipefail
cd "$(dirname "$0")/../clients/python"
python=$(../../.ci/python-env gate)
sources=(. ../../examples ../../testing/kubernetes ../../testing/chaos/src)
"$python" -m ruff format --config pyproject.toml --check "${sources[@]}"
"$python" -m ruff check --config pyproject.toml "${sources[@]}"
"$python" -m mypy
"$python" -m pytest --ignore tests/pytorch -m 'not long' "$@"
