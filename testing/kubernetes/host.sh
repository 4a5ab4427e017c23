# Installs the programs and prepares the host.
# shellcheck shell=bash

packages() {
  local want=(docker.io docker-registry containernetworking-plugins dnsmasq-base catatonit
    iproute2 iptables conntrack socat ethtool openssl curl procps python3-minimal debootstrap) missing=() p
  for p in "${want[@]}"; do dpkg -s "$p" >/dev/null 2>&1 || missing+=("$p"); done
  [ ${#missing[@]} -eq 0 ] && return
  say "installing ${missing[*]}"
  local apt=(apt-get -o DPkg::Lock::Timeout=300 -qq) policy=/usr/sbin/policy-rc.d ours='' status=0
  # Keep the packages' services from starting.
  [ -e $policy ] || { printf '#!/bin/sh\nexit 101\n' >$policy && chmod +x $policy && ours=yes; }
  { "${apt[@]}" update || true; DEBIAN_FRONTEND=noninteractive "${apt[@]}" install -y --no-install-recommends "${missing[@]}"; } >"$LOG/apt.log" 2>&1 || status=$?
  [ -z "$ours" ] || rm -f $policy
  [ $status -eq 0 ] || die "apt-get install failed; see $LOG/apt.log"
}

# These come from Debian 13. They are unpacked, not installed, and also run with Debian 12's C library.
newer_packages() {
  local plugins=/usr/libexec/docker/cli-plugins work=$PROGRAMS/debian deb
  [ -x $plugins/docker-buildx ] && [ -x $plugins/docker-compose ] && [ -x "$SERVERS/etcdutl" ] && return
  say "fetching containerd, etcd, BuildKit and Compose from Debian 13"
  rm -rf "$work" && mkdir -p "$work/sources.d" "$work/lists/partial" "$work/cache/archives/partial" "$SERVERS" $plugins
  sed -e 's/^Suites: .*security.*/Suites: trixie-security/' -e 's/^Suites: bookworm.*/Suites: trixie/' /etc/apt/sources.list.d/debian.sources >"$work/sources.d/trixie.sources"
  local o=(-o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work/sources.d"
    -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work/cache" -o APT::Sandbox::User=root)
  (cd "$work" && apt-get "${o[@]}" update -qq && apt-get "${o[@]}" download -qq docker-buildx docker-compose containerd etcd-server etcd-client) \
    >"$LOG/debian.log" 2>&1 || die "cannot download the packages of Debian 13; see $LOG/debian.log"
  for deb in "$work"/*.deb; do dpkg -x "$deb" "$work/root"; done
  cp -n "$work"/root/usr/libexec/docker/cli-plugins/* $plugins/
  cp -f "$work"/root/usr/bin/{containerd,containerd-shim-runc-v2,ctr,etcd,etcdctl,etcdutl} "$SERVERS/"
  rm -rf "$work"
}

kubernetes() {
  [ -x "$BIN/kubectl" ] && return
  command -v micromamba >/dev/null || die "needs micromamba, to install Kubernetes from conda-forge"
  say "fetching Kubernetes $VERSION from conda-forge"
  local prog
  rm -rf "$PROGRAMS/conda" && mkdir -p "$BIN" "$SERVERS"
  micromamba create -y -q -p "$PROGRAMS/conda" --override-channels -c conda-forge \
    kubernetes-server="$VERSION" kubernetes-node="$VERSION" kubernetes-client="$VERSION" >"$LOG/conda.log" 2>&1 || die "cannot install Kubernetes; see $LOG/conda.log"
  for prog in kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet; do ln -sf "$PROGRAMS/conda/bin/$prog" "$SERVERS/"; done
  ln -sf "$PROGRAMS/conda/bin/kubectl" "$BIN/"
}

prepare() {
  [ "$(id -u)" = 0 ] || die "needs root"
  mkdir -p "$LOG" "$PROGRAMS"
  packages
  newer_packages
  if { listens 5000 && ! alive registry; } || { listens 23790 && ! alive etcd; }; then
    die "port 5000 or 23790 is in use: stop the program that listens there"
  fi
  mkdir -p "$RUN"
  [ -f "$RUN/sysctls" ] || sysctl "${SYSCTLS[@]}" >"$RUN/sysctls"
  # Before Docker starts: if Docker enables forwarding itself, it also sets the FORWARD policy to DROP.
  sysctl -qw net.ipv4.ip_forward=1
}
