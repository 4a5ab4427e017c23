#!/usr/bin/env bash
# Checks that an experiment tells disks with 6 and 20 ms per flush apart, and names fsync as the cause.
# Needs: root curl perl losetup findmnt mountpoint mkfs.ext4 gcc ip nsenter
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

make k8s-build PROFILE=raft
.ci/experiment unequal
