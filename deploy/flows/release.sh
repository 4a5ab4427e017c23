# Adapts a deploy to an image of an earlier release. Sourced after environment.sh.
# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # the flows share their variables

# Prints the release in an image's label: 'none' if there is no such image, and nothing if the label is unreadable.
release_of() { # IMAGE
  local config
  if config=$(within QUERY_TIMEOUT docker buildx imagetools inspect --format '{{json .Image}}' "$1" 2>&1); then
    sed -n 's/.*"org\.opencontainers\.image\.version": *"\([0-9.]*\).*/\1/p' <<<"$config" | sed -n 1p
  else
    case $config in *'not found'* | *'manifest unknown'*) say none ;; esac
  fi
}

pushed_release() { # PROFILE
  local profile=$1 tag
  find_tag
  release_of "$tag"
}

# Succeeds if the registry has an image of raft, and none of large from a release in which that is the default.
only_raft_is_pushed() {
  case $(pushed_release large) in
  none | 0.[0-4].*) [ "$(pushed_release raft)" != none ] ;;
  *) return 1 ;;
  esac
}

# A node rejects settings that it does not know. Sets unknown_settings to their names, separated by '|'.
adapt_to_release() {
  local release
  release=$(release_of "$image")
  [[ $release = 0.[34].* ]] || return 0
  unknown_settings='CAPACITY_MB|EVICTION|PROFILE_OPTIONS|SCRUB_PERIOD_S'
  if [[ $release = 0.3.* ]]; then
    unknown_settings+='|SOCKET_DIR'
    SANDSTORE_SOCKET_DIR=off
  fi
  [ "$(setting SANDSTORE_SCRUB_MS)" != 0 ] || override SANDSTORE_SCRUB_MS 500
  [ "$(setting SANDSTORE_REBALANCE_MB)" != 0 ] || override SANDSTORE_REBALANCE_MB 32
  [ -n "$(setting SANDSTORE_RESERVE_MB)" ] || return 0
  say "warning: the image is of release $release, which has no disk limits: EVICTION and CAPACITY_GB have no effect," >&2
  say "         and the kubelet can evict all pods before writes stop; 'make k8s-update' upgrades the cluster" >&2
}
