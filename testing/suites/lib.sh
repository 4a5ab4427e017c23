# shellcheck shell=bash
# Sourced by every suite, from the repository root.
set -euo pipefail
export AWS_EC2_METADATA_DISABLED=true

# run_tagged TAG [MAVEN_ARGUMENT...]: runs the tests with this tag. Linting is left to 'make test'.
run_tagged() {
  local tag=$1
  shift
  make --no-print-directory build
  touch target/quick
  testing/maven-tests.sh -Dquick -Dspotless.check.skip "-Dtest.groups=$tag" -Dtest.excluded=none "$@"
}
