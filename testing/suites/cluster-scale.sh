#!/usr/bin/env bash
# Benchmarks three nodes of the profile large with ten million files (FILES=10000000).
# Needs:
. testing/suites/lib.sh

make --no-print-directory build
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for phase in fill compare; do
  "$(bin/find-jdk)/bin/java" -Xmx512m -XX:+UseSerialGC --enable-native-access=ALL-UNNAMED -cp 'tools/cli/target/lib/*' \
    testing/compare/src/main/java/io/sandstore/compare/ClusterScale.java "$work" "${FILES:-10000000}" "$phase"
done
