#!/bin/sh
# create-aot-caches.sh ROUNDS [DISTRIBUTION]: creates the AOT caches for this checkout's jars, or for the directory that
# 'make dist' packs. Method profiles come from ROUNDS of load, which may be 0. A checkout continues if this fails,
# so that a broken build can be debugged.
# shellcheck disable=SC2086 # the options are words
set -eu
cd "$(dirname "$0")/.."
. tools/devcluster/src/main/resources/jvm-options.env
if [ $# -gt 1 ]; then
  java=$2/runtime/bin/java out=$2/lib jars=$2/lib/jars
else
  java=$(bin/find-jdk)/bin/java out=$PWD/tools/cli/target jars=$PWD/tools/cli/target/lib
fi
for jar in "$jars"/sandstore-cli-*.jar; do :; done
run() { "$java" $jvm_common $jvm_client_heap $jvm_short_lived -Xlog:disable -Dsandstore.log=ERROR -cp "$jar" "$@"; }

rm -f "$out"/*.aot
run io.sandstore.rocksdb.NativeLibrary || rm -rf "$out"/rocksdbjni-*.native
run io.sandstore.cli.internal.training.AotCaches "$out" "$1" >&2 || {
  [ $# = 1 ] || exit 1
  echo "warning: continuing without AOT caches" >&2
}
