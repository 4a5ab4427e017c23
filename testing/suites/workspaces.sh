#!/usr/bin/env bash
# Runs the guides on agents, snapshots and quotas as printed.
# Needs: root git jq
. testing/suites/lib.sh

.ci/documented-commands docs/guides/{agents,snapshots,quotas}.md
