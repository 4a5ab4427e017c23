#!/usr/bin/env bash
# Plants delays in the disks, the links and the state machine of real nodes, and checks the stages that a load reports.
# Needs: root gcc ip nsenter
. testing/suites/lib.sh

run_tagged stages
