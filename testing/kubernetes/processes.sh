# Starts and stops the daemons. Each has its process ID in $RUN and its output in $LOG.
# shellcheck shell=bash

# Prints when a process started. Its ID alone may have been reused.
born() { sed -n 's/.*) [^Z] \([^ ]* \)\{18\}\([0-9]*\) .*/\2/p' "/proc/$1/stat" 2>/dev/null || true; }
alive() { [ -s "$RUN/$1.born" ] && [ -f "$RUN/$1.pid" ] && [ "$(born "$(cat "$RUN/$1.pid")")" = "$(cat "$RUN/$1.born")" ]; }

# start NAME COMMAND...: does nothing if it already runs.
start() {
  local name=$1
  shift
  alive "$name" && return
  setsid "$@" </dev/null >>"$LOG/$name.log" 2>&1 &
  echo $! >"$RUN/$name.pid"
  born $! >"$RUN/$name.born"
}

stop() { # NAME [SECONDS]
  local pid i
  if alive "$1"; then
    pid=$(cat "$RUN/$1.pid")
    kill "$pid" 2>/dev/null || true
    for ((i = 0; i < ${2:-5} * 5; i++)); do alive "$1" || break; sleep 0.2; done
    kill -9 -- "-$pid" 2>/dev/null || true # its process group
  fi
  rm -f "$RUN/$1.pid" "$RUN/$1.born"
}

await() { # WHAT SECONDS COMMAND...
  local what=$1 limit=$2 end=$((SECONDS + $2))
  shift 2
  until "$@" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || die "$what did not come up in $limit s; logs in $LOG"
    sleep 0.5
  done
}

listens() { [ -n "$(ss -Hltn "sport = :$1")" ]; }
