#!/usr/bin/env bash
# Runs experiments on Kubernetes with a sweep, and through sleep, an outage and kills. None may leave anything behind.
# Needs: root curl perl losetup findmnt mountpoint mkfs.ext4 gcc ip nsenter
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

make k8s-build PROFILE=raft
.ci/experiment swept slept disconnected resumed killed redeployed
