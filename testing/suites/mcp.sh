#!/usr/bin/env bash
# The MCP server with the official TypeScript client, as a confined user of a TLS cluster, and its guide
# Needs: micromamba jq
. testing/suites/lib.sh

cache=${XDG_CACHE_HOME:-$HOME/.cache}/sandstore/node
[ -x "$cache/bin/node" ] || micromamba create -y -q -p "$cache" --override-channels -c conda-forge 'nodejs>=22'
PATH=$cache/bin:$PATH
work=$PWD/target/mcp-suite
mkdir -p "$work"
cp clients/mcp/src/test/js/* "$work"
npm install --prefix "$work" --prefer-offline --ignore-scripts --no-audit --no-fund --no-update-notifier

make --no-print-directory build
.ci/documented-commands docs/guides/mcp.md

export SANDSTORE=$PWD/bin/sandstore CLUSTER=$work/cluster
trap '"$SANDSTORE" cluster down --wipe --dir "$CLUSTER"; rm -rf "$CLUSTER"' EXIT
"$SANDSTORE" cluster up --dir "$CLUSTER" --https
NODE_EXTRA_CA_CERTS=$CLUSTER/certs/https/ca.pem timeout 1200 node --test-reporter=spec "$work/suite.mjs"
