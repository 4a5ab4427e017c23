#!/usr/bin/env bash
# Fills a deployment whose real kubelet evicts just below the free space, then recovers from disk pressure.
# Needs: root git curl perl
. testing/suites/lib.sh
fail() {
  echo "FAIL: $*" >&2
  exit 1
}
[ -z "${EXISTING_CLUSTER:-}${KUBE:-}" ] || fail "this suite reconfigures the kubelet, so it needs the built-in test cluster"
if [ "${1:-}" != --on-cluster ]; then
  .ci/cluster --stop # It changes the kubelet and its disk, so it shares no cluster.
  KEEP_CLUSTER='' exec .ci/cluster "$0" --on-cluster
fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
export SANDSTORECONFIG=$scratch/contexts
ROOM_MB=2048

kube() { kubectl --context="$KUBE_CONTEXT" "$@"; }
disk_mb() { df -BM --output="$1" /opt/local-path-provisioner | tr -dc 0-9; }
store() { bin/sandstore "$@" --context "$context"; }
available_mb() { echo $(($(store df --json | sed -n 's/.*"available_bytes" *: *\([0-9]*\).*/\1/p') >> 20)); }
has_space() { [ "$(available_mb)" -gt "$1" ]; }
pods() { kube get pods -l app=sandstore -o 'jsonpath={.items[*].metadata.uid} {.items[*].status.containerStatuses[*].restartCount}'; }
all_are_pending() { [[ $(kube get pods -l component=node -o 'jsonpath={.items[*].status.phase}') = 'Pending Pending Pending' ]]; }
is_ready() { [ "$(kube get statefulset sandstore -o 'jsonpath={.status.readyReplicas}')" = 3 ]; }

await() { # COMMAND...
  local deadline=$((SECONDS + 240))
  until "$@"; do
    [ $SECONDS -lt $deadline ] || fail "timed out: $*"
    sleep 3
  done
}

fails_with() { # PATTERN COMMAND...
  ! "${@:2}" 2>&1 | tee "$scratch/output" || fail "succeeded: ${*:2}"
  grep -qiE "$1" "$scratch/output" || fail "the output of '${*:2}' lacks '$1'"
}

upload_until_full() {
  for ((uploads = 0; uploads < 12; uploads++)); do store put "$scratch/large" "/fill/$uploads" 2>&1 | tail -1 || return 0; done
  fail "writes did not stop"
}

head -c 100M /dev/urandom >"$scratch/large"
mkdir "$scratch/small"
head -c 200M /dev/urandom | split -a 4 -b 30000 - "$scratch/small/"
make k8s-build
testing/kubernetes/cluster disk 16G
threshold_mb=$(($(disk_mb avail) - $(disk_mb size) / 100 - 1024 - ROOM_MB))
testing/kubernetes/cluster threshold ${threshold_mb}Mi
make k8s-deploy
context=$(sed -n 's/^current = //p' "$SANDSTORECONFIG")
before=$(pods)

echo "== writes stop above the threshold, where df predicts it"
store put "$scratch/large" /kept
store mkdir /fill
predicted_mb=$(available_mb)
upload_until_full
echo "df predicted $predicted_mb MiB, and $uploads files of 100 MiB fit"
# The nodes take the last space in whole segments, and two replicas suffice for a write.
error_mb=$((predicted_mb - 100 * uploads))
[ "${error_mb#-}" -le 250 ] || fail "df was wrong by $error_mb MiB"
upload_small_files() { for i in 1 2 3; do store put "$scratch/small" "/fill/small-$i" 2>&1 | tail -5 || return; done; }
fails_with 'ENOSPC|no space' upload_small_files
fails_with disk_full make k8s-status
sleep 25 # two of the kubelet's checks
echo "$(($(disk_mb avail) - threshold_mb)) MiB are free above the threshold"
[ "$(pods)" = "$before" ] || fail "a pod was evicted or restarted"

echo "== deletes work and free the space"
store rm -r --no-snapshot /fill
await has_space $((predicted_mb / 2))
store put "$scratch/large" /again

echo "== an update with too high a threshold leaves the cluster writable, and warns"
make k8s-update EVICTION=99% | tee "$scratch/output"
grep -q 'does not enforce a headroom' "$scratch/output" || fail "the update did not warn"
# Small, because deleted blocks can take space again for some minutes after a restart.
head -c 8M "$scratch/large" >"$scratch/medium"
store put "$scratch/medium" /updated

echo "== k8s-status names disk pressure, and its advice works"
testing/kubernetes/cluster threshold 99.9%
await all_are_pending
fails_with 'disk pressure on' make k8s-status
testing/kubernetes/cluster threshold 1%
await is_ready
await store ls /
store cat /kept | cmp - "$scratch/large"

echo "== a deployment without space says so"
fails_with 'no disk space for files' make k8s-deploy EVICTION=99%
