# What update and rollback share: one pod at a time, and never one while another is missing. Sourced.
# shellcheck shell=bash
: "${POD_TIMEOUT:=120}"
rolled=   # the pods that this flow has replaced

# Sets set_... to what the StatefulSet says. set_name is empty where there is none.
see_set() {
  local seen
  ask seen get statefulset sandstore --ignore-not-found -o 'jsonpath={.metadata.name}|{.metadata.labels.sandstore\.io/instance}|{.spec.replicas}|{.spec.updateStrategy.rollingUpdate.partition}|{.spec.template.spec.containers[*].image}|{.status.currentRevision}|{.status.updateRevision}|{.metadata.generation}|{.status.observedGeneration}|{.metadata.annotations.sandstore\.io/previous-image}|{.metadata.annotations.sandstore\.io/manifests}|{.metadata.annotations.sandstore\.io/choices}|{.spec.template.spec.containers[*].envFrom[0].configMapRef.name}|{.metadata.annotations.sandstore\.io/previous-config}|{.metadata.annotations.sandstore\.io/nodes}|{.metadata.annotations.sandstore\.io/stopped-gateways}|{.metadata.annotations.sandstore\.io/new-disks}'
  # Which of these a flow reads is its own affair.
  # shellcheck disable=SC2034
  IFS='|' read -r set_name set_instance set_replicas set_partition set_image set_current set_update set_generation set_observed set_previous set_manifests set_choices set_config set_previous_config set_nodes set_stopped_gateways set_new_disks <<<"$seen"
  : "${set_previous_config:=$set_config}"
  # Applied by hand, or before there was a choice.
  : "${set_choices:=ENVIRONMENT=laptop ARCH=amd64 REPLICAS=3 NODE_MB=640 CPUS=2 CLAIM_GB=20 STORAGE_CLASS=$OWN_CLASS NODE_PORT=30080}"
  recall REPLICAS
  # Pods that 'kubectl scale' added have joined. Those that it stopped are still members.
  node_count=${set_nodes:-$recalled}
  [ "${set_replicas:-0}" -le "$node_count" ] || node_count=$set_replicas
}

# Sets set_converts to the profile that an unfinished update converts the nodes to.
see_conversion() { ask set_converts get statefulset sandstore -o 'jsonpath={.metadata.annotations.sandstore\.io/converts-to}'; }

# recall NAME: sets recalled to what the deploy chose for it.
recall() {
  local pattern=" $1=([^ ]*)"
  recalled=''
  if [[ " $set_choices" =~ $pattern ]]; then recalled=${BASH_REMATCH[1]}; fi
}

# The StatefulSet, once its controller has seen the last change: only then are its revisions those.
see_settled_set() {
  local deadline=$(($(now) + 30))
  see_set
  while [ "${set_observed:-0}" -lt "${set_generation:-0}" ]; do
    [ "$(now)" -lt "$deadline" ] || die "the StatefulSet controller has not observed the change after 30 s" "see: $kube_words describe statefulset sandstore"
    sleep 1
    see_set
  done
}

require_running() {
  see_set
  [ -n "$set_name" ] || not_running
  [ -n "$set_instance" ] || die "the StatefulSet sandstore has no label $MARK: no deploy created it, or it predates the label" \
    "if it is yours, run: $kube_words label statefulset/sandstore $MARK=adopted, and label its pods, services and claims too; or deploy again"
  [ "$set_instance" != helm ] || die "Helm manages this deployment: use 'helm upgrade' or 'helm rollback'"
  [ "$set_replicas" = "$node_count" ] || die "the StatefulSet has $set_replicas replicas, not $node_count: it was scaled manually" \
    "run: $kube_words scale statefulset sandstore --replicas=$node_count" "to shrink the cluster: make k8s-scale NODES=N"
}

require_certificates() {
  ask answer get configmap "$set_config" -o 'jsonpath={.data.SANDSTORE_CERTS}'
  [ -n "$answer" ] || die "this cluster was deployed without certificates, and nodes with and without TLS cannot communicate" \
    "so a rolling update cannot add them. Back up its files (sandstore backup --help)," \
    "push an image of this release (make k8s-build), run: make k8s-deploy PROFILE=$PROFILE $set_choices (deletes all data), and restore the files"
}

require_spare_node() {
  [ "$node_count" -ge 3 ] || [ "${ALLOW_DOWNTIME:-}" = 1 ] ||
    die "with REPLICAS=$node_count there is no spare node: clients may have to wait while one is replaced" \
      "a single node that keeps files in memory loses them" "to accept this, add ALLOW_DOWNTIME=1"
  [ "${ALLOW_DOWNTIME:-}" != 1 ] || return 0
  ask answer get configmap "$set_config" -o 'jsonpath={.data.SANDSTORE_PROFILE}|{.data.SANDSTORE_PROFILE_PARTS}'
  case $answer in
  'kvcache|' | 'chain-r1|' | 'relay-r1|' | *blocks:memory,replicas:1*)
    die "this profile keeps one replica in memory, so replacing the nodes loses its files" "to accept this, add ALLOW_DOWNTIME=1"
    ;;
  esac
}

# Of two nodes neither is in a quorum while one is broken: waiting for the other would never end.
pod_holds_up_the_other() { [ "$node_count" = 2 ] && ! pod_is_ready; }

# An unfinished rollout created it, and it does not work.
pod_is_left_broken() { [ -n "$pod_uid" ] && [ "$pod_revision" != "$set_current" ] && ! pod_is_ready; }

delete_pod() { change delete pod "$1" --ignore-not-found --wait=false >"$scratch/deleted"; }

partition() {
  change patch statefulset sandstore --type=merge -p "{\"spec\":{\"updateStrategy\":{\"rollingUpdate\":{\"partition\":$1}}}}" >"$scratch/patched"
}

# Held, the controller replaces nothing by itself, and a pod that dies comes back as what it was.
hold() { partition "$node_count"; }

# set_template IMAGE CONFIGMAP: under the hold, so that no pod starts with the one and without the other.
set_template() {
  change set image statefulset/sandstore "sandstore=$1"
  [ "$2" = "$set_config" ] || change patch statefulset sandstore --type=json \
    -p "[{\"op\":\"replace\",\"path\":\"/spec/template/spec/containers/0/envFrom/0/configMapRef/name\",\"value\":\"$2\"}]"
}

others_of() { all_pods | tr ' ' '\n' | grep -v "^$1\$" | tr '\n' ' '; }

# An old pod that is out of the quorum during a conversion may be unable to return until it is converted.
awaits_conversion() { # POD
  [ -n "${converts:-}" ] || return 1
  look "$1"
  [ "$pod_revision" != "$set_update" ] && ! { pod_is_ready && says_ready "$1"; }
}

# Prints the pods that must be steady before POD is replaced: all others, except that pods which await their
# conversion do not wait for each other if the rest are a majority.
needed_to_replace() { # POD
  local other rest='' count=0
  if awaits_conversion "$1"; then
    for other in $(others_of "$1"); do
      awaits_conversion "$other" || { rest="$rest $other" && count=$((count + 1)); }
    done
  fi
  if [ "$count" -gt $((node_count / 2)) ]; then printf '%s' "$rest"; else others_of "$1"; fi
}

# Sets next to the pod that is replaced next: one that runs nothing, where it comes back right by
# itself; else the highest ordinal that is not of the wanted revision. Empty when all are.
choose_next() {
  local i stale=''
  next=''
  for ((i = node_count - 1; i >= 0; i--)); do
    look "sandstore-$i"
    [ "$pod_revision" != "$set_update" ] || continue
    stale=${stale:-sandstore-$i}
    if [ "$set_update" = "$set_current" ] && pod_is_dead; then next=sandstore-$i && return 0; fi
  done
  next=$stale
}

# roll_out [CHECK]: every pod to the StatefulSet's template. What is right already is not touched, so that an
# interrupted rollout goes on where it was. broken POD REASON says what happens where a new pod does not work.
# CHECK POD runs before each replacement.
roll_out() {
  while :; do
    see_settled_set
    see_pods
    choose_next
    [ -n "$next" ] || break
    "${1:-:}" "$next"
    replace "$next"
  done
  doing="waiting for all nodes to be in the quorum"
  # shellcheck disable=SC2046 # the names are words
  await_steady "$POD_TIMEOUT" $(all_pods) || die "all pods are replaced, but $missing" "see: make k8s-status"
  still_locked
  partition 0
  see_settled_set
  [ "$set_current" = "$set_update" ] || await_current
}

# The controller calls a rollout done a moment after the last pod is Ready.
await_current() {
  local deadline=$(($(now) + 60))
  while [ "$set_current" != "$set_update" ]; do
    [ "$(now)" -lt "$deadline" ] || die "all pods are replaced, but Kubernetes does not report the rollout as complete" "see: $kube_words describe statefulset sandstore"
    sleep 1
    see_set
  done
}

# A living pod goes only while all others are in the quorum, steadily and by their own word.
require_replaceable() { # POD
  local pod=$1
  doing="checking the other pods before $pod is replaced"
  look "$pod"
  if ! pod_is_dead; then
    # shellcheck disable=SC2046 # the names are words
    pod_holds_up_the_other || await_steady "$POD_TIMEOUT" $(needed_to_replace "$pod") ||
      stop_here "$pod is not replaced, because $missing: stopping another pod could lose the quorum"
  fi
}

replace() { # POD
  local pod=$1
  require_replaceable "$pod"
  find_failed_create
  failed_before=$failed
  still_locked
  doing="replacing $pod"
  say "   $pod: replacing"
  known="${rolled:+replaced and in the quorum: $rolled; }the replacement of $pod was requested"
  if [ "$set_update" != "$set_current" ]; then
    partition "${pod##*-}" # the controller does it
    look "$pod"
    # With maxUnavailable, a controller waits for a pod that is not Ready.
    if pod_is_left_broken; then delete_pod "$pod"; fi
  elif [ -n "$pod_uid" ] && [ -z "$pod_deleted" ]; then
    # Under the hold it comes back as what runs everywhere else. By hand, because a pod that never
    # became Ready is not replaced by a StatefulSet (kubernetes#67250).
    delete_pod "$pod"
  fi
  await_new "$pod"
}

await_new() {
  local pod=$1 deadline=$(($(now) + POD_TIMEOUT)) trouble not_made=''
  while :; do
    see_pods
    look "$pod"
    if [ -z "$pod_uid" ]; then
      # Said when it is known; a quota may be raised and a webhook come back meanwhile.
      find_failed_create
      if [ "$failed" != "$failed_before" ] && [ "${failed#*|}" != "$not_made" ]; then
        not_made=${failed#*|}
        say "   $pod is not created: $not_made"
      fi
    else
      not_made=''
    fi
    if [ "$pod_revision" = "$set_update" ] && [ -z "$pod_deleted" ]; then
      trouble=$(pod_trouble)
      [ -z "$trouble" ] || broken "$pod" "does not start: $trouble"
      if pod_is_ready && says_ready "$pod"; then
        say "   $pod: ready, in the quorum"
        rolled=${rolled:+$rolled, }$pod
        known="replaced and in the quorum: $rolled"
        return 0
      fi
    fi
    [ "$(now)" -lt "$deadline" ] || broken "$pod" "is not ready after $POD_TIMEOUT s${not_made:+, because it is not created: $not_made}"
    sleep 1
  done
}

# stop_here WHY: nothing is replaced by itself from now on.
stop_here() {
  hold
  complain "$1" "no more pods are replaced; see: make k8s-status" "run it again when the other pods are ready"
  state=halted
  exit 1
}
