#!/usr/bin/env bash
# testing/web.sh [--write]: type-checks and lints the front end, and checks its format. Needs npm.
# With --write, formats it first.
set -euo pipefail
cd "$(dirname "$0")/../server/web"

export npm_config_update_notifier=false
npm install --prefer-offline --ignore-scripts --no-audit --no-fund --no-package-lock --silent
[ "${1:-}" != --write ] || npm run --silent format
npm run --silent check
