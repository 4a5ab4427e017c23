#!/usr/bin/env bash
# Flow 2: removes every trace of Sand Store from the cluster, data included, and proves it.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/context.sh"
source "$flows/teardown.sh"
names_its_end=yes

require_profile
require_context
if has_namespace; then
  lock k8s-destroy
  step "destroying Sand Store in namespace $NAMESPACE of context $KUBE_CONTEXT, data included"
  destroy
  [ "$NAMESPACE" = default ] || say "the namespace is kept, because it may contain other objects; to delete it: $kube_words delete namespace $NAMESPACE"
else
  find_volumes
  [ -z "$volumes" ] || die "namespace $NAMESPACE does not exist, but its Sand Store volumes remain:" "$volumes" \
    "to locate their data: $kube_words describe pv"
  # The chart's cluster-wide objects outlive their namespace.
  require_removable_chart
  destroy_chart_objects
  if [ -n "$chart_objects" ]; then
    say "deleted:"
    printf '%s\n' "$chart_objects" | sed 's/^/   /'
  else
    say "deleted: nothing, context $KUBE_CONTEXT has no namespace $NAMESPACE"
  fi
  report_chart_exceptions
fi
sandstore_context remove 2>/dev/null || true # this flow also runs in a checkout that was not built
find_elsewhere
[ -z "$elsewhere" ] || say "$elsewhere"
state=destroyed
