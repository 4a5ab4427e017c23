#!/usr/bin/env bash
# Builds the image and the tarball for linux/arm64, and runs a node and the smoke test from each under emulation.
# Needs: root curl perl qemu-aarch64-static mmdebstrap
. testing/suites/lib.sh
[ "${1:-}" = --on-cluster ] || exec .ci/cluster "$0" --on-cluster

binfmt=/proc/sys/fs/binfmt_misc
base=$REGISTRY_URL/base
work=$(mktemp -d /var/tmp/sandstore-arm64.XXXXXX)
container='' registered='' started=$SECONDS
clean_up() {
  [ -z "$container" ] || docker rm --force "$container" >/dev/null
  [ -z "$registered" ] || echo -1 >$binfmt/qemu-aarch64
  rm -rf "$work"
}
trap clean_up EXIT
fail() { echo "arm64: $*" >&2 && exit 1; }
pass() { echo "PASS $1 ($((SECONDS - started)) s)" && started=$SECONDS; }

register_emulator() {
  [ -e $binfmt/register ] || mount -t binfmt_misc none $binfmt
  [ ! -e $binfmt/qemu-aarch64 ] || return 0
  cat /usr/lib/binfmt.d/qemu-aarch64.conf >$binfmt/register
  registered=yes
}

# import_base NAME PACKAGES: a base image from Debian 13's arm64 packages. QEMU's default CPU is several times slower.
import_base() {
  docker image inspect "$base:$1-arm64" >/dev/null 2>&1 && return
  mmdebstrap --quiet --variant=extract --architectures=arm64 --include="?essential" --include="mawk,$2" trixie "$work/$1"
  ln -sf mawk "$work/$1/usr/bin/awk"
  # 'docker import' would label it with this machine's architecture.
  mkdir "$work/$1-context"
  tar -C "$work/$1" -cf "$work/$1-context/root.tar" .
  printf 'FROM scratch\nADD root.tar /\nENV QEMU_CPU=cortex-a72 PATH=/usr/lib/jvm/java-25-openjdk-arm64/bin:/usr/bin\n' |
    DOCKER_BUILDKIT=1 docker build --quiet --platform linux/arm64 --tag "$base:$1-arm64" --file - "$work/$1-context"
}

# push_base NAME AMD64_IMAGE
push_base() {
  docker tag "$2" "$base:$1-amd64"
  docker push --quiet "$base:$1-amd64"
  docker push --quiet "$base:$1-arm64"
  docker buildx imagetools create --tag "$base:$1" "$base:$1-amd64" "$base:$1-arm64"
}

# smoke IMAGE COMMAND...: runs one node with TLS and the smoke test. COMMAND is how the image runs 'sandstore'.
smoke() {
  local image=$1 run=(--platform linux/arm64 --user 0 --volume "$work:/work")
  shift
  rm -rf "$work/cluster"
  bin/sandstore prepare "$work/cluster" node=127.0.0.1
  container=$(docker run --detach "${run[@]}" --network none "$image" "$@" node --config /work/cluster/node/node.env)
  nsenter --net --target "$(docker inspect --format '{{.State.Pid}}' "$container")" \
    curl -fs --retry 300 --retry-delay 1 --retry-all-errors -o /dev/null http://127.0.0.1:9080/readyz ||
    fail "the node is not ready: $(docker logs "$container" 2>&1)"
  docker top "$container" | grep -q aarch64 || fail "the node does not run under the emulator"
  grep -q 'conscrypt.*aarch_64' "/proc/$(docker inspect --format '{{.State.Pid}}' "$container")/maps" ||
    fail "the node did not load BoringSSL"
  docker run --rm "${run[@]}" --network "container:$container" --env SANDSTORE_SEEDS=127.0.0.1:9070 \
    --env SANDSTORE_CERTS=/work/cluster/admin "$image" "$@" smoke
  docker rm --force "$container" >/dev/null
  container=''
}

make --no-print-directory build
register_emulator
import_base debian libstdc++6
import_base jdk openjdk-25-jdk-headless
push_base debian debian:bookworm-slim
push_base jdk eclipse-temurin:25-jdk
pass "base images"

make k8s-build PROFILE=raft ARCH=amd64,arm64 DOCKER_BUILD_FLAGS="--build-arg BASE_IMAGE=$base:debian --build-arg JDK_IMAGE=$base:jdk"
list=$(cat target/k8s/raft.image)
platforms=$(docker buildx imagetools inspect "$list" | sed -n 's/^ *Platform: *//p' | sort | xargs)
[ "$platforms" = "linux/amd64 linux/arm64" ] || fail "the manifest list is for '$platforms'"
pass "manifest list"

smoke "$list"
pass "arm64 image"

tarball=$(JDK_IMAGE=$base:jdk-arm64 make --no-print-directory dist ARCH=arm64 | tail -n 1)
mkdir "$work/unpacked"
tar -xzf "$tarball" -C "$work/unpacked" --strip-components=1
smoke "$base:debian-arm64" /work/unpacked/bin/sandstore
pass "arm64 tarball"

make k8s-deploy PROFILE=raft ARCH=amd64,arm64
make k8s-destroy
pass "the manifest list on this machine's Kubernetes"
