#!/usr/bin/env bash
# experiment.sh OWNER IMAGE: the start of 'make experiment WHERE=k8s'. Prints how the nodes will be deployed, removes what
# an earlier process of the same experiment left, and starts the pod through which commands run on the SSD's node.
# experiment.sh --end OWNER: restores the namespace's Pod Security level after the pod was deleted.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/environment.sh"
source "$flows/sockets.sh"
source "$flows/teardown.sh"
: "${PULL_TIMEOUT:=120}"
if [ "$1" = --end ]; then
  restore_pod_security "$2"
  exit 0
fi
owner=$1 image=$2

refuse_deployment() {
  die "namespace $NAMESPACE has a Sand Store deployment, which an experiment would delete" \
    "use NAMESPACE=<another>, or remove it: make k8s-destroy"
}

require_context
require_ssd_node
settings=''
choose_environment
choose_sockets
say "fact deployed with: ENVIRONMENT=$ENVIRONMENT NODE_MB=$NODE_MB CPUS=$CPUS${CACHE_MB:+ CACHE_MB=$CACHE_MB} STORAGE_CLASS=$STORAGE_CLASS"
say "fact nodes connect through: $transport"
provide_namespace
lock experiment
ask answer get pods -l "$EXPERIMENT=$owner" -o name
if [ -n "$answer" ]; then
  # Sand Store may have been installed here since the experiment was killed.
  ask answer get pvc -l "$DATA_CLAIMS" -o 'jsonpath={range .items[*]}{.metadata.name} {.spec.volumeName}{"\n"}{end}'
  awk -v own="substrate-$NAMESPACE-" '$1 ~ /^data-sandstore-/ && $2 != "" && index($2, own) != 1 { exit 1 }' <<<"$answer" ||
    refuse_deployment
  destroy
fi
ask answer get pods -l $EXPERIMENT -o name
[ -z "$answer" ] || die "another experiment is running in namespace $NAMESPACE, or was killed there" \
  "if it is no longer running, continue it with RESUME=<id>, or clean up: make k8s-destroy"
find_ours statefulset,pvc
[ -z "$ours" ] || refuse_deployment

# /on-node runs a command among the mounts of the container's parent: the runtime, which gives pods their volumes.
# One at a time, because a command outlives an interrupted 'kubectl exec', and tidying up must come after it.
cat >"$scratch/pod.yaml" <<YAML
apiVersion: v1
kind: Pod
metadata:
  name: $SUBSTRATE_POD
  labels: {$EXPERIMENT: "$owner"}
spec:
  hostPID: true
  imagePullSecrets: [$([ -z "${PULL_SECRET:-}" ] || say "{name: '$PULL_SECRET'}")]
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 0
  nodeSelector: {sandstore.io/storage: ssd}
  tolerations:
    - {key: sandstore.io/storage, operator: Equal, value: ssd, effect: NoSchedule}
  containers:
    - name: substrate
      image: $image
      securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
      command:
        - sh
        - -ec
        - |
          printf '#!/bin/sh\nexec flock --close /on-node nsenter --mount --target %s -- "\$@"\n' \$PPID >/on-node
          chmod +x /on-node
          exec sleep infinity
      startupProbe: {exec: {command: [/on-node, "true"]}, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 30}
YAML
doing="starting a privileged pod on the SSD's node"
lift_pod_security "$owner"
deadline=$(($(now) + PULL_TIMEOUT))
# A new namespace takes no pod until it has its account, and admission reads the namespace's labels from a cache.
until call apply -f "$scratch/pod.yaml"; do
  [[ $refusal != *PodSecurity* || -n $lifted_for ]] || refuse_pod_security
  [[ $refusal =~ serviceaccount|PodSecurity && $(now) -lt $deadline ]] || die "the cluster rejected the privileged pod" "$refusal"
  sleep 1
done
until ask answer get pod $SUBSTRATE_POD -o 'jsonpath={.status.containerStatuses[*].started}' && [ "$answer" = true ]; do
  if [ "$(now)" -ge $deadline ]; then
    ask answer get events --field-selector involvedObject.name=$SUBSTRATE_POD
    die "pod $SUBSTRATE_POD did not start in $PULL_TIMEOUT s" "$answer"
  fi
  sleep 1
done
