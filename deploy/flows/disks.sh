# The nodes' disks: a claim for each, in addition to the data claim. Sourced by environment.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the flows share their variables
DISKS_MAX=16
disks_given=${DISKS:-}
disk_claims='' disk_setting='' changes_disks=''

# Checks DISKS, and rewrites it without spaces and with all sizes. Sets disk_claims to words NAME:STORAGE_CLASS:GIB,
# and disk_setting to the nodes' SANDSTORE_DISKS.
choose_disks() {
  local entry entries rest=${DISKS:-} count=0 has_data='' disk_class storage_class size
  local form='^([a-z][a-z0-9-]{0,31}=)?([a-z0-9][a-z0-9.-]*)(:([1-9][0-9]{0,4}))?$'
  DISKS='' disk_claims='' disk_setting=''
  [ -n "$rest" ] || return 0
  [ -z "$(setting SANDSTORE_MEMORY_MB)" ] || die "DISKS has no effect: profile '$PROFILE' keeps its blocks in memory"
  IFS=, read -ra entries <<<"${rest// /}"
  [ ${#entries[@]} -le $DISKS_MAX ] || die "DISKS can list up to $DISKS_MAX disks, not ${#entries[@]}"
  for entry in "${entries[@]}"; do
    [[ $entry =~ $form ]] || die "each entry of DISKS must be [CLASS=]STORAGE_CLASS[:GIB] or [CLASS=]data, not '$entry'" \
      "for example: DISKS=ssd=data,hdd=local-hdd:500"
    disk_class=${BASH_REMATCH[1]} storage_class=${BASH_REMATCH[2]} size=${BASH_REMATCH[4]}
    if [ "$storage_class" = data ]; then
      [ -z "$size$has_data" ] || die "DISKS can list data once, and without a size: CLAIM_GB sets that"
      has_data=yes
      disk_setting=$disk_setting,$entry
    else
      size=${size:-$CLAIM_GB}
      entry=$disk_class$storage_class:$size
      disk_claims="$disk_claims disk-$count:$storage_class:$size"
      disk_setting=$disk_setting,$disk_class/disks/disk-$count:${size}GiB
      count=$((count + 1))
    fi
    DISKS=$DISKS,$entry
  done
  DISKS=${DISKS#,} disk_claims=${disk_claims# } disk_setting=${disk_setting#,}
}

require_storage_classes() {
  local claim
  for claim in $disk_claims; do require_storage_class "$(cut -d: -f2 <<<"$claim")" 'a storage class in DISKS'; done
}

# claims_of POD: prints the names of its claims.
claims_of() {
  local claim
  for claim in data $disk_claims; do printf '%s ' "${claim%%:*}-$1"; done
}

# require_storage_class CLASS WHAT
require_storage_class() {
  local policy names
  [ "$1" != "$OWN_CLASS" ] || return 0
  ask policy get storageclass "$1" --ignore-not-found -o 'jsonpath={.reclaimPolicy}'
  [ "$policy" != Delete ] || return 0
  ask names get storageclass -o 'jsonpath={.items[?(@.reclaimPolicy=="Delete")].metadata.name}'
  names="$2 can be: ${names:-none yet; create one with reclaimPolicy Delete}"
  [ -n "$policy" ] || die "the cluster has no StorageClass '$1'" "$names"
  die "the StorageClass '$1' retains volumes ($policy), so k8s-destroy could not delete the data" "$names"
}

# --- Changing the disks of a running cluster ---

# An unfinished change may have left no StatefulSet, or a pod that waits for a claim. Helm's hook continues its own.
revert_unfinished_claims() {
  ask answer get configmap sandstore-claims --ignore-not-found -o 'jsonpath={.metadata.labels.sandstore\.io/instance}'
  [ "${answer:-helm}" != helm ] || return 0
  step "undoing an unfinished change of the pods' claims"
  change_claims --revert
}

# The deployed disks, unless DISKS is given. Sets changes_disks.
recall_disks() {
  recall DISKS
  DISKS=${disks_given:-${set_new_disks:-$recalled}}
  choose_disks
  [ "$DISKS" = "$recalled" ] || changes_disks=yes
  [ -z "$changes_disks" ] || require_storage_classes
}

change_claims() {
  local code=0 before=$changed
  doing="changing the pods' claims" changed=yes
  still_locked
  bin/sandstore manifests claims --kube-context="$KUBE_CONTEXT" --namespace="$NAMESPACE" --pod-timeout="$POD_TIMEOUT" "$@" || code=$?
  [ $code != 64 ] || changed=$before
  [ $code = 0 ] || die "cannot change the pods' claims" "see: make k8s-status; then run make k8s-update again, with or without the new DISKS"
}

# Gives the pods their claims, which they do not mount yet.
provide_claims() {
  step "providing the claims of DISKS=$DISKS"
  if [[ $disk_claims = *":$OWN_CLASS:"* ]]; then
    ask answer get storageclass "$OWN_CLASS" --ignore-not-found -o name
    [ -n "$answer" ] || change apply -f deploy/k8s/storageclass.yaml
  fi
  # shellcheck disable=SC2086 # the claims are words
  change_claims $disk_claims
  see_settled_set
}

# Under the hold. The setting is in the pod template, so that no rollback of the ConfigMap takes a disk away.
mount_disks() {
  local claim mounts=''
  for claim in $disk_claims; do mounts="$mounts,{\"name\":\"${claim%%:*}\",\"mountPath\":\"/disks/${claim%%:*}\"}"; done
  change patch statefulset sandstore -p "{
    \"metadata\": {\"annotations\": {\"sandstore.io/new-disks\": \"$DISKS\"}},
    \"spec\": {\"template\": {\"spec\": {\"containers\": [{\"name\": \"sandstore\", \"volumeMounts\": [${mounts#,}],
      \"env\": [{\"name\": \"SANDSTORE_DISKS\", \"value\": \"$disk_setting\"}]}]}}}}"
}

record_disks() {
  recall DISKS
  change annotate statefulset sandstore --overwrite "sandstore.io/choices=${set_choices/ DISKS=$recalled/} DISKS=$DISKS" \
    sandstore.io/new-disks- >"$scratch/annotated"
}
