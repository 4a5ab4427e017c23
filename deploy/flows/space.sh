# The nodes' disk limits, the kubelets' eviction thresholds, and disk pressure. Sourced after cluster.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the flows share their variables
: "${EVICTION:=}" "${CAPACITY_GB:=}"
KUBELETS_MAX=32

# Adds EVICTION and CAPACITY_GB to the settings. Does not contact the cluster.
choose_limits() {
  local number='[0-9]{1,18}(\.[0-9]{1,9})?' percent='(100|[0-9]{1,2}(\.[0-9]{1,9})?)%' amount one
  amount="$percent|${number}[kKMGTP]i?"
  one="(default|$amount|(nodefs|imagefs)\\.(available|inodesFree)[<=]($amount|$number))"
  [[ $EVICTION =~ ^(auto|none|$one(,$one)*)?$ ]] ||
    die "EVICTION must be auto, none, default, or thresholds such as 5%, 20Gi or nodefs.available=10%, not '$EVICTION'"
  # kubectl would print '<' as an escape sequence, which an update takes for a change.
  [ "${EVICTION:-auto}" = auto ] || override SANDSTORE_EVICTION "${EVICTION//</=}"
  [ -n "$CAPACITY_GB" ] || return 0
  [ "$CAPACITY_GB" = 0 ] || require_number CAPACITY_GB 1 1048576 "the disk space of each node in GiB, or 0 for no limit"
  override SANDSTORE_CAPACITY_MB $((CAPACITY_GB * 1024))
}

# Succeeds if a variable, the profile or deploy/k8s/configmap.yaml sets this limit.
is_configured() { # SETTING
  [ -n "$(setting "$1")" ] || ! grep -qE "^  $1: \"0?\"" deploy/k8s/configmap.yaml
}

# Sets machines to those that may run a node, and pressured to those of them that have disk pressure. Both are
# empty for a user who may not list them.
see_machines() {
  local seen
  call get nodes -o 'jsonpath={range .items[*]}{.metadata.name}|{.metadata.labels.sandstore\.io/storage}|{.status.conditions[?(@.type=="DiskPressure")].status}{"\n"}{end}' || answer=''
  seen=$answer
  if [ "${ENVIRONMENT:-}" = laptop ] && [[ $seen = *'|ssd|'* ]]; then seen=$(grep -F '|ssd|' <<<"$seen"); fi
  machines=$(cut -d'|' -f1 <<<"$seen")
  pressured=$(sed -n 's/|.*|True$//p' <<<"$seen")
}

# Sets thresholds to the hard and soft disk thresholds of these machines. It includes 'default' if a kubelet was not
# read. A kubelet that is down or forbidden must not end the flow, so this does not use 'call'.
read_thresholds() { # MACHINES
  local machine config count=0
  thresholds=$(for machine in $1; do
    config=''
    [ $((++count)) -gt $KUBELETS_MAX ] || config=$(kubelet_config "$machine" || kubelet_config "$machine" || true)
    [[ $config = *kubeletconfig* ]] || say default
    tr -d ' \n' <<<"$config" | grep -oE '"eviction(Hard|Soft)":\{[^}]*' |
      grep -oE '"(nodefs|imagefs)\.(available|inodesFree)":"[0-9][0-9.A-Za-z%]*"' | tr -d '"' | tr : = || true
  done | LC_ALL=C sort -u | paste -s -d , -)
  [ -n "$1" ] || thresholds=default
  : "${thresholds:=none}"
}

kubelet_config() { kube get "--raw=/api/v1/nodes/$1/proxy/configz" 2>/dev/null; }

# Adds the kubelets' thresholds to the settings, unless the user has set some.
learn_thresholds() {
  if is_configured SANDSTORE_EVICTION || [ -z "$(setting SANDSTORE_RESERVE_MB)" ]; then return 0; fi
  see_machines
  read_thresholds "$machines"
  if [ "$thresholds" = default ]; then
    say "cannot read the kubelets' eviction thresholds (get nodes/proxy): assuming up to 15% of the disk; EVICTION=5% sets yours"
  else
    say "writes stop above the kubelets' eviction thresholds: $thresholds"
    override SANDSTORE_EVICTION "$thresholds"
  fi
}

# An update keeps the deployed limits unless it is given others.
recall_limits() {
  local seen eviction capacity
  ask seen get configmap "$set_config" -o 'jsonpath={.data.SANDSTORE_EVICTION}|{.data.SANDSTORE_CAPACITY_MB}|{.data.SANDSTORE_RESERVE_MB}'
  IFS='|' read -r eviction capacity deployed_reserve_mb <<<"$seen"
  choose_limits
  is_configured SANDSTORE_CAPACITY_MB || override SANDSTORE_CAPACITY_MB "${capacity:-0}"
  [ "$EVICTION" != auto ] || eviction=''
  [ -n "$eviction" ] || learn_thresholds
  deployed_capacity=$capacity # empty before release 0.5.0
  is_configured SANDSTORE_EVICTION || override SANDSTORE_EVICTION "$eviction"
}

# The nodes defer a threshold or capacity that would stop writes, but not a larger reserve.
require_space_for_reserve() {
  local reserve available
  reserve=$(setting SANDSTORE_RESERVE_MB)
  [[ $deployed_reserve_mb =~ ^[0-9]+$ && ${reserve:-0} -gt $deployed_reserve_mb && -z ${ALLOW_DOWNTIME:-} ]] || return 0
  available=$(cluster_status --json | sed -n 's/.*"disk_available_bytes" *: *\([0-9]*\).*/\1/p' | sort -n | sed -n 1p)
  [ -z "$available" ] || [ $((available >> 20)) -gt $((reserve - deployed_reserve_mb)) ] ||
    die "raising SANDSTORE_RESERVE_MB from $deployed_reserve_mb to $reserve would stop writes: a node has $((available >> 20)) MiB available" \
      "delete files first; or to accept this, add ALLOW_DOWNTIME=1"
}

# Prints, before a release without disk limits is updated, how much space the headroom will take. See DiskLimits.java.
announce_headroom() {
  [ -z "$deployed_capacity" ] && [ -n "$deployed_reserve_mb" ] || return 0
  cluster_status --json | awk -v list="$(config_of "$rendered/configmap.yaml" | sed -n 's/^SANDSTORE_EVICTION=//p')" '
    /"disk_free_bytes"/ { node_free = $NF + 0 }
    /"disk_total_bytes"/ && (!total || node_free < free) { free = node_free; total = $NF + 0 }
    END {
      if (list == "" || list ~ /default/) list = list ",15%"
      for (i = split(list, all, ","); i > 0; i--) {
        amount = all[i]; sub(/.*available./, "", amount)
        unit = amount; sub(/^[0-9.]*/, "", unit)
        power = unit == "" ? 0 : index("KMGTP", toupper(substr(unit, 1, 1)))
        bytes = unit == "%" ? total * (amount % 100) / 100 : amount + 0
        for (; power > 0; power--) bytes *= unit ~ /i/ ? 1024 : 1000
        if (bytes > most) most = bytes
      }
      if (!total || !most) exit
      gib = 1024 * 1024 * 1024
      printf "note: after this update, nodes on a file system of the kubelet stop writes at %.1f GiB free; %.1f GiB are free now\n",
        (most + total / 100) / gib + 1, free / gib
      print "      if that leaves too little, they stay writable and warn until you delete files; EVICTION=none switches it off"
    }'
}

cluster_status() { bin/sandstore status --target "$target" --timeout 10 "$@" 2>/dev/null || true; }

# Prints the nodes' health conditions about disk space, with their help.
disk_conditions() { cluster_status | awk '!/^ *help:/ { disk = /\[disk_(full|filling)\]$/ } disk'; }

require_writable() {
  local conditions
  conditions=$(disk_conditions)
  [[ $conditions != *'[disk_full]'* ]] || die "the nodes run, but they have no disk space for files" "$conditions" \
    "free space on the machine, and they accept writes without a restart" \
    "or lower the kubelet's thresholds, and run: make k8s-update EVICTION=auto (or set them, as in EVICTION=5%)"
  [ -z "$conditions" ] || say "$conditions"
}

pressure_advice() {
  say "1. on the machine, free space outside the volumes (crictl rmi --prune, journalctl --vacuum-size=100M),"
  say "   or lower evictionHard, evictionSoft and evictionMinimumReclaim in the kubelet's configuration and restart it"
  say "2. the pods return with their data when the kubelet lifts the taint, by default 5 minutes later"
  say "3. delete files or snapshots with the sandstore command, never inside the volumes, and restore the thresholds"
}

# No new pod could start, nor the one that deletes a local-path volume.
refuse_disk_pressure() {
  see_machines
  [ -z "$pressured" ] || [ "$pressured" != "$machines" ] ||
    die "disk pressure on ${pressured//$'\n'/, }: the kubelet starts no pods" "$(pressure_advice)"
}

# Fails if a machine has disk pressure.
report_disk_pressure() {
  see_machines
  [ -n "$pressured" ] || return 0
  read_thresholds "$pressured"
  say "problem    disk pressure on ${pressured//$'\n'/, }: the kubelet evicts pods, and they stay Pending (thresholds: $thresholds)"
  pressure_advice | sed 's/^/           /'
  return 1
}
