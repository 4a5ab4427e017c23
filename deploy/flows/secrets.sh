# Certificates as Secrets in cert-manager's layout, one for each holder (decision 51). The cluster keeps them, and
# not a checkout: a flow fetches what it needs. Sourced by cluster.sh.
# shellcheck shell=bash
source "$flows/etcd.sh"
AUTHORITIES=sandstore-authorities
authorities=$scratch/authorities # store/ and etcd/, as 'sandstore certs' makes them
brought=                         # not empty: somebody else makes the Secrets
https_hosts=                     # not empty: the deploy has a gateway, whose certificate names them
clients=$PWD/target/k8s/certs/${KUBE_CONTEXT//[^A-Za-z0-9_-]/_}/$NAMESPACE

# Nodes that get a certificate in advance, so that growing to this size restarts no pod.
prepared_nodes=9

# As SECRET=DIRECTORY words.
holders() {
  local pod
  for pod in $(all_pods); do say "$pod-tls=store/$pod"; done
  for ((pod = node_count; pod < 32; pod++)); do
    [ ! -d "$authorities/store/sandstore-$pod" ] || say "sandstore-$pod-tls=store/sandstore-$pod"
  done
  say sandstore-client-tls=store/client sandstore-etcd-tls=etcd/sandstore etcd-cluster-tls=etcd/root
  if [ -n "$https_hosts" ] || [ -d "$authorities/store/sandstore-https" ]; then say sandstore-https-tls=store/sandstore-https; fi
}

# Sets brought. Secrets of our names without our mark are another authority's, and it has to make them all.
find_brought() {
  local names each lacking=''
  brought=''
  ask names get secret -l "!$MARK" -o 'jsonpath={.items[*].metadata.name}'
  for each in $(holders); do
    each=${each%=*}
    if [[ " $names " = *" $each "* ]]; then brought="$brought $each"; else lacking="$lacking $each"; fi
  done
  [ -z "$brought" ] || [ -z "$lacking" ] || die "Secrets with Sand Store's names exist, but no deploy created them:$brought" \
    "remove them; or, if they are your own certificates, add:$lacking" "see docs/operations/kubernetes.md, Certificates"
}

require_usable_secrets() {
  local name data key
  for name in $brought; do
    ask data get secret "$name" -o 'jsonpath={.data.ca\.crt}|{.data.tls\.key}|{.data.tls\.crt}'
    mkdir -p "$scratch/brought/$name"
    for key in ca.crt tls.key tls.crt; do
      printf '%s\n' "${data%%|*}" | base64 -d >"$scratch/brought/$name/$key"
      data=${data#*|}
    done
  done
  bin/sandstore certs check-secrets "$scratch/brought" --nodes "$node_count" >"$scratch/words" 2>&1 ||
    die "your certificates cannot be used; nothing was deleted" "$(cat "$scratch/words")" "see docs/operations/kubernetes.md, Certificates"
}

# update_renewal IMAGE: the registry may drop an image that no node runs any more.
update_renewal() {
  local there
  ask there get cronjob -l "$OURS" -o name
  [ -z "$there" ] || change set image cronjob/sandstore-certificates "*=$1" >"$scratch/updated"
}

certs() { bin/sandstore certs "$@" >"$scratch/words" 2>&1 || die "sandstore certs $1 failed" "$(cat "$scratch/words")"; }

# Unpacks the CAs; false if the cluster has none.
fetch_authorities() {
  local archive
  ask archive get secret $AUTHORITIES --ignore-not-found -o 'jsonpath={.data.archive}'
  [ -n "$archive" ] || return 1
  mkdir -p "$authorities"
  printf '%s\n' "$archive" | base64 -d | tar -xzf - -C "$authorities" || die "cannot unpack the Secret $AUTHORITIES"
}

make_authorities() {
  local pods node_count=$prepared_nodes
  pods=$(all_pods)
  pods=${pods% }
  certs create "$authorities/store" --node "${pods// /,}" --client client
  if [ -n "$https_hosts" ]; then
    machine=''
    [ -n "${ENDPOINT:-}" ] || find_machine
    certs create "$authorities/store" --client sandstore-https --role guest --host "$https_hosts${machine:+,$machine}"
  fi
  certs create "$authorities/etcd" --client root,sandstore \
    --host localhost,etcd-cluster,etcd-cluster-0.etcd-cluster,etcd-cluster-1.etcd-cluster,etcd-cluster-2.etcd-cluster
}

# secret NAME INSTANCE KEY=FILE...: a manifest, with those of the files that are there.
secret() {
  local each text
  printf '%s\n' --- 'apiVersion: v1' 'kind: Secret' 'metadata:' "  name: $1" "  labels: {app: sandstore, $MARK: \"$2\"}" 'data:'
  for each in "${@:3}"; do
    [ -f "${each#*=}" ] || continue
    text=$(base64 <"${each#*=}")
    printf '  %s: "' "${each%%=*}"
    # shellcheck disable=SC2086 # its lines are joined
    printf '%s' $text '"' $'\n'
  done
}

# render_secrets INSTANCE: never among the rendered manifests, which stay on the disk. The authorities come first:
# from them the others can be written again.
render_secrets() {
  local each own
  COPYFILE_DISABLE=1 tar -czf "$authorities.tgz" -C "$authorities" store etcd # macOS would add files of its own
  {
    secret $AUTHORITIES "$1" "archive=$authorities.tgz"
    for each in $(holders); do
      own=$authorities/${each#*=}
      secret "${each%=*}" "$1" "tls.crt=$own/cert.pem" "tls.key=$own/key.pem" "ca.crt=$own/ca.pem" "crl.pem=$own/crl.pem"
    done
  } >"$scratch/secrets.yaml"
}

# On the server's side: else kubectl notes what it applied in an annotation.
apply_secrets() { change apply --server-side --force-conflicts -f "$scratch/secrets.yaml"; }

etcdctl_in_pod() { call exec etcd-cluster-0 -- etcdctl "$@"; }

# Exports SANDSTORE_CERTS, the directory of an admin's certificate; empty where the cluster has none.
fetch_client() {
  local data file
  export SANDSTORE_CERTS=''
  ask data get secret sandstore-client-tls --ignore-not-found -o 'jsonpath={.data.ca\.crt}|{.data.tls\.key}|{.data.tls\.crt}'
  [ -n "$data" ] || return 0
  SANDSTORE_CERTS=$clients/client
  mkdir -p "$SANDSTORE_CERTS"
  chmod 700 "$clients"
  for file in "$SANDSTORE_CERTS"/{ca,key,cert}.pem; do
    (umask 077 && printf '%s\n' "${data%%|*}" | base64 -d >"$file.$$")
    mv "$file.$$" "$file" # a client may be reading it
    data=${data#*|}
  done
}
