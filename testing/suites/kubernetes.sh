#!/usr/bin/env bash
# Every Kubernetes flow and its failure cases on a real single-node cluster.
# Needs: root git curl perl
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged kubernetes -pl deploy -am -Dtest.excluded=kubernetes-upgrade,kubernetes-bad-build
