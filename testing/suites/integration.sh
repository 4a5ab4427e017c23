#!/usr/bin/env bash
# The slower tests with real nodes: file commands, recovery, full disks and heaps, floods, S3 rules and java.nio.file.
# Needs: root fusermount3 setpriv
. testing/suites/lib.sh

run_tagged integration
.ci/demo raft
