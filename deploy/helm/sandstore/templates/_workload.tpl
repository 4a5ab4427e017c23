{{/*
A pod template with the user's values from workloads.NAME. Takes the root, NAME and the template's text.
The first container is the workload's own. Without values the text is unchanged, which deploy/generate.sh relies on.
*/}}
{{- define "sandstore.workload" -}}
{{- $name := index . 1 }}
{{- with get (default dict (index . 0).Values.workloads) $name }}
{{- $pod := index $ 2 | fromYaml }}
{{- with $pod.Error }}{{ fail (printf "the pod template of %s is invalid: %s" $name .) }}{{ end }}
{{- $spec := $pod.spec }}
{{- range $label, $_ := .labels }}
  {{- if or (hasKey $pod.metadata.labels $label) (has $label (list "sandstore.io/instance" "sandstore.io/entry")) }}
    {{- fail (printf "workloads.%s.labels cannot set %s: the chart selects pods by it" $name $label) }}
  {{- end }}
{{- end }}
{{- range $key, $given := pick . "labels" "annotations" }}
  {{- $_ := set $pod.metadata $key (mergeOverwrite (default dict (get $pod.metadata $key)) $given) }}
{{- end }}
{{- with .nodeSelector }}{{ $_ := set $spec "nodeSelector" (mergeOverwrite (default dict $spec.nodeSelector) .) }}{{ end }}
{{- with .tolerations }}{{ $_ := set $spec "tolerations" (concat $spec.tolerations .) }}{{ end }}
{{- range $kind, $rules := .affinity }}{{ $_ := set $spec "affinity" (set (default dict $spec.affinity) $kind $rules) }}{{ end }}
{{- with .priorityClassName }}{{ $_ := set $spec "priorityClassName" . }}{{ end }}
{{- with .resources }}
  {{- $resources := deepCopy . }}
  {{- if eq $name "nodes" }}
    {{- range $bound := list "requests" "limits" }}
      {{- $given := default dict (get $resources $bound) }}
      {{- if hasKey $given "memory" }}
        {{- fail (printf "workloads.nodes.resources.%s.memory cannot be set: use nodeMb and cacheMb, which also size the heap" $bound) }}
      {{- end }}
      {{- $_ := set $resources $bound (set $given "memory" (first $spec.containers).resources.limits.memory) }}
    {{- end }}
  {{- end }}
  {{- range append (default list $spec.initContainers) (first $spec.containers) }}{{ $_ := set . "resources" $resources }}{{ end }}
{{- end }}
{{- toYaml $pod }}
{{- else }}
{{- index $ 2 }}
{{- end }}
{{- end }}
