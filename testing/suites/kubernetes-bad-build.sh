#!/usr/bin/env bash
# Updates a Kubernetes deployment with five planted bugs, each of which must stop, and then with a fix.
# Needs: root git curl perl
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged kubernetes-bad-build -pl deploy -am
