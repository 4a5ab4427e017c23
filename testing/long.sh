#!/usr/bin/env bash
# long.sh [SUITE[,SUITE...] | list]: runs long test suites, by default all. A suite is a script in
# testing/suites whose second line describes it and whose third line names the commands it needs.
set -euo pipefail
cd "$(dirname "$0")/.."
BUDGET_SECONDS=1800

all=$(for script in testing/suites/*.sh; do basename "$script" .sh; done | grep -vx lib)
list() {
  local suite
  for suite in $all; do printf '  %-22s %s\n' "$suite" "$(sed -n '2s/^# //p' "testing/suites/$suite.sh")"; done
}

# Prints the needs of a suite that this machine does not meet.
missing() {
  local need needs
  needs=$(sed -n '3s/^# Needs://p' "testing/suites/$1.sh")
  for need in $needs; do
    if [ "$need" = root ]; then [ "$(id -u)" = 0 ]; else command -v "$need" >/dev/null; fi || printf ' %s' "$need"
  done
}

if [ "${1:-}" = list ]; then
  list
  exit 0
fi
suites=$(tr ',' ' ' <<<"${1:-$all}")
for suite in $suites; do
  grep -qxF -- "$suite" <<<"$all" || { printf "no suite named '%s'; the suites are:\n%s\n" "$suite" "$(list)" >&2; exit 64; }
done

results='' status=0
for suite in $suites; do
  started=$SECONDS
  absent=$(missing "$suite")
  if [ -n "$absent" ]; then
    result="NOT RUN, needs:$absent (on Debian, '.ci/install --long' installs the tools)"
  elif ! "testing/suites/$suite.sh"; then
    result="FAILED after $((SECONDS - started)) s"
  elif [ $((SECONDS - started)) -gt $BUDGET_SECONDS ]; then
    result="OVER BUDGET: passed in $((SECONDS - started)) s, the limit is $BUDGET_SECONDS s"
  else
    result="passed in $((SECONDS - started)) s"
  fi
  case $result in passed*) ;; *) status=1 ;; esac
  results=$(printf '%s\n  %-22s %s' "$results" "$suite" "$result")
done
printf '\nLong suites:%s\n' "$results"
exit $status
