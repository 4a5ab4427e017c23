#!/usr/bin/env bash
# record-clusters.sh [VERSION...]: records the clusters in Recorder.PLANS that have no fixture yet. Needs Linux and 'make build'.
set -euo pipefail
cd "$(dirname "$0")/.."
. testing/suites/lib.sh

build_releases "${RELEASES[@]%=*}"
java=$(bin/find-jdk)/bin/java
scratch=$(mktemp -d /tmp/recording.XXXXXX)
echo "the output of every process goes to $scratch"
cd testing/integration
# RocksDB writes the host name into its files.
unshare --map-root-user --uts sh -c 'hostname recorder && exec "$@"' - \
  "$java" -ea -XX:TieredStopAtLevel=1 --enable-native-access=ALL-UNNAMED -Dlogback.configurationFile=../logback-test.xml \
  -cp "target/test-classes:$(cat target/test-classpath)" io.sandstore.integration.upgrade.Recorder "$scratch" "$@"
rm -rf "$scratch"
