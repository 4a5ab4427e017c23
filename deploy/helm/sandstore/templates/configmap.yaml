# What differs from a node's defaults. The value "settings" is in the pod template, which Kubernetes versions.
apiVersion: v1
kind: ConfigMap
metadata:
  name: sandstore-config-helm
  labels: { {{ include "sandstore.labels" $ }} }
data:
  SANDSTORE_PROFILE: {{ include "sandstore.firstProfile" . | quote }}
  SANDSTORE_DATA_DIR: /data/sandstore
  SANDSTORE_CERTS: /certs
  SANDSTORE_DISCOVERY: dns
  SANDSTORE_NODES: {{ include "sandstore.founders" . | quote }}
  SANDSTORE_SERVICE: sandstore-headless
  {{- if eq .Values.environment "cloud" }}
  SANDSTORE_ETCD: https://etcd-cluster-0.etcd-cluster:2379,https://etcd-cluster-1.etcd-cluster:2379,https://etcd-cluster-2.etcd-cluster:2379
  {{- else }}
  SANDSTORE_ETCD: https://etcd-cluster:2379
  {{- end }}
  SANDSTORE_ETCD_CERTS: /etcd-certs
  SANDSTORE_ETCD_PREFIX: /sandstore
  SANDSTORE_HTTP: 0.0.0.0:9080
  SANDSTORE_POD_LABEL: sandstore.io/entry
  SANDSTORE_DRAIN_MS: "4000"
