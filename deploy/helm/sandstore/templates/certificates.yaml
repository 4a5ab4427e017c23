{{- define "sandstore.certificatesJob" -}}
backoffLimit: 3
template:
  {{- include "sandstore.workload" (list $ "jobs" (include "sandstore.certificatesPod" $)) | nindent 2 }}
{{- end }}

{{- $generate := eq .Values.tls.mode "generate" }}
{{- $job := include "sandstore.certificatesJob" . }}
# This account can access only Sand Store's own Secrets.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sandstore-certificates
  labels: { {{ include "sandstore.labels" $ }} }
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sandstore-certificates
  labels: { {{ include "sandstore.labels" $ }} }
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames:
      - sandstore-authorities
      - sandstore-client-tls
      - sandstore-etcd-tls
      - etcd-cluster-tls
      - sandstore-s3
      {{- range until (include "sandstore.prepared" . | int) }}
      - sandstore-{{ . }}-tls
      {{- end }}
      {{- if include "sandstore.httpsHosts" . }}
      - sandstore-https-tls
      {{- end }}
    {{- if $generate }}
    verbs: [get, create, patch]
    {{- else }}
    verbs: [get]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [sandstore-s3]
    verbs: [create, patch]
    {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sandstore-certificates
  labels: { {{ include "sandstore.labels" $ }} }
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sandstore-certificates}
subjects:
  - {kind: ServiceAccount, name: sandstore-certificates}
---
# Creates or checks the certificates, and creates etcd's users. Not a hook, since it needs the running etcd.
# A Job cannot be changed, so its name depends on its contents.
apiVersion: batch/v1
kind: Job
metadata:
  name: sandstore-setup-{{ sha256sum $job | trunc 10 }}
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  {{- $job | nindent 2 }}
{{- if $generate }}
---
# Renews the certificates 90 days before they expire.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: sandstore-certificates
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Replace
  successfulJobsHistoryLimit: 1
  jobTemplate:
    metadata:
      labels: { {{ include "sandstore.labels" $ }} }
    spec:
      {{- $job | nindent 6 }}
{{- end }}

{{- define "sandstore.certificatesPod" -}}
metadata:
  labels: { {{ include "sandstore.labels" $ }}, component: certificates}
spec:
  serviceAccountName: sandstore-certificates
  automountServiceAccountToken: true
  enableServiceLinks: false
  restartPolicy: Never
  securityContext: {{ include "sandstore.user" $ }}
  {{- include "sandstore.pod" $ | nindent 2 }}
  containers:
    - name: certificates
      image: {{ quote $.Values.image }}
      {{- $onMachine := and (eq .Values.tls.mode "generate") (eq (include "sandstore.httpsSecret" (list . "s3")) "sandstore-https-tls") (eq (include "sandstore.s3ServiceType" .) "NodePort") }}
      {{- $args := list "certs" "maintain-secrets" }}
      {{- if and .Values.s3.enabled (not .Values.s3.keysSecret) }}{{ $args = append $args "--s3-key" }}{{ end }}
      {{- $nodes := include "sandstore.founders" . }}
      {{- if ne .Values.tls.mode "generate" }}
      {{- $args = append $args "--existing" }}
      {{- $nodes = include "sandstore.replicas" . }}
      {{- else if include "sandstore.httpsHosts" . }}
      {{- $args = append $args (printf "--https-host=%s%s" (include "sandstore.httpsHosts" .) (ternary ",$(HOST_IP)" "" $onMachine) | quote) }}
      {{- end }}
      args: [{{ join ", " $args }}, --nodes={{ $nodes }}, --max-nodes={{ include "sandstore.prepared" . }}, --instance=helm, --etcd-prefix=/sandstore]
      {{- if $onMachine }}
      env:
        - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
      {{- end }}
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {cpu: "1", memory: 384Mi}
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
  volumes:
    - name: tmp
      emptyDir: {medium: Memory, sizeLimit: 32Mi}
{{- end }}
