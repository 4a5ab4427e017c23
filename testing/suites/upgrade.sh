#!/usr/bin/env bash
# Opens the recorded clusters of every release, and rolls from the previous release, built from git history, and back.
# Needs: git tar etcd
. testing/suites/lib.sh

build_releases
run_tagged upgrade -pl :sandstore-integration,:sandstore-checks -am '-Drecordings=.*'
