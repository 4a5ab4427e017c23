#!/usr/bin/env bash
# The body of the suite nfs. It runs as root in the guest of testing/guest.sh, whose disk is at /mnt.
set -euo pipefail
export AWS_EC2_METADATA_DISABLED=true GIT_CONFIG_NOSYSTEM=1
export SANDSTORE_SEEDS=127.0.0.1:9071,127.0.0.1:9072,127.0.0.1:9073
cluster=/mnt/cluster point=/mnt/nfs
export SANDSTORE_CERTS=$cluster/certs/client

step() { echo "nfs: $1, at $SECONDS s"; }
fail() { echo "nfs: $1" >&2 && exit 1; }
start() {
  supervisor=$(bin/sandstore mount --nfs --timeout 300 --log /mnt/mount.log $point | sed -E 's/.* process ([0-9]+),.*/\1/')
}
drop_caches() { sync && echo 3 >/proc/sys/vm/drop_caches; }
signal_nodes() {
  local file
  for file in "$cluster"/*/pid; do kill "-$1" "$(cut -d ' ' -f 1 "$file")"; done
}
# completed PROCEDURE: prints how many calls of it the kernel has completed on this mount.
completed() { awk -v name="$1:" '$1 == name { print $2 }' /proc/self/mountstats; }

exerciser() {
  local seed
  for seed in 1 2; do
    bin/tool-java -cp testing/testkit/target/classes io.sandstore.testkit.PlainExercisedFile $point/exercised-$seed $seed 1000
    bin/sandstore cat /exercised-$seed | cmp - $point/exercised-$seed
  done
}

git_repository() {
  git init -q $point/origin
  cp -R docs/guides $point/origin
  git -C $point/origin add .
  git -C $point/origin -c user.name=test -c user.email=test@example.com commit -q -m guides
  git -C $point/origin gc -q
  git clone -q --no-local $point/origin $point/clone
  drop_caches
  git -C $point/clone fsck --strict
  [ -z "$(git -C $point/clone status --porcelain)" ] || fail "the clone has changes"
  diff -r docs/guides $point/clone/guides
}

sqlite_writers() {
  local writer writers=''
  sqlite3 $point/db 'create table t(writer, n)'
  for writer in 1 2; do
    seq 50 | sed "s/.*/insert into t values ($writer, &);/" | sqlite3 -bail -cmd '.timeout 200000' $point/db &
    writers="$writers $!"
  done
  for writer in $writers; do wait "$writer"; done
  drop_caches
  [ "$(sqlite3 $point/db 'pragma integrity_check; select count(*) from t' | xargs)" = 'ok 100' ] || fail "SQLite lost rows"
}

large_directory() {
  mkdir /mnt/many
  (cd /mnt/many && seq -f 'file-%05g' 10000 | xargs touch)
  bin/sandstore put -q /mnt/many /many
  [ "$(find $point/many -type f | sort -u | wc -l)" = 10000 ] || fail "the listing is not complete"
  rm -r $point/many
  [ ! -e $point/many ] || fail "rm -r left the directory"
}

# The nodes are stopped, so the acknowledged writes exist only in the server when it is killed.
kill_before_commit() {
  local writes commits writer deadline=$((SECONDS + 120))
  dd if=/dev/urandom of=/mnt/data bs=1M count=3 status=none
  writes=$(completed WRITE) commits=$(completed COMMIT)
  # One process opens and writes, because a stat in between would wait for the nodes.
  # shellcheck disable=SC2016,SC2046 # Perl's variables; the process IDs are words
  perl -MIO::Handle -e '
    my $target = shift;
    read STDIN, my $data, 3 << 20;
    open my $file, ">", $target or die "open: $!";
    kill STOP => @ARGV;
    syswrite($file, $data) == length $data or die "write: $!";
    $file->sync or die "fsync: $!";
  ' $point/killed $(cut -d ' ' -f 1 "$cluster"/*/pid) </mnt/data &
  writer=$!
  until [ "$(completed WRITE)" -ge $((writes + 3)) ]; do
    [ $SECONDS -lt $deadline ] || fail "the server did not acknowledge the writes"
    sleep 0.1
  done
  [ "$(completed COMMIT)" = "$commits" ] || fail "a COMMIT completed without the cluster"
  writes=$(completed WRITE)
  kill -KILL "$(pgrep -P "$supervisor" java)"
  signal_nodes CONT
  wait $writer
  [ "$(completed WRITE)" -ge $((writes + 3)) ] || fail "the kernel did not send the lost writes again"
  bin/sandstore cat /killed | cmp - /mnt/data
}

other_user() {
  local source port
  echo private >$point/file
  chmod 666 $point/file
  ! setpriv --reuid 1234 --regid 1234 --clear-groups cat $point/file 2>/dev/null || fail "another user read a file"
  source=$(awk -v point=$point '$2 == point { print $1 }' /proc/self/mounts)
  port=$(sed -n "\\| $point |s/.*,port=\\([0-9]*\\).*/\\1/p" /proc/self/mounts)
  mkdir /mnt/second
  ! mount -i -t nfs -o "vers=3,proto=tcp,mountproto=tcp,addr=127.0.0.1,port=$port,mountport=$port,nolock" \
    "$source" /mnt/second 2>/mnt/second.log || fail "the export path worked twice"
  grep -Eqi 'denied|cannot mount' /mnt/second.log || fail "the second mount failed otherwise: $(cat /mnt/second.log)"
}

unmounting() {
  local deadline=$((SECONDS + 60))
  exec 5<$point/file
  ! bin/sandstore umount $point 5<&- 2>/dev/null || fail "a busy mount was unmounted"
  exec 5<&-
  bin/sandstore umount $point
  while pgrep -P "$supervisor" java >/dev/null; do
    [ $SECONDS -lt $deadline ] || fail "the server outlived its mount"
    sleep 1
  done
}

trap '[ $? = 0 ] || cat /mnt/mount.log >&2' EXIT
modprobe nfsv3
mkdir $point
bin/sandstore cluster up --dir $cluster --profile "${1:-raft}"
start
step "the file exerciser"
exerciser
step "git"
git_repository
step "SQLite"
sqlite_writers
step "rm -r of 10,000 files"
large_directory
step "a kill between WRITE and COMMIT"
kill_before_commit
step "another user"
other_user
step "unmounting"
unmounting
step "bin/check-mount"
bin/check-mount
bin/sandstore cluster down --dir $cluster
step "passed"
