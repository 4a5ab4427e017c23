#!/usr/bin/env bash
# Deploys, updates and destroys flash, large, read, relay and a custom profile, and covers the environment cloud.
# Needs: root git curl perl
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged kubernetes-profiles -pl deploy -am
