# containerd, the kubelet, DNS, the volume provisioner and kube-proxy.
# shellcheck shell=bash

container_runtime() {
  local dir=$KUBE_LAB/containerd
  mkdir -p "$KUBE_LAB/cni" "$dir/registries/_default"
  cat >"$KUBE_LAB/cni/10-bridge.conflist" <<JSON
{"cniVersion": "0.4.0", "name": "kube-lab", "plugins": [
  {"type": "bridge", "bridge": "cni0", "isGateway": true, "ipMasq": true, "hairpinMode": true,
   "ipam": {"type": "host-local", "ranges": [[{"subnet": "$POD_CIDR"}]], "routes": [{"dst": "0.0.0.0/0"}], "dataDir": "$KUBE_LAB/cni/leases"}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
JSON
  # Without a [host] section, containerd 1.7 ignores the file and contacts the registry in the image's name.
  printf 'server = "%s"\n[host."%s"]\n' http://127.0.0.1:5000{,} >"$dir/registries/_default/hosts.toml"
  cat >"$dir/config.toml" <<TOML
version = 2
root = "$dir/root"
state = "$dir/state"
disabled_plugins = ["io.containerd.internal.v1.opt"]
grpc.address = "$SOCKET"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "$PAUSE"
restrict_oom_score_adj = true
netns_mounts_under_state_dir = true
disable_apparmor = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$KUBE_LAB/cni"}
registry = {config_path = "$dir/registries"}
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
options = {Root = "$dir/runc"}
TOML
  # The local registry is also the proxy, and forwards nothing, so the node reaches no other registry.
  start containerd env PATH="$SERVERS:$PATH" {HTTP_PROXY,HTTPS_PROXY}=http://127.0.0.1:5000 NO_PROXY=localhost,127.0.0.1 \
    "$SERVERS/containerd" --config "$dir/config.toml"
  await containerd 60 "$SERVERS/ctr" --address "$SOCKET" --connect-timeout 2s version
}

node() {
  mkdir -p "$KUBE_LAB/kubelet"
  cat >"$KUBE_LAB/kubelet.yaml" <<YAML
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $NODE_IP
authentication: {anonymous: {enabled: false}, x509: {clientCAFile: $PKI/ca.crt}, webhook: {enabled: true}}
authorization: {mode: Webhook}
cgroupDriver: cgroupfs
clusterDNS: [$DNS_IP]
clusterDomain: cluster.local
containerRuntimeEndpoint: unix://$SOCKET
evictionHard: {nodefs.available: "$THRESHOLD", imagefs.available: 1%, memory.available: 200Mi}
evictionPressureTransitionPeriod: 5s
failCgroupV1: false
failSwapOn: false
imageGCHighThresholdPercent: 100
podLogsDir: $KUBE_LAB/pod-logs
resolvConf: /dev/null
serializeImagePulls: false
syncFrequency: 5s
volumePluginDir: $KUBE_LAB/kubelet/flex
YAML
  start kubelet "$SERVERS/kubelet" --config="$KUBE_LAB/kubelet.yaml" --kubeconfig="$PKI/node.kubeconfig" --hostname-override="$NODE" \
    --node-ip="$NODE_IP" --root-dir="$KUBE_LAB/kubelet" --cert-dir="$KUBE_LAB/kubelet-pki" --oom-score-adj=0 --v=1
  : >>"$KUBE_LAB/dns-hosts"
  start dnsmasq dnsmasq --keep-in-foreground --no-daemon --conf-file=/dev/null --no-hosts --addn-hosts="$KUBE_LAB/dns-hosts" --listen-address="$DNS_IP" \
    --bind-interfaces --port=53 --no-resolv --local=/cluster.local/ --local-ttl=5 --neg-ttl=1 --max-ttl=5 --log-facility=- --user=root
  start cluster-addons "$(system_python)" "$HERE/addons.py" "$KUBE_LAB"
  await "the node" 180 ready
  start kube-proxy "$SERVERS/kube-proxy" --kubeconfig="$KUBECONFIG" --cluster-cidr="$POD_CIDR" --hostname-override="$NODE" \
    --proxy-mode=iptables --healthz-bind-address=127.0.0.1:10256 --metrics-bind-address=127.0.0.1:10249 --oom-score-adj=0 \
    --nodeport-addresses="$NODE_IP"/32,127.0.0.1/32 --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
  await kube-proxy 120 proxied
  # As in k3s and minikube, the provisioner comes with a class.
  "$BIN/kubectl" apply -f - >/dev/null <<YAML
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local-path}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
YAML
  await "the default service account" 120 "$BIN/kubectl" get serviceaccount default
}

# own_disk SIZE: other programs of the host cannot change its free space. It disappears when 'down' unmounts it.
own_disk() {
  local image=$KUBE_LAB/disk.img root=$KUBE_LAB/kubelet
  stop kubelet
  unmount_below "$root"
  truncate --size="$1" "$image"
  mkfs.ext4 -q -F -m 0 "$image"
  mount -o loop "$image" "$root"
  rm "$image"
  mkdir -p "$root/local-path" /opt/local-path-provisioner
  mount --bind "$root/local-path" /opt/local-path-provisioner
  node
}

proxied() { [[ $(iptables -w -t nat -S KUBE-SERVICES) == *10.96.0.1/32* ]]; }
system_python() { if [ -x /usr/bin/python3 ]; then echo /usr/bin/python3; else command -v python3; fi; }
ready() { [ "$("$BIN/kubectl" get node "$NODE" -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}')" = True ]; }
