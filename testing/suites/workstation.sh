#!/usr/bin/env bash
# The flows' tests with the tools of other systems, then guides pasted into zsh (TOOLS=gnu,posix,mawk,bsd,busybox,zsh; FLOW_TESTS= names the test classes).
# Needs: root kubectl gawk mawk original-awk bsdtar busybox zsh git fusermount3
. testing/suites/lib.sh

tests=${FLOW_TESTS:-FlowsTest,PreflightTest,DestroyFlowTest,SpaceFlowTest,GatewayFlowTest}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

provide() { ln -s "$(command -v "$2")" "$work/$tools/$1"; } # NAME PROGRAM

make --no-print-directory build
for tools in $(tr , ' ' <<<"${TOOLS:-gnu,posix,mawk,bsd,busybox,zsh}"); do
  echo "== $tools"
  mkdir "$work/$tools"
  case $tools in
  gnu) provide awk gawk ;;
  posix) printf '#!/bin/sh\nexec gawk --posix "$@"\n' >"$work/$tools/awk" && chmod +x "$work/$tools/awk" ;;
  mawk) provide awk mawk ;;
  bsd)
    # The nearest to macOS that has a package: its awk and tar, and the oldest bash and make.
    [ -x /opt/old-shell/bin/bash ] || { echo "bash 4.4 is missing: run '.ci/install --long'" >&2; exit 1; }
    provide awk original-awk
    provide tar bsdtar
    provide bash /opt/old-shell/bin/bash
    provide make /opt/old-shell/bin/make
    ;;
  busybox) busybox --install -s "$work/$tools" ;;
  zsh)
    .ci/documented-commands --zsh docs/guides/{agents,snapshots,quotas}.md
    continue
    ;;
  *) echo "unknown tools '$tools': use gnu, posix, mawk, bsd, busybox or zsh" >&2 && exit 64 ;;
  esac
  PATH=$work/$tools:$PATH testing/maven-tests.sh -pl deploy -am -Dtest.excluded=none "-Dtest=$tests" -Dsurefire.failIfNoSpecifiedTests=false
done
