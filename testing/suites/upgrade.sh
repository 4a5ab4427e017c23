#!/usr/bin/env bash
# Rolling upgrade from every earlier release, built from git history, and rollback to it (FROM=all, or versions).
# Needs: git tar
# Small: FROM=0.5.0
. testing/suites/lib.sh

build_releases "${FROM:-all}"
for version in ${FROM:-}; do
  [ "$version" = all ] || [ -d "target/releases/$version" ] || { echo "FROM: there is no release $version" >&2; exit 64; }
done
export FROM=${FROM:-all}
run_tagged upgrade -pl :sandstore-integration,:sandstore-checks -am
