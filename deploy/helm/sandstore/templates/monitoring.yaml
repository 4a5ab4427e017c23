{{- $labels := printf "{%s}" (include "sandstore.labels" .) | fromYaml }}
{{- range $name, $values := pick (default dict .Values.monitoring) "serviceMonitor" "prometheusRule" }}
  {{- range $label, $_ := ($values).labels }}
    {{- if hasKey $labels $label }}{{ fail (printf "monitoring.%s.labels cannot set %s: 'make k8s-destroy' finds the object by it" $name $label) }}{{ end }}
  {{- end }}
{{- end }}
{{- $monitor := default dict (.Values.monitoring).serviceMonitor }}
{{- if $monitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: sandstore
  labels: {{ merge (dict) $labels (default dict $monitor.labels) | toJson }}
spec:
  selector:
    matchLabels: {{ toJson $labels }}
  endpoints:
    {{- /* The alert rules take every job named sandstore* for a node. */}}
    {{- $endpoints := list (dict "part" "nodes" "port" "http" "path" "/metrics" "job" "sandstore" "host" "sandstore-headless") }}
    {{- if .Values.s3.enabled }}
    {{- $endpoints = append $endpoints (dict "part" "s3" "port" "s3" "path" "/-/metrics" "job" "s3-gateway" "host" "sandstore-s3") }}
    {{- end }}
    {{- range $endpoints }}
    {{- $secret := include "sandstore.httpsSecret" (list $ .part) }}
    - port: {{ .port }}
      path: {{ .path }}
      interval: {{ $monitor.interval | default "15s" | quote }}
      {{- if $secret }}
      scheme: https
      tlsConfig: {{ $monitor.tlsConfig | default (dict "serverName" .host "ca" (dict "secret" (dict "name" $secret "key" "ca.crt"))) | toJson }}
      {{- end }}
      relabelings:
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
        - {action: replace, replacement: {{ .job }}, targetLabel: job}
    {{- end }}
{{- end }}
{{- $alerts := default dict (.Values.monitoring).prometheusRule }}
{{- if $alerts.enabled }}
{{- /* One Prometheus may watch several releases, so each rule reads and labels only this namespace. */}}
{{- $rules := .Files.Get "files/alerts.yml" | fromYaml }}
{{- $scoped := printf "${1}{namespace=%q}" .Release.Namespace }}
{{- range $rules.groups }}
{{- range .rules }}
{{- $_ := set . "expr" (regexReplaceAll `\b(up|process_\w+|sandstore[_:][\w:]+)\b` .expr $scoped | replace "}{" ",") }}
{{- $_ = set . "labels" (set (default dict .labels) "namespace" $.Release.Namespace) }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: sandstore
  labels: {{ merge (dict) $labels (default dict $alerts.labels) | toJson }}
spec:
  {{- toYaml $rules | nindent 2 }}
{{- end }}
