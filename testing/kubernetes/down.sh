# Stops the cluster, deletes its state and restores the host's network and kernel settings.
# shellcheck shell=bash

unmount_below() {
  local point
  for _ in 1 2 3; do # a mount point may have several mounts
    awk -v top="$1" '$2 == top || index($2, top "/") == 1 { print $2 }' /proc/mounts | sort -r | while read -r point; do
      umount "$point" 2>/dev/null || umount -l "$point" 2>/dev/null || true
    done
  done
}

remove_cgroups() { find /sys/fs/cgroup/{,*/}"$1" -depth -type d -delete 2>/dev/null || true; }

down() {
  [ -d "$RUN" ] || { say "down"; return; } # no cluster was started
  local name id process link rules='KUBE-|CNI-' links=(cni0) family
  for name in cluster-addons dnsmasq kube-proxy kubelet kube-scheduler kube-controller-manager api-for-pods kube-apiserver etcd containerd; do stop $name; done
  # Pods and their shims outlive containerd.
  for id in "$KUBE_LAB"/containerd/runc/k8s.io/*/; do
    [ ! -d "$id" ] || runc --root "$KUBE_LAB/containerd/runc/k8s.io" delete --force "$(basename "$id")" 2>/dev/null || true
  done
  for process in /proc/[0-9]*; do
    [ "$process/exe" -ef "$SERVERS/containerd-shim-runc-v2" ] || continue
    kill -9 "${process#/proc/}" 2>/dev/null || true
  done
  for id in "$KUBE_LAB"/containerd/state/*.task/k8s.io/*/address; do
    [ ! -f "$id" ] || rm -f "$(sed 's,^unix://,,' "$id")"
  done
  stop registry
  if [ -f "$RUN/our-docker" ]; then
    if alive dockerd; then
      docker ps -aq | xargs -r docker rm -f >/dev/null 2>&1 || true
      docker network prune -f >/dev/null 2>&1 || true
    fi
    stop dockerd 30
    unmount_below "$PROGRAMS/docker"
    unmount_below /run/kube-current-docker
    rm -rf /run/kube-current-docker
    remove_cgroups docker
    rules+='|DOCKER|docker0'
    links+=(docker0)
  fi
  unmount_below "$KUBE_LAB"
  unmount_below /opt/local-path-provisioner
  remove_cgroups kubepods
  for link in $(ip -o link show master cni0 2>/dev/null | sed 's/^[0-9]*: \([^:@]*\).*/\1/') "${links[@]}"; do ip link del "$link" 2>/dev/null || true; done
  for name in $NODE_IP $DNS_IP; do ip addr del "$name/32" dev lo 2>/dev/null || true; done
  for family in iptables ip6tables; do
    { $family-save | grep -v -E "$rules" | $family-restore; } 2>/dev/null || true
  done
  [ ! -f "$RUN/sysctls" ] || sysctl -qp "$RUN/sysctls" || true
  find /var/log/containers -lname "$KUBE_LAB/*" -delete 2>/dev/null || true
  rm -rf --one-file-system "$KUBE_LAB"/{etcd,kubelet,containerd,cni,dns-hosts,pki,kubeconfig,kubelet-pki,pod-logs,run} \
    /opt/local-path-provisioner /var/lib/cni/results/{kube-lab,cni-loopback}-*
  say "down"
}
