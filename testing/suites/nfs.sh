#!/usr/bin/env bash
# The NFS mount with the kernel's client in a guest: the file exerciser, git, SQLite, rm -r, a killed server, write-back, quotas and users. Then a FUSE mount behind the kernel's NFS server (PROFILE=raft).
# Needs: root linux.uml modprobe ip mkfs.ext4 git sqlite3 perl pgrep setpriv exportfs rpcbind
. testing/suites/lib.sh

make --no-print-directory build
JAVA_HOME=$(bin/find-jdk) mvn -B -ntp -q -Dmaven.test.skip=true -pl testing/testkit -am compile
testing/guest.sh testing/in-guest/nfs.sh "${PROFILE:-raft}"
testing/guest.sh testing/in-guest/nfs-export.sh "${PROFILE:-raft}"
