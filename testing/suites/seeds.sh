#!/usr/bin/env bash
# The simulations, model tests and crash-point tests with their full seed and sample counts.
# Needs:
. testing/suites/lib.sh

run_tagged seeds
