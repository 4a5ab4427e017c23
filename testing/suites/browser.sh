#!/usr/bin/env bash
# The console and the dashboard in Chromium, and the alert rules in promtool.
# Needs: chromium chromedriver promtool
. testing/suites/lib.sh

run_tagged browser
