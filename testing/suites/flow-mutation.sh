#!/usr/bin/env bash
# Reintroduces known bugs into the deployment flows one at a time; a test must find each.
# Needs: kubectl
. testing/suites/lib.sh

run_tagged mutation -pl deploy -am '-Dflows.planted=.*'
