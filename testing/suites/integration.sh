#!/usr/bin/env bash
# The slower tests with real nodes: file commands, recovery, full disks and heaps, floods, S3 rules and java.nio.file.
# Needs: root fusermount3 setpriv
. testing/suites/lib.sh

run_tagged integration
testing/maven-tests.sh -Dtest=SafeDefaultsTest -Dsurefire.failIfNoSpecifiedTests=false -Dseed=2 -Dseeds=6
.ci/demo raft
