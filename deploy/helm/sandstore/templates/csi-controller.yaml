{{- /* Not labelled app: sandstore, because the make flows do not manage these objects. */}}
{{- $csi := default dict .Values.csi }}
{{- if and $csi.enabled (include "sandstore.hasController" .) }}
{{- $sidecars := include "sandstore.sidecars" . | fromYaml }}
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ quote $csi.className }}
  labels: {app: sandstore-csi}
provisioner: {{ quote $csi.driverName }}
allowVolumeExpansion: {{ not (empty $sidecars.resizer) }}
reclaimPolicy: Delete
{{- if $sidecars.snapshotter }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata:
  name: {{ quote $csi.className }}
  labels: {app: sandstore-csi}
driver: {{ quote $csi.driverName }}
deletionPolicy: Delete
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sandstore-csi
  labels: {app: sandstore-csi}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: sandstore-csi-{{ .Release.Namespace }}
  labels: {app: sandstore-csi}
rules:
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [get, list, watch, create, patch, delete]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, list, watch, update]}
  - {apiGroups: [""], resources: [events], verbs: [list, watch, create, update, patch]}
  - {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
  - {apiGroups: [storage.k8s.io], resources: [storageclasses, csinodes, volumeattributesclasses], verbs: [get, list, watch]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshots], verbs: [get, list, watch, update]}
  {{- if $sidecars.resizer }}
  - {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch]}
  {{- end }}
  {{- if $sidecars.snapshotter }}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotclasses], verbs: [get, list, watch]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents], verbs: [get, list, watch, update, patch]}
  - {apiGroups: [snapshot.storage.k8s.io], resources: [volumesnapshotcontents/status], verbs: [update, patch]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: sandstore-csi-{{ .Release.Namespace }}
  labels: {app: sandstore-csi}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: sandstore-csi-{{ .Release.Namespace }}}
subjects:
  - {kind: ServiceAccount, name: sandstore-csi, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sandstore-csi-controller
  labels: {app: sandstore-csi, component: csi-controller}
spec:
  # One at a time: the sidecars hold no election. Running pods do not need the controller.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app: sandstore-csi, component: csi-controller}
  template:
    {{- include "sandstore.workload" (list $ "csiController" (include "sandstore.csiControllerPod" $)) | nindent 4 }}
{{- end }}

{{/*
Not empty if the release runs the controller. Unless a value asks for it, a driver that was deployed without one stays
so: its users may run their own, or be unable to pull the sidecars.
*/}}
{{- define "sandstore.hasController" -}}
{{- $csi := .Values.csi }}
{{- $driver := lookup "apps/v1" "DaemonSet" .Release.Namespace "sandstore-csi-node" }}
{{- $owner := lookup "apps/v1" "Deployment" .Release.Namespace "sandstore-csi-controller" | dig "metadata" "annotations" "meta.helm.sh/release-name" "" }}
{{- if kindIs "bool" $csi.controller }}
{{- if $csi.controller }}true{{ end }}
{{- else if or (not $driver) (eq $owner .Release.Name) ($csi.sidecars).provisioner }}true{{ end }}
{{- end }}

{{/*
The sidecars' images, as YAML. The defaults are here so that --reuse-values gets them too. With a provisioner of the
user's own there are none, since the cluster may not reach their registry.
*/}}
{{- define "sandstore.sidecars" -}}
{{- $images := dict }}
{{- if not (.Values.csi.sidecars).provisioner }}
{{- $_ := set $images "provisioner" "registry.k8s.io/sig-storage/csi-provisioner:v5.3.0@sha256:bb057f866177d5f4139a1527e594499cbe0feeb67b63aaca8679dfdf0a6016f9" }}
{{- $_ = set $images "resizer" "registry.k8s.io/sig-storage/csi-resizer:v1.14.0@sha256:5e7cbb63fd497fa913caa21fee1a69f727c220c6fa83c5f8bb0995e2ad73a474" }}
{{- if .Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1" }}
{{- $_ = set $images "snapshotter" "registry.k8s.io/sig-storage/csi-snapshotter:v8.3.0@sha256:bc7be893ecc3ad524194aa6573b2f5c06cd469bdf21a500ab6c99c2ba1c4d64d" }}
{{- end }}
{{- end }}
{{- range $name, $image := .Values.csi.sidecars }}{{ if $image }}{{ $_ := set $images $name $image }}{{ end }}{{ end }}
{{- toYaml $images }}
{{- end }}

{{- define "sandstore.csiControllerPod" -}}
{{- $csi := .Values.csi }}
{{- $sidecars := include "sandstore.sidecars" . | fromYaml -}}
metadata:
  labels: {app: sandstore-csi, component: csi-controller, sandstore.io/client: "true"}
spec:
  serviceAccountName: sandstore-csi
  enableServiceLinks: false
  securityContext: {{ include "sandstore.user" $ }}
  {{- include "sandstore.pod" $ | nindent 2 }}
  containers:
    - name: plugin
      {{- include "sandstore.csiContainer" $ | nindent 6 }}
      args: [csi, /csi/csi.sock, --name={{ $csi.driverName }}]
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: socket, mountPath: /csi}
        - {name: certs, mountPath: /certs, readOnly: true}
        - {name: tmp, mountPath: /tmp}
    {{- range $name, $image := $sidecars }}
    - name: {{ $name }}
      image: {{ quote $image }}
      args:
        - --csi-address=/csi/csi.sock
        - --timeout=120s
        {{- if eq $name "resizer" }}
        - --handle-volume-inuse-error=false
        {{- end }}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 512Mi}
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: socket, mountPath: /csi}
    {{- end }}
  volumes:
    - {name: socket, emptyDir: {}}
    - {name: certs, secret: {secretName: sandstore-client-tls}}
    - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
{{- end }}
