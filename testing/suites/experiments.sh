#!/usr/bin/env bash
# Runs one short experiment on ext4 through to its report.
# Needs: root losetup mkfs.ext4 fio
. testing/suites/lib.sh

make experiment SUBSTRATES=ext4 ROUNDS=1 EXPERIMENT_FLAGS="--duration 1 --warm-up 0 --disk-size 5"
