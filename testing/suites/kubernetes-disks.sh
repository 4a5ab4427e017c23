#!/usr/bin/env bash
# Deploys disks with make and with Helm, adds one to each running cluster, and destroys them.
# Needs: root curl perl helm
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

fail() {
  echo "FAIL: $*" >&2
  exit 1
}
kube() { kubectl --context="$KUBE_CONTEXT" "$@"; }
store() { bin/sandstore "$@" --context disks; }
chart() { helm --kube-context "$KUBE_CONTEXT" "$1" store deploy/helm/sandstore --wait --timeout 8m "${@:2}"; }
connect() { bin/sandstore context add disks --kube-context "$KUBE_CONTEXT" --replace; }

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"; kube delete storageclass slow absent --ignore-not-found' EXIT
export SANDSTORECONFIG=$scratch/contexts PROFILE=raft STEADY=1
head -c 32M /dev/urandom >"$scratch/large"

add_class() { # NAME PROVISIONER
  printf '%s\n' 'apiVersion: storage.k8s.io/v1' 'kind: StorageClass' "metadata: {name: $1}" "provisioner: $2" \
    'volumeBindingMode: WaitForFirstConsumer' | kube apply -f -
}

# require_used CLAIM STORAGE_CLASS: on every node, a new file reaches that claim's volume.
require_used() {
  local pod
  store put "$scratch/large" "/on-$1"
  for pod in sandstore-{0,1,2}; do
    [ "$(kube get pvc "$1-$pod" -o 'jsonpath={.spec.storageClassName}')" = "$2" ] || fail "$1-$pod is not of class $2"
    [ "$(kube exec "$pod" -- du -sm "/disks/$1" | cut -f1)" -ge 4 ] || fail "$1-$pod has no blocks"
  done
}

require_intact() {
  store cat /kept | cmp - "$scratch/large"
  store fsck
}

destroy() {
  make k8s-destroy
  ! kube get pvc,pv -o custom-columns=:.metadata.name,:.spec.claimRef.name | grep sandstore || fail "claims or volumes remain"
}

add_class slow rancher.io/local-path
add_class absent example.invalid/none
make k8s-build

echo "== make deploys a disk, survives one that cannot be provisioned, and adds another"
make k8s-deploy DISKS=ssd=data,hdd=slow:2
connect
store put "$scratch/large" /kept
require_used disk-0 slow
! make k8s-update DISKS=ssd=data,hdd=slow:2,absent POD_TIMEOUT=15 || fail "a claim without a provisioner was accepted"
make k8s-update DISKS=ssd=data,hdd=slow:2,sandstore-local-ssd
require_used disk-1 sandstore-local-ssd
require_intact
! make k8s-update DISKS=ssd=data,hdd=slow:2 2>"$scratch/errors" || fail "a disk was removed"
grep 'disk-1 holds data' "$scratch/errors"
destroy

echo "== a release with the default claim gains a disk"
chart install --set "image=$(cat target/k8s/raft.image),profile=raft,eviction=1%"
connect
store put "$scratch/large" /kept
chart upgrade --reuse-values --set 'disks[0].data=true,disks[1].class=hdd,disks[1].storageClass=slow,disks[1].claimGb=1024'
require_used disk-0 slow
require_intact
destroy
