# Creates the flows' namespace and manages its Pod Security level. Sourced by cluster.sh.
# shellcheck shell=bash
ENFORCE=pod-security.kubernetes.io/enforce
OWN_LEVEL=sandstore.io/pod-security    # the level that the flows may lift, and then restore
LIFTED_FOR=sandstore.io/privileged-for # the experiment that has lifted it

# An existing namespace may have the pods of others, and keeps its labels.
provide_namespace() {
  local there
  if has_namespace; then return 0; fi
  printf '{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"%s","labels":{"%s":"restricted","%s":"restricted"}}}\n' \
    "$NAMESPACE" $ENFORCE $OWN_LEVEL >"$scratch/namespace.json"
  ask there apply -f "$scratch/namespace.json"
  say "$there"
}

# Sets enforced, own_level and lifted_for from the labels. All are empty if the user may not read the namespace.
see_pod_security() {
  call get namespace "$NAMESPACE" --ignore-not-found \
    -o "jsonpath={.metadata.labels.${ENFORCE//./\\.}}|{.metadata.labels.${OWN_LEVEL//./\\.}}|{.metadata.labels.${LIFTED_FOR//./\\.}}" || answer=''
  IFS='|' read -r enforced own_level lifted_for <<<"$answer"
}

# lift_pod_security OWNER: admits privileged pods, unless an admin chose the level. Sets lifted_for if it does.
lift_pod_security() {
  restore_pod_security
  see_pod_security
  [ -n "$own_level" ] && [ "$enforced" = "$own_level" ] || return 0
  change label --overwrite namespace "$NAMESPACE" $ENFORCE=privileged "$LIFTED_FOR=$1"
  lifted_for=$1
}

# restore_pod_security [OWNER]: undoes that, for one experiment or for any. Keeps a level that an admin set since.
# shellcheck disable=SC2120 # only the end of an experiment names it
restore_pod_security() {
  local level=''
  see_pod_security
  [ -n "$lifted_for" ] && [ "$lifted_for" = "${1:-$lifted_for}" ] || return 0
  [ "$enforced" != privileged ] || level=$ENFORCE=${own_level:-restricted}
  change label --overwrite namespace "$NAMESPACE" ${level:+"$level"} $LIFTED_FOR-
}

refuse_pod_security() {
  die "an experiment needs a privileged pod, but namespace $NAMESPACE enforces the Pod Security level ${enforced:-that the cluster sets by default}" \
    "repeat the command with NAMESPACE=<a new name>, which the experiment creates" \
    ${enforced:+"or allow experiments to lift the level of this namespace while they run:"} \
    ${enforced:+"$kube_words label --overwrite namespace $NAMESPACE $OWN_LEVEL=$enforced"}
}
