#!/usr/bin/env bash
# nfs-export.sh PROFILE [STEP...]: the kernel's NFS server exports a FUSE mount to this guest; the steps are functions below.
# VERSIONS selects versions of NFS.
# shellcheck disable=SC2317,SC2329 # the steps are called by name
. testing/in-guest/nfs-lib.sh
export GIT_CONFIG_NOSYSTEM=1 JAVA_TOOL_OPTIONS="$JAVA_TOOL_OPTIONS -XX:TieredStopAtLevel=1"
fuse=/mnt/fuse
version=3

as_user() { setpriv --reuid 1234 --regid 1234 --groups 4321 env HOME=/run/user "$@"; }

# By default, NFSv4 delays the first open for 90 s.
start_server() {
  modprobe -a fuse nfsd nfsv4
  mount -t tmpfs none /var/lib/nfs
  touch /var/lib/nfs/etab /var/lib/nfs/rmtab
  mount -t nfsd none /proc/fs/nfsd
  mount --bind /dev/null /etc/nfs.conf # Debian's ignores the groups that a client sends.
  rpcbind
  rpc.mountd 2>/mnt/mountd.log
  rpc.nfsd --grace-time 10 --lease-time 10 4
}

# export_mount OPTION...
export_mount() {
  bin/sandstore mount --foreground --allow-other --root /exported --timeout 300 "$@" $fuse >>/mnt/mount.log 2>&1 &
  server=$!
  until grep -q " $fuse " /proc/self/mounts; do
    kill -0 $server || fail "the mount failed"
    sleep 0.5
  done
  exportfs -i -o rw,fsid=0,no_subtree_check,no_root_squash 127.0.0.1:$fuse
}

mount_client() {
  if [ "$version" = 3 ]; then
    mount -t nfs -o vers=3,nolock 127.0.0.1:$fuse $point
  else
    mount -t nfs -o vers="$version" 127.0.0.1:/ $point
  fi
}

kill_mount() {
  kill -KILL $server
  wait $server 2>/dev/null || true
  exportfs -u 127.0.0.1:$fuse
  umount -l $fuse
}

# The server's cache of open files would keep their inodes.
forget() { exportfs -f && drop_caches; }

exerciser() {
  bin/tool-java -cp testing/testkit/target/classes io.sandstore.testkit.PlainExercisedFile $point/exercised-"$version" 1 300
  bin/sandstore cat /exported/exercised-"$version" | cmp - $point/exercised-"$version"
}

# git writes to objects that it has created read-only.
git_as_user() {
  local repository=$point/git-$version
  as_user git init -q "$repository"
  as_user cp -R docs/concepts "$repository"
  as_user git -C "$repository" add .
  as_user git -C "$repository" -c user.name=test -c user.email=test@example.com commit -q -m concepts
  forget
  as_user git -C "$repository" gc -q
  as_user git -C "$repository" fsck --strict --no-progress
  diff -r docs/concepts "$repository"/concepts
}

sqlite() {
  { echo 'create table t(n);' && seq -f 'insert into t values (%g);' 10; } | sqlite3 -bail $point/db-"$version"
  forget
  [ "$(sqlite3 $point/db-"$version" 'pragma integrity_check; select count(*) from t' | xargs)" = 'ok 10' ] || fail "SQLite lost rows"
}

permissions() {
  local top=$point/modes-$version
  mkdir -p "$top"/{group,others,closed,unlisted/inner}
  echo text | tee "$top"/{group,others,closed,unlisted/inner}/file >/dev/null
  chgrp -R 4321 "$top"/group
  chgrp -R 999 "$top"/others
  chmod -R g+w,o-rwx "$top"/{group,others}
  chmod o+x "$top"/others
  chmod 700 "$top"/closed
  chmod 711 "$top"/unlisted
  as_user sh -c "cd $top/group && echo more >>file && echo new >new && chgrp 4321 new && mv new newer && ls >/dev/null"
  fails_with 'Permission denied' as_user cat "$top"/others/file
  fails_with 'Permission denied' as_user touch "$top"/others/new
  fails_with 'Permission denied' as_user cat "$top"/closed/file
  fails_with 'not permitted' as_user chgrp 999 "$top"/group/newer
  (
    cd "$top"/unlisted/inner
    as_user cat file >/dev/null
    forget
    [ "$(as_user cat file)" = text ] || fail "a directory below one that cannot be listed is lost"
  )
  fails_with 'Permission denied' as_user ls "$top"/unlisted
}

# The client keeps its handles while the server's side changes.
handles() {
  local top=deep-$version
  mkdir -p $point/"$top"/a/b $point/"$top"/leaves
  echo text | tee $point/"$top"/a/b/file >$point/"$top"/leaves/file
  bin/sandstore snapshot create /exported/"$top" saved >/dev/null
  exec 5<$point/"$top"/a/b/file 6<$point/"$top"/a/b 7<$point/"$top"/.snapshots/saved/a/b 8<$point/"$top"/leaves
  bin/sandstore mv /exported/"$top"/a/b /exported/"$top"/c
  bin/sandstore mv /exported/"$top"/leaves /left-"$version"
  fails_with 'Stale file handle' mkdir /dev/fd/8/new
  forget
  mkdir /dev/fd/6/after-move
  [ "$(cat /dev/fd/7/file)" = text ] || fail "a snapshot's handle is lost"
  if [ "$version" = 3 ]; then # The open state of NFSv4 would still refer to the killed mount.
    kill_mount
    export_mount 5<&- 6<&- 7<&- 8<&-
  fi
  drop_caches
  mkdir /dev/fd/6/after-mount
  [ "$(cat <&5)" = text ] || fail "an open file is lost"
  [ "$(cd $fuse/"$top"/c && echo *)" = 'after-mount after-move file' ] || fail "a handle led elsewhere"
  exec 5<&- 6<&- 7<&- 8<&-
}

# The mount is stopped right after its last reply, and its journal is lost as in a power failure.
stable_changes() {
  local option name
  [ "$version" = 3 ] || return 0 # It replaces the mount.
  for option in --cache --writeback; do
    kill_mount
    export_mount $option
    name=stable-$version$option
    mkdir $point/"$name"
    # shellcheck disable=SC2016 # Perl's variables
    perl -MPOSIX -e '
      my ($directory, $server) = @ARGV;
      POSIX::close(POSIX::open("$directory/$_", O_CREAT | O_WRONLY, 0600) // die "open: $!") for 1 .. 5;
      rename "$directory/5", "$directory/renamed" or die "rename: $!";
      POSIX::open("$directory/open", O_CREAT | O_WRONLY, 0600) // die "open: $!";
      kill STOP => $server;
      fork and POSIX::_exit(0);
      sleep 5;
    ' $point/"$name" $server
    kill_mount
    rm -rf /run/.local/state/sandstore/writeback
    export_mount
    [ "$(cd $fuse/"$name" && echo *)" = '1 2 3 4 open renamed' ] || fail "a stable change was lost with $option"
  done
}

start_node "$1"
shift
[ $# -gt 0 ] || set -- exerciser git_as_user sqlite permissions handles stable_changes
step "exporting"
mkdir $fuse
bin/sandstore mkdir /exported
start_server
export_mount
chmod 1777 $fuse
for version in ${VERSIONS:-3 4.2}; do
  mount_client
  for name in "$@"; do
    step "$name, NFS $version"
    "$name"
  done
  umount -l $point
done
step "passed"
