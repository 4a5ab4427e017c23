#!/usr/bin/env bash
# MinIO's clients mc and minio-py, with a MinIO server as the control; slow downloads; the guide for MinIO users
# Needs: micromamba
. testing/suites/lib.sh

python=$(.ci/python-env minio)
make --no-print-directory build
PATH=$(dirname "$python"):$PATH "$python" -m pytest -p no:cacheprovider testing/minio "$@"
