#!/usr/bin/env bash
# guest.sh COMMAND...: runs a command as root in User-mode Linux, for file systems that this machine's kernel lacks.
# The guest sees this machine's files, of which only the checkout is writable. It has an empty ext4 disk at /mnt,
# one processor, and no network but loopback.
set -euo pipefail
cd "$(dirname "$0")/.."
TIMEOUT_SECONDS=1750

mkdir -p target
work=$(mktemp -d "$PWD/target/guest.XXXXXX")
trap 'rm -rf "$work"' EXIT
truncate --size 16G "$work/disk"
mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$work/disk"

cat >"$work/init" <<INIT
#!/bin/bash
export PATH=$(printf %q "$PATH") JAVA_HOME=$(printf %q "$(bin/find-jdk)") HOME=/run TMPDIR=/run
export JAVA_TOOL_OPTIONS='-Djava.io.tmpdir=/run -XX:-UsePerfData' MODPROBE_OPTIONS='--dirname /run'
mount -t proc none /proc
mount -t sysfs none /sys
mount -t tmpfs none /run
ln -s /proc/self/fd /dev/fd
mkdir /run/lib && ln -s /usr/lib/uml/modules /run/lib/modules
modprobe loop
modprobe crc32_generic
ip link set lo up
mount /dev/ubda /mnt
mount -t hostfs -o $(printf '%q ' "$PWD" none "$PWD")
cd $(printf %q "$PWD")
$(printf '%q ' "$@")
echo \$? >$(printf %q "$work/status")
sync
echo o >/proc/sysrq-trigger
sleep 10
INIT
chmod +x "$work/init"

# The guest starts a process group of its own. It cannot write its console to a file.
linux.uml mem=4G quiet rootfstype=hostfs ro "ubda=$work/disk" "uml_dir=$work" con=null con0=null,fd:1 \
  "init=$work/init" </dev/null > >(cat) &
guest=$!
trap 'kill -KILL -- -$guest 2>/dev/null || true; rm -rf "$work"' EXIT
# User-mode Linux 6.1 sometimes loses its timer and then idles forever. An extra tick starts it again.
sleep 5
while [ $SECONDS -lt $TIMEOUT_SECONDS ] && kill -ALRM $guest 2>/dev/null; do sleep 1; done
[ -s "$work/status" ] || { echo "guest: the command did not finish" >&2 && exit 1; }
exit "$(cat "$work/status")"
