#!/usr/bin/env bash
# Benchmarks the state machine alone up to a hundred million files (FILES=100000000, PROFILE=large).
# Needs:
. testing/suites/lib.sh

make --no-print-directory build
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
"$(bin/find-jdk)/bin/java" -Xmx1g -Xmn512m -XX:+UseSerialGC -XX:+UseCompactObjectHeaders --enable-native-access=ALL-UNNAMED -cp 'tools/cli/target/lib/*' \
  testing/compare/src/main/java/io/sandstore/compare/StateMachineScale.java "${PROFILE:-large}" "$work" "${FILES:-100000000}"
