#!/usr/bin/env bash
# experiment-image.sh FILE KIND [ARGUMENT...]: provides an image for an experiment. Writes two lines to FILE: the image
# with its digest, and for a node's image what its 'sandstore --version' prints. Changes nothing in the cluster.
#   checkout          builds the working tree
#   tree HASH NAME    builds a git tree, with the checkout's extensions; NAME is its commit, if it has one
#   image REFERENCE   takes an image from a registry
#   workloads         builds the image of the Python workloads
# experiment-image.sh --check IMAGE WORD...: validates the command line of a workload in its image.
source "$(dirname "$0")/lib.sh"
source "$flows/cluster.sh"
: "${ARCH:=amd64}"

# One image serves all profiles, so that they differ in nothing else. The deploy sets the profile.
build_nodes() { # NAME JARS
  IMAGE_NAME=$1 JARS=$2 PROFILE=raft "$flows/build.sh" "$scratch/image" || { state=refused && exit 1; }
  image=$(cat "$scratch/image")
}

# Jars that are older than the sources would run under the sources' commit. Docker compiles in that case.
build_checkout() {
  local jars=compiled
  if make --question --old-file=jdk --old-file=tools tools/cli/target/.jars >/dev/null 2>&1; then jars=prebuilt; fi
  build_nodes experiment $jars
}

build_tree() { # HASH NAME
  local sources=$scratch/$1 commit
  commit=$(git rev-parse --quiet --verify "$2^{commit}" || git rev-parse HEAD)
  [ "$(git rev-parse "$commit^{tree}")" = "$1" ] || commit=$commit-dirty
  mkdir "$sources"
  git archive "$1" | tar -x -C "$sources"
  mkdir -p "$sources/extensions"
  find extensions -maxdepth 1 \( -iname '*.jar' -o -name '*.so' \) -exec cp {} "$sources/extensions" ';'
  TREE_DIR=$sources TREE_COMMIT=$commit build_nodes "experiment-${1:0:8}" compiled
}

find_digest() { # REFERENCE
  local answer name=${1%@*}
  answer=$(within QUERY_TIMEOUT docker buildx imagetools inspect -- "$1" 2>&1) || die "cannot look up $1 in its registry" "$answer"
  [[ ${name##*/} != *:* ]] || name=${name%:*}
  image=$name@$(awk '$1 == "Digest:" && !seen++ { print $2 }' <<<"$answer")
}

build_workloads() {
  local tag
  ARCH=${ARCH%,*} IMAGE_NAME=workloads find_tag
  step "building $tag"
  # shellcheck disable=SC2086 # the flags are words
  DOCKER_BUILDKIT=1 BUILDX_NO_DEFAULT_ATTESTATIONS=1 within BUILD_TIMEOUT docker build --platform "linux/${ARCH%,*}" \
    --file deploy/docker/workloads.Dockerfile ${DOCKER_BUILD_FLAGS:-} --tag "$tag" . 2>&1 | tee target/k8s/build.log ||
    die "the image of the workloads was not built; the cluster was not touched (full log: target/k8s/build.log)"
  push_tag
}

if [ "$1" = --check ]; then
  run_in_image "$2" '' "${@:3}" || { state=refused && exit 1; }
  exit 0
fi

require_registry 'experiment WHERE=k8s'
require_docker
require_context # A build can take minutes, so first check that it will be of use.
require_ssd_node
mkdir -p target/k8s
doing="providing an image"
case $2 in
checkout) build_checkout ;;
tree) build_tree "$3" "$4" ;;
image) find_digest "$3" ;;
workloads) build_workloads ;;
esac
say "$image" >"$1"
[ "$2" = workloads ] || run_in_image "$image" '' --version >>"$1" || die "$image is not an image of Sand Store for linux/${ARCH%,*}"
