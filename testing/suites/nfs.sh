#!/usr/bin/env bash
# The NFS mount with the kernel's client in two guests: programs on one node (PROFILE=raft); kills, quotas and users on three.
# Needs: root linux.uml modprobe ip mkfs.ext4 git sqlite3 perl pgrep setpriv
. testing/suites/lib.sh

make --no-print-directory build
JAVA_HOME=$(bin/find-jdk) mvn -B -ntp -q -Dquick -Dmaven.test.skip=true -Dspotless.check.skip -pl testing/testkit -am compile

# A guest has one slow processor, so the long workloads get one node, and both guests run at once.
guest() { testing/guest.sh testing/in-guest/nfs.sh "$@" | sed -u "s/^/[$2] /"; }
guest "${PROFILE:-raft}" one exerciser git_repository sqlite_writers large_directory other_user port_after_kill unmounting &
workloads=$!
status=0
guest raft one,two,three check_mount kill_before_commit full_quota read_only user_certificate kill_primary || status=$?
wait $workloads
exit $status
