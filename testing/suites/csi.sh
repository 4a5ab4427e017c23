#!/usr/bin/env bash
# The CSI driver, installed by Helm on a real single-node cluster: volumes, datasets, upgrades, restarts, an outage.
# Needs: root git curl perl helm helm3
# Small: CSI_PODS=10
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged csi -pl deploy -am -Ddeploy.forks=1
