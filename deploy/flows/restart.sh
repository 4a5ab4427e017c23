# Replaces all pods at once, which a release that is too old for a rolling update needs. Sourced after rollout.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the flows share their variables

# FeatureLevel.FLOOR. A node that knows only lower levels cannot run together with this release.
ROLLING_LEVEL=12

# Sets restarts if a node is too old, or if a stop-and-start is unfinished. A node that does not respond has no level.
find_restart() {
  local oldest
  restarts=${set_stopped_gateways:+yes}
  [ -z "$restarts" ] || return 0
  oldest=$(cluster_status --json | sed -n 's/.*"known_level" *: *\([1-9][0-9]*\).*/\1/p' | sort -n | sed -n 1p)
  [ "${oldest:-$ROLLING_LEVEL}" -lt "$ROLLING_LEVEL" ] || return 0
  restarts=yes
  [ -z "$converts" ] || die "the nodes are too old for a rolling update, which a change of the profile needs" \
    "update them first, without PROFILE=$PROFILE"
  [ -z "$(setting SANDSTORE_MEMORY_MB)" ] || [ "${ALLOW_DOWNTIME:-}" = 1 ] ||
    die "the nodes are too old for a rolling update, and this profile loses its files when all nodes stop" \
      "to keep them, update to each release in turn: see docs/operations/upgrade.md" "to accept the loss, add ALLOW_DOWNTIME=1"
  say "the nodes know feature levels up to $oldest, and a rolling update needs $ROLLING_LEVEL: all nodes will stop and start, keeping their data"
}

scale_gateways() { change patch deployment sandstore-s3 --type=merge -p "{\"spec\":{\"replicas\":$1}}" >"$scratch/patched"; }

# Old gateways must not run at the new level. Their number marks the StatefulSet, so that a later run continues.
begin_restart() {
  local replicas
  if [ -z "$set_stopped_gateways" ]; then
    ask replicas get deployment -l "$OURS,component=s3" -o 'jsonpath={.items[*].spec.replicas}'
    set_stopped_gateways=${replicas:-0}
    change annotate statefulset sandstore --overwrite "sandstore.io/stopped-gateways=$set_stopped_gateways" \
      sandstore.io/previous-image- sandstore.io/previous-config- >"$scratch/annotated"
  fi
  [ "$set_stopped_gateways" = 0 ] || scale_gateways 0
}

# replace_all ADVICE...: deletes every pod that differs from the StatefulSet's template, and waits for the new ones.
# It must not wait for one pod at a time: a new node is not Ready until the old ones are gone.
replace_all() {
  local pod stale=''
  still_locked
  doing="replacing all pods"
  partition 0
  see_settled_set
  see_pods
  for pod in $(all_pods); do
    look "$pod"
    [ -z "$pod_uid" ] || [ "$pod_revision" = "$set_update" ] || stale="$stale $pod"
  done
  say "   replacing all pods at once"
  known="the replacement of all pods was requested"
  # shellcheck disable=SC2086 # the names are words
  [ -z "$stale" ] || change delete pod $stale --ignore-not-found --wait=false >"$scratch/deleted"
  await_all_new "$@"
}

await_all_new() { # ADVICE...
  local deadline=$(($(now) + POD_TIMEOUT)) pod waiting trouble
  while :; do
    see_pods
    waiting=''
    for pod in $(all_pods); do
      look "$pod"
      [ "$pod_revision" = "$set_update" ] || { waiting=$pod && continue; }
      trouble=$(pod_trouble)
      [ -z "$trouble" ] || halt_restart "$pod" "does not start: $trouble" "$@"
      pod_is_ready || waiting=$pod
    done
    [ -n "$waiting" ] || return 0
    [ "$(now)" -lt "$deadline" ] || halt_restart "$waiting" "is not ready after $POD_TIMEOUT s" "$@"
    sleep 1
  done
}

halt_restart() { # POD REASON ADVICE...
  save_crash "$1"
  complain "all pods were stopped, and $1 $2" "their volumes are kept" \
    "inspect:    make k8s-logs-crash POD=$1" "${@:3}"
  state=halted
  exit 1
}

# end_restart IMAGE: starts the gateways again.
end_restart() {
  if [ "$set_stopped_gateways" != 0 ]; then
    change set image deployment/sandstore-s3 "*=$1"
    scale_gateways "$set_stopped_gateways"
  fi
  change annotate statefulset sandstore sandstore.io/stopped-gateways- >"$scratch/annotated"
}
