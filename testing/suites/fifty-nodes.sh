#!/usr/bin/env bash
# Simulates 50 nodes for balance, repair time and the load on the primary.
# Needs:
. testing/suites/lib.sh

run_tagged fifty-nodes
