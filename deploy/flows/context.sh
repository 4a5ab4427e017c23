# Keeps the user's Sand Store context (not kubectl's) in step with the deployment. Sourced after cluster.sh.
# The cluster works without a context, so none of this fails a flow.
# shellcheck shell=bash

# sandstore_context VERB [OPTION...]: false if contexts are off or the command fails.
sandstore_context() {
  [ "${SANDSTORECONFIG:-}" != off ] || return 1
  bin/sandstore context "$@" --kube-context "$KUBE_CONTEXT" --namespace "$NAMESPACE" && return 0
  say "warning: 'sandstore context $1' failed, so your contexts are unchanged" >&2
  return 1
}
