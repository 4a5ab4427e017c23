#!/usr/bin/env bash
# Checks that an experiment claims no difference between equal disks.
# Needs: root curl perl losetup findmnt mountpoint mkfs.ext4 gcc ip nsenter
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

make k8s-build PROFILE=raft
.ci/experiment equal
