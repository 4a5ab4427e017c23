#!/bin/sh
# Adapts the Java runtime of the image or the tarball to its jars. Needs a JDK's tools on the PATH.
#   runtime.sh modules EXTENSIONS                  prints the JDK modules that its jars use, each after a comma
#   runtime.sh libraries JARS EXTENSIONS RUNTIME   installs the native libraries of zstd and of the extensions
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The jars are unpacked, because jdeps rejects a modular jar whose dependencies are not modules.
modules() {
  for jar in "$(cd "$1" && pwd)"/*.[jJ][aA][rR]; do
    [ ! -f "$jar" ] || (cd "$work" && jar xf "$jar") || { echo "cannot unpack the extension $jar" >&2 && exit 1; }
  done
  find "$work" -name module-info.class -delete
  [ -n "$(find "$work" -name '*.class')" ] || return 0
  found=$(jdeps --print-module-deps --ignore-missing-deps "$work") || { echo "jdeps failed on $1: $found" >&2 && exit 1; }
  echo ",$found"
}

# The JVM finds them in RUNTIME/lib, so nothing is unpacked into /tmp, which may be mounted noexec.
libraries() {
  find "$2" -maxdepth 1 -name '*.so' -exec install -m 644 {} "$3/lib" \;
  platform=$(uname -s -m | tr '[:upper:] ' '[:lower:]/' | sed 's|linux/x86_64|linux/amd64|; s/arm64/aarch64/')
  for jar in "$(cd "$1" && pwd)"/zstd-jni-*.jar; do :; done
  (cd "$work" && jar xf "$jar")
  install -m 644 "$work/$platform"/libzstd-jni-* "$3/lib"
  # The jar loses 15 MB of libraries for other platforms.
  mv "$work/META-INF/MANIFEST.MF" "$work/manifest"
  jar --create --date 2000-01-01T00:00:00Z --file "$jar" --manifest "$work/manifest" -C "$work" com -C "$work" META-INF
}

"$@"
