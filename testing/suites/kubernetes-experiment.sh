#!/usr/bin/env bash
# Runs an experiment on Kubernetes to its report, kills another, and checks that neither leaves anything behind.
# Needs: root curl perl losetup findmnt mountpoint mkfs.ext4
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

make k8s-build
.ci/experiment measured killed
