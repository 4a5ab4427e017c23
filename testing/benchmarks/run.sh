#!/usr/bin/env bash
# run.sh [--quick] [STEP[,STEP...] | list]: runs the named benchmarks, or else those that have no result for this commit.
# When every step has a result, it generates docs/benchmarks.md. See docs/internals/benchmarking.md.
#
# page.md.in and readme.md.in describe the sizes that this script chooses. Change them together.
cd "$(dirname "$0")/../.." || exit
. testing/suites/lib.sh

# Name, minutes on two cores, and needs.
STEPS='mount 7 root weed git npm
mount-remote 3 root weed
slow-link 4 root weed rsync gcc
device 6 root weed
s3 8 wrk weed minio
s3-remote 5 wrk weed
s3-one-replica 5 wrk minio
metadata 6 etcd
profiles 6 etcd
training 5 root pytorch
workspaces 2
agents 10 root weed git gcc'
FREE_GIB=25
PORTS='^(9000|907[1-3]|908[1-3]|92[7-9][0-9]|1?93[6-8][0-9])$'
PATH=$PATH:$PWD/target/peers/bin

quick=''
# size FULL QUICK
size() { if [ -n "$quick" ]; then echo "$2"; else echo "$1"; fi; }

measure() {
  local files=tar_x,stat,small_write,small_read,small_reread,large_write,large_read,large_reread,remove
  case $1 in
  mount) bin/compare mounts --scale "$(size 0.5 0.02)" --workloads $files,git_clone,npm_install ;;
  mount-remote) SANDSTORE_SOCKET_DIR=off bin/compare mounts --scale "$(size 0.5 0.02)" --workloads $files --peers mount,seaweedfs ;;
  slow-link) bin/compare slow-link --scale "$(size 1 0.04)" ;;
  device) bin/compare device --profile large --scale "$(size 1 0.04)" ;;
  s3) bin/compare s3 --scale "$(size 1 0.25)" ;;
  s3-remote) SANDSTORE_SOCKET_DIR=off bin/compare s3 --scale "$(size 1 0.25)" --peers sandstore,seaweedfs ;;
  s3-one-replica) bin/compare s3 --profile raft-r1 --scale "$(size 1 0.25)" --peers sandstore,minio ;;
  metadata) bin/compare --peers sandstore_tls,etcd --phases create,stat --warm-up "$(size 24 1)" --duration "$(size 3 1)" ;;
  profiles) TMPDIR=$scratch bin/bench-targets defaults raft flash large chain ;;
  training)
    bin/experiment workloads training checkpoint model-load -W "samples=$(size 10000 600)" -W "seconds=$(size 4 0.2)" \
      -W "warm-up=$(size 3 0.2)" -W "checkpoint-mib=$(size 256 8)" -W "model-mib=$(size 512 8)" -W formats=safetensors
    ;;
  workspaces) TMPDIR=$scratch PROFILE=raft FILES=$(size 50000 200) testing/suites/workspace-speed.sh ;;
  agents) bin/compare agents --scale "$(size 0.25 0.01)" ;;
  esac
}

# Prints the remedy if a need is not met.
check_need() {
  local remedy="apt install $1"
  case $1 in
  root)
    [ -w /dev/fuse ] && [ -w /dev/loop-control ] || echo "root, on a Linux with FUSE and loop devices"
    return
    ;;
  pytorch)
    .ci/python-env workloads >/dev/null || echo "PyTorch: see the message above"
    return
    ;;
  weed | minio) remedy="micromamba create -y -p '$PWD/target/peers' --override-channels -c conda-forge seaweedfs minio-server" ;;
  etcd) remedy='apt install etcd-server' ;;
  ss) remedy='apt install iproute2' ;;
  esac
  command -v "$1" >/dev/null || echo "$1: $remedy"
}

# Prints one line for each thing that the steps lack.
check_machine() {
  local step need port free
  for need in ss $(for step in "$@"; do awk -v step="$step" '$1 == step { for (i = 3; i <= NF; i++) print $i }' <<<"$STEPS"; done | sort -u); do
    check_need "$need"
  done
  for port in $(ss -Hltn 2>/dev/null | awk '{ sub(/.*:/, "", $4); print $4 }' | grep -E "$PORTS" | sort -u); do
    echo "port $port: stop the program that listens on it, such as the cluster of 'make up'"
  done
  free=$(df -Pk target | awk 'NR == 2 { print int($4 / 1048576) }')
  [ "$free" -ge "$(size $FREE_GIB 5)" ] || echo "$(size $FREE_GIB 5) GiB of free space in $PWD/target, which has $free GiB"
}

fail() {
  printf '%s\n' "${@:2}" >&2
  exit "$1"
}
list() { awk '{ printf "  %-13s about %s min\n", $1, $2 }' <<<"$STEPS"; }
pending() { for step in $all; do [ -f "$results/$step.json" ] || echo "$step"; done; }
is_at_commit() { [ "$(git rev-parse --short=12 HEAD)" = "$commit" ] && git diff --quiet HEAD; }

if [ "${1:-}" = --quick ]; then
  quick=1
  shift
fi
if [ "${1:-}" = list ]; then
  list
  exit 0
fi
all=$(cut -d ' ' -f 1 <<<"$STEPS")
read -ra steps <<<"$(tr , ' ' <<<"${1:-}")"
for step in "${steps[@]}"; do
  grep -qxF -- "$step" <<<"$all" || fail 64 "no step named '$step'; the steps are:" "$(list)"
done
[ "$(uname)" = Linux ] || fail 1 "the benchmarks need Linux"

commit=$(git rev-parse --short=12 HEAD)
[ -n "$quick" ] || is_at_commit || fail 64 "the benchmarks measure a commit; commit or stash these changes:" "$(git status --porcelain -uno)"
results=$PWD/target/benchmarks/$commit${quick:+-quick}
scratch=$PWD/target/benchmarks/tmp
mkdir -p "$results" "$scratch"
[ ${#steps[@]} != 0 ] || mapfile -t steps < <(pending)

if [ ${#steps[@]} != 0 ]; then
  lacking=$(check_machine "${steps[@]}")
  [ -z "$lacking" ] || fail 1 "the benchmarks need:" "$lacking"
fi
# The caller's variables must not change the default settings.
unset "${!SANDSTORE_@}" JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
make --no-print-directory build testing/compare/target/.built
if [ -n "$quick" ]; then
  export JDK_JAVA_OPTIONS=-Dbench.quick=true
elif [ ${#steps[@]} != 0 ]; then
  make --no-print-directory train
fi

# With a trap, the shell waits until the running step has stopped its servers.
stopped=''
trap 'stopped=1' INT TERM HUP
status=0
for step in "${steps[@]}"; do
  echo "$step: running, log in $results/$step.log"
  started=$SECONDS
  rm -f "$results/$step".{json,partial}
  code=0
  BENCH_FILE=$results/$step.partial measure "$step" </dev/null >"$results/$step.log" 2>&1 || code=$?
  [ -z "$stopped" ] || fail 130 "$step: interrupted; run the same command to continue"
  if [ $code = 0 ]; then
    [ -n "$quick" ] || is_at_commit || fail 1 "$step: discarded, because the checkout changed while it ran"
    mv "$results/$step.partial" "$results/$step.json"
    echo "$step: done in $((SECONDS - started)) s"
    [ -z "${1:-}" ] || bin/experiment tables --file "$results/$step.json"
  else
    tail -n 15 "$results/$step.log"
    echo "$step: FAILED after $((SECONDS - started)) s"
    status=1
  fi
done

if [[ ${1:-} =~ ^(slow-link|device|s3-one-replica|profiles|workspaces|agents)$ ]] && [ $status = 0 ] && [ -n "$(pending)" ]; then
  bin/experiment page --run "$results" --step "$1" ${quick:+--preview "$results/preview"}
  exit
fi
if [ -n "$(pending)" ]; then
  echo "no page was generated, because these steps have no result: $(pending | paste -s -d ,)"
  exit $status
fi
bin/experiment page --run "$results" ${quick:+--preview "$results/preview"}
