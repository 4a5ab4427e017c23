#!/usr/bin/env bash
# Packs the built jars, a Java runtime and everything else that a machine needs into target/dist, for this
# machine's operating system and architecture. Run it as 'make dist'.
set -euo pipefail
cd "$(dirname "$0")/../.."
. tools/devcluster/src/main/resources/jvm-options.env
jdk=$(bin/find-jdk)
version=$(sed -n 's|^  <version>\(.*\)</version>$|\1|p' pom.xml)
platform=$(uname -s -m | tr '[:upper:] ' '[:lower:]-' | sed 's/x86_64/amd64/; s/aarch64/arm64/')
name=sandstore-$version-$platform
home=$PWD/target/dist/$name
umask 022

rm -rf "$home" "$home.tar.gz"
mkdir -p "$home"/{bin,lib,extensions,share/{bash-completion/completions,zsh/site-functions,systemd}}
cp -R tools/cli/target/lib "$home/lib/jars"
cp tools/devcluster/src/main/resources/jvm-options.env "$home/lib"
cp -R profiles docs LICENSE CHANGELOG.md "$home"
cp -R target/man "$home/share/man"
cp bin/sandstore bin/mount.sandstore bin/check-mount deploy/dist/install-service "$home/bin"
cp deploy/dist/sandstore.service "$home/share/systemd"
find extensions -name '*.jar' -exec cp {} "$home/extensions" \;

# The same modules as in the image.
runtime() { PATH=$jdk/bin:$PATH sh deploy/docker/runtime.sh "$@"; }
more=$(runtime modules extensions)
"$jdk/bin/jlink" --output "$home/runtime" --strip-java-debug-attributes --no-header-files --no-man-pages \
  --add-modules "$(sed -n 's/^ *--add-modules \([a-z.,]*\).*/\1/p' Dockerfile)$more"
# shellcheck disable=SC2086 # the options are words
"$home/runtime/bin/java" $jvm_archive_writer -Xshare:dump >/dev/null

# RocksDB's jar has 85 MB of libraries. Only the unpacked one for this platform is needed.
(
  set -- "$home"/lib/jars/rocksdbjni-*.jar
  "$jdk/bin/java" -cp "$home/lib/jars/*" io.sandstore.rocksdb.NativeLibrary
  mkdir "$home/rocksdb" && cd "$home/rocksdb"
  "$jdk/bin/jar" xf "$1" org
  "$jdk/bin/jar" cf "$1" org
)
rm -r "$home/rocksdb"
runtime libraries "$home/lib/jars" extensions "$home/runtime"

tools/create-aot-caches.sh 3 "$home"
rm -f "$home/lib/jars/.built"

"$home/bin/sandstore" completion bash >"$home/share/bash-completion/completions/sandstore"
"$home/bin/sandstore" completion zsh >"$home/share/zsh/site-functions/sandstore.zsh"

chmod -R u+w,a+rX "$home"
case $(tar --version) in
*GNU*) owner=(--owner=0 --group=0) ;;
*) owner=(--uid 0 --gid 0) ;;
esac
COPYFILE_DISABLE=1 tar "${owner[@]}" -czf "$home.tar.gz" -C target/dist "$name" # macOS would add files of its own
rm -rf "$home"
echo "target/dist/$name.tar.gz"
