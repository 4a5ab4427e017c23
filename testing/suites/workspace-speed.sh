#!/usr/bin/env bash
# Benchmarks clone, snapshot, diff, promote and restore on a new default cluster per size (FILES="34200 95000", PROFILE=raft).
# Needs:
. testing/suites/lib.sh

make --no-print-directory build
cluster=$(mktemp -d)/cluster
trap 'bin/sandstore cluster down --wipe --dir "$cluster" >/dev/null; rmdir "$(dirname "$cluster")"' EXIT
for files in ${FILES:-34200 95000}; do
  [ ! -d "$cluster" ] || bin/sandstore cluster down --wipe --dir "$cluster" >/dev/null
  bin/sandstore cluster up --profile "${PROFILE:-raft}" --dir "$cluster" >/dev/null
  SANDSTORE_CERTS=$cluster/certs/client bin/tool-java -cp 'tools/cli/target/lib/*:tools/experiment/target/classes' \
    testing/compare/src/main/java/io/sandstore/compare/WorkspaceTimes.java 127.0.0.1:9071,127.0.0.1:9072,127.0.0.1:9073 "$files" "$cluster"
done
