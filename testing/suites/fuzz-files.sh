#!/usr/bin/env bash
# Fuzzes backups, tar shards, shard indexes, context files and the files of checkouts (DURATION=10m each).
# Needs:
# Small: DURATION=15s
. testing/suites/lib.sh

testing/fuzz.sh Backup,Shard,Contexts,Checkout
