# Changes the number of nodes. Every step can be repeated. Sourced after rollout.sh.
# shellcheck shell=bash

# membership WORD...: runs 'sandstore node scale', which prints its own progress and errors.
membership() { bin/sandstore node scale "$@" --target "$target" ${VOTERS:+--voters "$VOTERS"}; }

set_size() {
  still_locked
  change patch statefulset sandstore --type=merge \
    -p "{\"metadata\":{\"annotations\":{\"sandstore.io/nodes\":\"$1\"}},\"spec\":{\"replicas\":$1}}" >"$scratch/patched"
  say "the StatefulSet has $1 replicas"
}

provide_node_secrets() { # NODES
  local node_count=$1 pod names missing=''
  ask names get secret -o 'jsonpath={.items[*].metadata.name}'
  for pod in $(all_pods); do
    [[ " $names " = *" $pod-tls "* ]] || missing="$missing $pod"
  done
  find_brought
  if [ -n "$brought" ]; then
    require_usable_secrets
  elif [ -n "$missing" ]; then
    fetch_authorities || die "cannot issue certificates for$missing: the Secret $AUTHORITIES is missing"
    for pod in $missing; do
      [ -d "$authorities/store/$pod" ] || certs create "$authorities/store" --node "$pod"
    done
    render_secrets "$set_instance"
    apply_secrets
  fi
}

# allow_names ROLE SUFFIX NODES: adds the nodes' pods or Secrets to the first rule of a Role, if it exists.
allow_names() {
  local names i patch=''
  ask names get role "$1" --ignore-not-found -o 'jsonpath={.rules[0].resourceNames[*]}'
  [ -n "$names" ] || return 0
  for ((i = 0; i < $3; i++)); do
    [[ " $names " = *" sandstore-$i$2 "* ]] ||
      patch="$patch,{\"op\":\"add\",\"path\":\"/rules/0/resourceNames/-\",\"value\":\"sandstore-$i$2\"}"
  done
  [ -z "$patch" ] || change patch role "$1" --type=json -p "[${patch#,}]"
}

extend_renewal() { # NODES
  local arguments pod=.spec.jobTemplate.spec.template.spec
  allow_names sandstore-certificates -tls "$1"
  ask arguments get cronjob sandstore-certificates --ignore-not-found -o "jsonpath={$pod.containers[0].args}"
  [[ $arguments =~ --max-nodes=[0-9]+ ]] || return 0
  change patch cronjob sandstore-certificates --type=json \
    -p "[{\"op\":\"replace\",\"path\":\"${pod//.//}/containers/0/args\",\"value\":${arguments/${BASH_REMATCH[0]}/--max-nodes=$1}}]"
}

# extend_template NODES: makes the pod template mount the Secrets of this many nodes, by copying the first node's sources.
extend_template() {
  local volumes all sources source volume=0 i patch='' first='(@.secret.name=="sandstore-0-tls")'
  ask volumes get statefulset sandstore -o "jsonpath={range .spec.template.spec.volumes[*]}{.projected.sources}|{.projected.sources[?$first]}{\"\\n\"}{end}"
  while IFS='|' read -r all sources; do
    for ((i = 1; i < $1; i++)); do
      [[ $all != *"sandstore-$i-tls"* ]] || continue
      while read -r -d ' ' source; do
        [ -z "$source" ] || all="${all%]},${source//sandstore-0/sandstore-$i}]"
      done <<<"$sources "
    done
    [ -z "$sources" ] || patch="$patch,{\"op\":\"replace\",\"path\":\"/spec/template/spec/volumes/$volume/projected/sources\",\"value\":$all}"
    volume=$((volume + 1))
  done <<<"$volumes"
  allow_names sandstore '' "$1"
  extend_renewal "$1"
  hold
  change patch statefulset sandstore --type=json \
    -p "[{\"op\":\"add\",\"path\":\"/metadata/annotations/sandstore.io~1extending\",\"value\":\"true\"}$patch]"
}

broken() { # POD REASON
  stop_here "$1 $2"
}

# mount_node_secrets NODES: restarts the pods one at a time if their template lacks a Secret.
mount_node_secrets() {
  local mounted extending
  see_settled_set
  ask extending get statefulset sandstore -o 'jsonpath={.metadata.annotations.sandstore\.io/extending}'
  ask mounted get statefulset sandstore -o 'jsonpath={.spec.template.spec.volumes[*].projected.sources[*].secret.name}'
  [ -n "$extending" ] || [ "$set_current" = "$set_update" ] ||
    die "a rollout is incomplete" "finish it with: make k8s-update; or: make k8s-rollback"
  if [[ " $mounted " != *" sandstore-$(($1 - 1))-tls "* ]]; then
    require_spare_node
    extend_template "$1"
  elif [ -z "$extending" ]; then
    return 0
  fi
  step "restarting one pod at a time, to mount the new nodes' certificates"
  roll_out
  change annotate statefulset sandstore sandstore.io/extending- >"$scratch/annotated"
}

# scale_to NODES: needs see_set, find_endpoint and fetch_client.
scale_to() {
  local i name names claims=''
  if [ "$set_replicas" -lt "$node_count" ]; then
    step "starting the nodes that were stopped without draining"
    set_size "$node_count"
    # shellcheck disable=SC2046 # the names are words
    await_steady "$POD_TIMEOUT" $(all_pods) || die "$missing" "see: make k8s-status"
  fi
  membership "$1" --check || die "the cluster cannot be scaled to $1 nodes"
  if [ "$1" -gt "$node_count" ]; then
    doing="providing certificates"
    provide_node_secrets "$1"
    mount_node_secrets "$1"
    set_size "$1"
  fi
  doing="moving data"
  changed=yes
  step "scaling to $1 nodes"
  membership "$1" || die "scaling is incomplete; no pod was stopped" "see: make k8s-status; then run the same command again"
  [ "$1" -gt "$node_count" ] || set_size "$1"
  ask names get statefulset sandstore -o 'jsonpath={.spec.volumeClaimTemplates[*].metadata.name}'
  for ((i = $1; i < node_count; i++)); do
    for name in $names; do claims="$claims $name-sandstore-$i"; done
  done
  [ -z "$claims" ] || say "unless 'make k8s-status' reports data_lost, the removed nodes' volumes are no longer needed: $kube_words delete pvc$claims"
}
