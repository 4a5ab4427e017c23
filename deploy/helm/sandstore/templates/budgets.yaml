{{- if eq .Values.environment "cloud" }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sandstore
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: sandstore, component: node}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd-cluster
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: sandstore, component: etcd}
{{- end }}
