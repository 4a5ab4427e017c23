#!/usr/bin/env bash
# Rolling upgrade from releases 0.1.0 and 0.2.0, built from git history, and rollback to them.
# Needs: git tar
. testing/suites/lib.sh

# build_release VERSION COMMIT: caches the release's jars and its example extension.
build_release() {
  local cache=target/releases/$1 build=target/releases/$1.build
  local extension=sim/src/test/java/org/example/toy/ToyProfile.java
  [ ! -d "$cache" ] || return 0
  git cat-file -e "$2^{commit}" 2>/dev/null || {
    echo "release $1 (commit $2) is not in this clone: run 'git fetch --unshallow'" >&2
    return 1
  }
  echo "building release $1"
  rm -rf "$build"
  mkdir -p "$build/result"
  git archive "$2" | tar -x -C "$build"
  (cd "$build" && mvn -B -ntp -q -Dquick -Dmaven.test.skip=true -Dspotless.check.skip -pl cli -am package)
  mv "$build/cli/target/lib" "$build/result/lib"
  [ ! -f "$build/$extension" ] || cp "$build/$extension" "$build/result"
  mv "$build/result" "$cache"
  rm -rf "$build"
}

build_release 0.1.0 86897540
build_release 0.2.0 eb4f7c37
run_tagged upgrade -pl :sandstore-integration -am
