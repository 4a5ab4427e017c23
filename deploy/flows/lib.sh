# What the flows share: settings, words, how a flow ends. Sourced by each; runs on the bash 3.2 of macOS.
# The cluster is asked and changed through cluster.sh, and nowhere else.
# shellcheck shell=bash
set -euo pipefail
flows=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
cd "$flows/../.."

: "${KUBE_CONTEXT:=minikube-laptop}"
profile_given=${PROFILE:-}
: "${PROFILE:=raft}"
: "${ALLOW_LOCAL_CLUSTER:=}"
: "${QUERY_TIMEOUT:=60}"
: "${BUILD_TIMEOUT:=3600}"
profile=$(basename "$PROFILE" .conf) # its name

say() { printf '%s\n' "$*"; }
step() { printf '\n== %s\n' "$*"; }
now() { date +%s; }

# --- How a flow ends ---
# Every flow that changes the cluster ends with one line 'state: ...':
#   deployed, destroyed, updated, rolled-back, scaled, certified   it did what it is for
#   refused      something was missing or wrong; nothing was changed
#   halted       an update stopped at a pod that does not work; the others were left alone
#   failed       it changed something and could not go on; the words before say what to do
#   unknown      the cluster stopped answering; what is known is said, and nothing else
#   interrupted  somebody stopped it; the same command goes on from there
state=            # empty until the flow knows how it ends
names_its_end=    # not empty: this flow prints its state
changed=          # not empty: something in the cluster was, or may have been, changed
doing="checking prerequisites"
where=            # what advice adds to a make command, so that it means this namespace
exec 8>&1 9>&2   # a trap runs where it comes, redirections included: its words belong here
scratch=$(mktemp -d "${TMPDIR:-/tmp}/sandstore.XXXXXX")

# Words on the way out of a flow: the first is the error, the others are help.
complain() {
  printf 'error: %s\n' "$1" >&2
  shift
  local line
  for line in "$@"; do printf '%s\n' "$line" | sed "s/^/       /; s/make k8s-[a-z-]*/&$where/g" >&2; done
}

die() {
  complain "$@"
  state=refused
  [ -z "$changed" ] || state=failed
  exit 1
}

# release gives back what a flow holds; cluster.sh and lock.sh say what that is.
release() { :; }

ended() {
  local code=$1
  set +e
  exec 1>&8 2>&9
  trap '' INT TERM HUP
  [ "$code" = 0 ] || [ -n "$state" ] || { complain "the flow failed while $doing (exit code $code)" && state=failed; }
  release
  rm -rf "$scratch"
  [ -z "$names_its_end" ] || printf 'state: %s\n' "${state:-unknown}"
}

interrupted() {
  exec 1>&8 2>&9
  printf '\ninterrupted while %s.%s Run the same command to continue.\n' "$doing" \
    "${changed:+ Changes made so far remain in place.}" >&2
  state=interrupted
  exit 130
}

trap 'ended $?' EXIT
trap interrupted INT TERM HUP

# The Makefile parses booleans and passes 1 or nothing. A flow that is run directly must not read "no" as "set".
for option in S3 WIPE ALLOW_LOCAL_CLUSTER ALLOW_DOWNTIME; do
  case ${!option:-} in
  '' | 1) ;;
  yes | true | on) export "$option=1" ;;
  0 | no | false | off) export "$option=" ;;
  *) die "$option must be 1 or 0 when a flow is run without make, not '${!option}'" ;;
  esac
done

# --- What a flow needs ---

# A file somewhere, or what lies in profiles/ or in a jar of somebody's: that these have one is found out when
# it is read. What its lines say is for 'sandstore profile' to understand.
require_profile() {
  case $PROFILE in
  */* | *.conf) if [ -f "$PROFILE" ] && [ "${PROFILE%.conf}" != "$PROFILE" ]; then return; fi ;;
  *) if [ -f "profiles/${PROFILE%-r[123]}.conf" ] || [ -f "profiles/$PROFILE.conf" ] || has_extensions; then return; fi ;;
  esac
  die "unknown profile '$PROFILE'" \
    "profiles: $(for f in profiles/*.conf; do basename "$f" .conf; done | tr '\n' ' ')" \
    "or the path of a file: PROFILE=../mine.conf (see docs/guides/custom-profile.md)"
}

use_profile() {
  export PROFILE=$1
  profile=$1
}

# Prints the profile of a new deployment. RocksDB does not fit a node below 512 MiB.
default_profile() {
  if [[ ${ENVIRONMENT:-laptop} = laptop && ${NODE_MB:-512} =~ ^[1-9][0-9]*$ && ${NODE_MB:-512} -ge 512 ]]; then say large; else say raft; fi
}

has_extensions() { ls extensions/*.jar >/dev/null 2>&1; }

# For the commands that need no cluster. manifests.sh may run them in the image instead.
offline_sandstore=(bin/sandstore)

# Sets settings to what the profile has a node's environment say, as KEY=VALUE lines.
read_profile() {
  settings=$("${offline_sandstore[@]}" profile env "$PROFILE" 2>"$scratch/profile") ||
    die "the profile is invalid" "$(cat "$scratch/profile")" "see: sandstore profile check $PROFILE"
}

setting() { printf '%s\n' "$settings" | sed -n "s/^$1=//p"; }

# Prints the MiB that RocksDB needs in addition to the JVM's memory: 0 if the profile's metadata is on the heap.
rocksdb_mb() {
  local cache
  cache=$(setting SANDSTORE_METADATA_MB)
  if [ -n "$cache" ]; then echo $((cache + 64)); else echo 0; fi
}

require_number() { # VARIABLE LEAST MOST MEANING
  local value=${!1:-}
  [[ $value =~ ^[1-9][0-9]{0,8}$ && $value -ge $2 && $value -le $3 ]] ||
    die "$1 must be a number from $2 to $3, not '$value'" "it sets $4"
}

refuse_insecure() {
  [ "${INSECURE:-0}" = 0 ] || die "INSECURE is only for 'make up': these nodes are reachable from other computers" \
    "remove it: certificates are created automatically"
}

require_registry() {
  [ -n "${REGISTRY_URL:-}" ] || die "REGISTRY_URL is not set: it names the registry that stores the images" \
    "for example: make $1${profile_given:+ PROFILE=$PROFILE} REGISTRY_URL=<registry>/<you>"
}

# within LIMIT COMMAND...: ends it, with all that it started, after the seconds in the variable LIMIT. In perl,
# because macOS has no timeout(1).
within() {
  perl -e '
    my ($limit, $seconds, @command) = @ARGV;
    my $child = fork // die "fork: $!\n";
    if (!$child) { setpgrp; exec @command or exit 127 }
    $SIG{$_} = sub { kill TERM => -$child; exit 130 } for qw(INT TERM HUP);
    $SIG{ALRM} = sub { kill KILL => -$child; die "@command[0, 1] timed out after $seconds s; if it is only slow, raise $limit\n" };
    alarm $seconds;
    waitpid $child, 0;
    exit($? ? $? >> 8 || 1 : 0)' "$1" "${!1}" "${@:2}" </dev/null
}

require_docker() {
  command -v docker >/dev/null || die "docker is not installed"
  command -v perl >/dev/null || die "perl is not installed"
  within QUERY_TIMEOUT docker info >/dev/null 2>&1 || die "the Docker daemon is unreachable: start Docker (see: docker info)"
}

# Sets tag. Each architecture has its own, so that a build for one box does not replace another's image.
# An experiment sets IMAGE_NAME, so that its builds do not change what a deploy runs.
find_tag() {
  tag=${REGISTRY_URL%/}/sandstore-node:${IMAGE_NAME:-$profile}-latest
  case ${ARCH:=amd64} in
  amd64) ;;
  arm64) tag=$tag-arm64 ;;
  amd64,arm64 | arm64,amd64) tag=$tag-multiarch ;;
  *) die "ARCH must be amd64 or arm64, or amd64,arm64 for both, not '$ARCH'" ;;
  esac
}

# Sets image: the digest behind the tag now. What runs must not change when somebody pushes.
find_pushed_image() {
  local tag answer digest
  find_tag
  # A registry that is away says nothing of its images, and one that refuses may have none to show.
  answer=$(within QUERY_TIMEOUT docker buildx imagetools inspect "$tag" 2>&1) || {
    case $answer in
    *'not found'* | *'manifest unknown'*) ;;
    *) die "cannot look up $tag in the registry" "$answer" \
      "if it was never pushed, run: make k8s-build PROFILE=$PROFILE ARCH=$ARCH REGISTRY_URL=$REGISTRY_URL" ;;
    esac
  }
  digest=$(printf '%s\n' "$answer" | sed -n 's/^Digest: *\(sha256:[0-9a-f]*\).*/\1/p')
  [ -n "$digest" ] || die "the registry has no image $tag" "$answer" \
    "run: make k8s-build PROFILE=$PROFILE ARCH=$ARCH REGISTRY_URL=$REGISTRY_URL"
  image=${tag%:*}@${digest%%$'\n'*}
}

# Pushes tag, and sets image to its digest.
push_tag() {
  local digest
  step "pushing $tag"
  within BUILD_TIMEOUT docker push "$tag" 2>&1 | tee target/k8s/push.log "$scratch/pushed" ||
    die "the image was not pushed; the cluster was not touched (full log: target/k8s/push.log)"
  digest=$(sed -n 's/.*digest: \(sha256:[0-9a-f]*\).*/\1/p' "$scratch/pushed" | tail -1)
  [ -n "$digest" ] || die "docker push printed no digest (target/k8s/push.log)"
  image=${tag%:*}@$digest
}

# run_in_image IMAGE OUTPUT WORD...: runs the image's entry point on a copy of $scratch/inputs, and copies the directory
# OUTPUT back, unless that is ''. A remote or rootless Docker could not mount them.
run_in_image() {
  local container code=0
  mkdir -p "$scratch/inputs"
  container=$(within BUILD_TIMEOUT docker create --network none --platform "linux/${ARCH%,*}" --user 0 --workdir /tmp "$1" "${@:3}") || return
  {
    within QUERY_TIMEOUT docker cp "$scratch/inputs/." "$container:/tmp" >&2 &&
      within QUERY_TIMEOUT docker start --attach "$container" &&
      { [ -z "$2" ] || within QUERY_TIMEOUT docker cp "$container:/tmp/$2/." "$2" >&2; }
  } || code=$?
  within QUERY_TIMEOUT docker rm --force "$container" >/dev/null
  return $code
}
