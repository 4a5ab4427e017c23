# Finds this namespace's CSI driver, its volumes and their users. Sourced by chart.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the flows share their variables
DRIVER_LABEL=app=sandstore-csi
DEFAULT_DRIVER=csi.sandstore.io

# Sets drivers to the names under which this namespace, and no other, runs the driver.
find_drivers() {
  local all names='jsonpath={range .items[*]}{.metadata.namespace} {.spec.template.spec.containers[?(@.name=="plugin")].args[*]}{"\n"}{end}'
  drivers=''
  list_permitted daemonset,deployment -l "$DRIVER_LABEL" -o "$names"
  [[ $listed = *--name=* ]] || return 0
  ask all get daemonset,deployment --all-namespaces -l "$DRIVER_LABEL" -o "$names"
  drivers=$(awk -v ns="$NAMESPACE" '
    { for (i = 2; i <= NF; i++) if (sub(/^--name=/, "", $i)) { if ($1 == ns) here[$i] = 1; else elsewhere[$i] = 1 } }
    END { for (name in here) if (!(name in elsewhere)) printf "%s ", name }' <<<"$all")
}

# Sets driver_volumes. Sets orphaned_volumes to those that a 'helm uninstall' left, in whichever namespace.
find_driver_volumes() {
  local all orphans
  ask all get pv -o 'jsonpath={range .items[*]}{.metadata.name} {.spec.csi.driver}{"\n"}{end}'
  driver_volumes=$(awk -v drivers=" $drivers " '$2 != "" && index(drivers, " " $2 " ") { print "persistentvolume/" $1 }' <<<"$all")
  orphans=$(awk -v driver=$DEFAULT_DRIVER '$2 == driver { printf " persistentvolume/%s", $1 }' <<<"$all")
  orphaned_volumes=''
  [ -n "$orphans" ] && [[ " $drivers " != *" $DEFAULT_DRIVER "* ]] || return 0
  if call get csidriver $DEFAULT_DRIVER --ignore-not-found -o name && [ -z "$answer" ]; then orphaned_volumes=$orphans; fi
}

# Without the driver, a pod with one of its volumes cannot stop, and a claim or a snapshot cannot be deleted. They
# belong to applications, in any namespace, so no flow deletes them.
refuse_used_driver() {
  local claims pods snapshots='' users volumes=$driver_volumes
  if [ -n "$orphaned_volumes" ]; then
    # Their files may be in this namespace's data.
    ask claims get pvc -l "$DATA_CLAIMS" -o name
    [ -z "$claims" ] || volumes=$volumes${orphaned_volumes// /$'\n'}
  fi
  [ -n "${drivers// /}$volumes" ] || return 0
  ask claims get pvc --all-namespaces -o 'jsonpath={range .items[*]}pvc|{.metadata.namespace}|{.metadata.name}|{.spec.volumeName}{"\n"}{end}'
  ask pods get pods --all-namespaces -o 'jsonpath={range .items[*]}pod|{.metadata.namespace}|{.metadata.name}|{.status.phase}|{.spec.volumes[*].csi.driver}|{.spec.volumes[*].persistentVolumeClaim.claimName}{"\n"}{end}'
  [[ $cluster_kinds != *volumesnapshotclass* ]] ||
    ask snapshots get volumesnapshotcontent.snapshot.storage.k8s.io -o 'jsonpath={range .items[*]}snapshot|{.spec.volumeSnapshotRef.namespace}|{.spec.volumeSnapshotRef.name}|{.spec.driver}|{.metadata.name}{"\n"}{end}'
  users=$(lines "$volumes" "$claims" "$pods" "$snapshots" | awk -F'|' -v drivers=" $drivers " '
    function ours(driver) { return driver != "" && index(drivers, " " driver " ") }
    NF == 1 { volumes[$1] = 1 }
    $1 == "pvc" && ("persistentvolume/" $4) in volumes { claims[$2 "/" $3] = 1; print "pvc " $2 "/" $3 }
    $1 == "pod" && $4 != "Succeeded" && $4 != "Failed" {
      uses = 0
      for (i = split($5, names, " "); i > 0; i--) if (ours(names[i])) uses = 1
      for (i = split($6, names, " "); i > 0; i--) if (($2 "/" names[i]) in claims) uses = 1
      if (uses) print "pod " $2 "/" $3
    }
    $1 == "snapshot" && ours($4) { print "volumesnapshot " $2 "/" $3 " (volumesnapshotcontent " $5 ")" }')
  [ -z "$users" ] || die "volumes of the CSI driver are still in use; nothing was deleted" "$users" \
    "delete the pods or their controllers, then the claims and snapshots, and run the same command again:" \
    "kubectl --context=$KUBE_CONTEXT --namespace=<namespace> delete <kind> <name>"
}
