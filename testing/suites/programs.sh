#!/usr/bin/env bash
# git, rsync, SQLite, PostgreSQL and Maven on a mount.
# Needs: root git rsync sqlite3 pgbench
. testing/suites/lib.sh

run_tagged programs
