#!/usr/bin/env bash
# One minute of real faults on each of the profiles flash, chain and read, faults during membership changes, and of single disks.
# Needs: root ip iptables losetup mkfs.ext4 strace gcc perl etcd
. testing/suites/lib.sh

for profile in flash chain read; do
  make chaos PROFILE=$profile MINUTES=1 FAULTS=8
done
bin/chaos --kinds disk_unmounted,disk_dies,disk_drain --faults 3 --minutes 5
bin/chaos --kinds resize --faults 2 --minutes 5
