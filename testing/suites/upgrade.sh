#!/usr/bin/env bash
# Rolling upgrade from releases 0.1.0 and 0.2.0, built from git history, and rollback to them.
# Needs: git tar
. testing/suites/lib.sh

build_releases
run_tagged upgrade -pl :sandstore-integration -am
