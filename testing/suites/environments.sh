#!/usr/bin/env bash
# Deploys, updates and destroys raft and chain in the environments laptop and edge, two namespaces at a time.
# Needs: root git curl perl
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged environments -pl deploy -am -Dtest.excluded=kubernetes-profiles
