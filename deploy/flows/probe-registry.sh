#!/usr/bin/env bash
# probe-registry.sh IMAGE: succeeds if Docker runs and the registry has the image, as each deploy requires.
source "$(dirname "$0")/lib.sh"

require_docker
within QUERY_TIMEOUT docker buildx imagetools inspect "$1" >/dev/null
