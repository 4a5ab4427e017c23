#!/usr/bin/env bash
# Flow 3: a cluster from nothing. Whatever was there before is destroyed first, and before that everything
# is checked that can be.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/context.sh"
source "$flows/environment.sh"
source "$flows/config.sh"
source "$flows/explain.sh"
source "$flows/teardown.sh"
source "$flows/preflight.sh"
source "$flows/gateway.sh"
source "$flows/rollout.sh"
source "$flows/scaling.sh"
source "$flows/space.sh"
names_its_end=yes
: "${DEPLOY_TIMEOUT:=180}"

apply_prerequisites() {
  local file
  for file in "$rendered"/*.yaml; do
    case ${file##*/} in statefulset-* | gateway.yaml) ;; *) change apply -f "$file" ;; esac
  done
}

# A flow in another namespace deletes the shared StorageClass if it finds no claim that uses it yet.
restore_storage_class() {
  local class
  [ "$STORAGE_CLASS" = "$OWN_CLASS" ] || [[ $disk_claims = *":$OWN_CLASS:"* ]] || [ -n "$shares_sockets" ] || return 0
  ask class get storageclass "$OWN_CLASS" --ignore-not-found -o name
  [ -n "$class" ] || apply_prerequisites
}

# await_set STATEFULSET REPLICAS SECONDS: what goes wrong is said when it is known, once.
await_set() {
  local set=$1 replicas=$2 deadline=$(($(now) + $3)) up shown='' told='' i reason
  while :; do
    ask pods get pods -l "$OURS" -o 'jsonpath={range .items[*]}{.metadata.name}|{.status.conditions[?(@.type=="Ready")].status}|{.status.containerStatuses[*].restartCount}|{.status.containerStatuses[*].state.waiting.reason}{"\n"}{end}'
    up=0
    for ((i = 0; i < replicas; i++)); do
      IFS='|' read -r _ pod_ready pod_restarts pod_waiting <<<"$(printf '%s\n' "$pods" | grep "^$set-$i|" || true)"
      if [ "$pod_ready" = True ]; then up=$((up + 1)); fi
      reason=$(pod_trouble)
      case $reason in
      '' | *Image*) ;; # find_trouble knows more of images
      *)
        save_crash "$set-$i"
        die "$set-$i does not start: $reason; its crash log is in $crash_file" "more: make k8s-logs-crash POD=$set-$i" ;;
      esac
    done
    if [ "$up" != "$shown" ]; then say "   $up of $replicas pods of $set are ready"; fi
    shown=$up known="$up of $replicas pods of $set are ready"
    [ $up -lt "$replicas" ] || return 0
    restore_storage_class
    find_trouble "$set" "$replicas"
    [ -z "$hopeless" ] || die "$set cannot start: only $up of $replicas nodes are ready" "$trouble"
    if [ -n "$trouble" ] && [ "$trouble" != "$told" ]; then printf '%s\n' "$trouble" | sed 's/^/   /' >&2; fi
    told=$trouble
    if [ "$(now)" -ge "$deadline" ]; then
      complain "only $up of $replicas nodes are ready after $3 s" "${trouble:-see: $kube_words describe pods -l $OURS}"
      case $trouble in *Pending*) ssd_hint ;; esac
      state=failed
      exit 1
    fi
    sleep 1
  done
}

# It has its address before it passes anything on. If it never does, the smoke test says so.
await_load_balancer() {
  local deadline=$(($(now) + DEPLOY_TIMEOUT))
  say "   waiting for a response from $target; this computer's address must be in CLIENTS=$CLIENTS"
  # 3 is an answer too: the cluster is degraded.
  until bin/sandstore status --target "$target" --timeout 10 >/dev/null 2>&1 || [ $? = 3 ] || [ "$(now)" -ge "$deadline" ]; do sleep 1; done
}

# Sets kept_size if this deploy replaces a cluster that was grown. Only Raft profiles can grow.
find_kept_size() {
  local node_count
  kept_size=''
  [ -z "$size_given$SUBSTRATE_MOUNT" ] && [ -n "$(setting SANDSTORE_ELECTION_MS)" ] || return 0
  see_set
  recall REPLICAS
  [ -n "$set_instance" ] && [ "$node_count" != "$recalled" ] && [ "$node_count" -gt "$REPLICAS" ] || return 0
  kept_size=$node_count
  say "the cluster was scaled to $kept_size nodes and keeps that size; REPLICAS=$REPLICAS resets it"
}

# Succeeds if the registry responds that it has no image of this profile.
is_missing() { # PROFILE
  local profile=$1 tag words
  find_tag
  ! words=$(within QUERY_TIMEOUT docker buildx imagetools inspect "$tag" 2>&1) && [[ $words = *'not found'* || $words = *'manifest unknown'* ]]
}

# Without PROFILE, a deploy over a cluster of raft stays on raft.
choose_profile() {
  local deployed='' node_count
  [ -z "$profile_given" ] && [ "$(default_profile)" != raft ] || return 0
  require_context
  see_set
  [ -z "$set_config" ] || ask deployed get configmap "$set_config" --ignore-not-found -o 'jsonpath={.data.SANDSTORE_PROFILE}'
  if [ "$deployed" = raft ]; then
    say "the deployment keeps the profile raft; PROFILE=large holds more files"
  elif is_missing large && ! is_missing raft; then
    say "using the profile raft: the registry has no image of large, which holds more files; 'make k8s-build' pushes one"
  else
    use_profile "$(default_profile)"
  fi
}

require_profile
require_registry k8s-deploy
require_docker
choose_profile
if [ -n "$EXPERIMENT_IMAGE" ]; then read_profile_in_image; else read_profile; fi
size_given=${REPLICAS:-}
choose_environment
choose_limits
node_count=$REPLICAS
[ -z "$S3" ] || require_gateway
image=$EXPERIMENT_IMAGE
[ -n "$image" ] || find_pushed_image
require_context
require_architecture
require_storage_class "$STORAGE_CLASS" STORAGE_CLASS
require_storage_classes
refuse_disk_pressure
learn_thresholds
provide_namespace
lock k8s-deploy
find_kept_size
instance=$(date -u +%Y%m%d-%H%M%S)-$$
render "$instance" "$image"
[ -z "$EXPERIMENT_IMAGE" ] || drop_unknown_variables
preflight

destroy

doing="applying"
still_locked
step "certificates, configuration and services"
[ -n "$brought" ] || apply_secrets
apply_prerequisites

[ -z "$SUBSTRATE_MOUNT" ] || offer_volumes "$instance"

step "etcd"
change apply -f "$rendered/statefulset-etcd.yaml"
doing="waiting for etcd"
etcd_count=$(sed -n 's/^  replicas: \([0-9]*\).*/\1/p' "$rendered/statefulset-etcd.yaml")
await_set etcd-cluster "$etcd_count" $((60 * etcd_count))
confine_etcd "$(config_of "$rendered/configmap.yaml" | sed -n 's/^SANDSTORE_ETCD_PREFIX=//p')" etcdctl_in_pod

step "nodes: $image"
still_locked
change apply -f "$rendered/statefulset-sandstore.yaml"
doing="waiting for the nodes"
await_set sandstore "$REPLICAS" "$DEPLOY_TIMEOUT"
# shellcheck disable=SC2046 # the names are words
await_steady 60 $(all_pods) || die "the nodes were Ready, but now $missing" "see: make k8s-status"
ask phases get pvc -l "$OURS,component=node" -o 'jsonpath={.items[*].status.phase}'
claim_count=$((REPLICAS * (1 + $(wc -w <<<"$disk_claims"))))
# shellcheck disable=SC2154 # ask has set it
[[ "$phases " =~ ^(Bound.){$claim_count}$ ]] || die "not all claims are Bound: $phases" "see: $kube_words get pvc -l app=sandstore"
kube get pods,pvc -l "$OURS" -o wide || true # for people only
doing="running the smoke test"
find_endpoint "$DEPLOY_TIMEOUT"
fetch_client
if has_load_balancer; then await_load_balancer; fi
require_writable
if [ -n "$kept_size" ]; then
  see_set
  scale_to "$kept_size"
fi
ENDPOINT=$target "$flows/smoke.sh" || { state=failed && exit 1; }
[ -z "$S3" ] || deploy_gateway
say "the nodes connect through $transport"
say "Sand Store runs at $target"
say "an admin's certificate: SANDSTORE_CERTS=$SANDSTORE_CERTS"
say "try: SANDSTORE_CERTS='$SANDSTORE_CERTS' bin/sandstore ls / --target $target"
if sandstore_context add --target "$target"; then say "commands that use this context need no address or certificate, as in: bin/sandstore ls"; fi
state=deployed
