#!/usr/bin/env bash
# The slower tests of real mounts: killed and replaced mount processes, request pools, POSIX, and the CSI node service.
# Needs: root fusermount3 setpriv
. testing/suites/lib.sh

run_tagged mount
