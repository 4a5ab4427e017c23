#!/usr/bin/env bash
# build-tree.sh TREE DIRECTORY: exports a git commit or tree into a new directory, and builds the jars of its bin/sandstore.
set -euo pipefail
here=$(cd "$(dirname "$0")/.." && pwd)
JAVA_HOME=$("$here/bin/find-jdk")
export JAVA_HOME
mkdir -p "$2"
git -C "$here" archive "$1" | tar -x -C "$2"
cd "$2"
cli=cli
[ -d $cli ] || cli=tools/cli
# Release 0.1.0 has no option that skips Error Prone, which takes most of its build.
grep -q quick pom.xml || perl -ni -e 'print unless /-Xplugin:ErrorProne/' pom.xml
mvn -B -ntp -q -Dquick -Dmaven.test.skip=true -Dspotless.check.skip -pl $cli -am package >build.log 2>&1 || {
  grep -m 10 ERROR build.log >&2 || tail build.log >&2
  echo "all of it: $PWD/build.log" >&2
  exit 1
}
