#!/usr/bin/env bash
# build-in-docker.sh amd64|arm64: runs build.sh in a container, so that any machine with Docker can build a Linux
# tarball for either architecture. Run it as 'make dist ARCH=arm64'.
set -euo pipefail
cd "$(dirname "$0")/../.."
: "${JDK_IMAGE:=eclipse-temurin:25-jdk}"

fail() { echo "error: $*" >&2 && exit 1; }

case $1 in
amd64 | arm64) ;;
*) fail "ARCH must be amd64 or arm64, not '$1'" ;;
esac
docker info >/dev/null 2>&1 || fail "'make dist ARCH=$1' needs a running Docker; without ARCH it builds for this machine"
run=(docker run --rm --network none --platform "linux/$1" --user "$(id -u):$(id -g)" --volume "$PWD:/src" "$JDK_IMAGE")
"${run[@]}" true || fail "cannot run $JDK_IMAGE for linux/$1; on Debian, the package qemu-user-static adds other architectures"
"${run[@]}" /src/deploy/dist/build.sh
