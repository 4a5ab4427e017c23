#!/usr/bin/env bash
# Fuzzes S3 forms, bucket policies, lifecycle rules, batch requests and the Hub's protocol (DURATION=10m each).
# Needs:
# Small: DURATION=15s
. testing/suites/lib.sh

testing/fuzz.sh Form,Policy,Lifecycle,Batch,Hub,Versions
