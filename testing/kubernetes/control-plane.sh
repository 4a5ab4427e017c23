# The certificates, etcd, the API server, the controllers and the scheduler.
# shellcheck shell=bash

# Creates a CA, certificates for an admin, the API server and the node, and the kubeconfig.
certificates() {
  [ -f "$KUBE_LAB/kubeconfig" ] && return
  mkdir -p "$PKI"
  openssl req -x509 -newkey rsa:2048 -nodes -keyout "$PKI/ca.key" -out "$PKI/ca.crt" -days 3650 -subj /CN=kube-lab-ca 2>/dev/null
  openssl genrsa -out "$PKI/sa.key" 2048 2>/dev/null
  openssl rsa -in "$PKI/sa.key" -pubout -out "$PKI/sa.pub" 2>/dev/null
  issue() { # NAME SUBJECT EXTENSION
    openssl req -newkey rsa:2048 -nodes -keyout "$PKI/$1.key" -out "$PKI/$1.csr" -subj "$2" 2>/dev/null
    openssl x509 -req -in "$PKI/$1.csr" -CA "$PKI/ca.crt" -CAkey "$PKI/ca.key" -CAcreateserial -out "$PKI/$1.crt" -days 3650 \
      -extfile <(echo "$3") 2>/dev/null
  }
  config() { # NAME FILE
    local k=("$BIN/kubectl" --kubeconfig="$2.new" config)
    rm -f "$2.new"
    "${k[@]}" set-cluster kube-lab --server=https://127.0.0.1:6443 --certificate-authority="$PKI/ca.crt" --embed-certs
    "${k[@]}" set-credentials "$1" --client-certificate="$PKI/$1.crt" --client-key="$PKI/$1.key" --embed-certs
    "${k[@]}" set-context "$CONTEXT" --cluster=kube-lab --user="$1"
    "${k[@]}" use-context "$CONTEXT"
    mv "$2.new" "$2"
  }
  issue apiserver /CN=kube-apiserver "subjectAltName=IP:127.0.0.1,IP:10.96.0.1,IP:$NODE_IP,DNS:localhost,DNS:kubernetes,DNS:kubernetes.default,DNS:kubernetes.default.svc,DNS:kubernetes.default.svc.cluster.local"
  issue admin /O=system:masters/CN=admin extendedKeyUsage=clientAuth
  issue node /O=system:nodes/CN=system:node:"$NODE" extendedKeyUsage=clientAuth
  config node "$PKI/node.kubeconfig" >/dev/null
  config admin "$KUBECONFIG" >/dev/null
}

control_plane() {
  local address
  for address in $NODE_IP $DNS_IP; do ip addr replace "$address/32" dev lo; done
  start etcd "$SERVERS/etcd" --name kube --data-dir "$KUBE_LAB/etcd" --listen-client-urls http://127.0.0.1:23790 \
    --advertise-client-urls http://127.0.0.1:23790 --listen-peer-urls http://127.0.0.1:23800 \
    --initial-advertise-peer-urls http://127.0.0.1:23800 --initial-cluster kube=http://127.0.0.1:23800
  await etcd 60 curl -sf http://127.0.0.1:23790/health
  start kube-apiserver "$SERVERS/kube-apiserver" --etcd-servers=http://127.0.0.1:23790 --service-cluster-ip-range="$SERVICE_CIDR" \
    --secure-port=6443 --bind-address=127.0.0.1 --advertise-address="$NODE_IP" --client-ca-file="$PKI/ca.crt" \
    --tls-cert-file="$PKI/apiserver.crt" --tls-private-key-file="$PKI/apiserver.key" \
    --kubelet-preferred-address-types=InternalIP --kubelet-client-certificate="$PKI/admin.crt" --kubelet-client-key="$PKI/admin.key" \
    --service-account-key-file="$PKI/sa.pub" --service-account-signing-key-file="$PKI/sa.key" \
    --service-account-issuer=https://kubernetes.default.svc.cluster.local --authorization-mode=Node,RBAC --allow-privileged=true \
    --enable-admission-plugins=NodeRestriction,PodSecurity --v=1
  # Pods reach the API server at the address that it advertises.
  start api-for-pods socat "TCP-LISTEN:6443,bind=$NODE_IP,fork,reuseaddr" TCP:127.0.0.1:6443
  await "the API server" 180 "$BIN/kubectl" get --raw=/readyz
  # No leader election: on a busy machine the only candidate would miss a renewal and exit.
  start kube-controller-manager "$SERVERS/kube-controller-manager" --kubeconfig="$KUBECONFIG" --allocate-node-cidrs=false \
    --root-ca-file="$PKI/ca.crt" --service-account-private-key-file="$PKI/sa.key" --flex-volume-plugin-dir="$KUBE_LAB/kubelet/flex" \
    --use-service-account-credentials=true --leader-elect=false --secure-port=0 --v=1
  start kube-scheduler "$SERVERS/kube-scheduler" --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 --v=1
}
