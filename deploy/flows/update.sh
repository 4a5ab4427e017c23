#!/usr/bin/env bash
# Flow 4: new code and configuration, one pod at a time, and not one further than the first that does not work.
# Pods of a release before the previous one are replaced all at once. Interrupted, it goes on where it was.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/environment.sh"
source "$flows/config.sh"
source "$flows/explain.sh"
pod_timeout_given=${POD_TIMEOUT:-}
source "$flows/rollout.sh"
source "$flows/restart.sh"
source "$flows/proof.sh"
source "$flows/gateway.sh"
source "$flows/space.sh"
names_its_end=yes

# why_fixed KEY: why it cannot change while the cluster runs; nothing if it can. A profile's settings can: they are no
# part of what data remembers (docs/concepts/profiles.md).
why_fixed() {
  case $changes_profile-${1#SANDSTORE_} in yes-PROFILE_PARTS | yes-METADATA_MB) return 0 ;; esac
  case ${1#SANDSTORE_} in
  PROFILE_PARTS) say "the data was written by these components" ;;
  DATA_DIR) say "the data is stored there" ;;
  NODES | MEMBERS | DISCOVERY | SERVICE | ADDRESS) say "it defines the cluster's members" ;;
  ETCD | ETCD_PREFIX) say "it locates this cluster's records in etcd" ;;
  CERTS | ETCD_CERTS) say "the Secrets are mounted there" ;;
  LISTEN | HTTP | POD_LABEL) say "the Services and probes rely on it" ;;
  MEMORY_MB | METADATA_MB | BUFFERS) say "the pods' memory was sized for it" ;;
  esac
}

# Sets differs to the keys that change, and new_config to the ConfigMap that the pods are to have. What runs is
# never edited: a pod that restarts with the old code still finds the old values, and so does a rollback.
compare_configuration() {
  local live line reason fixed=''
  render_config "$set_instance"
  ask live get configmap "$set_config" -o 'jsonpath={.data}'
  differs=$({
    # One JSON object of texts. A quote within one has a backslash before it, which no value here has.
    printf '%s\n' "$live" | { grep -oE '"SANDSTORE_[A-Z0-9_]*":"[^"]*"' || true; } | sed 's/^"/live=/; s/":"/=/; s/"$//'
    config_of "$rendered/configmap.yaml" | sed 's/^/here=/'
  } | awk '
    { from = substr($0, 1, 4); key = substr($0, 6); value = key; sub(/=.*/, "", key); sub(/^[^=]*=/, "", value) }
    from == "live" { live[key] = value; next }
    { here[key] = value }
    !(key in live) { if (value != "") printf "%s: not set in the cluster, the new value is \"%s\"\n", key, value; next }
    live[key] != value { printf "%s: the cluster has \"%s\", the new value is \"%s\"\n", key, live[key], value }
    END { for (key in live) if (!(key in here)) printf "%s: the cluster has \"%s\", the new configuration omits it\n", key, live[key] }')
  new_config=$set_config
  [ -n "$differs" ] || return 0
  while read -r line; do
    reason=$(why_fixed "${line%%:*}")
    [ -z "$reason" ] || fixed=$fixed${fixed:+$'\n'}"$line; but $reason"
  done <<<"$differs"
  [ -z "$fixed" ] || die "this configuration cannot change while the cluster runs" "$fixed" \
    "revert the change, or apply it with: make k8s-deploy PROFILE=$PROFILE $set_choices (deletes all data)"
  new_config=$(sed -n 's/^  name: //p' "$rendered/configmap.yaml")
  cp "$rendered/configmap.yaml" "$scratch/config.yaml"
  call apply --dry-run=server -f "$scratch/config.yaml" || die "the cluster rejected the new ConfigMap in a dry run" "$refusal"
}

# All but the one that runs and the one that a rollback needs.
remove_old_configuration() {
  local names name
  ask names get configmap -l "$OURS" -o 'jsonpath={.items[*].metadata.name}'
  for name in $names; do
    case $name in
    "$set_config" | "$set_previous_config") ;;
    sandstore-config*) change delete configmap "$name" --ignore-not-found ;;
    esac
  done
}

require_same_manifests() {
  outdated_sum=''
  find_manifests_sum
  case $set_manifests in
  '' | by-hand | "$manifests_sum") ;;
  v5-*) die "the manifests in deploy/k8s and $overlay differ from the deployed ones, and an update changes code and configuration only" \
    "apply them: make k8s-deploy PROFILE=$PROFILE $set_choices (deletes all data); or revert the change" ;;
  *)
    say "the manifests are not compared: an earlier release recorded their checksum in another format"
    outdated_sum=yes
    ;;
  esac
}

# require_steady SECONDS POD...
require_steady() {
  await_steady "$@" ||
    die "$missing: replacing another pod could lose the quorum" "see: make k8s-status; after a halted rollout, update with a fix or: make k8s-rollback"
}

# That nobody could be asked says nothing of a primary.
require_primary() {
  local words code=0
  words=$(bin/sandstore status --target "$target" --timeout 10 2>&1 >/dev/null) || code=$?
  [ "$code" != 0 ] || return 0
  case $code-$words in
  3-*) return 0 ;; # Degraded, but there is a primary.
  *'sandstore: '*) ;;
  69-*) die "the cluster has no primary" "queried $target; see: make k8s-status" ;;
  esac
  die "cannot query the nodes at $target" "$words" \
    "if this computer cannot reach that address, set ENDPOINT=host:port; see also: make k8s-status"
}

# Sets changes_profile if this run starts a change of the profile, and converts if it starts or continues one.
find_profile_change() {
  local running
  changes_profile='' converts=''
  ask running get configmap "$set_config" --ignore-not-found -o 'jsonpath={.data.SANDSTORE_PROFILE}'
  if [ -z "$profile_given" ] && [ "$running" = large ]; then
    use_profile large
    read_profile
  fi
  if [ "$running" != "$profile" ]; then
    # The nodes decide whether they can convert; only metadata in RocksDB can be a target.
    [ "$(rocksdb_mb)" != 0 ] || die "the cluster runs profile '$running', not '$profile': their data is incompatible" \
      "update the running profile: make k8s-update PROFILE=$running" "or replace it: make k8s-deploy PROFILE=$PROFILE $set_choices (deletes all data)"
    changes_profile=yes
  fi
  see_conversion
  [ -n "$changes_profile$set_converts" ] || return 0
  converts=yes
  POD_TIMEOUT=${pod_timeout_given:-1800} # A node converts its metadata before it is Ready.
}

# A pod that is not converted yet may be unable to catch up. It is safe to go on: each replacement checks the others.
# An unfinished stop-and-start has no quorum to lose.
require_steady_unless_converting() {
  find_left_broken
  # shellcheck disable=SC2086 # the names are words
  [ -n "$set_converts$halt_took_quorum$set_stopped_gateways" ] || require_steady "$1" $not_left_broken
}

# The nodes check their release and disk space, and record the profile that they may convert to.
allow_conversion() {
  step "preparing the nodes for profile $profile"
  bin/sandstore profile change "$PROFILE" --no-wait --memory-added --target "$target" 2>"$scratch/words" ||
    die "the cluster cannot change to profile '$profile'" "$(cat "$scratch/words")" "no pod was replaced"
}

# Under the hold, and before the configuration: a pod with the new profile must have the memory for RocksDB.
begin_conversion() {
  local resources=/spec/template/spec/containers/0/resources
  change annotate statefulset sandstore --overwrite "sandstore.io/converts-to=$profile" >"$scratch/annotated"
  change patch statefulset sandstore --type=json -p "[
    {\"op\":\"replace\",\"path\":\"$resources/requests/memory\",\"value\":\"${pod_mb}Mi\"},
    {\"op\":\"replace\",\"path\":\"$resources/limits/memory\",\"value\":\"${pod_mb}Mi\"}]"
}

# Under the hold. Releases before 0.4.0 deployed the nodes without it, so the liveness probe could end a slow start.
add_startup_probe() {
  local probe path='{.spec.template.spec.containers[0].startupProbe}'
  ask probe get statefulset sandstore -o "jsonpath=$path"
  [ -z "$probe" ] || return 0
  ask probe create --dry-run=client -f deploy/k8s/statefulset-sandstore.yaml -o "jsonpath=$path"
  [ -z "$probe" ] || change patch statefulset sandstore --type=json \
    -p "[{\"op\":\"add\",\"path\":\"/spec/template/spec/containers/0/startupProbe\",\"value\":$probe}]"
}

# Converted data cannot go back, so nothing is left for a rollback.
end_conversion() {
  change annotate statefulset sandstore sandstore.io/previous-image- sandstore.io/previous-config- sandstore.io/converts-to- >"$scratch/annotated"
  say "all nodes run profile $profile; block files move into segments in the background"
}

require_profile
require_registry k8s-update
require_docker
read_profile
require_context
lock k8s-update
revert_unfinished_claims
require_running
find_profile_change
require_certificates
recall_environment
recall_disks
refuse_disk_pressure
recall_limits
require_spare_node
require_same_manifests
compare_configuration
require_steady_unless_converting 20
find_endpoint
fetch_client
[ -n "$halt_took_quorum$set_stopped_gateways" ] || require_primary
find_restart
require_space_for_reserve
announce_headroom

doing="building"
[ -n "$profile_given" ] || [ "$profile" != raft ] || export -n PROFILE # so that large-latest does not become stale
ARCH=$ARCH "$flows/build.sh" "$scratch/image" || { state=refused && exit 1; }
new=$(cat "$scratch/image")

# The build took minutes: what was true before it is looked at again.
doing="checking the cluster again"
still_locked
require_running
require_steady_unless_converting "$POD_TIMEOUT"
see_settled_set
if [ -n "$left_broken" ] && [ -z "$set_converts$restarts" ]; then
  if [ "$new $new_config" != "$set_image $set_config" ]; then
    restore_left_broken
  else
    # After an interruption, the pod may still be starting.
    # shellcheck disable=SC2046 # the names are words
    await_steady 20 $(all_pods) || die "$missing, and this is the same build and configuration" "update with a fix, or: make k8s-rollback"
  fi
fi
# After a rollback that was interrupted the StatefulSet is right, and pods are not.
see_pods
choose_next
if [ "$new $new_config" = "$set_image $set_config" ] && [ "$set_current" = "$set_update" ] && [ -z "$next$changes_disks" ]; then
  partition 0
  [ -z "$converts" ] || end_conversion
  [ -z "$set_stopped_gateways" ] || end_restart "$new"
  update_gateway "$new"
  update_renewal "$new"
  smoke_after_update
  say "the pods already run this image and configuration: nothing to do"
  state=updated
  exit 0
fi

[ -z "$changes_disks" ] || provide_claims
[ -z "$changes_profile" ] || allow_conversion
step "rolling out $new"
if [ -n "$differs" ]; then
  say "$differs"
  change apply -f "$scratch/config.yaml"
fi
# Nothing is replaced yet: a partition left over from an earlier halt, or none, would decide else.
hold
if [ -n "$restarts" ]; then
  begin_restart
elif [ "$set_current" = "$set_update" ] && [ "$new $new_config" != "$set_image $set_config" ]; then
  # What a rollback brings back. While a rollout is half-way it stays what it was before that began.
  change annotate statefulset sandstore --overwrite "sandstore.io/previous-image=$set_image" \
    "sandstore.io/previous-config=$set_config" >"$scratch/annotated"
fi
[ -z "$changes_profile" ] || begin_conversion
add_startup_probe
[ -z "$changes_disks" ] || mount_disks
set_template "$new" "$new_config"
[ -z "$restarts" ] || POD_TIMEOUT=${pod_timeout_given:-600} replace_all "with a fix: make k8s-update" "roll back, if no new pod has been Ready: make k8s-rollback"
roll_out prove_new_pods
see_set
[ "$set_image" = "$new" ] || die "the image was changed to $set_image during the update"
[ -z "$converts" ] || end_conversion
[ -z "$restarts" ] || end_restart "$new"
[ -z "$changes_disks" ] || record_disks
remove_old_configuration
update_gateway "$new"
update_renewal "$new"
# From now on, an update notices edits of the manifests again.
[ -z "$outdated_sum" ] || change annotate statefulset sandstore --overwrite "sandstore.io/manifests=$manifests_sum" >"$scratch/annotated"
disk_conditions
smoke_after_update
say "all pods run $new"
state=updated
