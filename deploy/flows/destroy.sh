#!/usr/bin/env bash
# Flow 2: removes every trace of Sand Store from the cluster, data included, and proves it.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/teardown.sh"
names_its_end=yes

require_profile
require_context
if has_namespace; then
  lock k8s-destroy
  step "destroying Sand Store in namespace $NAMESPACE of context $KUBE_CONTEXT, data included"
  destroy
  [ "$NAMESPACE" = default ] || say "the namespace stays, as others may have things in it: $kube_words delete namespace $NAMESPACE"
else
  find_volumes
  [ -z "$volumes" ] || die "there is no namespace $NAMESPACE, but volumes of its Sand Store are left:" "$volumes" \
    "see where their bytes are: $kube_words describe pv"
  say "deleted: nothing, context $KUBE_CONTEXT has no namespace $NAMESPACE"
fi
find_elsewhere
[ -z "$elsewhere" ] || say "$elsewhere"
state=destroyed
