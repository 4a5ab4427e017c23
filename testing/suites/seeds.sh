#!/usr/bin/env bash
# The simulations and model tests with their full seed counts.
# Needs:
. testing/suites/lib.sh

run_tagged seeds
