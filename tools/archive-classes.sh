#!/bin/sh
# archive-classes.sh [DISTRIBUTION]: creates the class data sharing archives that halve the start time of nodes and
# commands, for this checkout's jars or for the directory that 'make dist' packs. An archive that cannot be created is
# left out: bin/sandstore works without it.
# shellcheck disable=SC2086 # the options are words
set -eu
cd "$(dirname "$0")/.."
. tools/devcluster/src/main/resources/jvm-options.env
generators=$PWD/tools/generators/target/classes
if [ $# -gt 0 ]; then
  home=$1 java=$1/runtime/bin/java out=$1/lib jars=$1/lib/jars
else
  home=$PWD java=$(bin/find-jdk)/bin/java out=$PWD/tools/cli/target jars=$PWD/tools/cli/target/lib
fi
for jar in "$jars"/sandstore-cli-*.jar; do :; done

# The JVM does not archive classes older than Java 6, and picocli's are.
"$java" -cp "$generators" io.sandstore.cli.ClassFiles "$jars"/picocli-*.jar
rm -f "$out"/*.jsa
"$java" -cp "$jar" io.sandstore.rocksdb.NativeLibrary || rm -rf "$out"/rocksdbjni-*.native

ARCHIVE_CLASSES=yes "$home/bin/sandstore" node --check-profile raft >/dev/null 2>&1 || rm -f "$out/sandstore.jsa"

# The MCP server has its own archive, which other commands need not map. These requests contact no cluster.
meta='"_meta":{"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}}'
printf '{"jsonrpc":"2.0","id":1,"method":"%s","params":{%s}}\n' \
  initialize '"protocolVersion":"2025-11-25","capabilities":{},"clientInfo":{"name":"build","version":"1"}' \
  tools/list '' tools/call '"name":"read"' server/discover "$meta" tools/list "$meta" |
  ARCHIVE_CLASSES=yes SANDSTORE_CERTS='' "$home/bin/sandstore" mcp --allow-write >/dev/null 2>&1 || rm -f "$out/mcp.jsa"

# StartUp is not shipped, so it only lists the classes. The archive is made from the shipped class path.
set -- $jvm_archived $jvm_collector $jvm_client_heap -Xlog:disable
{
  "$java" "$@" $jvm_short_lived "-XX:DumpLoadedClassList=$out/commands.classlist" -cp "$jar:$generators" io.sandstore.cli.StartUp &&
    "$java" "$@" -Xshare:dump "-XX:SharedClassListFile=$out/commands.classlist" "-XX:SharedArchiveFile=$out/commands.jsa" -cp "$jar"
} >/dev/null 2>&1 || true
