#!/usr/bin/env bash
# Brings the clients' certificates to this checkout, and makes all where a cluster that was applied by hand has none.
# DO: what 'sandstore certs' is to do to them first, without its directory. Only a revoked node is restarted.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/context.sh"
source "$flows/rollout.sh"
names_its_end=yes
read -r verb options <<<"${DO:-}"
new_keys=

change_authorities() {
  local pod keep='' nodes
  nodes=$(holders | sed -n 's|^sandstore-[0-9]*-tls=store/||p')
  [ "$verb" != rotate ] || keep=--keep-node-keys # a pod reads its key only at start
  # shellcheck disable=SC2086 # they are words
  certs "$verb" "$authorities/store" $options $keep
  [ "$verb" != show ] || cat "$scratch/words"
  # etcd reads a new certificate while it runs, but no new authority.
  [ "$verb$options" != rotate ] || certs rotate "$authorities/etcd"
  # Who was revoked and is needed gets a new one.
  for pod in $nodes; do
    [ ! -d "$authorities/store/$pod" ] || continue
    certs create "$authorities/store" --node "$pod"
    new_keys="$new_keys $pod"
  done
  [ -d "$authorities/store/client" ] || certs create "$authorities/store" --client client --role admin
}

publish() {
  render_secrets "${set_instance:-by-hand}"
  still_locked
  apply_secrets
}

keep_authorities() {
  if ! fetch_authorities; then
    ask answer get secret sandstore-0-tls --ignore-not-found -o name
    [ -z "$answer" ] || die "the Secret $AUTHORITIES is missing, and the nodes trust no other CA" \
      "restore it, or run: make k8s-deploy (deletes all data)"
    make_authorities
  fi
  publish # first what a flow before may have been interrupted in
  if [ -n "$verb" ]; then
    change_authorities
    [ -z "$new_keys" ] || say "restarting$new_keys for a new key; if this flow is interrupted, run: $kube_words delete pod$new_keys"
    publish
    # shellcheck disable=SC2086 # the names are words
    [ -z "$new_keys" ] || change delete pod $new_keys --ignore-not-found --wait=false
  fi
  [ "${verb:-show}" = show ] || say "the pods get the new files within about two minutes: wait that long before the next step"
}

require_context
lock k8s-certs
see_set
ask prefix get configmap "${set_config:=sandstore-config}" --ignore-not-found -o 'jsonpath={.data.SANDSTORE_ETCD_PREFIX}'
[ -n "$prefix" ] || not_running
require_certificates
find_brought
if [ -z "$brought" ]; then
  keep_authorities
elif [ -n "$verb" ]; then
  die "the certificates are managed externally: change them with the issuer of$brought"
fi

# An etcd that was applied by hand, or has lost its disk, knows no users.
ask answer get pod etcd-cluster-0 --ignore-not-found -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}'
if [ "$answer" = True ]; then
  confine_etcd "$prefix" etcdctl_in_pod
else
  say "etcd is not ready: if it is new, run 'make k8s-certs$where' once it is ready, to restrict the nodes to $prefix/"
fi

fetch_client
for own in "$authorities"/store/*/; do
  name=$(basename "$own")
  case $name in sandstore-[0-9] | sandstore-[0-9][0-9] | sandstore-https | client | '*') continue ;; esac
  cp -R "${own%/}" "$clients"
  say "the certificate of $name: $clients/$name"
done
say "an admin's certificate: SANDSTORE_CERTS=$SANDSTORE_CERTS"
sandstore_context renew || true
state=certified
