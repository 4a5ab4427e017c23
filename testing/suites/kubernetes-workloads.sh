#!/usr/bin/env bash
# Runs the guide that compares raft, read and training on the machine learning workloads in a pod, at small sizes.
# Needs: root curl perl losetup findmnt mountpoint mkfs.ext4 micromamba
. testing/suites/lib.sh

sizes="-W samples=300 -W batch-size=16 -W checkpoint-mib=8 -W ranks=2 -W model-mib=8 -W value-mib=4 -W working-set-mib=64 -W lookups=40"
# The workstation must not need an interpreter.
PYTHON=/nonexistent ROUNDS=1 EXPERIMENT_FLAGS="--duration 1 --warm-up 0 --disk-size 5 $sizes" \
  .ci/cluster .ci/documented-commands docs/guides/ml-experiment.md

for results in target/experiments/*/results.csv; do :; done # the latest
for profile in raft read training; do
  for row in training,read checkpoint,save 'model-load,safetensors mapped' 'kvcache,vllm get'; do
    grep -q ",$profile,ext4,.*$row," "$results" || { echo "$results lacks '$row' on $profile" >&2 && exit 1; }
  done
done
