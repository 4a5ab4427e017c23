#!/usr/bin/env bash
# Grows and shrinks a deployment under load with make, kubectl and Helm on a real single-node cluster.
# Needs: root git curl perl helm helm3
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged kubernetes-scaling -pl deploy -am -Ddeploy.forks=1
