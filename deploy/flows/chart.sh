# Finds and deletes the objects that only the Helm chart creates. Sourced by teardown.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the flows share their variables
source "$flows/driver.sh"

# A custom kind has its API group after the first dot. DestroyFlowTest fails if the chart has a kind that no list has.
CHART_KINDS='daemonset ingress horizontalpodautoscaler certificate.cert-manager.io issuer.cert-manager.io
  servicemonitor.monitoring.coreos.com podmonitor.monitoring.coreos.com prometheusrule.monitoring.coreos.com'
CHART_CLUSTER_KINDS='csidriver storageclass clusterrole clusterrolebinding volumesnapshotclass.snapshot.storage.k8s.io'

# Sets served to those of the KINDS that the cluster has, separated by commas.
find_served() { # KINDS
  local kind group='' resources=''
  served=''
  for kind in $1; do
    if [[ $kind = *.* ]]; then
      if [ "${kind#*.}" != "$group" ]; then
        group=${kind#*.}
        call get "--raw=/apis/$group/v1" || [[ $refusal = *NotFound* ]] || die "cannot read the API group $group" "$refusal"
        resources=$answer
      fi
      grep -qi "\"kind\": *\"${kind%%.*}\"" <<<"$resources" || continue
    fi
    served=$served${served:+,}$kind
  done
}

# list_permitted KINDS OPTION...: sets listed. The flows alone need no right to these kinds, so one that the user may
# not list is added to unlisted.
list_permitted() {
  local kind all=''
  if call get "$@"; then
    listed=$answer
    return 0
  fi
  for kind in ${1//,/ }; do
    if call get "$kind" "${@:2}"; then
      all=$all$answer$'\n'
    else
      [[ $refusal = *Forbidden* ]] || die "the cluster rejected: $kube_words get $kind" "$refusal"
      [[ "$unlisted " = *" $kind "* ]] || unlisted="$unlisted $kind"
    fi
  done
  listed=$all
}

lines() { printf '%s\n' "$@" | sed '/^$/d'; }

# Sets records to Helm's Secrets for releases of this chart. A parent chart's release has other objects too, and stays.
find_records() {
  local name release
  records=''
  list_permitted secret -l owner=helm -o 'jsonpath={range .items[*]}{.metadata.name} {.data.release}{"\n"}{end}'
  while read -r name release; do
    if { base64 -d <<<"$release" | base64 -d | gunzip | grep -c '"chart":{"metadata":{"name":"sandstore"'; } >/dev/null 2>&1; then
      records=$(lines "$records" "secret/$name")
    fi
  done <<<"$listed"
}

# Sets cluster_wide, and adds to drivers. Helm's annotation names an object's namespace. Without it, as after
# 'helm template', an object belongs to the namespace in its name or to the one that runs its driver.
find_cluster_wide() {
  list_permitted "$cluster_kinds" -l app -o 'jsonpath={range .items[*]}{.kind}|{.metadata.name}|{.metadata.labels.app}|{.metadata.annotations.meta\.helm\.sh/release-namespace}|{.provisioner}{.driver}{"\n"}{end}'
  cluster_wide=$(awk -F'|' -v ns="$NAMESPACE" -v shared="$OWN_CLASS" -v drivers=" $drivers " '
    ($3 != "sandstore" && $3 != "sandstore-csi") || $2 == shared { next }
    { kind = tolower($1); driver = kind == "csidriver" ? $2 : $5 }
    $4 == ns || ($4 == "" && ($2 == "sandstore-csi-" ns || (driver != "" && index(drivers, " " driver " ")))) {
      print kind "/" $2
    }' <<<"$listed")
  drivers="$drivers $(sed -n 's,^csidriver/,,p' <<<"$cluster_wide" | tr '\n' ' ')"
}

# Sets namespaced, records and cluster_wide.
find_chart_objects() {
  list_permitted "$chart_kinds" -l "$OURS" -o name
  namespaced=$listed
  list_permitted "$kinds,pods,$chart_kinds" -l "$DRIVER_LABEL" -o name
  namespaced=$(lines "$namespaced" "$listed")
  find_records
  find_cluster_wide
}

# Sets issued to the Secrets that cert-manager made for the chart, unless they have our labels.
find_issued() {
  local wanted present name
  issued=''
  grep -q '^certificate[./]' <<<"$namespaced" || return 0
  ask wanted get certificate.cert-manager.io -l "$OURS" -o 'jsonpath={.items[*].spec.secretName}'
  ask present get secret -l "!$MARK" -o 'jsonpath={.items[*].metadata.name}'
  for name in $wanted; do
    [[ " $present " != *" $name "* ]] || issued=$(lines "$issued" "secret/$name")
  done
}

# Sets chart_objects, or ends the flow if they cannot all be deleted. It changes nothing.
require_removable_chart() {
  unlisted=''
  find_served "$CHART_KINDS" && chart_kinds=$served
  find_served "$CHART_CLUSTER_KINDS" && cluster_kinds=$served
  find_drivers
  find_chart_objects
  find_issued
  find_driver_volumes
  chart_objects=$(lines "$driver_volumes" "$cluster_wide" "$namespaced" "$issued" "$records")
  [ -z "$unlisted" ] || [ -z "$chart_objects" ] ||
    die "the chart is installed, and you may not list all kinds that it creates; nothing was deleted" "forbidden:$unlisted" \
      "run this as a user who could install the chart"
  refuse_used_driver
}

delete_named() { # OBJECTS
  # shellcheck disable=SC2086 # the names are words
  [ -z "$1" ] || change delete $1 --ignore-not-found --wait=false
}

# In this order, a destroy that was interrupted still finds the rest.
destroy_chart_objects() {
  local secret
  [ -n "$chart_objects" ] || return 0
  # The driver's controller removes their finalizers.
  delete_named "$driver_volumes"
  [ -z "$driver_volumes" ] || await_gone 'CSI volumes'
  # cert-manager would issue them again. With our labels they are deleted later, with the other Secrets.
  for secret in $issued; do change label "$secret" app=sandstore "$MARK=helm" --overwrite; done
  delete_named "$cluster_wide"
  delete_named "$namespaced"
  delete_named "$records"
  # The mount pods stop cleanly only while the nodes run.
  await_gone 'chart objects'
}

report_chart_exceptions() {
  [ -z "$unlisted" ] || say "NOT checked, because you may not list them:$unlisted"
  [ -z "$orphaned_volumes" ] || say "NOT deleted, because their CSI driver is not installed, so their deployment is unknown:$orphaned_volumes"
}
