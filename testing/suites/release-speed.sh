#!/usr/bin/env bash
# Benchmarks creates and warm-up against the previous release (ROUNDS=2, INTERVALS=10, INTERVAL_SECONDS=5).
# Needs: git tar
# Small: ROUNDS=1 INTERVALS=3 INTERVAL_SECONDS=2
. testing/suites/lib.sh

build_releases
run_tagged release-speed -pl :sandstore-integration -am \
  "-Dspeed.rounds=${ROUNDS:-2}" "-Dspeed.intervals=${INTERVALS:-10}" "-Dspeed.seconds=${INTERVAL_SECONDS:-5}"
cat target/release-speed.md
