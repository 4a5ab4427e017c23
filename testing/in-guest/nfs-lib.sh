# shellcheck shell=bash disable=SC2034 # the scripts that source this use its variables
# Sourced by the NFS scripts, which run as root in the guest of testing/guest.sh. Its disk is at /mnt.
set -euo pipefail
export AWS_EC2_METADATA_DISABLED=true SANDSTORECONFIG=off
export SANDSTORE_SEEDS SANDSTORE_SOCKET_DIR=off SANDSTORE_CERTS=/mnt/certs/client
point=/mnt/nfs

step() { echo "nfs: $1, at $SECONDS s"; }
fail() { echo "nfs: $1" >&2 && exit 1; }
drop_caches() { sync && echo 3 >/proc/sys/vm/drop_caches; }

# start_nodes PROFILE NAME...: sets nodes to their process IDs by name, and returns when the cluster serves.
declare -A nodes
start_nodes() {
  local profile=$1 name port=9071 members='' timing=() deadline=$((SECONDS + 400))
  local -A address
  shift
  SANDSTORE_SEEDS=''
  for name in "$@"; do
    address[$name]=127.0.0.1:$((port++))
    members+=${members:+,}$name=${address[$name]}
    SANDSTORE_SEEDS+=${SANDSTORE_SEEDS:+,}${address[$name]}
  done
  # All nodes share the guest's one slow processor, so the default timeout would cause constant elections.
  [ $# = 1 ] || timing=(SANDSTORE_ELECTION_MS=5000 SANDSTORE_HEARTBEAT_MS=500)
  bin/sandstore certs create /mnt/certs --node "$(IFS=, && echo "$*")" --client client >/dev/null
  for name in "$@"; do
    mkdir "/mnt/$name"
    env "${timing[@]}" SANDSTORE_PROFILE="$profile" SANDSTORE_NAME="$name" SANDSTORE_LISTEN="${address[$name]}" SANDSTORE_MEMBERS="$members" \
      SANDSTORE_DATA_DIR="/mnt/$name" SANDSTORE_CERTS="/mnt/certs/$name" bin/sandstore node >"/mnt/$name.log" 2>&1 &
    nodes[$name]=$!
  done
  until bin/sandstore ls --timeout 100 / >/mnt/start.log 2>&1; do
    [ $SECONDS -lt $deadline ] || fail "the cluster did not start"
  done
}

# start_mount OPTION...
start_mount() {
  supervisor=$(bin/sandstore mount --nfs --timeout 300 --log /mnt/mount.log "$@" $point | sed -E 's/.* process ([0-9]+),.*/\1/')
}

trap '[ $? = 0 ] || tail -n 30 /mnt/*.log >&2' EXIT
modprobe nfsv3
mkdir $point
