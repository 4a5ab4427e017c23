#!/usr/bin/env bash
# testing/web.sh [--write|--install]: type-checks and lints the front end, and checks its format. Needs npm.
# With --write, formats it first. With --install, only installs the tools, into core/web/node_modules.
set -euo pipefail
cd "$(dirname "$0")/../core/web"

case ${1:-} in
'' | --write | --install) ;;
*) echo "usage: testing/web.sh [--write|--install]" >&2 && exit 64 ;;
esac
npm ls >/dev/null 2>&1 || npm install
[ "${1:-}" != --write ] || npm run --silent format
[ "${1:-}" = --install ] || npm run --silent check
