{{- /* Not labelled app: sandstore, because the make flows do not manage these objects. */}}
{{- $csi := default dict .Values.csi }}
{{- if and $csi.enabled (dig "sidecars" "provisioner" "" $csi) }}
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ quote $csi.className }}
  labels: {app: sandstore-csi}
provisioner: {{ quote $csi.driverName }}
allowVolumeExpansion: {{ not (empty $csi.sidecars.resizer) }}
reclaimPolicy: Delete
{{- if $csi.sidecars.snapshotter }}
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
  {{- if $csi.sidecars.resizer }}
  - {apiGroups: [""], resources: [persistentvolumeclaims/status], verbs: [patch]}
  {{- end }}
  {{- if $csi.sidecars.snapshotter }}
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
    metadata:
      labels: {app: sandstore-csi, component: csi-controller, sandstore.io/client: "true"}
    spec:
      serviceAccountName: sandstore-csi
      enableServiceLinks: false
      securityContext: {{ include "sandstore.user" $ }}
      {{- include "sandstore.pod" $ | nindent 6 }}
      containers:
        - name: plugin
          {{- include "sandstore.csiContainer" $ | nindent 10 }}
          args: [csi, /csi/csi.sock, --name={{ $csi.driverName }}]
          securityContext: {{ include "sandstore.restricted" $ }}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: certs, mountPath: /certs, readOnly: true}
            - {name: tmp, mountPath: /tmp}
        {{- range $name, $image := $csi.sidecars }}
        {{- if $image }}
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
        {{- end }}
      volumes:
        - {name: socket, emptyDir: {}}
        - {name: certs, secret: {secretName: sandstore-client-tls}}
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
{{- end }}
