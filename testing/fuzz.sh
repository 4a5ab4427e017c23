#!/usr/bin/env bash
# fuzz.sh [FUZZER[,FUZZER...] | list]: runs Jazzer's fuzzers, by default all, two at a time and each for DURATION (10m).
# The method 'log' of RaftFuzzTest is the fuzzer Raft.log, and Raft selects all of that class.
# Logs, corpora and the inputs that failed are in target/fuzz/FUZZER.
set -euo pipefail
cd "$(dirname "$0")/.."
export DURATION=${DURATION:-10m}

# Prints the name, class and method of each fuzzer.
fuzzers() {
  local source class method
  find testing/sim/src/test/java -name '*FuzzTest.java' | sort | while read -r source; do
    class=$(sed 's|.*/test/java/||; s|\.java$||; s|/|.|g' <<<"$source")
    sed -n '/^  @FuzzTest/{n;s/^  void \([A-Za-z0-9]*\)(.*/\1/p;}' "$source" | while read -r method; do
      echo "$(basename "$source" FuzzTest.java).$method $class $method"
    done
  done
}

run() {
  local directory=$PWD/target/fuzz/$1 code=0 runs instrument='io.sandstore.**'
  # Each input of Nfs starts a cluster, whose consensus and simulated hosts need no coverage.
  [[ $1 != Nfs.* ]] || instrument='io.sandstore.mount.**,io.sandstore.namespace.**'
  mkdir -p "$directory"
  cd testing/sim
  # Jazzer applies JUnit's timeout to each input. JUnit itself would apply it to the whole run.
  JAZZER_FUZZ=1 "$JAVA_HOME/bin/java" -Xmx1g -XX:+UseSerialGC -XX:+EnableDynamicAgentLoading -XX:-OmitStackTraceInFastThrow \
    --enable-native-access=ALL-UNNAMED --add-opens=java.base/java.lang=ALL-UNNAMED -Djdk.trackAllThreads=false \
    -Dlogback.configurationFile=../logback-test.xml \
    -Djunit.jupiter.execution.timeout.default=60s -Djunit.jupiter.execution.timeout.mode=disabled \
    "-Djazzer.instrument=$instrument" "-Djazzer.max_duration=$DURATION" "-Djazzer.internal.basedir=$directory" \
    -cp "target/test-classes:target/classes:$(cat target/test-classpath)" \
    io.sandstore.fuzz.FuzzLauncher "$2" "$3" >"$directory/log" 2>&1 || code=$?
  runs=$(grep -a -o 'Done [0-9]* runs in [0-9]* second' "$directory/log" || true)
  if [ $code = 0 ] && [ -n "$runs" ]; then
    echo "$1: passed, ${runs#Done }s"
  else
    printf '%s\n%s: FAILED, see target/fuzz/%s\n' "$(tail -n 60 "$directory/log")" "$1" "$1"
    return 1
  fi
}

all=$(fuzzers)
names=$(cut -d ' ' -f 1 <<<"$all")
if [ "${1:-}" = list ]; then
  echo "$names"
  exit 0
fi
[[ $DURATION =~ ^[1-9][0-9]*[smh]$ ]] || { echo "DURATION must be like 30s, 10m or 1h, not '$DURATION'" >&2; exit 64; }
selected=''
for name in $(tr , ' ' <<<"${1:-$names}"); do
  found=$(awk -v name="$name" '$1 == name || index($1, name ".") == 1' <<<"$all")
  [ -n "$found" ] || { printf "no fuzzer named '%s'; the fuzzers are:\n%s\n" "$name" "$names" >&2; exit 64; }
  selected+=$found$'\n'
done
[ -n "$selected" ] || { echo "no fuzzer is selected" >&2; exit 64; }

JAVA_HOME=$(bin/find-jdk)
export JAVA_HOME
make --no-print-directory build
mvn -B -ntp -q -DskipTests -pl testing/sim -am package

export -f run
printf %s "$selected" | sort -u | xargs -P 2 -L 1 bash -c 'run "$@"' fuzz
