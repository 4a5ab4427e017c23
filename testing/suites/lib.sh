# shellcheck shell=bash
# Sourced by every suite, from the repository root.
set -euo pipefail
export AWS_EC2_METADATA_DISABLED=true

# classes_matching REGEX: prints the names of the classes whose source matches, separated by commas.
classes_matching() {
  grep -rlE --include='*.java' --exclude-dir=target --exclude-dir=.git "$1" . | sed 's|.*/||; s|\.java$||' | paste -s -d , -
}

# run_tagged TAG [MAVEN_ARGUMENT...]: runs the tests with this tag. Linting is left to 'make test'.
run_tagged() {
  local tag=$1 classes
  shift
  # Without class names, Surefire starts a JVM in every module to look for the tag. Subclasses inherit it.
  classes=$(classes_matching "@Tag\(\"$tag\"\)")
  classes=$(classes_matching "@Tag\(\"$tag\"\)|extends (${classes//,/|})[ <]")
  make --no-print-directory build
  touch target/quick
  testing/maven-tests.sh -Dquick -Dspotless.check.skip "-Dtest.groups=$tag" -Dtest.excluded=none \
    "-Dtest=$classes" -Dsurefire.failIfNoSpecifiedTests=false "$@"
}
