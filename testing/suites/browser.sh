#!/usr/bin/env bash
# The front end's types and lint, the console and the dashboard in Chromium, and the alert rules in promtool.
# Needs: chromium chromedriver promtool npm
. testing/suites/lib.sh

testing/web.sh
run_tagged browser
