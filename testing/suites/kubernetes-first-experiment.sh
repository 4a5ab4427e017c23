#!/usr/bin/env bash
# Runs the guide to a first experiment, from the image's build to the report.
# Needs: root curl perl losetup findmnt mountpoint mkfs.ext4
. testing/suites/lib.sh

ROUNDS=1 .ci/cluster .ci/documented-commands docs/guides/first-experiment.md
