# shellcheck shell=sh
# keeper.sh NOTES DEVICE COMMAND... : has a mount served. Holds the mount's device (descriptor 3) and what is noted of
# it (4), so that both outlive COMMAND: when that is ended by force, another one goes on. Needs a megabyte.
# If NOTES is empty, the caller passes both descriptors, and a lock (5) that must end with this process.
notes=$1 device=$2
shift 2
if [ -n "$notes" ]; then
  exec 4<>"$notes"
  rm -f "$notes" # before anything can fail: nobody else would
  exec 3<>"$device"
fi
trap '' HUP INT
trap 'kill "$server"' TERM
trap 'stuck=yes' USR1
# A killed process is not reaped while one of its threads waits in the kernel for a page, which only its
# successor can read. Its main thread is then a zombie. Without /proc, as on macOS, this ends after one round.
watch() {
  exec 3>&- 4>&- 5>&- >/dev/null 2>&1
  before=
  while sleep 2 && read -r _ _ state _ <"/proc/$1/stat"; do
    [ "$before$state" != ZZ ] || { kill -USR1 $$; exit; }
    before=$state
  done
}
deaths=0
while :; do
  stuck=
  began=$(date +%s)
  "$@" 5>&- &
  server=$!
  watch "$server" &
  wait "$server"
  status=$?
  while [ -z "$stuck" ] && kill -0 "$server" 2>/dev/null; do # a signal to this process ends a wait, too
    wait "$server"
    status=$?
  done
  # Out of memory (3), or ended by a signal, but not by the one with which it is told to unmount.
  [ "$status" = 3 ] || [ "$status" -gt 128 ] || exit "$status"
  [ "$status" != 143 ] || exit 0
  [ $(($(date +%s) - began)) -lt 10 ] || deaths=0
  deaths=$((deaths + 1))
  echo "the mount process died with exit status $status"
  [ "$deaths" -le 30 ] || exit 1
  [ "$deaths" -le 3 ] || sleep 1
done
