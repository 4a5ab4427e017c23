#!/usr/bin/env bash
# The slower scenarios on simulated hosts: hours of virtual time, slow links, deep trees and killed mounts.
# Needs:
. testing/suites/lib.sh

run_tagged scenarios
