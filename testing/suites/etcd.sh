#!/usr/bin/env bash
# The control plane against a real etcd, and the demo of a profile that needs one.
# Needs: etcd etcdctl
. testing/suites/lib.sh

run_tagged etcd
.ci/demo relay
