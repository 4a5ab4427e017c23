# Flow 2's heart, which the deploy begins with. Sourced.
# shellcheck shell=bash
source "$flows/substrate.sh"
source "$flows/chart.sh"
# Seconds in which something must go. A volume with very many files takes its time.
: "${DESTROY_TIMEOUT:=300}"
kinds=statefulset,deployment,replicaset,cronjob,job,poddisruptionbudget,networkpolicy,service,configmap,secret,serviceaccount,role,rolebinding
# Backups must outlive the cluster, so no flow deletes their claim.
DATA_CLAIMS=$OURS,component!=backup

find_ours() { ask ours get "$1" -l "$OURS" -o name; }

# Sets volumes: those of our claims; and of claims that had our names and are gone, whose bytes are being wiped.
# Sets retained: those that somebody has Kubernetes keep.
find_volumes() {
  local all claims
  ask claims get pvc -o "jsonpath={range .items[*]}claim|{.metadata.uid}|{.metadata.labels.app}|{.metadata.labels.sandstore\\.io/instance}|{.metadata.labels.component}{\"\\n\"}{end}"
  ask all get pv -o 'jsonpath={range .items[*]}{.metadata.name}|{.spec.storageClassName} {.spec.persistentVolumeReclaimPolicy}|{.spec.claimRef.namespace}|{.spec.claimRef.name}|{.spec.claimRef.uid}{"\n"}{end}'
  volumes=$(printf '%s\n' "$claims" "$all" | awk -F'|' -v class="$OWN_CLASS" -v ns="$NAMESPACE" '
    $1 == "claim" { alive[$2] = 1; if ($3 == "sandstore" && $4 != "" && $5 != "backup") ours[$2] = 1; next }
    $3 != ns { next }
    $2 ~ / Retain$/ && $2 != class " Retain" { next } # the deploy takes no such class: somebody else keeps it
    ($5 in ours) || (!($5 in alive) && $4 ~ /^((data|disk-[0-9]+)-sandstore-[0-9]+|data-etcd-cluster-[0-2]|sandstore-sockets)$/) { print "persistentvolume/" $1 }')
  retained=$(awk -F'|' -v ns="$NAMESPACE" '$3 == ns && $2 ~ / Retain$/ && $4 ~ /^(data|disk-[0-9]+)-sandstore-[0-9]+$/ { printf " %s", $1 }' <<<"$all")
}

find_left() { # WHAT: sets left
  case $1 in
  volumes) find_volumes && left=$volumes ;;
  claims) ask left get pvc -l "$DATA_CLAIMS" -o name ;;
  'CSI volumes') find_driver_volumes && left=$driver_volumes ;;
  'chart objects') find_chart_objects && left=$(lines "$cluster_wide" "$namespaced" "$records") ;;
  'other objects') find_ours "$kinds" && left=$ours ;;
  *) find_ours "$1" && left=$ours ;;
  esac
}

count() { if [ -z "$1" ]; then printf 0; else printf '%s\n' "$1" | wc -l | tr -d ' '; fi; }

stuck() {
  complain "deletion made no progress for $DESTROY_TIMEOUT s. Remaining:" "$left" \
    "Inspect:    $kube_words describe pods,pvc -l $OURS" \
    "Force pods: $kube_words delete pods -l $OURS --force --grace-period=0" \
    "Force one of these claims or volumes that is held by a finalizer (its data may remain on the disk):" \
    "            $kube_words patch <pvc or pv>/<name> --type=merge -p '{\"metadata\":{\"finalizers\":null}}'" \
    "Then run 'make k8s-destroy' again."
  state=failed
  exit 1
}

# await_gone WHAT: as long as something goes, and DESTROY_TIMEOUT seconds more.
await_gone() {
  local number before='' deadline=0
  while :; do
    find_left "$1"
    [ -n "$left" ] || { known="$known, no $1" && return 0; }
    number=$(count "$left")
    if [ "$number" != "$before" ]; then
      printf '   waiting for %s %s to be deleted\n' "$number" "$1"
      before=$number deadline=$(($(now) + DESTROY_TIMEOUT))
    fi
    [ "$(now)" -lt "$deadline" ] || stuck
    sleep 1
  done
}

# Sets backups to the claims that hold them, or ends the flow if one is labelled as the cluster's data.
find_backups() {
  local mounted data name
  ask backups get pvc -l "$OURS,component=backup" -o name
  ask mounted get cronjob -l "$OURS,component=backup" -o 'jsonpath={.items[*].spec.jobTemplate.spec.template.spec.volumes[*].persistentVolumeClaim.claimName}'
  for name in $mounted; do
    ask data get pvc -l "$DATA_CLAIMS" -o 'jsonpath={.items[*].metadata.name}'
    [[ " $data " != *" $name "* ]] || die "the claim $name holds backups, but has the labels of the cluster's data; nothing was deleted" \
      "to keep it: $kube_words label pvc $name component=backup --overwrite"
    backups=$(lines "$backups" "persistentvolumeclaim/$name" | sort -u)
  done
}

find_own_class() { ask ours get storageclass -l "$OURS" --field-selector="metadata.name=$OWN_CLASS" -o name; }

# A StorageClass belongs to the whole cluster: it goes only where nobody else uses it.
destroy_storage_class() {
  local users
  find_own_class
  [ -n "$ours" ] || return 0
  ask users get pvc --all-namespaces -o "jsonpath={range .items[?(@.spec.storageClassName==\"$OWN_CLASS\")]}{.metadata.namespace}/{.metadata.name}{\"\\n\"}{end}"
  if [ -n "$users" ]; then
    class_stays="the StorageClass $OWN_CLASS is kept, because other claims use it: $(printf '%s' "$users" | tr '\n' ' ')"
  else
    change delete storageclass "$OWN_CLASS" --ignore-not-found --wait=false
  fi
}

# Removes every trace of Sand Store, data included, and proves it.
destroy() {
  local before what there pods_left services_left claims_left volumes_left
  doing="listing the existing objects"
  before='' class_stays='' known="nothing was deleted yet"
  require_removable_chart
  for what in 'other objects' claims pods volumes; do
    find_left "$what"
    before=$(lines "$before" "$left")
  done
  find_own_class
  before=$(lines "$before" "$ours" "$chart_objects")
  find_backups
  find_foreign sandstore
  if [ -n "$foreign" ]; then
    say "not deleted, because they have no label $MARK:"
    printf '%s\n' "$foreign" | sed 's/^/   /'
  fi

  doing="deleting"
  still_locked
  [ -z "$chart_objects" ] || known="deletion of the chart's objects was requested"
  destroy_chart_objects
  change delete "$kinds" -l "$OURS" --ignore-not-found --wait=false
  change delete pods -l "$OURS" --ignore-not-found --wait=false
  known="deletion was requested"
  await_gone pods
  # A StatefulSet leaves its claims: deleting them is what wipes the disk.
  still_locked
  change delete pvc -l "$DATA_CLAIMS" --ignore-not-found --wait=false
  withdraw_volumes "$volumes"
  for what in claims volumes services 'other objects'; do await_gone "$what"; done
  rm -rf "$clients"
  destroy_storage_class
  call delete storageclass "$PROBE_CLASS" --ignore-not-found --wait=false || true # left by an interrupted deploy
  remove_left_substrate

  step "summary"
  doing="counting the remaining objects"
  find_left pods && pods_left=$(count "$left") there=$left
  find_left claims && claims_left=$(count "$left") there=$there${left:+$'\n'}$left
  find_left volumes && volumes_left=$(count "$left") there=$there${left:+$'\n'}$left
  find_left services && services_left=$(count "$left")
  find_left 'other objects' && there=$there${left:+$'\n'}$left
  if [ -n "$chart_objects" ]; then
    for what in 'chart objects' 'CSI volumes'; do find_left "$what" && there=$there${left:+$'\n'}$left; done
  fi
  if [ -n "$before" ]; then
    say "deleted:"
    printf '%s\n' "$before" | awk -v stays="${class_stays:+$OWN_CLASS}" '$0 != "" && !(stays != "" && $0 ~ "^storageclass.*/" stays "$") { print "   " $0 }'
  else
    say "deleted: nothing, no objects were found"
  fi
  [ -z "$class_stays" ] || say "$class_stays"
  [ -z "$retained" ] || say "NOT wiped, because their reclaim policy is Retain:$retained"
  for what in $backups; do say "NOT deleted, because it holds backups: $what; to delete them: $kube_words delete $what"; done
  report_chart_exceptions
  # Seen to be gone one after the other: somebody may have made one again meanwhile.
  there=$(lines "$there")
  [ -z "$there" ] || die "Sand Store objects were recreated:" "$there" \
    "they were created while this flow was running. Run 'make k8s-destroy' again."
  say "left: $pods_left pods, $services_left services, $claims_left claims, $volumes_left volumes of Sand Store"
  known="no Sand Store objects remain"
}
