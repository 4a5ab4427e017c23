#!/usr/bin/env bash
# The mixed test on eight random seeds that cover all of its profiles (MINUTES=24, without the starts of the clusters).
# Needs: root ip unshare gcc etcd git
# Small: MINUTES=4
. testing/suites/lib.sh

make mixed MINUTES="${MINUTES:-24}" SEEDS=8
