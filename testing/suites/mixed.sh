#!/usr/bin/env bash
# Thirty minutes of the mixed test, on eight random seeds that cover all of its profiles.
# Needs: root ip unshare gcc etcd
. testing/suites/lib.sh

make mixed MINUTES=30 SEEDS=8
