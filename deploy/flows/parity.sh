#!/usr/bin/env bash
# Runs the same image and profile under Docker Compose and on Kubernetes on this computer, and compares their
# throughput in alternating runs. Also measures the NodePort, the pod network and the volumes. Writes target/parity/.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
source "$flows/config.sh"
source "$flows/compose-lib.sh"
: "${ROUNDS:=1}" # each deploys both again
: "${PAIRS:=60}" # runs of each phase on each side, per round
: "${DURATION:=0.4}"
: "${WARM_UP:=90}"
: "${CONCURRENCY:=8}"
: "${PHASES:=PING,WRITE,READ,STAT,CREATE,LISTDIR,SMALL_FILE,MIXED}"
: "${LAYERS:=PING,READ,STAT,CREATE}" # the phases that show what lies between, or none
: "${GOAL:=0.9}"
out=target/parity
csv=$out/parity.csv
network=''

# Runs in the network namespace $network, if that is set.
runner() { # class argument...
  ${network:+nsenter "--net=$network"} bin/tool-java -Dsandstore.log=WARN -cp 'tools/experiment/target/classes:tools/cli/target/lib/*' \
    "io.sandstore.experiment.internal.runner.$1" "${@:2}" --concurrency "$CONCURRENCY"
}

measure() { # csv phases (--cluster label address certificates)...
  runner PairedBench --csv "$1" --phases "$2" "${@:3}" --pairs "$PAIRS" --duration "$DURATION" --warm-up "$WARM_UP"
}

# Prints the id of a process in the pod's container. Fails unless the pod runs on this computer and the caller is root.
# Docker, containerd and CRI-O all put the container's id in the name of its cgroup.
pod_process() { # container id
  [ "$(id -u)" = 0 ] && command -v nsenter >/dev/null && [ -n "$1" ] || return 1
  # grep fails when a process exits during the scan.
  { grep -ls "${1#*://}" /proc/[0-9]*/cgroup || true; } | awk -F/ 'NR == 1 { print $3 } END { exit NR == 0 }'
}

# Compares plain TCP between two pods with TCP between two of Compose's containers, and with a Unix socket.
probe_sockets() {
  local pods client server address containers
  ask pods get pods sandstore-0 sandstore-1 -o 'jsonpath={.items[*].status.containerStatuses[0].containerID} {.items[1].status.podIP}'
  read -r client server address <<<"$pods"
  client=$(pod_process "$client") && server=$(pod_process "$server") || return 0
  read -r -a containers < <(docker inspect --format '{{.State.Pid}} {{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' \
    "$(compose ps --quiet sandstore-0)" "$(compose ps --quiet sandstore-1)" | paste -s -)
  runner SocketProbe --turns $((PAIRS < 12 ? PAIRS : 12)) --link 'TCP between pods' "$client" "$server" "$address" \
    --link 'TCP between containers' "${containers[0]}" "${containers[@]:2}" >>"$out/probe.txt"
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
  for _ in {1..12}; do
    primary=$(bin/sandstore status --target "127.0.0.1:$COMPOSE_PORT" | awk '$3 == "PRIMARY" { print $1 }') || [ $? = 3 ] || continue
    [ "$primary" = sandstore-0 ] && return
    # A kill leads to an election with a random winner. A graceful stop can hand over to the same node every time.
    [ -z "$primary" ] || { compose kill "$primary" >/dev/null 2>&1 && sleep 2; }
    compose up --detach --wait >/dev/null 2>&1
  done
  die "sandstore-0 did not become the primary, so Compose would have an extra hop" "run 'make compose-down WIPE=1', and try again"
}

start_compose() {
  "$flows/compose-up.sh" >"$out/compose.log" 2>&1 || die "Compose did not start" "see: $out/compose.log"
  fetch_compose_client
  compose_certs=$SANDSTORE_CERTS
  primary_behind_published_port
}

measure_layers() {
  local primary container process WARM_UP=$DURATION PAIRS=$((PAIRS < 10 ? PAIRS : 10))
  ask entries get pods -l "$OURS,component=node,sandstore.io/entry=true" -o 'jsonpath={range .items[*]}{.metadata.name} {.status.podIP} {.status.containerStatuses[0].containerID}{"\n"}{end}'
  # shellcheck disable=SC2154 # ask has set it
  read -r _ primary container <<<"$entries"
  [ -n "$primary" ] || return 0
  step "round $round of $ROUNDS: the same pods, with and without the NodePort"
  measure "$out/nodeport.csv" "$LAYERS" --cluster kubernetes "$target" "$pod_certs" --cluster pod-address "$primary:9070" "$pod_certs" || return 0
  process=$(pod_process "$container") || return 0
  # A process has one network namespace, so these two cannot alternate.
  step "round $round of $ROUNDS: the same pods, from outside and inside the primary's network"
  measure "$out/cni.csv" "$LAYERS" --cluster pod-address "$primary:9070" "$pod_certs"
  network=/proc/$process/ns/net measure "$out/cni.csv" "$LAYERS" --cluster inside 127.0.0.1:9070 "$pod_certs"
}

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
export SANDSTORE_IMAGE=$image
# A cluster that is still running would have warmer JVMs than the new pods.
WIPE=1 "$flows/compose-down.sh" >"$out/compose.log" 2>&1
for ((round = 1; round <= ROUNDS; round++)); do
  step "round $round of $ROUNDS: deploying to Kubernetes"
  SANDSTORECONFIG=off "$flows/deploy.sh" >"$out/k8s.log" 2>&1 || die "the deploy failed" "see: $out/k8s.log"
  find_endpoint
  fetch_client
  pod_certs=$SANDSTORE_CERTS
  step "round $round of $ROUNDS: starting Compose"
  start_compose
  step "round $round of $ROUNDS: Kubernetes and Compose"
  probe_sockets
  # By the machine's own address, as for the NodePort: at 127.0.0.1 Docker puts a proxy between.
  measure "$csv" "$PHASES" --cluster kubernetes "$target" "$pod_certs" --cluster compose "${machine%:*}:$COMPOSE_PORT" "$compose_certs"
  measure_volume compose compose exec -T sandstore-1
  WIPE=1 "$flows/compose-down.sh" >>"$out/compose.log" 2>&1
  [ "$LAYERS" = none ] || measure_layers
  measure_volume kubernetes kube exec sandstore-1 --
  "$flows/destroy.sh" >>"$out/k8s.log" 2>&1
done

if [ "$LAYERS" != none ]; then
  step "overhead of kube-proxy's NodePort"
  bin/sandstore ratios "$out/nodeport.csv" --of kubernetes --over pod-address 2>/dev/null | tee "$out/nodeport.txt" || say "the pod's address is not reachable from here"
  step "overhead of the pod network (CNI)"
  bin/sandstore ratios "$out/cni.csv" --of pod-address --over inside 2>/dev/null | tee "$out/cni.txt" || say "not measured: it needs root and pods that run on this computer"
fi
step "plain sockets between two nodes, without Sand Store"
cat "$out/probe.txt" 2>/dev/null || say "not measured: it needs root and pods that run on this computer"
step "volume performance"
sort "$out/volumes.txt"
step "Kubernetes against Compose (results: $csv, plot: $out/parity.svg)"
bin/sandstore ratios "$csv" --of kubernetes --over compose --at-least "$GOAL" --plot "$out/parity.svg" | tee "$out/parity.txt" ||
  die "Kubernetes is slower than Compose (results: $csv)" \
    "if the pods share no socket volume, compare with TLS on both sides: SANDSTORE_SOCKET_DIR=off"
