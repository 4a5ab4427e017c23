#!/usr/bin/env bash
# Members, primary, term, applied index and lag, disk use, as the nodes say; then what Kubernetes says.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/rollout.sh"
source "$flows/space.sh"

# Pods can be Ready while their Service selects none of them.
report_services() {
  local slices name selector
  call get endpointslices -l "$OURS" -o 'jsonpath={range .items[*]}{.metadata.labels.kubernetes\.io/service-name} {.endpoints[*].conditions.ready}{"\n"}{end}' || return 0
  slices=$answer
  while read -r name; do
    ask selector get service "$name" --ignore-not-found -o 'jsonpath={.spec.selector}'
    say "problem    Service $name has no endpoints: no Ready pod matches its selector $selector"
    [ "$code" != 0 ] || code=3
  done < <(awk 'NF { ready[$1] += /true/ } END { for (name in ready) if (!ready[name]) print name }' <<<"$slices")
}

# Sets commit to that of the pod that was looked at. Its image knows, whatever has been pushed since.
find_commit() { # POD
  [ "$pod_image" != "$commit_image" ] || return 0
  commit=unknown commit_image=''
  [ -n "$pod_started" ] || return 0
  if answer=$(kube exec "$1" -- cat /opt/sandstore/commit 2>/dev/null); then commit=${answer:-unknown} commit_image=$pod_image; fi
}

require_context
see_set
code=69 unready='' commit=unknown commit_image=''
if [ -n "$set_name" ]; then
  find_endpoint
  fetch_client
  code=0
  bin/sandstore status --target "$target" --timeout 10 || code=$?
fi
see_lock
step "Kubernetes"
if [ -n "$set_name" ]; then
  say "instance   ${set_instance:-none: not created by a current deploy}"
  say "deployed   NAMESPACE=$NAMESPACE $set_choices"
  ask running get configmap "$set_config" --ignore-not-found -o 'jsonpath={.data.SANDSTORE_PROFILE}'
  say "profile    ${running:-unknown}"
  say "image      $set_image"
  say "ConfigMap  $set_config"
  say "client     SANDSTORE_CERTS=$SANDSTORE_CERTS"
  if call get namespace "$NAMESPACE" -o 'jsonpath={.metadata.labels.pod-security\.kubernetes\.io/enforce}'; then
    say "security   Pod Security of the namespace: ${answer:-no label; the pods would pass restricted}"
  fi
  say "previous   ${set_previous:-none to roll back to}"
  say "revisions  current $set_current, update $set_update$([ "$set_current" = "$set_update" ] || printf ': a rollout is incomplete')"
  say "partition  $set_partition$([ "$set_partition" = 0 ] || printf ': no pod below it is replaced')"
  see_pods
  for pod in $(all_pods); do
    look "$pod"
    pod_is_ready || unready=yes
    find_commit "$pod"
    say "$pod  ${pod_revision:-missing}  commit: $commit  ready: ${pod_ready:-no}  restarts: ${pod_restarts:-0}${pod_waiting:+  $pod_waiting}  $pod_image"
  done
  report_services
  if [ "$set_replicas" -lt "$node_count" ]; then
    say "problem    scaled from $node_count to $set_replicas pods without draining; their volumes are kept"
    say "           recover: $kube_words scale statefulset sandstore --replicas=$node_count"
    [ "$code" != 0 ] || code=3
  fi
else
  say "there is no StatefulSet sandstore in namespace $NAMESPACE"
fi
recall ENVIRONMENT
# Elsewhere, the machine may have nothing to do with a healthy deployment.
if [ "$recalled" = laptop ] || [ "$code" != 0 ] || [ -n "$unready" ]; then
  ENVIRONMENT=$recalled report_disk_pressure || [ "$code" != 0 ] || code=3
fi
find_elsewhere
[ -z "$elsewhere" ] || say "$elsewhere"
[ -z "$lock_holder" ] || say "running    $lock_flow, by $lock_holder, since $lock_since"
say ''
ask wide get pods,pvc -l app=sandstore -o wide
# shellcheck disable=SC2154 # ask has set it
say "$wide"
# 69: no primary, or 3: a critical condition, as the nodes' table says already; it is what was found and not this flow's failure.
# shellcheck disable=SC2034 # lib.sh reads it
[ $code = 0 ] || state=shown
exit $code
