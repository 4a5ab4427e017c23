#!/usr/bin/env bash
# Runs the guides on agents, snapshots and quotas as printed, and the long tests of the workspace commands.
# Needs: root git jq fusermount3 setpriv
. testing/suites/lib.sh

run_tagged workspaces
.ci/documented-commands docs/guides/{agents,snapshots,quotas}.md
