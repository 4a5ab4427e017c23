#!/usr/bin/env bash
# gate.sh [MAVEN_ARGUMENT...]: every test that is not tagged 'long', with the gate's seed counts.
set -euo pipefail
cd "$(dirname "$0")/.."

# In this mode, Linux gives huge pages only to processes that request them.
if grep -qsF '[madvise]' /sys/kernel/mm/transparent_hugepage/enabled; then
  set -- -Dtest.pages=-XX:+UseTransparentHugePages "$@"
fi

# Every 13th simulation seed has a write-back client.
exec testing/maven-tests.sh --threads 2 \
  -Dsim.seeds=26 -Dsim.otherSeeds=7 -Draft.seeds=200 -Dmodel.seeds=150 -Dchain.seeds=50 -Dnoroom.seeds=2 \
  -Dtree.seeds=15 -Dcommands.seeds=60 -Dmount.seeds=1 -Dmount.steps=120 -Dsegment.seeds=1 -Dlocks.seeds=2 -Dpauses.seeds=3 \
  -Ddirectories.seeds=2 -Dcrash.subsets=8 -Dlinux.seeds=100 -Doracle.seeds=1 -Doracle.steps=150 -Dsim.spareCpus=1 -Dintegration.forks=2 "$@"
