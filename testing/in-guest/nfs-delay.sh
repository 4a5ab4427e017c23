#!/usr/bin/env bash
# nfs-delay.sh MEBIBYTES ROUNDS DELAY_MS: the body of the suite nfs-speed with a round trip of DELAY_MS between the
# NFS server and the node. Prints lines of 'time WORKLOAD ROUND SECONDS'; round 0 warms up.
. testing/in-guest/nfs-lib.sh
mebibytes=$1 rounds=$2 delay_ms=$3

# Only the node's port is delayed, not the kernel's connection to the NFS server.
delay_link() {
  local end
  modprobe -a sch_prio sch_netem cls_u32
  tc qdisc add dev lo root handle 1: prio bands 4
  tc qdisc add dev lo parent 1:4 netem delay "$((delay_ms * 500))us" limit 100000
  for end in sport dport; do
    tc filter add dev lo parent 1: protocol ip u32 match ip $end "${SANDSTORE_SEEDS#*:}" 0xffff flowid 1:4
  done
}

# measure WORKLOAD COMMAND...: leaves the command's output in /run/output.
measure() {
  local workload=$1 began
  shift
  drop_caches
  began=$EPOCHREALTIME
  "$@" >/run/output
  awk "BEGIN { printf \"time $workload $round %.3f\\n\", $EPOCHREALTIME - $began }"
}
expect_lines() { [ "$(wc -l </run/output)" = "$1" ] || fail "expected $1 lines of output"; }

# Each round reads its own copy, which is in no cache of the server.
start_node raft
# shellcheck disable=SC2119 # no options
start_mount
mkdir -p /mnt/source/flat /mnt/source/tree/{1..50}
touch /mnt/source/flat/{1..1000} /mnt/source/tree/{1..50}/{1..20}
head -c "${mebibytes}M" /dev/urandom >/mnt/source/large
cp /mnt/source/large /run/large
for round in $(seq 0 "$rounds"); do bin/sandstore put -q --timeout 300 /mnt/source "/$round"; done
delay_link

for round in $(seq 0 "$rounds"); do
  measure round_trip eval ": </dev/tcp/${SANDSTORE_SEEDS/://}"
  measure ls_1000_entries ls -l "$point/$round/flat"
  expect_lines 1001
  measure find_50_directories find "$point/$round/tree" -type f
  expect_lines 1000
  measure "copy_${mebibytes}_MiB_out" cp "$point/$round/large" /run/copy
  cmp /run/copy /run/large
  measure "copy_${mebibytes}_MiB_in" dd if=/run/large of="$point/$round/copy" bs=1M conv=fsync status=none
  measure copy_20_empty_files_in cp -R /mnt/source/tree/1 "$point/$round/small"
done
