#!/usr/bin/env bash
# Runs short experiments on ext4 through to their reports: the file phases, a sweep with cold reads, two versions, and the four machine learning workloads.
# Needs: root losetup mkfs.ext4 fio micromamba etcd git tar
. testing/suites/lib.sh

make experiment SUBSTRATES=ext4 ROUNDS=1 EXPERIMENT_FLAGS="--duration 1 --warm-up 0 --disk-size 5"

out=target/experiments-sweep
rm -rf $out
make experiment SUBSTRATES=ext4 ROUNDS=1 SWEEP=blocks=files,segments \
  EXPERIMENT_FLAGS="--phases create --cold-reads --duration 1 --warm-up 0 --disk-size 5 --out $out"
cat $out/*/report.md
grep -q 'cold-read x8, MB/s, by blocks</text>' $out/*/report.html || { echo "the report has no plot of the sweep" >&2 && exit 1; }
if grep 'may have measured a cache' $out/*/report.md; then exit 1; fi

out=target/experiments-versions
rm -rf $out
make experiment SUBSTRATES=ext4 ROUNDS=1 VERSIONS="${PREVIOUS_RELEASE#*=}" \
  EXPERIMENT_FLAGS="--phases create --duration 1 --warm-up 0 --disk-size 5 --out $out"
cat $out/*/report.md
grep -q "| raft on ext4 at ${PREVIOUS_RELEASE#*=}.* | raft on ext4 at working tree |" $out/*/report.md ||
  { echo "the report lacks a version" >&2 && exit 1; }

out=target/experiments-workloads
sizes="-W samples=300 -W batch-size=16 -W checkpoint-mib=8 -W model-mib=8 -W value-mib=4 -W lookups=100"
rm -rf $out
make experiment WORKLOAD=training,checkpoint,model-load,kvcache PROFILES="${PROFILES:-training,kvcache}" SUBSTRATES=ext4 ROUNDS=1 \
  EXPERIMENT_FLAGS="--duration 1 --warm-up 0 --disk-size 5 --memory 96 --out $out $sizes"

cat $out/*/report.md
if grep -E 'skipped|puts of .* failed' $out/*/report.md; then exit 1; fi
for metric in 'accelerator utilisation' 'save / local' {safetensors,gguf}' mapped' {vllm,lmcache}' hit rate'; do
  for file in report.md report.html results.csv; do
    grep -qF "$metric," $out/*/$file || { echo "$file lacks the metric '$metric'" >&2 && exit 1; }
  done
done
