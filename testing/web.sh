#!/usr/bin/env bash
# testing/web.sh [--write|--install]: type-checks and lints the dashboard and the console, and checks their format. Needs npm.
# With --write, formats them first. With --install, only installs the tools, into core/web/node_modules.
set -euo pipefail
cd "$(dirname "$0")/../core/web"

case ${1:-} in
'' | --write | --install) ;;
*) echo "usage: testing/web.sh [--write|--install]" >&2 && exit 64 ;;
esac
npm ls >/dev/null 2>&1 || npm install
[ "${1:-}" != --install ] || exit 0

PATH=$PWD/node_modules/.bin:$PATH
for module in core/web clients/console; do
  cd "../../$module"
  [ "${1:-}" != --write ] || biome check --write
  tsc
  biome ci --error-on-warnings --colors=off
done
