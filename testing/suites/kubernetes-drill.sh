#!/usr/bin/env bash
# Runs the manual's disaster recovery on Kubernetes: backs up, deploys again, restores, and works as a user.
# Needs: root git curl perl helm
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

run_tagged kubernetes-drill -pl deploy -am -Ddeploy.forks=1
