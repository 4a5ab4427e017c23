#!/usr/bin/env bash
# long.sh [--release] [SUITE[,SUITE...] | list]: runs long test suites, by default all. A suite is a script in
# testing/suites whose second line describes it and whose third line names the commands it needs.
#
# --release keeps each suite's log and result in target/release-check/COMMIT, and skips those that passed there.
# It has no time budget, and it succeeds only when every suite has passed, whichever were named.
set -euo pipefail
cd "$(dirname "$0")/.."
BUDGET_SECONDS=1800

all=$(for script in testing/suites/*.sh; do basename "$script" .sh; done | grep -vx lib)
list() {
  local suite
  for suite in $all; do printf '  %-22s %s\n' "$suite" "$(sed -n '2s/^# //p' "testing/suites/$suite.sh")"; done
}

# Prints one name per line, once each. A suite that was merged into another keeps its name.
resolve() { tr ', ' '\n' <<<"$1" | sed 's/^workloads$/experiments/' | awk 'NF && !seen[$0]++'; }

# Prints the needs of a suite that this machine does not meet.
missing() {
  local need needs
  needs=$(sed -n '3s/^# Needs://p' "testing/suites/$1.sh")
  for need in $needs; do
    if [ "$need" = root ]; then [ "$(id -u)" = 0 ]; else command -v "$need" >/dev/null; fi || printf ' %s' "$need"
  done
}

# Prints the variables in a suite's description that the caller has set.
overrides() {
  local name
  for name in $(sed -n 2p "testing/suites/$1.sh" | grep -oE '[A-Z_]+=' | tr -d =); do
    [ -z "${!name:-}" ] || printf ', %s=%s' "$name" "${!name}"
  done
}

# The log is not piped: Ctrl-C would end the reader, and with it the suite's cleanup.
execute() {
  if [ -n "$commit" ]; then "testing/suites/$1.sh" </dev/null >"$results/$1.log" 2>&1; else "testing/suites/$1.sh"; fi
}

is_at_commit() { [ "$(git rev-parse HEAD)" = "$commit" ] && git diff --quiet HEAD; }

record() { echo "$2" >"$results/$1.new" && mv "$results/$1.new" "$results/$1.result"; }
result_of() { cat "$results/$1.result" 2>/dev/null || echo "NOT RUN"; }
has_passed() { [[ $(result_of "$1") = passed* ]]; }

# Sets stopped if no further suite may run.
run() {
  local suite=$1 started=$SECONDS absent code=0 took
  absent=$(missing "$suite")
  if [ -n "$absent" ]; then
    record "$suite" "NOT RUN, needs:$absent (on Debian, '.ci/install --long' installs the tools)"
    return
  fi
  record "$suite" INTERRUPTED # remains if this script is killed
  [ -z "$commit" ] || echo "$suite: running, log in $results/$suite.log"
  execute "$suite" || code=$?
  took=$((SECONDS - started))
  if [ -n "$stopped" ]; then
    return
  elif [ -n "$commit" ] && ! is_at_commit; then
    record "$suite" "INVALID: the checkout changed while it ran"
    stopped=1
  elif [ $code != 0 ]; then
    record "$suite" "FAILED after $took s"
  elif [ -z "$commit" ] && [ $took -gt $BUDGET_SECONDS ]; then
    record "$suite" "OVER BUDGET: passed in $took s, the limit is $BUDGET_SECONDS s"
  else
    record "$suite" "passed in $took s$(overrides "$suite")"
  fi
}

commit=''
if [ "${1:-}" = --release ]; then
  commit=$(git rev-parse HEAD)
  shift
fi
if [ "${1:-}" = list ]; then
  list
  exit 0
fi
suites=$(resolve "${1:-$all}")
for suite in ${suites:-"${1:-}"}; do
  grep -qxF -- "$suite" <<<"$all" || { printf "no suite named '%s'; the suites are:\n%s\n" "$suite" "$(list)" >&2; exit 64; }
done

if [ -n "$commit" ]; then
  changes=$(git status --porcelain)
  [ -z "$changes" ] || { printf 'a release check tests a commit; commit or remove these changes:\n%s\n' "$changes" >&2; exit 64; }
  results=target/release-check/$commit reported=$all title="Release check of $commit"
  mkdir -p "$results"
else
  results=$(mktemp -d) reported=$suites title="Long suites"
  trap 'rm -rf "$results"' EXIT
fi

stopped=''
trap 'stopped=130' INT TERM HUP
for suite in $suites; do
  [ -z "$stopped" ] || break
  if has_passed "$suite"; then
    echo "$suite: skipped, because it already passed at this commit"
  else
    run "$suite"
    [ -z "$commit" ] || echo "$suite: $(result_of "$suite")"
  fi
done

status=0
printf '\n%s:\n' "$title"
for suite in $reported; do
  printf '  %-22s %s\n' "$suite" "$(result_of "$suite")"
  has_passed "$suite" || status=1
done
exit "${stopped:-$status}"
