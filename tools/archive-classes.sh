#!/bin/sh
# Creates the class data sharing archives that halve the start time of nodes and commands. Run it after
# the jars are built. An archive that cannot be created is left out: bin/sandstore works without it.
set -eu
cd "$(dirname "$0")/.."
here=$PWD
java=$(bin/find-jdk)/bin/java
out=$here/tools/cli/target
generators=$here/tools/generators/target/classes
for jar in "$out"/lib/sandstore-cli-*.jar; do :; done

# The JVM does not archive classes older than Java 6, and picocli's are.
"$java" -cp "$generators" io.sandstore.cli.ClassFiles "$out"/lib/picocli-*.jar
rm -f "$out"/*.jsa

# The JVM can crash while it writes an archive at exit.
for _ in 1 2 3; do
  if ARCHIVE_CLASSES=yes bin/sandstore node --check-profile raft >/dev/null 2>&1; then break; fi
done

# StartUp is not shipped, so it only lists the classes. The archive is made from the shipped class path.
set -- -XX:+UseSerialGC -XX:+UseCompactObjectHeaders --enable-native-access=ALL-UNNAMED -Xmx512m -Xlog:disable
{
  "$java" "$@" -XX:TieredStopAtLevel=1 "-XX:DumpLoadedClassList=$out/commands.classlist" -cp "$jar:$generators" io.sandstore.cli.StartUp &&
    "$java" "$@" -Xshare:dump "-XX:SharedClassListFile=$out/commands.classlist" "-XX:SharedArchiveFile=$out/commands.jsa" -cp "$jar"
} >/dev/null 2>&1 || true
