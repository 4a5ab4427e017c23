#!/usr/bin/env bash
# Third-party clients: aws, rclone, s3cmd, boto3, s3fs, groff and zsh; pyarrow, DuckDB and deltalake across S3 and a mount.
# Needs: root aws rclone s3cmd s3fs python3 groff zsh micromamba
. testing/suites/lib.sh

run_tagged clients
python=$(.ci/python-env tables)
PYTHONPATH=clients/python/src:clients/python/tests "$python" -B -m pytest -p no:cacheprovider testing/tables
