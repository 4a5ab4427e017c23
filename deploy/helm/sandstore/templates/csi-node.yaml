{{- /* Not labelled app: sandstore, because the make flows do not manage these objects. */}}
{{- $csi := default dict .Values.csi }}
{{- if and $csi.enabled $csi.inline }}
{{- $home := printf "%s/plugins/%s" $csi.kubeletDir $csi.driverName }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ quote $csi.driverName }}
  labels: {app: sandstore-csi}
spec:
  attachRequired: false
  # Required for isolation: the kubelet then marks inline volumes, whatever their attributes claim.
  podInfoOnMount: true
  # The driver applies fsGroup itself, so the kubelet never walks a dataset. Immutable before Kubernetes 1.29.
  fsGroupPolicy: None
  volumeLifecycleModes: [Persistent, Ephemeral]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sandstore-csi-mount
  labels: {app: sandstore-csi, component: csi-mount}
spec:
  # The old pod serves until the new one is ready to take over its mount.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app: sandstore-csi, component: csi-mount}
  template:
    {{- include "sandstore.workload" (list $ "csiMount" (include "sandstore.csiMountPod" $)) | nindent 4 }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sandstore-csi-node
  labels: {app: sandstore-csi, component: csi-node}
spec:
  selector:
    matchLabels: {app: sandstore-csi, component: csi-node}
  template:
    {{- include "sandstore.workload" (list $ "csiNode" (include "sandstore.csiNodePod" $)) | nindent 4 }}
{{- end }}

{{- define "sandstore.csiMountPod" -}}
{{- $csi := default dict .Values.csi }}
{{- $home := printf "%s/plugins/%s" $csi.kubeletDir $csi.driverName -}}
metadata:
  labels: {app: sandstore-csi, component: csi-mount, sandstore.io/client: "true"}
spec:
  {{- include "sandstore.csiMachinePod" $ | nindent 2 }}
  # The mount reads a caller's supplementary groups from /proc.
  hostPID: true
  # Up to 60 s until another pod holds the mount, and 100 s to flush.
  terminationGracePeriodSeconds: 180
  containers:
    - name: mount
      image: {{ quote .Values.image }}
      command: [sh, -ec]
      args:
        - |
          rm -f /tmp/ready
          chmod 700 /plugin
          # A call on an inherited mount would wait for this pod.
          grep -q " /plugin/mount " /proc/self/mounts || mkdir -p /plugin/mount
          exec /opt/jre/bin/java --enable-native-access=ALL-UNNAMED -Xmx96m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
            -cp /opt/sandstore/sandstore-cli-current.jar io.sandstore.cli.Main \
            mount --allow-other --hide-privileges --handover=/handover --ready-file=/tmp/ready /plugin/mount
      env:
        - {name: SANDSTORE_CERTS, value: /certs}
        - {name: SANDSTORE_SEEDS, value: {{ include "sandstore.addresses" . | quote }}}
        # Nodes get new addresses when their pods are replaced.
        - {name: JAVA_TOOL_OPTIONS, value: "-Dsun.net.inetaddr.ttl=5 -Dsun.net.inetaddr.negative.ttl=0"}
      # No liveness probe and no memory limit: both would kill the supervisor together with the mount.
      readinessProbe:
        exec: {command: [test, -e, /tmp/ready]}
        periodSeconds: 5
        timeoutSeconds: 5
      resources:
        requests: {cpu: 100m, memory: 768Mi}
      securityContext: {privileged: true, readOnlyRootFilesystem: true}
      volumeMounts:
        - {name: plugin, mountPath: /plugin, mountPropagation: Bidirectional}
        - {name: handover, mountPath: /handover}
        # Its mount table shows whether volumes are in use.
        - {name: pods, mountPath: /pods, mountPropagation: HostToContainer}
        - {name: certs, mountPath: /certs, readOnly: true}
        - {name: tmp, mountPath: /tmp}
        {{- if .Values.socketVolume }}
        - {name: sockets, mountPath: /run/sandstore, readOnly: true}
        {{- end }}
  volumes:
    {{- with .Values.socketVolume }}
    - {{ merge (dict "name" "sockets") . | toJson }}
    {{- end }}
    - {name: plugin, hostPath: {path: {{ $home }}, type: DirectoryOrCreate}}
    - {name: handover, hostPath: {path: {{ $home }}/handover, type: DirectoryOrCreate}}
    - {name: pods, hostPath: {path: {{ $csi.kubeletDir }}/pods, type: Directory}}
    - {name: certs, secret: {secretName: sandstore-client-tls}}
    - {name: tmp, emptyDir: {}}
{{- end }}

{{- define "sandstore.csiNodePod" -}}
{{- $csi := default dict .Values.csi }}
{{- $home := printf "%s/plugins/%s" $csi.kubeletDir $csi.driverName -}}
metadata:
  labels: {app: sandstore-csi, component: csi-node, sandstore.io/client: "true"}
spec:
  {{- include "sandstore.csiMachinePod" $ | nindent 2 }}
  # This pod holds the mount while no mount pod runs, and then waits up to 60 s for one.
  terminationGracePeriodSeconds: 180
  containers:
    - name: plugin
      {{- include "sandstore.csiContainer" $ | nindent 6 }}
      args:
        - csi
        - {{ $home }}/csi.sock
        - --name={{ $csi.driverName }}
        - --node=$(NODE_NAME)
        - --mount={{ $home }}/mount
        - --handover=/handover
        - --register=/registry/{{ $csi.driverName }}.sock
        - --inline-max-bytes={{ $csi.inline.maxSize }}
        - --inline-max-files={{ int64 $csi.inline.maxFiles }}
        - --inline-max-volumes={{ int64 $csi.inline.maxVolumes }}
      startupProbe:
        exec: {command: [test, -S, /registry/{{ $csi.driverName }}.sock]}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 90
      securityContext: {privileged: true, readOnlyRootFilesystem: true}
      volumeMounts:
        - {name: plugin, mountPath: {{ $home }}, mountPropagation: HostToContainer}
        - {name: pods, mountPath: {{ $csi.kubeletDir }}/pods, mountPropagation: Bidirectional}
        - {name: handover, mountPath: /handover}
        - {name: registry, mountPath: /registry}
        - {name: certs, mountPath: /certs, readOnly: true}
        - {name: tmp, mountPath: /tmp}
  volumes:
    - {name: plugin, hostPath: {path: {{ $home }}, type: DirectoryOrCreate}}
    - {name: pods, hostPath: {path: {{ $csi.kubeletDir }}/pods, type: Directory}}
    - {name: handover, hostPath: {path: {{ $home }}/handover, type: DirectoryOrCreate}}
    - {name: registry, hostPath: {path: {{ $csi.kubeletDir }}/plugins_registry, type: Directory}}
    - {name: certs, secret: {secretName: sandstore-client-tls}}
    - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
{{- end }}
