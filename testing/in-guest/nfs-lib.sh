# shellcheck shell=bash disable=SC2034 # the scripts that source this use its variables
# Sourced by the NFS scripts, which run as root in the guest of testing/guest.sh. Its disk is at /mnt.
set -euo pipefail
export AWS_EC2_METADATA_DISABLED=true SANDSTORECONFIG=off
export SANDSTORE_SEEDS=127.0.0.1:9071 SANDSTORE_CERTS=/mnt/certs/client
point=/mnt/nfs

step() { echo "nfs: $1, at $SECONDS s"; }
fail() { echo "nfs: $1" >&2 && exit 1; }
drop_caches() { sync && echo 3 >/proc/sys/vm/drop_caches; }

# fails_with MESSAGE COMMAND...
fails_with() {
  local message=$1 output
  shift
  ! output=$(LC_ALL=C "$@" 2>&1) || fail "succeeded: $*"
  [[ $output == *"$message"* ]] || fail "expected '$message' from $*: $output"
}

# start_node PROFILE: the cluster has one node, because the guest has one slow processor.
start_node() {
  bin/sandstore certs create /mnt/certs --node one --client client >/dev/null
  SANDSTORE_PROFILE=$1 SANDSTORE_NAME=one SANDSTORE_LISTEN=$SANDSTORE_SEEDS SANDSTORE_MEMBERS=one=$SANDSTORE_SEEDS \
    SANDSTORE_DATA_DIR=/mnt/node SANDSTORE_CERTS=/mnt/certs/one bin/sandstore node >/mnt/node.log 2>&1 &
  node=$!
}

# start_mount OPTION...
start_mount() {
  supervisor=$(bin/sandstore mount --nfs --timeout 300 --log /mnt/mount.log "$@" $point | sed -E 's/.* process ([0-9]+),.*/\1/')
}

trap '[ $? = 0 ] || tail -n 30 /mnt/*.log >&2' EXIT
modprobe nfsv3
mkdir $point /mnt/node
