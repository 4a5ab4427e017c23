#!/usr/bin/env bash
# Fuzzes RPC records, NFS calls, MCP messages, locations and patterns (DURATION=8m each).
# Needs:
# Small: DURATION=15s
. testing/suites/lib.sh

DURATION=${DURATION:-8m} testing/fuzz.sh Rpc,Nfs,Mcp,Location,Pattern
