{{- /*
A StatefulSet's claim templates cannot be patched. Before an upgrade, this hook creates it again with the claims of the
value "disks", and replaces its pods. It exits at once if they have those claims.
*/}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace "sandstore" }}
{{- if or .Values.disks (gt (len (dig "spec" "volumeClaimTemplates" list $live)) 1) (lookup "v1" "ConfigMap" .Release.Namespace "sandstore-claims") }}
{{- $metadata := printf "name: sandstore-claims\nlabels: {%s}" (include "sandstore.labels" .) }}
{{- $hook := "helm.sh/hook: pre-upgrade, helm.sh/hook-delete-policy: \"before-hook-creation,hook-succeeded\"" }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- $metadata | nindent 2 }}
  annotations: { {{ $hook }}, helm.sh/hook-weight: "1"}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- $metadata | nindent 2 }}
  annotations: { {{ $hook }}, helm.sh/hook-weight: "1"}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [create]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: [sandstore], verbs: [list, update, delete]}
  - {apiGroups: [""], resources: [configmaps], verbs: [create]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [sandstore-claims], verbs: [list, delete]}
  - {apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [list, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- $metadata | nindent 2 }}
  annotations: { {{ $hook }}, helm.sh/hook-weight: "1"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sandstore-claims}
subjects:
  - {kind: ServiceAccount, name: sandstore-claims}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- $metadata | nindent 2 }}
  annotations: { {{ $hook }}, helm.sh/hook-weight: "2", helm.sh/hook-output-log-policy: hook-failed}
spec:
  backoffLimit: 0
  template:
    {{- include "sandstore.workload" (list $ "jobs" (include "sandstore.claimsPod" $)) | nindent 4 }}
{{- end }}

{{- define "sandstore.claimsPod" -}}
metadata:
  labels: { {{ include "sandstore.labels" $ }}, component: claims}
spec:
  serviceAccountName: sandstore-claims
  automountServiceAccountToken: true
  enableServiceLinks: false
  restartPolicy: Never
  securityContext: {{ include "sandstore.user" $ }}
  {{- include "sandstore.pod" $ | nindent 2 }}
  containers:
    - name: claims
      image: {{ quote .Values.image }}
      args:
        - manifests
        - claims
        - --namespace={{ .Release.Namespace }}
        {{- range (include "sandstore.disks" . | fromYaml).claims }}
        - {{ printf "%s:%s:%d" .name .storageClass (int .claimGb) | quote }}
        {{- end }}
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {cpu: "1", memory: 384Mi}
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
  volumes:
    - name: tmp
      emptyDir: {sizeLimit: 64Mi}
{{- end }}
