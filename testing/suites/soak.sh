#!/usr/bin/env bash
# Steady load, during which memory, descriptors, threads and disk use must stay flat (MINUTES=5).
# Needs:
. testing/suites/lib.sh

make soak MINUTES="${MINUTES:-5}"
