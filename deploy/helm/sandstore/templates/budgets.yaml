{{- if eq .Values.environment "cloud" }}
{{- $budgets := dict "sandstore" "node" "etcd-cluster" "etcd" }}
{{- if .Values.s3.enabled }}{{ $_ := set $budgets "sandstore-s3" "s3" }}{{ end }}
{{- range $name, $component := $budgets }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: sandstore, component: {{ $component }}}
{{- end }}
{{- end }}
