#!/usr/bin/env bash
# lint.sh [COMMIT]: checks the format of the Java sources, and runs Error Prone and NullAway on the modules that have been
# built. With COMMIT, these two check only the files that have changed since.
#
# All modules share one run of javac. Maven would load and warm up Error Prone again for each, which doubles the time.
set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C.UTF-8
JAVA_HOME=$(bin/find-jdk)
export JAVA_HOME

disabled=(
  AddressSelection AnnotateFormatMethod AssignmentExpression BadImport ClosingStandardOutputStreams EmptyBlockTag
  EnumOrdinal FloggerArgumentToString FutureReturnValueIgnored IfChainToSwitch InlineMeSuggester InvalidBlockTag JavaUtilDate
  LongDoubleConversion MissingSummary MixedMutabilityReturnType NonApiType ReferenceEquality StringSplitter SystemConsoleNull ThreadPriorityCheck
  TruthIncompatibleType
)
checks="-XepDisableWarningsInGeneratedCode -Xep:UnusedMethod:WARN -Xep:UnusedVariable:WARN$(printf ' -Xep:%s:OFF' "${disabled[@]}")"
checks+=' -XepOpt:NullAway:OnlyNullMarked=true -XepOpt:NullAway:HandleTestAssertionLibraries=true'

options=(-J-XX:+UseSerialGC -J-Xms1g -J-Xmx3g)
options+=(-J-XX:+IgnoreUnrecognizedVMOptions -J-XX:FreqInlineSize=60 -J-XX:InlineSmallCode=800 -J-XX:MaxInlineLevel=7)
[ ! -d /sys/kernel/mm/transparent_hugepage ] || options+=(-J-XX:+UseTransparentHugePages)
options+=(-J--add-exports=jdk.compiler/com.sun.tools.javac.{api,file,main,model,parser,processing,tree,util}"=ALL-UNNAMED")
options+=(-J--add-opens=jdk.compiler/com.sun.tools.javac.{code,comp}"=ALL-UNNAMED")
options+=(-XDcompilePolicy=simple -XDaddTypeAnnotationsToSymbol=true "--should-stop=if"{,No}"Error=FLOW")
options+=(-encoding UTF-8 -proc:none -implicit:none -Werror)

since=${1:-}
[ -z "$since" ] || git rev-parse --quiet --verify "$since^{commit}" >/dev/null || { echo "'$since' is not a commit" >&2; exit 64; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The optional modules come last, so that Hadoop's libraries hide none of ours. wire has only generated code and its aliases.
modules=''
while read -r module; do
  [ ! -f "$module/target/test-classpath" ] || modules+=" $module"
done < <(grep -o '<module>[^<]*' pom.xml | cut -d '>' -f 2 | grep -vx core/wire)
[ -n "$modules" ] || { echo "nothing has been built: run 'make lint'" >&2; exit 64; }

joined() { paste -s -d : -; }
in_modules() { local module; for module in $modules; do [ ! -e "$module/$1" ] || echo "$module/$1"; done; }
class_path() {
  local module
  in_modules target/classes
  for module in $modules; do tr : '\n' <"$module/target/test-classpath" && echo; done | awk 'NF && !seen[$0]++'
}

# sources main|test: prints the files to check.
sources() {
  local directory
  for directory in $(in_modules "src/$1/java"); do
    if [ -z "$since" ]; then
      find "$directory" -name '*.java'
    else
      git diff --name-only --diff-filter=d "$since" -- "$directory/*.java"
      git ls-files --others --exclude-standard -- "$directory/*.java"
    fi
  done
}

# lint main|test OPTIONS: checks the files in $work/main or $work/test.
lint() {
  [ ! -s "$work/$1" ] || "$JAVA_HOME/bin/javac" "${options[@]}" -d "$work" -processorpath "$(cat "$work/linters")" \
    -cp "$(class_path | joined)" -sourcepath "$(in_modules "src/$1/java" | joined)" \
    "-Xplugin:ErrorProne $checks $2" "@$work/$1"
  echo "Error Prone passed on $(wc -l <"$work/$1" | tr -d ' ') $1 sources"
}

sources main >"$work/main"
# The tests of release 0.2.0 predate the check.
if released=$(git ls-tree -r --name-only eb4f7c37 2>/dev/null); then
  exempt=".*/($(sed -n 's|.*/src/test/.*/\(.*\)\.java$|\1|p' <<<"$released" | paste -s -d '|' -))\\.java"
else
  echo "warning: without the git history, Error Prone skips the tests; run 'git fetch --unshallow'" >&2
  exempt='.*'
fi
sources test | { grep -vE "$exempt" || true; } >"$work/test"

mvn -B -ntp -q spotless:check
mvn -B -ntp -q --non-recursive -Plinters dependency:build-classpath -DincludeScope=runtime "-Dmdep.outputFile=$work/linters"
lint main -Xep:NullAway:ERROR
# Tests pass null on purpose. The exempt ones are still compiled where others use them.
lint test "-Xep:NullAway:OFF -XepExcludedPaths:$exempt"
