#!/usr/bin/env bash
# Brings the code and configuration back that ran before the last update, or before a rollout that is half-way, whoever began
# it: pods that have something else are replaced, one at a time.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/explain.sh"
source "$flows/rollout.sh"
source "$flows/restart.sh"
source "$flows/gateway.sh"
names_its_end=yes

broken() { # POD REASON
  hold
  complain "$1 $2, with the previous version" "see: make k8s-logs-crash POD=$1, make k8s-status" "no more pods are replaced; run k8s-rollback again to return to the version of the other pods"
  state=halted
  exit 1
}

# A node marks its data as converted when it starts, long before it is Ready.
require_nothing_converted() {
  local pod new_profile
  see_conversion
  [ -n "$set_converts" ] || return 0
  ask new_profile get configmap "$set_config" -o 'jsonpath={.data.SANDSTORE_PROFILE}'
  # shellcheck disable=SC2154 # ask has set it
  [ "$new_profile" = "$set_converts" ] || return 0
  see_pods
  for pod in $(all_pods); do
    look "$pod"
    [ -n "$pod_uid" ] || continue
    if [ "$pod_revision" = "$set_update" ] || [ "$pod_revision" != "$set_current" ]; then
      die "$pod may have begun to convert its data to profile '$set_converts', which cannot be undone" \
        "finish the change: make k8s-update PROFILE=$set_converts"
    fi
  done
}

# After a stop-and-start, a Ready pod has raised the feature level above all that the old release knows.
require_level_unchanged() {
  local pod
  [ -n "$set_stopped_gateways" ] && [ "$set_current" != "$set_update" ] || return 0
  see_pods
  for pod in $(all_pods); do
    look "$pod"
    if [ "$pod_revision" = "$set_update" ] && pod_is_ready; then
      die "$pod has upgraded the cluster's data, which cannot be undone" "finish the update: make k8s-update"
    fi
  done
}

# A node that has used a new disk would be without the blocks on it.
require_disks_unused() {
  local pod
  [ -n "$set_new_disks" ] || return 0
  see_pods
  for pod in $(all_pods); do
    look "$pod"
    if [ "$pod_revision" = "$set_update" ] && pod_is_ready; then
      die "$pod uses the disks $set_new_disks, which cannot be undone" "finish the update: make k8s-update"
    fi
  done
}

require_context
lock k8s-rollback
require_running
require_spare_node
see_settled_set
require_nothing_converted
require_level_unchanged
require_disks_unused
if [ "$set_current" != "$set_update" ]; then
  # Half-way: all of the template that most pods have, not only its image.
  ask number get controllerrevision "$set_current" -o 'jsonpath={.revision}'
  hold
  step "rolling back to the version before this rollout (revision $number)"
  change rollout undo statefulset/sandstore "--to-revision=$number"
elif [ -n "$set_previous" ] && [ "$set_previous $set_previous_config" != "$set_image $set_config" ]; then
  hold
  step "rolling back to $set_previous with $set_previous_config"
  set_template "$set_previous" "$set_previous_config"
elif [ -z "$set_previous" ] && [ "$set_partition" = 0 ]; then
  see_pods
  choose_next
  [ -n "$next" ] || die "there was no update to roll back in context $KUBE_CONTEXT"
fi
[ -z "$set_stopped_gateways" ] || replace_all "if its log names a higher feature level, only the new release can run: make k8s-update"
roll_out
see_set
[ -z "$set_stopped_gateways" ] || end_restart "$set_image"
update_gateway "$set_image"
update_renewal "$set_image"
change annotate statefulset sandstore sandstore.io/previous-image- sandstore.io/previous-config- >"$scratch/annotated"
[ -z "$set_converts" ] || change annotate statefulset sandstore sandstore.io/converts-to- >"$scratch/annotated"
[ -z "$set_new_disks" ] || change annotate statefulset sandstore sandstore.io/new-disks- >"$scratch/annotated"
say "all pods run $set_image"
state='rolled-back'
