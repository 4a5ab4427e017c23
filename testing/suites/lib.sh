# shellcheck shell=bash
# Sourced by every suite, from the repository root.
set -euo pipefail
export AWS_EC2_METADATA_DISABLED=true
export SANDSTORECONFIG=off # never the user's named clusters

# classes_matching REGEX: prints the names of the classes whose source matches, separated by commas.
classes_matching() {
  grep -rlE --include='*.java' --exclude-dir=target --exclude-dir=.git "$1" . | sed 's|.*/||; s|\.java$||' | paste -s -d , -
}

# run_tagged TAG [MAVEN_ARGUMENT...]: runs the tests with this tag.
run_tagged() {
  local tag=$1 classes
  shift
  # Without class names, Surefire starts a JVM in every module to look for the tag. Subclasses inherit it.
  classes=$(classes_matching "@Tag\(\"$tag\"\)")
  classes=$(classes_matching "@Tag\(\"$tag\"\)|extends (${classes//,/|})[ <]")
  make --no-print-directory build
  testing/maven-tests.sh "-Dtest.groups=$tag" -Dtest.excluded=none \
    "-Dtest=$classes" -Dsurefire.failIfNoSpecifiedTests=false "$@"
}

# Every release, oldest first, as VERSION=COMMIT. Only the last one rolls.
RELEASES=(0.1.0=86897540 0.2.0=eb4f7c37 0.3.0=f833d8a3 0.4.0=21895bde 0.5.0=6e3fe511)
PREVIOUS_RELEASE=${RELEASES[${#RELEASES[@]} - 1]}

# build_release VERSION COMMIT: caches the release's jars and its example extension. The previous release, which the
# tests start many times, also gets its AOT cache.
build_release() {
  local cache=target/releases/$1 build=target/releases/$1.build cli=cli
  [ ! -d "$cache" ] || return 0
  git cat-file -e "$2^{commit}" 2>/dev/null || {
    echo "release $1 (commit $2) is not in this clone: run 'git fetch --unshallow'" >&2
    return 1
  }
  echo "building release $1"
  rm -rf "$build"
  tools/build-tree.sh "$2" "$build"
  mkdir "$build/result"
  [ -d "$build/$cli" ] || cli=tools/cli
  if [ "$1=$2" = "$PREVIOUS_RELEASE" ]; then
    "$build/tools/create-aot-caches.sh" 0
    find "$build/$cli/target" -maxdepth 1 \( -name servers.aot -o -name '*.native' \) -exec mv {} "$build/result" ';'
  fi
  mv "$build/$cli/target/lib" "$build/result/lib"
  find "$build" -path '*/src/test/*' -name ToyProfile.java -exec cp {} "$build/result" ';'
  mv "$build/result" "$cache"
  rm -rf "$build"
}

# build_releases [VERSION...]: by default the previous release.
# shellcheck disable=SC2120 # most suites need only that one
build_releases() {
  local version release
  for version in "${@:-${PREVIOUS_RELEASE%=*}}"; do
    release=$(printf '%s\n' "${RELEASES[@]}" | grep -F "$version=") || { echo "there is no release $version" >&2; return 64; }
    build_release "$version" "${release#*=}"
  done
}
