# The gateway for S3, which S3=1 asks for. Sourced.
# shellcheck shell=bash
own_keys=target/k8s/s3.keys
: "${S3:=}" "${S3_PORT:=30900}" "${S3_KEYS:=$own_keys}"

require_gateway() {
  require_gateway_port
  require_s3_keys
}

require_gateway_port() {
  ! has_load_balancer || die "the S3 gateway needs a NodePort, but environment '$ENVIRONMENT' uses a load balancer" \
    "deploy without S3=1, and run 'sandstore s3' on your clients' machines: see docs/guides/s3.md" \
    "or install the Helm chart, which has a load balancer and an Ingress for S3: see docs/operations/helm.md"
  require_number S3_PORT 30000 32767 "the NodePort for S3"
  [ "$S3_PORT" != "$NODE_PORT" ] || die "S3_PORT and NODE_PORT are both $S3_PORT: use different ports"
  find_https_hosts
}

# Sets https_hosts, the names in the gateway's certificate, as the chart lists them.
find_https_hosts() {
  local service host=${ENDPOINT:-}
  https_hosts=localhost,127.0.0.1
  for service in sandstore-s3 sandstore-headless '*.sandstore-headless'; do
    https_hosts+=,$service.$NAMESPACE,$service.$NAMESPACE.svc,$service.$NAMESPACE.svc.cluster.local
  done
  host=${host%:*}
  https_hosts+=,sandstore-s3,sandstore-headless${host:+,${host//[][]/}}
}

# Lines of an access key and its secret: a file of the user's, or one that is made once.
require_s3_keys() {
  [ ! -s "$S3_KEYS" ] || return 0
  [ "$S3_KEYS" = "$own_keys" ] || die "S3_KEYS: $S3_KEYS is missing or empty" \
    "each line must have an access key and its secret; without S3_KEYS a key is generated in $own_keys"
  mkdir -p "$(dirname "$own_keys")"
  (umask 077 && printf 'sandstore %s\n' "$(head -c 30 /dev/urandom | base64 | tr -d '+/=\n')" >"$own_keys")
}

# Not by 'kubectl apply', which notes what it applied where 'kubectl describe' shows it.
create_secret() {
  printf '%s\n' 'apiVersion: v1' 'kind: Secret' 'metadata:' '  name: sandstore-s3' \
    "  labels: {app: sandstore, $MARK: \"$instance\", component: s3}" 'data:' \
    "  keys: $(base64 <"$S3_KEYS" | tr -d '\n')" >"$scratch/secret.yaml"
  call create -f "$scratch/secret.yaml" || case $refusal in
  *AlreadyExists*) ;; # an answer was lost: the destroy left none
  *) die "the cluster rejected the Secret" "$refusal" ;;
  esac
}

deploy_gateway() {
  local at data ca=$clients/s3-ca.pem
  step "S3 gateway"
  still_locked
  create_secret
  change apply -f "$rendered/gateway.yaml"
  await_gateway "$DEPLOY_TIMEOUT"
  at=https://${target%:*}:$S3_PORT
  ask data get secret sandstore-https-tls -o 'jsonpath={.data.ca\.crt}'
  printf '%s\n' "$data" | base64 -d >"$ca"
  doing="checking the gateway's health"
  curl -fsS --cacert "$ca" -m 20 --retry 5 --retry-connrefused -o /dev/null "$at/-/healthz" 2>"$scratch/words" ||
    die "the gateway is unreachable at $at" "$(cat "$scratch/words")" "is port $S3_PORT of the node open to this computer?"
  say "S3 at $at, for the keys in $S3_KEYS"
  say "S3 clients need its CA: AWS_CA_BUNDLE=$ca"
}

# await_gateway SECONDS: until all of it runs what it should.
await_gateway() {
  local deadline=$(($(now) + $1)) seen generation observed wanted there updated ready
  doing="waiting for the gateway"
  while :; do
    ask seen get deployment sandstore-s3 -o 'jsonpath={.metadata.generation}|{.status.observedGeneration}|{.spec.replicas}|{.status.replicas}|{.status.updatedReplicas}|{.status.readyReplicas}'
    IFS='|' read -r generation observed wanted there updated ready <<<"$seen"
    if [ "${observed:-0}" -ge "$generation" ] && [ "$there|$updated|$ready" = "$wanted|$wanted|$wanted" ]; then return 0; fi
    [ "$(now)" -lt "$deadline" ] || die "only ${ready:-0} of $wanted gateway pods are ready after $1 s; the nodes are up" \
      "see: $kube_words describe pods -l app=sandstore,component=s3"
    sleep 1
  done
}

# update_gateway IMAGE: where there is one it runs what the nodes run.
update_gateway() {
  local there
  ask there get deployment -l "$OURS,component=s3" -o name
  [ -n "$there" ] || return 0
  still_locked
  change set image deployment/sandstore-s3 "*=$1"
  await_gateway "$POD_TIMEOUT"
  say "the S3 gateway runs the same image"
}
