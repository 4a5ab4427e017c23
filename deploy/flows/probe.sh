# A pod that shows, before anything is deleted, that the cluster can pull the images and provision a volume. The
# nodes' pods then find the image on the machine. Sourced by preflight.sh.
# shellcheck shell=bash
: "${PULL_TIMEOUT:=120}" "${VOLUME_TIMEOUT:=90}"
PROBE=sandstore-pull

try_pull() {
  local began seen name id code reason words pulled
  find_etcd_image
  doing="pulling the images on the cluster"
  step "pulling the images and provisioning a volume on the cluster"
  still_locked
  end_probe
  create_probe_claim
  probe_pod >"$scratch/pull.yaml"
  if ! create_once "$scratch/pull.yaml"; then
    say "skipped, because the cluster rejected the pod that pulls them: $refusal"
    end_probe
    return 0
  fi
  began=$(now)
  while :; do
    ask seen get pod $PROBE --ignore-not-found -o 'jsonpath={range .status.containerStatuses[*]}{.name}|{.imageID}|{.state.terminated.exitCode}|{.state.waiting.reason}|{.state.waiting.message}{"\n"}{end}'
    pulled=0
    while IFS='|' read -r name id code reason words; do
      if [ -n "$id" ] && [ "$name:$code" != node: ]; then pulled=$((pulled + 1)); fi
      case $name:$code in node:2 | node:64) refuse_old_image ;; esac # a usage error in an earlier release
      case $reason in ImagePullBackOff | ErrImagePull | InvalidImageName | ErrImageNeverPull) refuse_image "$reason: $words" ;; esac
    done <<<"$seen"
    [ $pulled -lt 2 ] || break
    if [ -z "$seen" ] && awaits_provisioner; then
      [ $(($(now) - began)) -lt "$VOLUME_TIMEOUT" ] || refuse_provisioner
    elif [ $(($(now) - began)) -ge "$PULL_TIMEOUT" ]; then
      say "the pull did not finish in $PULL_TIMEOUT s: continuing the deploy" && break
    fi
    sleep 1
  done
  end_probe
}

# AlreadyExists means that the response to an earlier attempt was lost.
create_once() { call create -f "$1" || [[ $refusal = *AlreadyExists* ]]; }

# Sets probe_claim, unless there is no provisioner to test or the cluster rejects the claim, as under a full quota.
create_probe_claim() {
  local class=$STORAGE_CLASS
  probe_claim=''
  if [ "$class" = "$OWN_CLASS" ]; then
    # The class itself may not exist yet, and deploys in other namespaces share it.
    class=$PROBE_CLASS
    sed -e "s/^  name: .*/  name: $class/" -e '/^  labels:/d' deploy/k8s/storageclass.yaml >"$scratch/class.yaml"
    create_once "$scratch/class.yaml" || return 0
  fi
  ask provisioner get storageclass "$class" --ignore-not-found -o 'jsonpath={.provisioner}'
  [ "$provisioner" != kubernetes.io/no-provisioner ] || return 0
  cat >"$scratch/claim.yaml" <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: $PROBE
  labels: {app: sandstore, component: pull, $MARK: "$instance"}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: "$class"
  resources: {requests: {storage: 1Gi}}
YAML
  if create_once "$scratch/claim.yaml"; then probe_claim=$PROBE; fi
}

probe_pod() {
  cat <<YAML
apiVersion: v1
kind: Pod
metadata:
  name: $PROBE
  labels: {app: sandstore, component: pull, $MARK: "$instance"}
spec:
  restartPolicy: Never
  enableServiceLinks: false
  automountServiceAccountToken: false
  imagePullSecrets: [$([ -z "$PULL_SECRET" ] || say "{name: '$PULL_SECRET'}")]
  terminationGracePeriodSeconds: 0
  securityContext: {runAsNonRoot: true, runAsUser: 10001, seccompProfile: {type: RuntimeDefault}}
  tolerations:
    - {key: sandstore.io/storage, operator: Equal, value: ssd, effect: NoSchedule}
  nodeSelector: {$(! wants_ssd_node || say 'sandstore.io/storage: ssd')}
  volumes: [$([ -z "$probe_claim" ] || say "{name: data, persistentVolumeClaim: {claimName: $probe_claim}}")]
  containers:
YAML
  probe_container node "$image" 'args: [node, --settings]'
  # An older image rejects the last one, as it would in the nodes' ConfigMap.
  say '      env:'
  printf '        - {name: SANDSTORE_%s, value: "%s"}\n' NAME probe MEMBERS probe=127.0.0.1:9070 DATA_DIR /none EVICTION none
  probe_container etcd "$etcd_image" 'command: [etcd, --version]'
}

probe_container() { # NAME IMAGE FIELD
  cat <<YAML
    - name: $1
      image: $2
      $3
      resources: {requests: {cpu: 10m, memory: 16Mi}, limits: {cpu: "1", memory: 256Mi}}
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
YAML
}

# Kubernetes annotates a claim when it asks the provisioner. Until then the claim waits for the pod's scheduling.
awaits_provisioner() {
  local claim
  [ -n "$probe_claim" ] || return 1
  ask claim get pvc $PROBE --ignore-not-found -o 'jsonpath={.status.phase}|{.metadata.annotations.volume\.kubernetes\.io/storage-provisioner}{.metadata.annotations.volume\.beta\.kubernetes\.io/storage-provisioner}'
  [[ $claim = 'Pending|'?* ]]
}

refuse_provisioner() {
  local uid advice="check its pods, or choose another STORAGE_CLASS"
  ask uid get pvc $PROBE --ignore-not-found -o 'jsonpath={.metadata.uid}'
  find_events $PROBE "${uid:-none}"
  end_probe
  [ "$STORAGE_CLASS" != "$OWN_CLASS" ] ||
    advice="k3s includes it; on minikube run: minikube addons enable storage-provisioner-rancher; or choose another STORAGE_CLASS"
  die "the storage provisioner $provisioner created no volume in $VOLUME_TIMEOUT s; nothing was deleted" \
    "${events##*$'\n'}" "is it installed? $advice" "if it is only slow, raise VOLUME_TIMEOUT" \
    "if a taint keeps its pod Pending: $kube_words taint node <node> sandstore.io/storage:NoSchedule-"
}

refuse_old_image() {
  end_probe
  die "the image $image is from an older release than these manifests; nothing was deleted" "run: make k8s-build PROFILE=$PROFILE"
}

refuse_image() { # REASON
  find_pod_events $PROBE
  end_probe
  die "the cluster cannot pull an image; nothing was deleted" "$1" \
    "$(printf '%s\n' "$events" | awk '/^Failed: Failed/ { last = $0 } END { print last }')" "images: $image, $etcd_image" \
    "a private registry needs PULL_SECRET=<name of a docker-registry Secret>"
}

# A provisioner may need the class in order to delete the volume, so the class goes last.
end_probe() {
  local seen=pod volume deadline=$(($(now) + 60))
  ask volume get persistentvolumeclaim $PROBE --ignore-not-found -o 'jsonpath={.spec.volumeName}'
  call delete pods,persistentvolumeclaim -l "$OURS,component=pull" --ignore-not-found --wait=false ||
    die "cannot delete pod/$PROBE and its claim" "$refusal"
  while [ -n "$seen" ] && [ "$(now)" -lt "$deadline" ]; do
    ask seen get pods,persistentvolumeclaim -l "$OURS,component=pull" -o name
    [ -n "$seen" ] || [ -z "$volume" ] || ask seen get persistentvolume "$volume" --ignore-not-found -o name
    [ -z "$seen" ] || sleep 1
  done
  call delete storageclass "$PROBE_CLASS" --ignore-not-found --wait=false || true
}
