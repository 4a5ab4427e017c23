#!/usr/bin/env bash
# The same image, profile and phases under Docker Compose and on Kubernetes on this computer, in turns
# (A B A B): are the pods at least as fast? And what do the layers between cost: the NodePort, the
# pod network, the volume? Writes target/parity/: the figures, a plot, the table.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/config.sh"
source "$flows/compose-lib.sh"
: "${ROUNDS:=3}"
: "${DURATION:=10}"
: "${WARM_UP:=90}"
: "${CONCURRENCY:=8}"
: "${PHASES:=PING,WRITE,READ,STAT,CREATE,LISTDIR,SMALL_FILE,MIXED}"
: "${LAYERS:=PING,READ,STAT,CREATE}" # the phases that show what lies between, or none
: "${GOAL:=0.9}"
out=target/parity
csv=$out/parity.csv

measure() { # label address phases [command that runs it]
  local label=$1 address=$2 phases=$3
  shift 3
  "$@" bin/sandstore bench --target "$address" --phases "$phases" --concurrency "$CONCURRENCY" --duration "$DURATION" \
    --warm-up "$WARM_UP" --csv "$csv" --label "$label"
}

# Prints the id of a process in the pod's container. Fails unless the pod runs on this computer and the caller is root.
# Docker, containerd and CRI-O all put the container's id in the name of its cgroup.
pod_process() { # container id
  [ "$(id -u)" = 0 ] && command -v nsenter >/dev/null && [ -n "$1" ] || return 1
  # grep fails when a process exits during the scan.
  { grep -ls "${1#*://}" /proc/[0-9]*/cgroup || true; } | awk -F/ 'NR == 1 { print $3 } END { exit NR == 0 }'
}

# What a container's own volume does, from within.
measure_volume() { # name command...
  local name=$1
  shift
  "$@" /opt/jre/bin/java -Xmx32m --enable-native-access=ALL-UNNAMED -cp '/opt/sandstore/*' io.sandstore.cli.Main machine --dir /data/sandstore |
    sed "s|^|$name: |" | grep -E 'force|disk' | tee -a "$out/volumes.txt"
}

# A NodePort goes to the primary. One published port goes to one container: let that be the primary, so
# that neither side has a hop more.
primary_behind_published_port() {
  local primary
  for _ in 1 2 3 4 5 6; do
    primary=$(bin/sandstore status --target "127.0.0.1:$COMPOSE_PORT" | awk '$3 == "PRIMARY" { print $1 }') || [ $? = 3 ] || continue
    [ "$primary" = sandstore-0 ] && return
    [ -z "$primary" ] || compose restart "$primary" >/dev/null 2>&1
    compose up --detach --wait >/dev/null 2>&1
  done
  say "sandstore-0 did not become the primary: Compose has an extra hop"
}

# The pods share no volume, so their nodes use TLS between them. Compose's must do the same.
export SANDSTORE_SOCKET_DIR=off

require_profile
require_registry parity
require_docker
require_context
require_ssd_node
rm -rf "$out"
mkdir -p "$out"
read_profile
find_pushed_image
machine=${ENDPOINT:-}
[ -n "$machine" ] || find_machine
say "image: $image"
for ((round = 1; round <= ROUNDS; round++)); do
  step "round $round of $ROUNDS: Docker Compose"
  "$flows/compose-up.sh" >"$out/compose.log" 2>&1 || die "Compose did not start" "see: $out/compose.log"
  export SANDSTORE_IMAGE=$image
  fetch_compose_client
  primary_behind_published_port
  # By the machine's own address, as for the NodePort: at 127.0.0.1 Docker puts a proxy between.
  measure compose "${machine%:*}:$COMPOSE_PORT" "$PHASES"
  measure_volume compose compose exec -T sandstore-1
  "$flows/compose-down.sh" >>"$out/compose.log" 2>&1
  step "round $round of $ROUNDS: Kubernetes, through the NodePort"
  SANDSTORECONFIG=off "$flows/deploy.sh" >"$out/k8s.log" 2>&1 || die "the deploy failed" "see: $out/k8s.log"
  find_endpoint
  fetch_client
  measure kubernetes "$target" "$PHASES"
  ask entries get pods -l "$OURS,component=node,sandstore.io/entry=true" -o 'jsonpath={range .items[*]}{.metadata.name} {.status.podIP} {.status.containerStatuses[0].containerID}{"\n"}{end}'
  # shellcheck disable=SC2154 # ask has set it
  read -r _ primary container <<<"$entries"
  if [ "$LAYERS" != none ] && [ -n "$primary" ]; then
    step "round $round of $ROUNDS: the same pods, without the NodePort"
    measure pod-address "$primary:9070" "$LAYERS"
  fi
  if [ "$LAYERS" != none ] && process=$(pod_process "$container"); then
    step "round $round of $ROUNDS: the same pods, from inside the primary's network"
    measure inside "127.0.0.1:9070" "$LAYERS" nsenter "--net=/proc/$process/ns/net"
  fi
  measure_volume kubernetes kube exec sandstore-1 --
  "$flows/destroy.sh" >>"$out/k8s.log" 2>&1
done

if [ "$LAYERS" != none ]; then
  step "overhead of kube-proxy's NodePort"
  bin/sandstore ratios "$csv" --of kubernetes --over pod-address 2>/dev/null | tee "$out/nodeport.txt" || say "the pod's address is not reachable from here"
  step "overhead of the pod network (CNI)"
  bin/sandstore ratios "$csv" --of pod-address --over inside 2>/dev/null | tee "$out/cni.txt" || say "not measured: it needs root and pods that run on this computer"
fi
step "volume performance"
sort "$out/volumes.txt"
step "Kubernetes against Compose (results: $csv, plot: $out/parity.svg)"
bin/sandstore ratios "$csv" --of kubernetes --over compose --at-least "$GOAL" --plot "$out/parity.svg" | tee "$out/parity.txt"
[ "${PIPESTATUS[0]}" = 0 ] || die "Kubernetes is slower than Compose (results: $csv)"
