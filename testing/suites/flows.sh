#!/usr/bin/env bash
# The deployment flows against a simulated cluster: failures, random schedules and environments.
# Needs: kubectl
. testing/suites/lib.sh

run_tagged flows
