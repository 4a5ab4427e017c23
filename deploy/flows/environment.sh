# Where Sand Store runs and how large it is. The deploy chooses, and notes its choices on the StatefulSet; the
# flows after it read them there. Sourced.
# shellcheck shell=bash
# shellcheck source=/dev/null
source "$flows/memory.env"
source "$flows/disks.sh"
CHOICES='ENVIRONMENT ARCH REPLICAS NODE_MB CACHE_MB CPUS CLAIM_GB STORAGE_CLASS NODE_PORT CLIENTS'

# Gives each of CHOICES a value, or ends the flow. Sets overlay, the environment's folder, and choices, as
# NAME=VALUE words; adds to the profile's settings what follows from them.
choose_environment() {
  local name value
  overlay=deploy/environments/${ENVIRONMENT:=laptop}
  [[ $ENVIRONMENT =~ ^[a-z0-9-]+$ && -f $overlay/defaults ]] ||
    die "unknown environment '$ENVIRONMENT'" "environments: $(cd deploy/environments && echo *)"
  while IFS='=' read -r name value; do
    case $name in
    SANDSTORE_*) override "$name" "$value" ;;
    [A-Z]*) [ -n "${!name:-}" ] || printf -v "$name" '%s' "$value" ;;
    esac
  done <"$overlay/defaults"
  # A port of the machines belongs to one namespace only.
  [ "$NAMESPACE" = default ] || : "${NODE_PORT:=any}"
  : "${ARCH:=amd64}" "${REPLICAS:=3}" "${NODE_PORT:=30080}" "${CACHE_MB:=}" "${STORAGE_CLASS:=}" "${CLIENTS:=}" "${PULL_SECRET:=}"
  check_choices
  choose_disks
  choices=''
  for name in $CHOICES; do choices="$choices${choices:+ }$name=${!name}"; done
  choices=$choices${PULL_SECRET:+ PULL_SECRET=$PULL_SECRET}${DISKS:+ DISKS=$DISKS}
  override SANDSTORE_NODES "$REPLICAS"
  divide_memory
}

check_choices() {
  local range='[0-9]{1,3}(\.[0-9]{1,3}){3}/[0-9]{1,2}'
  require_number REPLICAS 1 7 "the number of nodes"
  require_number NODE_MB 256 32768 "a node's memory in MiB"
  [ "$NODE_MB" -ge 512 ] || [ "$(rocksdb_mb)" = 0 ] ||
    die "NODE_MB must be at least 512 for profile '$PROFILE', not $NODE_MB" \
      "metadata in RocksDB needs heap for pending changes and row caches" "deploy with NODE_MB=512 or more, or with another profile"
  [ -z "$CACHE_MB" ] || require_number CACHE_MB 32 1000000 "a node's memory for blocks in MiB"
  require_number CPUS 1 256 "a node's CPU limit"
  require_number CLAIM_GB 1 65536 "a node's volume in GiB"
  [ "$NODE_PORT" = any ] || require_number NODE_PORT 30000 32767 "the NodePort for clients, or 'any'"
  [[ $STORAGE_CLASS =~ ^[a-z0-9][a-z0-9.-]*$ ]] ||
    die "STORAGE_CLASS must name a StorageClass of the cluster, not '$STORAGE_CLASS'" "see: $kube_words get storageclass"
  [[ $PULL_SECRET =~ ^([a-z0-9][a-z0-9.-]*)?$ ]] || die "PULL_SECRET must be the name of a Secret, not '$PULL_SECRET'"
  if has_load_balancer; then
    [[ $CLIENTS =~ ^$range(,$range)*$ ]] ||
      die "CLIENTS must list the address ranges that may reach the load balancer, not '$CLIENTS'" \
        "include this computer, for example: CLIENTS=203.0.113.7/32,10.0.0.0/8"
  elif [ -n "$CLIENTS" ]; then
    die "CLIENTS has no effect: environment '$ENVIRONMENT' has no load balancer" "remove it and use the machine's firewall"
  fi
}

has_load_balancer() { [ -f "$overlay/load-balancer.yaml" ]; }

override() { settings=$(grep -v "^$1=" <<<"$settings")$'\n'$1=$2; }

# Sets pod_mb, and java_options where those of the image do not fit.
divide_memory() {
  local blocks buffers_mb=$BUFFERS_MB jvm_mb=$((JVM_MB + NODE_MB / JVM_DIVISOR)) tuning='' heap_mb extra=0 large_mb=0
  blocks=$(setting SANDSTORE_MEMORY_MB) # those of a profile that keeps them in memory, on top of all else
  if [ -n "$blocks" ] && [ -n "$CACHE_MB" ]; then
    blocks=$CACHE_MB
    override SANDSTORE_MEMORY_MB "$blocks"
  fi
  if [ "$NODE_MB" -lt "$SMALL_BELOW_MB" ]; then
    buffers_mb=$SMALL_BUFFERS_MB tuning=" $SMALL_OPTIONS"
    override SANDSTORE_BUFFERS 2
  fi
  heap_mb=$((NODE_MB - buffers_mb - jvm_mb))
  if [ "$heap_mb" -ge "$LARGE_HEAP_MB" ]; then
    extra=$(((heap_mb - LARGE_HEAP_MB) / HEAP_MB_PER_BUFFER))
    large_mb=$((COLLECTOR_MB + heap_mb / COLLECTOR_DIVISOR + 4 * extra))
    tuning=" $LARGE_OPTIONS -Dsandstore.extraBuffers=$extra"
  fi
  pod_mb=$((NODE_MB + large_mb + ${blocks:-0} + $(rocksdb_mb))) java_options=''
  if [ "$NODE_MB" != "$IMAGE_NODE_MB" ] || [ "${blocks:-0}" -gt "$IMAGE_CACHE_MB" ]; then
    java_options="-Xmx${heap_mb}m -Xmn$((NODE_MB / YOUNG_DIVISOR))m -XX:MaxDirectMemorySize=$((BUFFERS_MB + 4 * extra + ${blocks:-0}))m$tuning"
  fi
}

# The environment as it was deployed. Other values are refused rather than ignored.
recall_environment() {
  local name given
  for name in $CHOICES PULL_SECRET; do
    given=${!name:-}
    recall "$name"
    [ -z "$given" ] || [ "$given" = "$recalled" ] ||
      die "it was deployed with $name=$recalled, and an update cannot change it to $given" \
        "omit $name, or run: make k8s-deploy $name=$given ... (deletes all data)" "deployed with: $set_choices"
    printf -v "$name" '%s' "$recalled"
  done
  choose_environment
}
