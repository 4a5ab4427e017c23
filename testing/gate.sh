#!/usr/bin/env bash
# gate.sh [MAVEN_ARGUMENT...]: formatting, lint and every test that is not tagged 'long', with the gate's seed counts.
set -euo pipefail
cd "$(dirname "$0")/.."

# Error Prone covers the tests that were added after 0.2.0. Without git history it covers none of them.
exempt='.*'
if released=$(git ls-tree -r --name-only eb4f7c37 2>/dev/null); then
  exempt=".*/($(sed -n 's|.*/src/test/.*/\(.*\)\.java$|\1|p' <<<"$released" | paste -s -d '|' -))\\.java"
fi

# Seed 13 is the first with a write-back client.
exec testing/maven-tests.sh --threads 2 "-Derrorprone.exempt=$exempt" \
  -Dsim.seeds=50 -Dsim.otherSeeds=13 -Draft.seeds=200 -Dmodel.seeds=300 -Dchain.seeds=50 -Dnoroom.seeds=2 \
  -Dmount.seeds=1 -Dsegment.seeds=1 -Dlocks.seeds=2 -Dpauses.seeds=3 -Dsim.spareCpus=1 "$@"
