#!/usr/bin/env bash
# The slower tests with real nodes: full heaps, floods, killed mounts, channels and watch services.
# Needs: root fusermount3 setpriv
. testing/suites/lib.sh

run_tagged integration
