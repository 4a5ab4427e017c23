#!/usr/bin/env bash
# Simulated nodes with three disks each, which fail, vanish, swap and drain under all other faults (DISK_SEEDS=300).
# Needs:
# Small: DISK_SEEDS=20
. testing/suites/lib.sh

run_tagged disks "-Ddisks.seeds=${DISK_SEEDS:-300}"
