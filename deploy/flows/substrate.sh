# What the deploy and the destroy know of an experiment's substrate (decision 49). Sourced by teardown.sh.
# shellcheck shell=bash
# Set by an experiment for the flows of its turns: where its substrate is mounted on the node.
: "${SUBSTRATE_MOUNT:=}"
# Also set by an experiment: the image to deploy, with its digest. It may be of another version than the checkout.
: "${EXPERIMENT_IMAGE:=}"
SUBSTRATE_POD=sandstore-substrate
EXPERIMENT=sandstore.io/experiment
VOLUME_FOR=sandstore.io/substrate-for # a volume has no namespace of its own

# Replaces read_profile: a version's profiles and their defaults are part of what an experiment measures.
read_profile_in_image() {
  local name=$PROFILE
  if [ -f "$PROFILE" ]; then
    name=./${PROFILE##*/}
    mkdir -p "$scratch/inputs" && cp "$PROFILE" "$scratch/inputs"
  fi
  settings=$(ARCH=${ARCH:-amd64} run_in_image "$EXPERIMENT_IMAGE" '' profile env "$name" 2>"$scratch/profile") ||
    die "$EXPERIMENT_IMAGE cannot run the profile $PROFILE" "$(cat "$scratch/profile")"
}

# A node rejects a variable that it does not know, and the checkout's ConfigMap may have a newer one. The settings stay,
# because they were asked for.
drop_unknown_variables() {
  { run_in_image "$EXPERIMENT_IMAGE" '' node --variables && say "$settings" | tr = ' '; } >"$scratch/known" ||
    die "cannot list the variables of $EXPERIMENT_IMAGE"
  awk 'NR == FNR { known[$1 ":"] = 1; next } !/^  SANDSTORE_/ || $1 in known' "$scratch/known" "$rendered/configmap.yaml" >"$scratch/configmap.yaml"
  mv "$scratch/configmap.yaml" "$rendered/configmap.yaml"
}

# offer_volumes INSTANCE: a claim takes a volume that is reserved for it, and the provisioner is not asked.
offer_volumes() {
  local node hostname pod claim volume path
  ask node get pod $SUBSTRATE_POD -o 'jsonpath={.spec.nodeName}'
  ask hostname get node "$node" -o 'jsonpath={.metadata.labels.kubernetes\.io/hostname}'
  for claim in $(for pod in $(all_pods); do claims_of "$pod"; done); do
    volume=${claim#data-}
    path=${volume/-sandstore-//sandstore-} # disk-0/sandstore-0
    cat <<YAML
---
apiVersion: v1
kind: PersistentVolume
metadata:
  name: substrate-$NAMESPACE-$volume
  labels: {app: sandstore, $MARK: "$1", $VOLUME_FOR: "$NAMESPACE"}
spec:
  storageClassName: $OWN_CLASS
  accessModes: [ReadWriteOnce]
  capacity: {storage: ${CLAIM_GB}Gi}
  claimRef: {namespace: "$NAMESPACE", name: $claim}
  hostPath: {path: "$SUBSTRATE_MOUNT/$path", type: Directory}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: ["$hostname"]}]
YAML
  done >"$scratch/volumes.yaml"
  change apply -f "$scratch/volumes.yaml"
}

# withdraw_volumes VOLUMES: no provisioner made those that were offered, so none deletes them.
withdraw_volumes() {
  [[ $1 != */substrate-* ]] || change delete pv -l "$OURS,$VOLUME_FOR=$NAMESPACE" --ignore-not-found --wait=false
}

# Adds it to before, the receipt's list. The pod goes last: it alone knows where the substrate is.
remove_left_substrate() {
  local seen home
  [ -z "$SUBSTRATE_MOUNT" ] || return 0
  ask seen get pods -l $EXPERIMENT -o 'jsonpath={range .items[*]}home={.metadata.annotations.sandstore\.io/home}{end}'
  [ -n "$seen" ] || { restore_pod_security && return 0; }
  doing="removing the substrate of an experiment" home=${seen#home=}
  [ -z "$home" ] || call exec $SUBSTRATE_POD -- /on-node sh -c "$(cat substrates/disk.sh)" sh remove "$home" ||
    die "cannot remove the substrate in $home on the node" "$refusal" "when it is no longer in use: make k8s-destroy"
  [ -z "$home" ] || say "$answer"
  change delete pods -l $EXPERIMENT --ignore-not-found --timeout="${DESTROY_TIMEOUT}s"
  restore_pod_security
  before=$before$'\n'"pod/$SUBSTRATE_POD and its substrate"
}
