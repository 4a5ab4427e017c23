#!/usr/bin/env bash
# Real nodes with metadata in RocksDB: kills, corrupt tables, a full disk, two minutes of chaos, and the guide.
# Needs: root ip iptables losetup mkfs.ext4 strace gcc perl
. testing/suites/lib.sh

run_tagged metadata
make chaos PROFILE=large MINUTES=2 FAULTS=16
.ci/documented-commands docs/guides/many-files.md
