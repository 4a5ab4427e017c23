#!/usr/bin/env bash
# Model checks the chain protocol and its mutations.
# Needs: spin gcc
. testing/suites/lib.sh

make models
