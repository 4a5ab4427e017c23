#!/bin/sh
# Creates this checkout's AOT caches, unless they are newer than all jars and the JDK accepts them.
set -eu
cd "$(dirname "$0")/.."

is_current() { [ -f "$1" ] && [ -z "$(find tools/cli/target/lib -name '*.jar' -newer "$1")" ]; }

if is_current tools/cli/target/servers.aot && is_current tools/cli/target/commands.aot &&
  JAVA_TOOL_OPTIONS=-XX:AOTMode=on bin/sandstore --help >/dev/null 2>&1; then
  exit 0
fi
exec tools/create-aot-caches.sh 0
