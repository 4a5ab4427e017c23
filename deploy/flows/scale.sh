#!/usr/bin/env bash
# Grows or shrinks the cluster to NODES nodes. A pod is stopped only after its node was drained and removed.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/explain.sh"
source "$flows/rollout.sh"
source "$flows/scaling.sh"
names_its_end=yes

require_number NODES 3 32 "the number of nodes, for example: make k8s-scale NODES=5"
case ${VOTERS:-3} in 3 | 5) ;; *) die "VOTERS must be 3 or 5, not '$VOTERS'" ;; esac
require_context
lock k8s-scale
see_set
[ -n "$set_name" ] || not_running
[ -n "$set_instance" ] || die "the StatefulSet sandstore has no label $MARK: no deploy created it"
[ "$set_instance" != helm ] || die "Helm manages this deployment: use 'helm upgrade --reuse-values --set replicas=$NODES'"
require_certificates
find_endpoint
fetch_client
scale_to "$NODES"
[ "$set_instance" != applied ] || say "before you apply manifests/ again, write them with: make k8s-build NODES=$NODES"
state=scaled
