#!/bin/sh
# Sets up and tears down loop devices and substrates. Experiments and 'make k8s-destroy' send this text to the machine
# that has the disk, so it must not use another file.
#   disk.sh attach IMAGE on|off   attaches a loop device with or without direct I/O, and prints its name
#   disk.sh detach IMAGE          detaches the loop devices of this image, and no others
#   disk.sh emulate IMAGE GIB MICROSECONDS MB_PER_S SOURCE   mounts the program in SOURCE, slow-device.c, over IMAGE
#   disk.sh remove HOME           removes a substrate, however much of it was created
set -eu

# The /dev of a container, such as minikube's node, is a copy from its start and lacks the devices that the kernel has
# added since. Succeeds if it created a device file.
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

attach() {
  [ -e /sys/class/misc/loop-control ] || modprobe loop || true
  # If all devices are in use, losetup has the kernel add one, and then fails to open it.
  until result=$(losetup --direct-io="$2" --find --show "$1" 2>&1); do
    create_missing_devices || { echo "$result" >&2 && exit 1; }
  done
  echo "$result" | grep '^/dev/loop'
}

# By image, because the name of a device that was detached may belong to another program.
detach() {
  [ -e "$1" ] || return 0
  loops=$(losetup --noheadings --output NAME --associated "$1")
  for loop in $loops; do
    losetup --detach "$loop"
    echo "detached $loop"
  done
}

emulate() {
  program=${1%/*}/../slow-device
  [ -e "$program" ] || printf '%s\n' "$5" | cc -O1 -x c -o "$program" -
  echo "$3" >"$1.delay"
  : >"$1"
  # In a session of its own, so that Ctrl-C does not take the device from under its file system.
  setsid "$program" "$1" "$2" "$1.delay" "$4" </dev/null >"$1.log" 2>&1 &
  until [ -s "$1" ]; do
    [ ! -s "$1.log" ] || { cat "$1.log" >&2 && exit 1; }
    sleep 0.02
  done
}

# The image of one node's disk. It may be emulated, or a link to another drive.
remove_disk() {
  detach "$1" >/dev/null
  if mountpoint -q "$1"; then umount --lazy "$1"; fi
  [ ! -L "$1" ] || rm -f "$(readlink "$1")"
}

remove() {
  case ${1##*/} in
  sandstore-experiment-*) ;;
  *) echo "$1 is not a substrate directory" >&2 && exit 1 ;;
  esac
  [ -e "$1" ] || return 0
  # macOS has no such program, and nothing is mounted there.
  if mountpoint -q "$1/mount" 2>/dev/null; then
    umount --recursive "$1/mount"
    echo "unmounted $1/mount"
  fi
  for image in "$1"/disks/*.image; do
    [ ! -e "$image" ] || remove_disk "$image"
  done
  detach "$1/image"
  rm -rf "$1"
  echo "removed $1"
}

case ${1:-}:$# in
attach:3) attach "$2" "$3" ;;
detach:2) detach "$2" ;;
emulate:6) emulate "$2" "$3" "$4" "$5" "$6" ;;
remove:2) remove "$2" ;;
*) echo "usage: disk.sh attach IMAGE on|off, detach IMAGE, emulate IMAGE ..., or remove HOME" >&2 && exit 64 ;;
esac
