#!/usr/bin/env bash
# The Python package with PyTorch and other data libraries, its guides, and checkpoints and training under random kills (KILLS=100, RECIPE_KILLS=3)
# Needs: root micromamba curl etcd
# Small: KILLS=6 RECIPE_KILLS=1
. testing/suites/lib.sh

python=$(.ci/python-env pytorch)
LLAMA_PYTHON=$(.ci/python-env llama)
export LLAMA_PYTHON
make --no-print-directory build
PATH=$(dirname "$python"):$PATH PYTHONPATH=$PWD/clients/python/src \
  .ci/documented-commands docs/guides/{python,training,llm-data,checkpoints,remote-buckets,disk-cache,models,kv-cache}.md
testing/python.sh -m long
"$python" -m pytest -rP clients/python/tests/pytorch
