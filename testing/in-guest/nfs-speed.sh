#!/usr/bin/env bash
# nfs-speed.sh MEBIBYTES ROUNDS: the body of the suite nfs-speed. Prints lines of 'rate PEER WORKLOAD ROUND MiB/s'; round 0 warms up.
. testing/in-guest/nfs-lib.sh
mebibytes=$1 rounds=$2 rclone_point=/mnt/rclone

await() {
  local deadline=$((SECONDS + 300))
  until "$@" 2>/dev/null; do
    [ $SECONDS -lt $deadline ] || fail "timed out: $*"
    sleep 0.1
  done
}
listens() { : <"/dev/tcp/127.0.0.1/$1"; }

# rclone cannot write without its disk cache, and uploads a file after it was idle for a second.
start_rclone() {
  await listens 9000
  RCLONE_S3_PROVIDER=Other RCLONE_S3_ENDPOINT=http://127.0.0.1:9000 RCLONE_S3_ACCESS_KEY_ID=key RCLONE_S3_SECRET_ACCESS_KEY=$secret \
    env -u AWS_CA_BUNDLE rclone serve nfs :s3:bucket --addr 127.0.0.1:20490 --config '' --verbose \
    --vfs-cache-mode full --vfs-write-back 1s --cache-dir /mnt/rclone-cache >/mnt/rclone.log 2>&1 &
  await listens 20490
  mkdir $rclone_point
  local options=vers=3,proto=tcp,mountproto=tcp,addr=127.0.0.1,port=20490,mountport=20490,nolock,noacl
  mount -i -t nfs -o $options,hard,actimeo=1,lookupcache=positive,rsize=1048576,wsize=1048576 127.0.0.1:/ $rclone_point
}

begin() { drop_caches && began=$EPOCHREALTIME; }
# report PEER WORKLOAD [IDLE_SECONDS]
report() { awk "BEGIN { printf \"rate $1 $2 $round %.1f\\n\", $mebibytes / ($EPOCHREALTIME - $began - ${3:-0}) }"; }
write() { dd if=/run/data of="$1" bs=1M conv=fsync status=none; }
read_cold() {
  begin
  dd if="$2" of=/dev/null bs=1M status=none
  report "$1" read
}

start_node raft
secret=$(head -c 24 /dev/urandom | base32)
SANDSTORE_S3_KEYS="key $secret" bin/sandstore s3 --listen 127.0.0.1:9000 >/mnt/gateway.log 2>&1 &
# shellcheck disable=SC2119 # no options
start_mount
for round in $(seq 0 "$rounds"); do mkdir -p "$point/bucket/$round"; done
start_rclone
head -c "${mebibytes}M" /dev/urandom >/run/data

# Each peer reads the file that the other has written, so that it is in no cache of its own.
for round in $(seq 0 "$rounds"); do
  step "round $round"
  begin
  write "$point/bucket/$round/ours"
  report nfs write
  begin
  write "$rclone_point/$round/theirs"
  report rclone write_to_its_cache
  await grep -q "$round/theirs: vfs cache: upload succeeded" /mnt/rclone.log
  report rclone write 1
  read_cold nfs "$point/bucket/$round/theirs"
  read_cold rclone "$rclone_point/$round/ours"
  cmp "$point/bucket/$round/theirs" /run/data
done
