#!/usr/bin/env bash
# Rolling upgrade from every earlier release, built from git history, and rollback to it.
# Needs: git tar
. testing/suites/lib.sh

build_releases
run_tagged upgrade -pl :sandstore-integration,:sandstore-checks -am
