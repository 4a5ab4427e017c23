#!/usr/bin/env bash
# Reintroduces known bugs into the engine one at a time; a test or the simulation must find each.
# Needs:
. testing/suites/lib.sh

run_tagged mutation -pl testing/sim -am
