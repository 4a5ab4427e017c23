{{- /*
Three hooks. sandstore-drain removes the nodes beyond replicas before their pods stop; sandstore-scale waits for new ones;
sandstore-convert prepares the nodes for another profile.
A rollback runs the hooks of the revision that it returns to, so every revision has the first. Argo CD runs it before
every sync. It therefore decides at run time, from the ConfigMap below, which still has the previous size.
*/}}
{{- if not (include "sandstore.fixedSize" .) }}
{{- $wanted := include "sandstore.replicas" . | int }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace "sandstore" }}
{{- $running := dig "spec" "replicas" 0 $live | int }}
{{- $recorded := dig "metadata" "annotations" "sandstore.io/nodes" "0" $live | int }}
{{- $shrinks := or (not $live) (gt (max $running $recorded) $wanted) }}
{{- /* A hook's Job remains only if it did not finish. */}}
{{- $unfinished := or (lookup "batch/v1" "Job" .Release.Namespace "sandstore-drain") (lookup "batch/v1" "Job" .Release.Namespace "sandstore-scale") }}
{{- $hooks := dict "drain" (ternary "pre-rollback" "pre-upgrade,pre-rollback" (not (or $shrinks $unfinished))) }}
{{- if and (ge $wanted 3) (or .Values.voters $unfinished (and $live (lt $running $wanted))) }}
{{- $_ := set $hooks "scale" "post-install,post-upgrade" }}
{{- end }}
{{- if include "sandstore.changesProfile" . }}
{{- $_ := set $hooks "convert" "pre-upgrade" }}
{{- end }}
{{- /* Nodes that 'kubectl scale' added count only once the user names the size. Otherwise a rollback would remove them. */}}
{{- $applied := lookup "v1" "ConfigMap" .Release.Namespace "sandstore-size" | dig "data" "nodes" ($recorded | default $wanted) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: sandstore-size
  labels: { {{ include "sandstore.labels" $ }} }
data:
  nodes: {{ empty .Values.replicas | ternary (min $applied $wanted) $wanted | quote }}
{{- range $name, $events := $hooks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: sandstore-{{ $name }}
  labels: { {{ include "sandstore.labels" $ }} }
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    sandstore.io/nodes: {{ quote $wanted }}
spec:
  backoffLimit: 1
  template:
    {{- include "sandstore.workload" (list $ "jobs" (include "sandstore.hookPod" (list $ $name $wanted))) | nindent 4 }}
{{- end }}
{{- end }}

{{/* Takes the root, the hook's name and the number of nodes. */}}
{{- define "sandstore.hookPod" -}}
{{- $root := index . 0 }}
{{- $name := index . 1 }}
{{- $wanted := index . 2 -}}
metadata:
  labels: { {{ include "sandstore.labels" $root }}, component: scaling, sandstore.io/client: "true"}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{ include "sandstore.user" $root }}
  {{- include "sandstore.pod" $root | nindent 2 }}
  containers:
    - name: scale
      image: {{ quote $root.Values.image }}
      {{- if eq $name "drain" }}
      {{- /* Kubernetes expands $(NAME) and $$ in a command. */}}
      command: [sh, -c, {{ $root.Files.Get "files/drain.sh" | replace "$" "$$" | quote }}, drain.sh, {{ quote $wanted }}]
      {{- else if eq $name "convert" }}
      args: [profile, change, {{ quote (include "sandstore.profile" $root) }}, --no-wait, --memory-added, --timeout=90]
      {{- else }}
      args: [node, scale, {{ quote $wanted }}, --timeout=90{{ with $root.Values.voters }}, --voters={{ . }}{{ end }}]
      {{- end }}
      env:
        - {name: SANDSTORE_CERTS, value: /certs}
        - {name: SANDSTORE_SEEDS, value: {{ include "sandstore.addresses" $root | quote }}}
        {{- if eq $name "drain" }}
        - {name: APPLIED, valueFrom: {configMapKeyRef: {name: sandstore-size, key: nodes, optional: true}}}
        {{- if not (or $root.Values.replicas (include "sandstore.connected" $root)) }}
        - {name: IMPLICIT, value: "true"}
        {{- end }}
        {{- end }}
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {cpu: "1", memory: 384Mi}
      securityContext: {{ include "sandstore.restricted" $root }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: certs, mountPath: /certs, readOnly: true}
  volumes:
    - name: certs
      secret: {secretName: sandstore-client-tls{{ if eq $name "drain" }}, optional: true{{ end }}}
    - name: tmp
      emptyDir: {sizeLimit: 64Mi}
{{- end }}
