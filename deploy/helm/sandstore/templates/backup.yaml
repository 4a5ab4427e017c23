{{- if (.Values.backup).enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: sandstore-backup
  labels: { {{ include "sandstore.labels" $ }}, component: backup}
spec:
  schedule: {{ .Values.backup.schedule | default "43 2 * * *" | quote }}
  {{- if .Values.backup.suspend }}
  suspend: true
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata:
      labels: { {{ include "sandstore.labels" $ }}, component: backup}
    spec:
      backoffLimit: 3
      # Eight days, after which a backup's snapshot expires.
      activeDeadlineSeconds: 691200
      template:
        {{- include "sandstore.workload" (list $ "backup" (include "sandstore.backupPod" $)) | nindent 8 }}
{{- end }}

{{- define "sandstore.backupPod" -}}
{{- $backup := .Values.backup }}
{{- $store := default dict $backup.store -}}
metadata:
  labels: { {{ include "sandstore.labels" $ }}, component: backup, sandstore.io/client: "true"}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{ include "sandstore.user" $ | fromYaml | merge (dict "fsGroup" 10001 "fsGroupChangePolicy" "OnRootMismatch") | toJson }}
  {{- include "sandstore.pod" $ | nindent 2 }}
  containers:
    - name: backup
      image: {{ quote .Values.image }}
      args:
        - backup
        {{- if or $backup.accounts (not (hasKey $backup "accounts")) }}
        - --accounts
        {{- end }}
        {{- $keep := default dict $backup.keep }}
        {{- if compact (values $keep) }}
        - --prune
        {{- end }}
        {{- range $rule, $value := $keep }}
        {{- if $value }}
        - --keep-{{ $rule }}={{ $value }}
        {{- end }}
        {{- end }}
        {{- if $backup.keySecret }}
        - --key-file=/key/key
        {{- end }}
        {{- /* Kubernetes expands $(NAME) in arguments. */}}
        - {{ $backup.source | default "/" | replace "$" "$$" | quote }}
        - {{ $backup.url | default "/backup/repository" | replace "$" "$$" | quote }}
      env:
        {{- include "sandstore.storeEnv" $store | nindent 8 }}
        - {name: SANDSTORE_SEEDS, value: {{ include "sandstore.addresses" . | quote }}}
      resources:
        requests: {cpu: 100m, memory: 640Mi}
        limits: {cpu: "2", memory: 640Mi}
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: certs, mountPath: /certs, readOnly: true}
        {{- if $backup.claim }}
        - {name: repository, mountPath: /backup}
        {{- end }}
        {{- if $backup.keySecret }}
        - {name: key, mountPath: /key, readOnly: true}
        {{- end }}
        {{- if $store.caSecret }}
        - {name: origin-ca, mountPath: /origin-ca, readOnly: true}
        {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    - {name: certs, secret: {secretName: sandstore-client-tls}}
    {{- with $backup.claim }}
    - {name: repository, persistentVolumeClaim: {claimName: {{ quote . }}}}
    {{- end }}
    {{- with $backup.keySecret }}
    - {name: key, secret: {secretName: {{ quote . }}, defaultMode: 288, items: [{key: key, path: key}]}}
    {{- end }}
    {{- with $store.caSecret }}
    - {name: origin-ca, secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}}
    {{- end }}
{{- end }}
