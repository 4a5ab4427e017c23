#!/usr/bin/env bash
# One minute of real faults on each of the profiles flash, chain and read, and faults during membership changes.
# Needs: root ip iptables losetup mkfs.ext4 strace gcc perl etcd
. testing/suites/lib.sh

for profile in flash chain read; do
  make chaos PROFILE=$profile MINUTES=1 FAULTS=8
done
bin/chaos --kinds resize --faults 2 --minutes 5
