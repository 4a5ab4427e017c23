#!/usr/bin/env bash
# Runs the guide on components outside the checkout, from the example to a report on Kubernetes, and rejects the example without its fsync.
# Needs: root git mvn curl perl losetup findmnt mountpoint mkfs.ext4
. testing/suites/lib.sh

fail() { echo "components: $*" >&2 && exit 1; }

lines=$(git ls-files -z examples/component | xargs -0 cat | wc -l)
[ "$lines" -lt 200 ] || fail "the example has $lines lines; the guide promises under 200"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# A repository of its own, so that the user's is left alone. Hard links save the downloads.
mkdir "$work/repository"
[ ! -d ~/.m2/repository ] || cp -al ~/.m2/repository/. "$work/repository" 2>/dev/null || true
rm -rf "$work/repository/io/sandstore"
export MAVEN_OPTS="${MAVEN_OPTS:-} -Dmaven.repo.local=$work/repository"
unset PROFILE SEED SEEDS MAKEFLAGS
git clone -q --depth 1 "file://$PWD" "$work/sandstore"
cd "$work/sandstore" || exit
JAVA_HOME=$(bin/find-jdk)
export JAVA_HOME

# Only the second part of the guide gets a cluster.
sed '/^## Deploy it/,$d' docs/guides/components.md >"$work/local.md"
sed -n '/^## Deploy it/,$p' docs/guides/components.md >"$work/kubernetes.md"
.ci/documented-commands "$work/local.md"
.ci/cluster .ci/documented-commands "$work/kubernetes.md"

for profile in raft ../flat/flat.conf; do
  awk -F, -v profile=$profile '$2 == profile && $4 ~ /^seq-write/ { found = 1 } END { exit !found }' target/experiments/*/results.csv ||
    fail "the report has no result for $profile"
done
interfaces=$(echo "$work"/repository/io/sandstore/sandstore-replication/*/sandstore-replication-*[0-9].jar)
"$JAVA_HOME/bin/jar" tf "${interfaces%.jar}-sources.jar" | grep component/BlockMedium.java
"$JAVA_HOME/bin/jar" tf "${interfaces%.jar}-javadoc.jar" | grep component/BlockMedium.html

perl -i -ne 'print unless /forceDirectory/' ../flat/src/main/java/org/example/FlatMedium.java
mvn -B -ntp -q -f ../flat -DskipTests package
cp ../flat/target/flat-1.jar extensions/
! make --no-print-directory check-component PROFILE=../flat/flat.conf >"$work/rejected" || fail "a medium without fsync passed"
[ "$(grep -cFxf "$work/rejected" docs/guides/components.md)" = 2 ] || fail "the guide does not show this failure: $(cat "$work/rejected")"
