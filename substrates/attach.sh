#!/bin/sh
# attach.sh IMAGE: attaches a loop device with direct I/O and prints its name. An experiment sends this text to the
# machine that has the image. If that is a container, such as minikube's node, its /dev is a copy from its start and
# lacks the devices that the kernel has added since.
set -eu

# Succeeds if it created a device file.
create_missing_devices() {
  created=false
  for numbers in /sys/class/misc/loop-control/dev /sys/block/loop*/dev; do
    name=${numbers%/dev}
    name=${name##*/}
    if [ -e "/dev/$name" ] || [ ! -e "$numbers" ]; then continue; fi
    IFS=: read -r major minor <"$numbers"
    type=b
    [ "$name" != loop-control ] || type=c
    mknod -m 600 "/dev/$name" $type "$major" "$minor" && created=true
  done
  $created
}

[ -e /sys/class/misc/loop-control ] || modprobe loop || true
# If all devices are in use, losetup has the kernel add one, and then fails to open it.
until result=$(losetup --direct-io=on --find --show "$1" 2>&1); do
  create_missing_devices || { echo "$result" >&2 && exit 1; }
done
echo "$result" | grep '^/dev/loop'
