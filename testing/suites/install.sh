#!/usr/bin/env bash
# The chart, and installation by 'kubectl apply' and by Helm on a real single-node cluster.
# Needs: root git curl perl helm helm3 promtool
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

# One JVM: the classes share the cluster.
run_tagged install -pl deploy -am -Ddeploy.forks=1
