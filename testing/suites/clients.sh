#!/usr/bin/env bash
# Third-party clients: aws, rclone, s3cmd, boto3, s3fs, groff and zsh.
# Needs: root aws rclone s3cmd s3fs python3 groff zsh
. testing/suites/lib.sh

run_tagged clients
