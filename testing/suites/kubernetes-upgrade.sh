#!/usr/bin/env bash
# Updates a Kubernetes deployment under load, and rolls it back before and after the feature level rises.
# Needs: root git curl perl
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged kubernetes-upgrade -pl deploy -am
