#!/usr/bin/env bash
# manifests.sh IMAGE: writes manifests/, which 'kubectl apply' turns into a working cluster. Never contacts one.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/environment.sh"
source "$flows/config.sh"
source "$flows/gateway.sh"
source "$flows/space.sh"
image=$1
INSTANCE=applied
OUTPUT=manifests
render_into=$scratch/manifests

# A checkout that has only built the image has no bin/sandstore to ask.
read_profile_of_image() {
  case $PROFILE in
  */* | *.conf) read_profile ;;
  *)
    ARCH=${ARCH%,*} find_tag
    settings=$(within QUERY_TIMEOUT docker run --rm --network none --platform "linux/${ARCH%,*}" "$tag" profile env "$PROFILE" 2>"$scratch/words") ||
      die "cannot read the profile from the image" "$(cat "$scratch/words")"
    ;;
  esac
}

checksum() { cksum | cut -d' ' -f1; }

# Without a flow, nobody checks the SSD label first or paces a rollout.
adapt_nodes() {
  local set=statefulset-sandstore newline=\\$'\n' config
  swap $set 'requiredDuringSchedulingIgnoredDuringExecution:' 'preferredDuringSchedulingIgnoredDuringExecution:'
  swap $set 'nodeSelectorTerms:' '- weight: 100'
  swap $set '- matchExpressions:' "preference:$newline                matchExpressions:"
  swap $set 'podManagementPolicy: Parallel' "&$newline  minReadySeconds: 5"
  swap $set "replicas: $REPLICAS" "replicas: ${NODES:-$REPLICAS}"
  # A changed configuration gets a new name, so applying it replaces the pods one at a time.
  config=sandstore-config-$(config_of "$rendered/configmap.yaml" | checksum)
  swap configmap 'name: sandstore-config' "name: $config"
  swap $set 'name: sandstore-config' "name: $config"
}

# Runs the CronJob's pod once. A Job cannot be changed, so each build gets its own.
render_setup_job() {
  local spec
  [ -z "$S3" ] || swap certificates 'maintain-secrets,' '& --s3-key,'
  spec=$(sed -n '/^      backoffLimit:/,$s/^    //p' "$rendered/certificates.yaml")
  cat >"$rendered/setup.yaml" <<YAML
# Creates the certificates and etcd's users. The other pods start when its Secrets exist.
apiVersion: batch/v1
kind: Job
metadata:
  name: sandstore-setup-$(checksum <<<"$spec")
  labels: {app: sandstore, $MARK: $INSTANCE}
spec:
$spec
YAML
}

[ ! -e $OUTPUT ] || grep -qs "$MARK: $INSTANCE" $OUTPUT/setup.yaml ||
  die "$OUTPUT/ was not written by 'make k8s-build': move it away"
# First, so that a failure does not leave the manifests of an older image.
[ ! -e $OUTPUT ] || { rm -f $OUTPUT/{certificates,configmap,gateway,others,rbac,setup,storageclass}.yaml $OUTPUT/{service,statefulset}-*.yaml && rmdir $OUTPUT; } ||
  die "$OUTPUT/ contains files that 'make k8s-build' did not write: move them away"
read_profile_of_image
choose_environment
choose_limits
node_count=$REPLICAS
[ -z "${NODES:-}" ] || require_number NODES 3 32 "the size of a cluster that was scaled"
[ "${NODES:-0}" -le "$prepared_nodes" ] || prepared_nodes=$NODES
[ -z "$S3" ] || require_gateway_port
render_base $INSTANCE "$image"
adapt_nodes
render_setup_job
lay_over $INSTANCE
cp -R "$rendered" $OUTPUT
is_configured SANDSTORE_EVICTION || [ -z "$(setting SANDSTORE_RESERVE_MB)" ] ||
  say "$OUTPUT/ assumes that the kubelet evicts at 15% free disk space, and writes stop above that; EVICTION=5% sets your threshold"
say "to run it: $kube_words apply -f $OUTPUT/"
