#!/bin/sh
# drain.sh NODES: runs before a change that leaves NODES pods. It drains the others only if that size was requested.
# APPLIED is the size before the change, if one is recorded. IMPLICIT is set if NODES is only the default.
set -eu
nodes=$1

remove_surplus() {
  /opt/jre/bin/java @/opt/sandstore/jvm.options -cp /opt/sandstore/sandstore-cli-current.jar io.sandstore.cli.Main \
    node scale "$nodes" --shrink-only "$@"
}

refuse() {
  echo "the cluster has $1 nodes, and no shrink to $nodes was requested: set replicas=$1 first" >&2
  exit 1
}

# DNS lists the pods even if no node responds.
count_pods() { pods=$(getent ahosts sandstore-headless | grep -c STREAM) || true; }

if [ ! -e /certs/tls.crt ]; then
  echo "the cluster is not installed yet"
  exit 0
fi
count_pods
applied=${APPLIED:-$pods}
if [ "$applied" -gt "$nodes" ]; then
  [ -z "${IMPLICIT:-}" ] || refuse "$applied"
  remove_surplus --timeout=90
  exit 0
fi

# The pods of a recent shrink may still be listed.
for _ in 1 2 3 4 5 6 7 8 9; do
  [ "$pods" -gt "$nodes" ] || break
  sleep 5
  count_pods
done
[ "$pods" -le "$nodes" ] || refuse "$pods"

# Cancels an interrupted shrink. The change may be the repair of a cluster that is down, so a failure must not block it.
[ "$pods" -eq 0 ] || remove_surplus --timeout=10 --stall-timeout=10 || echo "continuing: this change removes no pod"
