# How an update checks new pods, halts, and continues after a halt. Sourced by update.sh.
# shellcheck shell=bash
checked=''    # the new pods that have passed in this run
led=''        # not empty: one of them passed as the primary

# halt POD REASON ADVICE...
halt() {
  local other serving=0
  for other in $(others_of "$1"); do
    look "$other"
    if pod_is_ready; then serving=$((serving + 1)); fi
  done
  complain "the rollout is halted: $1 $2. $serving of the $((node_count - 1)) other pods are Ready." "${@:3}" \
    "with a fix: make k8s-update" \
    "roll back:  make k8s-rollback"
  state=halted
  exit 1
}

# No further pod is replaced, and the new code starts nowhere else.
broken() { # POD REASON
  hold
  save_crash "$1"
  halt "$1" "$2" "crash log:  $crash_file" "inspect:    make k8s-logs-crash POD=$1"
}

# Under the hold, a deleted pod comes back as what ran before the rollout.
restore() { # POD
  see_settled_set
  still_locked
  doing="returning $1 to the previous version"
  say "   $1: returning to the previous version"
  delete_pod "$1"
  await_steady "$POD_TIMEOUT" "$1"
}

# A pod that is Ready and answers wrongly could become the primary at any time, so it does not stay.
rejected() { # POD
  local fate="it still runs the new version"
  hold
  save_crash "$1"
  # shellcheck disable=SC2046 # the names are words
  if [ -z "$converts" ] && await_steady "$POD_TIMEOUT" $(others_of "$1"); then
    if restore "$1"; then fate="it runs the previous version again"; else fate="with the previous version, $missing"; fi
  fi
  halt "$1" "is Ready but fails the smoke test" "$(grep -v '^PASS' "$scratch/smoke")" "$fate" "its log:    $crash_file"
}

# prove_new_pods NEXT: before that pod is replaced, checks new pods with real requests until one has passed as the primary.
prove_new_pods() {
  local pod
  for pod in $(all_pods); do
    [ -z "$led" ] && [ "$set_update" != "$set_current" ] || return 0
    look "$pod"
    [ "$pod_revision" = "$set_update" ] || continue
    case "$checked " in *" $pod "*) continue ;; esac
    require_replaceable "$1"
    doing="checking $pod with requests"
    say "   $pod: checking with requests"
    bin/sandstore smoke --node "$pod" --target "$target" >"$scratch/smoke" 2>&1 || rejected "$pod"
    sed 's/^/      /' "$scratch/smoke"
    checked="$checked $pod"
    if grep -q '^PASS .* as the primary' "$scratch/smoke"; then led=yes; fi
    see_pods
  done
}

smoke_after_update() {
  doing="running the smoke test"
  step "smoke test through $target"
  if bin/sandstore smoke --target "$target" >"$scratch/smoke" 2>&1; then
    tail -n 1 "$scratch/smoke"
  elif grep -qE 'ENOSPC|EDQUOT' "$scratch/smoke"; then
    say "skipped for lack of space: $(grep -E 'ENOSPC|EDQUOT' "$scratch/smoke" | sed -n '1s/^ *//p')"
  else
    die "the rollout is complete, but the smoke test fails" "$(grep -v '^PASS' "$scratch/smoke")" \
      "with a fix: make k8s-update" "roll back:  make k8s-rollback"
  fi
}

# Divides the pods into left_broken and not_left_broken. One or two nodes have no quorum after a halt: halt_took_quorum.
find_left_broken() {
  local pod
  left_broken='' not_left_broken='' halt_took_quorum=''
  see_pods
  for pod in $(all_pods); do
    look "$pod"
    if [ "$set_current" != "$set_update" ] && { [ -z "$pod_uid" ] || pod_is_left_broken; }; then
      left_broken="$left_broken $pod"
    else
      not_left_broken="$not_left_broken $pod"
    fi
  done
  [ -z "$left_broken" ] || [ "$node_count" -ge 3 ] || halt_took_quorum=yes
}

# The last pod is replaced first, and it needs all others in the quorum.
restore_left_broken() {
  local pod
  for pod in $left_broken; do
    [ "$pod" != "sandstore-$((node_count - 1))" ] || continue
    hold
    restore "$pod" || stop_here "$pod does not start with the previous version either: $missing"
  done
}
