#!/usr/bin/env bash
# Removes the containers of Docker Compose, with WIPE=1 also their volumes, and shows what is left.
source "$(dirname "$0")/lib.sh"
source "$flows/config.sh"
source "$flows/compose-lib.sh"
require_profile
require_docker
read_profile
SANDSTORE_IMAGE=${SANDSTORE_IMAGE:-unused} compose down ${WIPE:+--volumes} --remove-orphans --timeout 30
[ -z "${WIPE:-}" ] || rm -rf target/compose/client
# find_left KIND WORDS...: sets left to how many there are.
find_left() {
  left=$(docker "$1" ls ${2:+"$2"} --quiet --filter label=com.docker.compose.project=sandstore) || die "cannot list the remaining Docker containers and volumes" "see: docker ps --all, docker volume ls"
  left=$(printf '%s' "$left" | grep -c . || true)
}
find_left container --all && containers=$left
find_left volume && volumes=$left
say "left: $containers containers, $volumes volumes of Sand Store"
[ -n "${WIPE:-}" ] || [ "$volumes" = 0 ] || say "the data is kept; to delete it: make compose-down WIPE=1"
[ "$containers${WIPE:+$volumes}" = "0${WIPE:+0}" ] || die "some containers or volumes were not removed" "see: docker ps --all, docker volume ls"
