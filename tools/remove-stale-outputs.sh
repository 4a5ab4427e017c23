#!/bin/sh
# Removes build outputs that Maven would keep although their inputs are gone, as after a 'git pull':
# generated sources, copied resources and old jars. Other changes stay incremental.
set -eu
cd "$(dirname "$0")/.."
export LC_ALL=C
groups="core server clients tools testing deploy"

# Every source by name; POMs and protobuf files also by content.
inputs() {
  # shellcheck disable=SC2086 # a list of directories
  find pom.xml profiles $groups -name target -prune -o -type f \
    \( \( -name pom.xml -o -name '*.proto' \) -exec cksum {} + -o \( -path '*/src/*' -o -name '*.conf' \) -print \) | sort
}

mkdir -p target
inputs >target/inputs.new
if [ ! -f target/inputs ] || [ -n "$(comm -23 target/inputs target/inputs.new)" ]; then
  # shellcheck disable=SC2086 # a list of directories
  find $groups -name src -prune -o -name target -type d -prune -exec rm -rf {} +
fi
mv target/inputs.new target/inputs

# Up to 0.2.0 the modules were top-level directories. Git leaves their ignored outputs behind.
for old in base bench blocks chain chaos cli client compare/hadoop compare/programs compare control experiment \
  mount node profiles raft replication s3 sim testkit wire; do
  if [ -d "$old/target" ] && [ ! -e "$old/pom.xml" ]; then
    rm -rf "${old:?}/target"
    rmdir "$old" 2>/dev/null || true
  fi
done
