#!/usr/bin/env bash
# The simulations, model tests and crash-point tests with their full seed and sample counts.
# Needs:
# Small: SEED_PERCENT=10
. testing/suites/lib.sh

# Without a property, each test uses its full count. These are the counts that dominate the time.
counts=()
if [ -n "${SEED_PERCENT:-}" ]; then
  for full in sim.seeds=300 raft.seeds=5000 model.seeds=1500 chain.seeds=300 tree.seeds=500 commands.seeds=300 \
    linux.seeds=300 directories.seeds=40 check.seeds=24 noroom.seeds=15 pauses.seeds=6; do
    counts+=("-D${full%=*}=$(((${full#*=} * SEED_PERCENT + 99) / 100))")
  done
fi
run_tagged seeds ${counts[@]+"${counts[@]}"}
