#!/usr/bin/env bash
# Installs the Java client from a git URL, and runs the guide's example from a new Maven project without a warning.
# Needs: git mvn
. testing/suites/lib.sh

fail() { echo "java-client: $*" >&2 && exit 1; }
block() { awk -v fence="\`\`\`$1" '/^```/ { if (inside) exit; inside = $0 == fence; next } inside' docs/guides/java.md; }

make --no-print-directory build
JAVA_HOME=$(bin/find-jdk)
export JAVA_HOME
work=$(mktemp -d)
trap 'bin/sandstore cluster down --dir "$work/cluster" --wipe; rm -rf "$work"' EXIT

# A repository of its own, so that the user's is left alone. Hard links save the downloads.
mkdir "$work/repository"
[ ! -d ~/.m2/repository ] || cp -al ~/.m2/repository/. "$work/repository" 2>/dev/null || true
rm -rf "$work/repository/io/sandstore"
repository=-Dmaven.repo.local=$work/repository
git clone -q --depth 1 "file://$PWD" "$work/sandstore"
make -C "$work/sandstore" install-client "MAVEN_FLAGS=$repository"
client=$(echo "$work"/repository/io/sandstore/sandstore-client/*/sandstore-client-*[0-9].jar)
"$JAVA_HOME/bin/jar" tf "${client%.jar}-sources.jar" | grep SandstoreClient.java
"$JAVA_HOME/bin/jar" tf "${client%.jar}-javadoc.jar" | grep client/SandstoreClient.html
"$JAVA_HOME/bin/jar" --describe-module --file "$client" | grep '^io.sandstore.client@'

mkdir "$work/project"
block java >"$work/project/Hello.java"
cat >"$work/project/pom.xml" <<XML
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>org.example</groupId><artifactId>hello</artifactId><version>1</version>
  <dependencies>$(block xml)</dependencies>
</project>
XML
mvn -B -ntp -q "$repository" -f "$work/project" org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies
jars=$work/project/target/dependency

bin/sandstore cluster up --dir "$work/cluster"
run() {
  local output
  output=$(SANDSTORE_CERTS=$work/cluster/certs/client "$JAVA_HOME/bin/java" "$@" "$work/project/Hello.java" 2>&1) || true
  [ "$output" = hello ] || fail "with $*, the example printed: $output"
}
run -cp "$jars/*"
run -cp "$jars/*" --enable-native-access=ALL-UNNAMED
run --module-path "$jars" --add-modules ALL-MODULE-PATH
