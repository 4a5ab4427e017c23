#!/usr/bin/env bash
# maven-tests.sh MAVEN_ARGUMENT...: runs 'mvn verify', then lists the slowest classes, the skipped tests and
# the failed ones. A run that executes no test fails.
set -euo pipefail
cd "$(dirname "$0")/.."
JAVA_HOME=$(bin/find-jdk)
export JAVA_HOME
export LANGUAGE=en # Some tests read the error messages of other programs.
find . -name src -prune -o -name .git -prune -o -name surefire-reports -type d -prune -exec rm -rf {} +
status=0
mvn -B -ntp verify "$@" || status=$?
mkdir -p target
"$JAVA_HOME/bin/java" -XX:TieredStopAtLevel=1 testing/checks/src/main/java/io/sandstore/checks/TestReport.java . |
  tee target/test-report.txt || status=1
exit $status
