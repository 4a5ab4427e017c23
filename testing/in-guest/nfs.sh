#!/usr/bin/env bash
# nfs.sh PROFILE [STEP...]: the body of the suite nfs; the steps are functions below.
# shellcheck disable=SC2317,SC2329 # the steps are called by name
. testing/in-guest/nfs-lib.sh
export GIT_CONFIG_NOSYSTEM=1 JAVA_TOOL_OPTIONS="$JAVA_TOOL_OPTIONS -XX:TieredStopAtLevel=1"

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
  step "listing"
  [ "$(find $point/many -type f | sort -u | wc -l)" = 10000 ] || fail "the listing is not complete"
  step "removing"
  rm -r $point/many
  [ ! -e $point/many ] || fail "rm -r left the directory"
}

# The node is stopped, so the server is killed with writes that it must not have acknowledged.
kill_during_writes() {
  local writes writer
  dd if=/dev/urandom of=/mnt/data bs=1M count=3 status=none
  writes=$(completed WRITE)
  # One process opens and writes, because a stat in between would wait for the node.
  # shellcheck disable=SC2016 # Perl's variables
  perl -MIO::Handle -e '
    my $target = shift;
    read STDIN, my $data, 3 << 20;
    open my $file, ">", $target or die "open: $!";
    kill STOP => @ARGV;
    syswrite($file, $data) == length $data or die "write: $!";
    $file->sync or die "fsync: $!";
  ' $point/killed "$node" </mnt/data &
  writer=$!
  until grep -q '^State:.T' "/proc/$node/status"; do
    kill -0 $writer || fail "the writer exited early"
    sleep 0.1
  done
  sleep 3
  [ "$(completed WRITE)" = "$writes" ] || fail "a WRITE completed without the cluster"
  kill -KILL "$(pgrep -P "$supervisor" java)"
  kill -CONT "$node"
  wait $writer
  [ "$(completed WRITE)" -ge $((writes + 3)) ] || fail "the kernel did not send the writes again"
  bin/sandstore cat /killed | cmp - /mnt/data
}

mount_port() { sed -n "\\| $point |s/.*,port=\\([0-9]*\\).*/\\1/p" /proc/self/mounts; }

other_user() {
  local source port
  echo private >$point/file
  chmod 666 $point/file
  ! setpriv --reuid 1234 --regid 1234 --clear-groups cat $point/file 2>/dev/null || fail "another user read a file"
  source=$(awk -v point=$point '$2 == point { print $1 }' /proc/self/mounts)
  port=$(mount_port)
  mkdir /mnt/second
  ! mount -i -t nfs -o "vers=3,proto=tcp,mountproto=tcp,addr=127.0.0.1,port=$port,mountport=$port,nolock" \
    "$source" /mnt/second 2>/mnt/second.log || fail "the export path worked twice"
  grep -Eqi 'denied|cannot mount' /mnt/second.log || fail "the second mount failed otherwise: $(cat /mnt/second.log)"
  # The kernel gives the root's handle to any user. A GETATTR with it, in root's name, must get no reply.
  # shellcheck disable=SC2016 # Perl's variables
  setpriv --reuid 1234 --regid 1234 --clear-groups perl -MIO::Socket::INET -e '
    my ($point, $port) = @ARGV;
    my ($buffer, $mount) = (pack("L x132", 128), pack("x4"));
    syscall(303, -100, $point, $buffer, $mount, 0) == 0 or die "name_to_handle_at: $!";
    my $handle = unpack "x20 S/a", $buffer;
    my $call = pack "N15 N/a", 1, 0, 2, 100003, 3, 1, 1, 20, (0) x 7, $handle;
    my $socket = IO::Socket::INET->new("127.0.0.1:$port") or die "connect: $!";
    print $socket pack("N", 1 << 31 | length $call), $call;
    read $socket, my $reply, 4 and die "the server replied";
  ' $point "$port" || fail "a copied handle was not rejected"
  [ "$(cat $point/file)" = private ] || fail "the mount no longer works"
}

# The supervisor is stopped, so the port stays free for as long as the other user tries.
port_after_kill() {
  echo text >$point/before-kill
  kill -STOP "$supervisor"
  kill -KILL "$(pgrep -P "$supervisor" java)"
  # shellcheck disable=SC2016 # Perl's variables
  setpriv --reuid 1234 --regid 1234 --clear-groups perl -MIO::Socket::INET -e '
    alarm 60;
    until (IO::Socket::INET->new(LocalAddr => "127.0.0.1:$ARGV[0]", ReuseAddr => 1, Listen => 1)) {
      exit 0 if $!{EACCES};
      sleep 1;
    }
    exit 1;
  ' "$(mount_port)" || fail "another user was not denied the port of a killed server"
  kill -CONT "$supervisor"
  drop_caches
  [ "$(cat $point/before-kill)" = text ] || fail "the mount no longer works"
}

unmounting() {
  local deadline=$((SECONDS + 60))
  echo text >$point/open
  exec 5<$point/open
  ! bin/sandstore umount $point 5<&- 2>/dev/null || fail "a busy mount was unmounted"
  exec 5<&-
  bin/sandstore umount $point
  while pgrep -P "$supervisor" java >/dev/null; do
    [ $SECONDS -lt $deadline ] || fail "the server outlived its mount"
    sleep 1
  done
  start_mount
  kill -TERM "$supervisor"
  while grep -q " $point " /proc/self/mounts; do
    [ $SECONDS -lt $((deadline + 120)) ] || fail "SIGTERM did not unmount"
    sleep 1
  done
  start_mount
}

# One process writes and signals, because closing any descriptor of the file would flush it.
unsynced_write() {
  local writer deadline=$((SECONDS + 180))
  # shellcheck disable=SC2016 # Perl's variables
  perl -e '
    open my $file, ">", shift or die "open: $!";
    syswrite $file, "text" or die "write: $!";
    kill TERM => @ARGV;
    sleep;
  ' $point/unsynced "$supervisor" &
  writer=$!
  while grep -q " $point " /proc/self/mounts; do
    [ $SECONDS -lt $deadline ] || fail "SIGTERM did not unmount a busy mount"
    sleep 1
  done
  [ "$(bin/sandstore cat /unsynced)" = text ] || fail "SIGTERM lost a write to an open file"
  kill $writer
  start_mount
}

check_mount() { bin/check-mount; }

remount() { bin/sandstore umount $point && start_mount "$@"; }

# Docker lets every user bind all ports.
unreserved_ports() {
  local setting=/proc/sys/net/ipv4/ip_unprivileged_port_start
  bin/sandstore umount $point
  echo 0 >$setting
  fails_with 'try --nfs-tcp' bin/sandstore mount --nfs $point
  start_mount --nfs-tcp
  echo text >$point/over-tcp
  kill -KILL "$(pgrep -P "$supervisor" java)"
  drop_caches
  [ "$(cat $point/over-tcp)" = text ] || fail "the mount did not survive a kill"
  echo 1024 >$setting
  remount
}

full_quota() {
  mkdir $point/limited
  bin/sandstore quota set /limited --max-bytes 1MiB
  fails_with 'quota exceeded' dd if=/dev/urandom of=$point/limited/large bs=1M count=3 conv=fsync
  rm $point/limited/large
  echo text >$point/limited/small
  [ "$(bin/sandstore cat /limited/small)" = text ] || fail "a write failed after space was freed"
}

read_only() {
  echo text >$point/kept
  remount --read-only
  fails_with 'Read-only file system' touch $point/new
  # The server must refuse too, not only the kernel.
  mount -i -o remount,rw $point
  fails_with 'Read-only file system' mkdir $point/new
  [ "$(cat $point/kept)" = text ] || fail "a read-only mount cannot read"
  remount
}

user_certificate() {
  bin/sandstore user add ann --uid 2001
  bin/sandstore certs create /mnt/certs --client ann --role user >/dev/null
  mkdir -m 777 $point/shared
  (umask 077 && echo secret >$point/shared/admins)
  remount --certs /mnt/certs/ann
  echo text >$point/shared/anns
  [ "$(stat -c %u $point/shared/anns)" = 0 ] || fail "the user's file does not have the local uid"
  fails_with 'Permission denied' cat $point/shared/admins
  fails_with 'not permitted' chmod 666 $point/shared/admins
  remount
  [ "$(stat -c %u $point/shared/anns)" = 2001 ] || fail "the user's file has another owner in the cluster"
}

# The kill follows the copy at once, so its last changes are usually only in the journal.
write_back() {
  local server
  remount --writeback
  server=$(pgrep -P "$supervisor" java)
  mkdir $point/saved
  cp -Rp docs/guides $point/saved/before-kill
  kill -KILL "$server"
  cp -Rp docs/guides $point/saved/temporary
  mv $point/saved/temporary $point/saved/after-kill
  remount
  diff -r docs/guides $point/saved/before-kill
  diff -r docs/guides $point/saved/after-kill
}

subdirectory() {
  mkdir -p "$point/top/a, b/inner"
  remount --root '/top/a, b'
  bin/sandstore mv /top /moved
  kill -KILL "$(pgrep -P "$supervisor" java)"
  drop_caches
  echo text >$point/inner/file
  [ "$(ls $point)" = inner ] || fail "the mount shows another directory"
  [ "$(bin/sandstore cat '/moved/a, b/inner/file')" = text ] || fail "the mount did not follow its directory"
  bin/sandstore umount $point
  fails_with 'no such directory in the cluster' bin/sandstore mount --nfs --root /top $point
  start_mount
}

start_node "$1"
step "mounting"
shift
[ $# -gt 0 ] || set -- exerciser git_repository sqlite_writers large_directory kill_during_writes other_user port_after_kill \
  write_back subdirectory full_quota read_only user_certificate unreserved_ports unmounting unsynced_write check_mount
start_mount
for name in "$@"; do
  step "$name"
  "$name"
done
step "passed"
