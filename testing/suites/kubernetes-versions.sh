#!/usr/bin/env bash
# Runs experiments on Kubernetes beside a stale image: across a slow link, and with an image against a commit.
# Needs: root curl perl losetup findmnt mountpoint mkfs.ext4 gcc ip nsenter
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

make k8s-build PROFILE=raft
.ci/experiment measured versions
