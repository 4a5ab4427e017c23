#!/usr/bin/env bash
# The pushed image of a profile under Docker Compose on this computer, tried from outside.
source "$(dirname "$0")/lib.sh"
source "$flows/config.sh"
source "$flows/compose-lib.sh"
source "$flows/etcd.sh"

etcdctl_in_container() { refusal=$(within QUERY_TIMEOUT docker exec sandstore-etcd-cluster-1 etcdctl "$@" 2>&1); }

refuse_insecure
require_profile
require_registry compose-up
require_docker
read_profile
require_free_port
find_pushed_image
export SANDSTORE_IMAGE=$image

step "etcd and three nodes: $SANDSTORE_IMAGE"
compose up --detach --wait --wait-timeout 120 || {
  compose ps --all
  compose logs --tail 20
  die "some containers did not start" "more: docker compose -f deploy/docker/compose.yaml logs; to stop them: make compose-down" \
    "if the data is of another profile, delete it: make compose-down WIPE=1"
}
prefix=${SANDSTORE_ETCD_PREFIX:-$(setting SANDSTORE_ETCD_PREFIX)}
confine_etcd "${prefix:-/sandstore}" etcdctl_in_container
compose ps
"$flows/compose-smoke.sh"
