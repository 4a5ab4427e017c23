#!/usr/bin/env bash
# Fuzzes write-back journals, indexes of lines, profile and substrate files, component options and disks (DURATION=10m each).
# Needs:
# Small: DURATION=15s
. testing/suites/lib.sh

testing/fuzz.sh Journal,Lines,Profile,Disks,Substrate
