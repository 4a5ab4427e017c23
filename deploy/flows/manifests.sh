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
WORK=target/k8s/applied
render_into=$WORK/manifests

# Runs 'sandstore' in the image, on copies of deploy/ and WORK.
in_image() {
  local inputs=$scratch/inputs
  rm -rf "$inputs"
  mkdir -p $WORK "$inputs/$WORK" && cp -R deploy "$inputs" && cp -R $WORK/. "$inputs/$WORK" || return
  run_in_image "$tag" $WORK "$@"
}

if [ -n "${RENDER_IN_IMAGE:-}" ]; then
  ARCH=${ARCH%,*} find_tag
  offline_sandstore=(in_image)
fi

[ ! -e $OUTPUT ] || grep -qs "$MARK: $INSTANCE" $OUTPUT/setup.yaml ||
  die "$OUTPUT/ was not written by 'make k8s-build': move it away"
# First, so that a failure does not leave the manifests of an older image.
[ ! -e $OUTPUT ] || { rm -f $OUTPUT/{certificates,configmap,gateway,others,rbac,setup,storageclass}.yaml $OUTPUT/{service,statefulset}-*.yaml && rmdir $OUTPUT; } ||
  die "$OUTPUT/ contains files that 'make k8s-build' did not write: move them away"
read_profile
choose_environment
choose_limits
[ -z "${NODES:-}" ] || require_number NODES 3 32 "the size of a cluster that was scaled"
[ "${NODES:-0}" -le "$prepared_nodes" ] || prepared_nodes=$NODES
[ -z "$S3" ] || require_gateway_port
render_manifests $INSTANCE "$image" --standalone --nodes="${NODES:-$REPLICAS}"
cp -R "$rendered" $OUTPUT
is_configured SANDSTORE_EVICTION || [ -z "$(setting SANDSTORE_RESERVE_MB)" ] ||
  say "$OUTPUT/ assumes that the kubelet evicts at 15% free disk space, and writes stop above that; EVICTION=5% sets your threshold"
say "to run it: $kube_words apply -f $OUTPUT/"
