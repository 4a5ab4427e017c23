# A volume for the nodes' Unix sockets, which replace TLS between pods on one machine. Sourced.
# shellcheck shell=bash
shares_sockets=''

# Adds the volume to the rendered manifests. It binds all pods that use it to one machine, so a cluster of several
# gets none, nor does a cloud, which may grow. Another storage class may be remote or unable to serve several pods.
share_sockets() {
  local machines next=\\$'\n'
  local volume='- {name: sockets, persistentVolumeClaim: {claimName: sandstore-sockets}}'
  local mount='- {name: sockets, mountPath: /run/sandstore'
  case ${SANDSTORE_SOCKET_DIR:-$(setting SANDSTORE_SOCKET_DIR)} in off) return 0 ;; esac
  [ "$STORAGE_CLASS" = "$OWN_CLASS" ] && ! has_load_balancer || return 0
  ask machines get nodes -o 'jsonpath={.items[*].metadata.name}'
  [[ $machines != *' '* ]] || return 0

  shares_sockets=yes
  cat >"$rendered/volume-sockets.yaml" <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: sandstore-sockets
  labels: {app: sandstore, $MARK: $1, component: sockets}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: $OWN_CLASS
  resources:
    requests: {storage: 1Gi}
YAML
  # The volume's root may be writable by all users, which a node rejects.
  swap statefulset-sandstore ' env:' "&$next            - {name: SANDSTORE_SOCKET_DIR, value: /run/sandstore/nodes}"
  swap statefulset-sandstore '- {name: data, mountPath: /data}' "&$next            $mount}"
  swap statefulset-sandstore ' volumes:' "&$next        $volume"
  if [ -n "$S3" ]; then
    swap gateway '- {name: certs, mountPath: /certs, readOnly: true}' "&$next            $mount, readOnly: true}"
    swap gateway ' volumes:' "&$next        $volume"
  fi
}
