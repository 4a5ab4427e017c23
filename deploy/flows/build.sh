#!/usr/bin/env bash
# Flow 1: builds the image of a profile and pushes it. Never touches the cluster.
# build.sh [FILE]: where to note what was pushed.
source "$(dirname "$0")/lib.sh"
# An experiment sets these to build another version: a directory with its files, and its commit, perhaps with -dirty.
: "${TREE_DIR:=.}" "${TREE_COMMIT:=}"
: "${JARS:=compiled}" # make passes 'prebuilt' when target/image is current; see the Dockerfile

# The registry's credentials are there: it answers without any, or docker has some that it accepts.
require_login() {
  local host=${REGISTRY_URL%%/*} config=${DOCKER_CONFIG:-$HOME/.docker}/config.json
  case $host in
  docker.io | index.docker.io) host= ;; # Docker stores this login under another name
  *.* | *:* | localhost) ;;
  *) host= ;; # a bare name is the default registry's user
  esac
  if [ -n "$host" ]; then
    curl -fsS -m 10 -o /dev/null "https://$host/v2/" 2>/dev/null && return
    case $host in localhost* | 127.*) curl -fsS -m 10 -o /dev/null "http://$host/v2/" 2>/dev/null && return ;; esac
  fi
  if grep -qE '"(credsStore|credHelpers)"' "$config" 2>/dev/null || grep -qF "\"${host:-https://index.docker.io/v1/}\"" "$config" 2>/dev/null; then
    # shellcheck disable=SC2086 # no host: the default registry
    within QUERY_TIMEOUT docker login $host >/dev/null 2>&1 && return
  fi
  die "not logged in to the registry of $REGISTRY_URL; run: docker login${host:+ $host}"
}

# Sets image.
build_and_push() {
  find_tag
  step "building $tag"
  # An attestation has the time of the build, which would give the same image a new digest.
  # shellcheck disable=SC2086 # the flags are words
  DOCKER_BUILDKIT=1 BUILDX_NO_DEFAULT_ATTESTATIONS=1 within BUILD_TIMEOUT docker build --platform "linux/$ARCH" --build-arg JARS="$JARS" \
    --build-arg PROFILE="$profile" --build-arg PROFILE_PARTS="$parts" --build-arg TARGETOS=linux --build-arg TARGETARCH="$ARCH" \
    --build-arg COMMIT="${revision:0:8}$dirty" --label "org.opencontainers.image.revision=$revision$dirty" \
    --label "org.opencontainers.image.version=$version" ${DOCKER_BUILD_FLAGS:-} --tag "$tag" "$TREE_DIR" 2>&1 | tee target/k8s/build.log ||
    die "the image was not built; the cluster was not touched (full log: target/k8s/build.log)"
  push_tag
}

# push_manifest_list IMAGE...: sets image. Unlike a multi-platform build, this works with Docker's default builder.
push_manifest_list() {
  find_tag
  step "pushing $tag"
  within BUILD_TIMEOUT docker buildx imagetools create --tag "$tag" "$@" ||
    die "the manifest list was not pushed; the cluster was not touched"
  find_pushed_image
}

# push_image FILE: builds and pushes all architectures, sets image, and writes it to the file.
push_image() {
  local architecture images=()
  for architecture in ${ARCH/,/ }; do
    ARCH=$architecture build_and_push
    images+=("$image")
  done
  [ ${#images[@]} = 1 ] || push_manifest_list ${images[@]+"${images[@]}"}
  say "pushed $image"
  printf '%s\n' "$image" >"$1"
}

require_profile
require_registry k8s-build
require_docker
require_login

# The image knows what lies in profiles/. What a file of somewhere else is made of, it is told.
parts=
case $PROFILE in */* | *.conf) read_profile && parts=$(setting SANDSTORE_PROFILE_PARTS) ;; esac

find_tag
mkdir -p target/k8s
# The last commit that changed what goes in: one of documents would make another image, and an update of all pods.
inputs=(Dockerfile .dockerignore ':(exclude)*/src/test/*')
while read -r input; do inputs+=("$input"); done < <(sed -n 's/^!//p' .dockerignore 2>/dev/null)
revision=$(git log -1 --format=%H -- "${inputs[@]}" 2>/dev/null || true)
dirty=
[ -z "$revision" ] || [ -z "$(git status --porcelain --untracked-files=all -- "${inputs[@]}")" ] || dirty=-dirty
[ -z "$TREE_COMMIT" ] || revision=${TREE_COMMIT%-dirty} dirty=${TREE_COMMIT#"${TREE_COMMIT%-dirty}"}
version=$(sed -n 's|^  <version>\(.*\)</version>$|\1|p' "$TREE_DIR/pom.xml")
push_image "${1:-target/k8s/$profile.image}"
# Only the deploy can see whether a cluster is new. The two images share all their large layers.
if [ -z "$profile_given" ] && [ "$(default_profile)" = large ]; then
  raft_image=$image
  use_profile large
  push_image target/k8s/large.image
  if ! grep -qs 'SANDSTORE_PROFILE: "large"' manifests/configmap.yaml; then
    use_profile raft
    image=$raft_image
    [ $# != 0 ] || say "manifests/ gets the profile raft, which a deployed cluster may need; for a new one, build with PROFILE=large"
  fi
fi
if [ $# = 0 ]; then
  # The push has succeeded even if the manifests' variables are incomplete.
  ARCH=$ARCH "$flows/manifests.sh" "$image" || say "warning: the image was pushed, but manifests/ was not written" >&2
elif [ -d manifests ] && [ -z "${IMAGE_NAME:-}" ]; then
  say "an update does not change manifests/: run 'make k8s-build' before you apply it again"
fi
