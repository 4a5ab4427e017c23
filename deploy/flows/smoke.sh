#!/usr/bin/env bash
# Tries the cluster from outside, through the NodePort or the load balancer.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
require_context
find_endpoint
fetch_client
step "smoke test through $target"
bin/sandstore smoke --target "$target" || die "the smoke test failed at $target" \
  "if this computer cannot reach that address, set ENDPOINT=host:port" "see also: make k8s-status, make k8s-logs"
