#!/usr/bin/env bash
# Reintroduces known bugs one at a time; a test or the simulation must find each.
# Needs: kubectl
. testing/suites/lib.sh

run_tagged mutation '-Dflows.planted=.*'
