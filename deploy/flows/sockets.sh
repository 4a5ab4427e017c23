# A volume for the nodes' Unix sockets, which replace TLS between pods on one machine. Sourced.
# shellcheck shell=bash
shares_sockets=''

# Sets shares_sockets, and transport to the same in words. The volume binds all pods that use it to one machine, so a
# cluster of several gets none, nor does a cloud, which may grow. It is always of our own class, because another one may
# be remote or unable to serve several pods. So STORAGE_CLASS changes only where the data is.
choose_sockets() {
  local machines obstacle=''
  if [ "${SANDSTORE_SOCKET_DIR:-$(setting SANDSTORE_SOCKET_DIR)}" = off ]; then
    obstacle="SANDSTORE_SOCKET_DIR is off"
  elif has_load_balancer; then
    obstacle="a cluster in the environment $ENVIRONMENT may grow"
  elif ask machines get nodes -o 'jsonpath={.items[*].metadata.name}' && [[ $machines = *' '* ]]; then
    obstacle="the cluster has several machines"
  elif [ "$STORAGE_CLASS" != "$OWN_CLASS" ] && ! has_local_path; then
    obstacle="the cluster has no local-path provisioner for a volume of sockets"
  fi
  transport="TLS, because $obstacle"
  [ -n "$obstacle" ] || shares_sockets=yes transport='local sockets'
}

# Every distribution installs the provisioner together with a class. Ours may be left from a deploy that found none.
has_local_path() {
  call get storageclass -o 'jsonpath={range .items[*]}{.metadata.name} {.provisioner}{"\n"}{end}' &&
    awk -v own="$OWN_CLASS" '$1 != own && $2 == "rancher.io/local-path" { found = 1 } END { exit !found }' <<<"$answer"
}
