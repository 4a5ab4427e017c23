#!/bin/sh
# remove.sh HOME: takes away a substrate, however much of it was made. An experiment and 'make k8s-destroy' both
# send this text to the machine that has it.
set -eu
case ${1##*/} in
sandstore-experiment-*) ;;
*) echo "$1 is not a substrate directory" >&2 && exit 1 ;;
esac
[ -e "$1" ] || exit 0
# macOS has no such program, and nothing is mounted there.
if mountpoint -q "$1/mount" 2>/dev/null; then
  umount "$1/mount"
  echo "unmounted $1/mount"
fi
if [ -e "$1/image" ]; then
  loops=$(losetup --noheadings --output NAME --associated "$1/image")
  for loop in $loops; do
    losetup --detach "$loop"
    echo "detached $loop"
  done
fi
rm -rf "$1"
echo "removed $1"
