#!/usr/bin/env bash
# Runs the guides on agents, snapshots and quotas as printed, and the long tests of the workspace commands, with two versions of git (MERGE_SEEDS=100).
# Needs: root git git-lfs jq fusermount3 setpriv /opt/current-git/bin/git
# Small: MERGE_SEEDS=20
. testing/suites/lib.sh

seeds=${MERGE_SEEDS:-100}
run_tagged workspaces "-Dmerge.seeds=$seeds"
PATH=/opt/current-git/bin:$PATH testing/maven-tests.sh -Dtest="$(classes_matching "extends GitOnMount")" -Dsurefire.failIfNoSpecifiedTests=false \
  -Dtest.excluded=none "-Dmerge.first=$((seeds + 1))" "-Dmerge.seeds=$seeds"
.ci/documented-commands docs/guides/{agents,snapshots,quotas}.md
