#!/usr/bin/env bash
# Hadoop's file system contract tests, through S3A and the gateway.
# Needs:
. testing/suites/lib.sh

run_tagged hadoop -Phadoop -pl testing/compare/hadoop -am
