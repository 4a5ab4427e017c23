#!/usr/bin/env bash
# Updates Kubernetes deployments of 0.4.0 by stop-and-start, and of 0.5.0 under load, with rollbacks.
# Needs: root git curl perl tar mawk
. testing/suites/lib.sh
build_releases 0.4.0 0.5.0
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged kubernetes-upgrade -pl deploy -am
