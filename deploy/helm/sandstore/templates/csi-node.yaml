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
  fsGroupPolicy: None
  volumeLifecycleModes: [Persistent, Ephemeral]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: sandstore-csi-mount
  labels: {app: sandstore-csi, component: csi-mount}
spec:
  # Replacing this pod disconnects every volume on its machine: drain the machine first.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: sandstore-csi, component: csi-mount}
  template:
    metadata:
      labels: {app: sandstore-csi, component: csi-mount, sandstore.io/client: "true"}
    spec:
      {{- include "sandstore.csiMachinePod" $ | nindent 6 }}
      # The mount reads a caller's supplementary groups from /proc.
      hostPID: true
      containers:
        - name: mount
          image: {{ quote .Values.image }}
          command: [sh, -ec]
          args:
            - |
              # A killed predecessor leaves its dead mount.
              while umount --lazy --no-canonicalize /plugin/mount 2>/dev/null; do :; done
              chmod 700 /plugin
              mkdir -p /plugin/mount
              : >/tmp/mount.log
              /opt/jre/bin/java --enable-native-access=ALL-UNNAMED -cp /opt/sandstore/sandstore-cli-current.jar \
                io.sandstore.cli.Main mount --allow-other --log /tmp/mount.log /plugin/mount >/tmp/started
              keeper=$(sed -n 's/.*supervised by process \([0-9]*\).*/\1/p' /tmp/started)
              trap 'kill "$keeper"; wait; exit 0' TERM
              tail --pid="$keeper" -n +1 -q -f /tmp/started /tmp/mount.log &
              wait
              exit 1
          env:
            - {name: SANDSTORE_CERTS, value: /certs}
            - {name: SANDSTORE_SEEDS, value: {{ include "sandstore.addresses" . | quote }}}
            # Nodes get new addresses when their pods are replaced.
            - {name: JAVA_TOOL_OPTIONS, value: "-Dsun.net.inetaddr.ttl=5 -Dsun.net.inetaddr.negative.ttl=0"}
          # No liveness probe and no memory limit: both would kill the supervisor together with the mount.
          readinessProbe:
            exec: {command: [grep, -q, " /plugin/mount fuse.sandstore ", /proc/self/mounts]}
            periodSeconds: 10
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 768Mi}
          securityContext: {privileged: true, readOnlyRootFilesystem: true}
          volumeMounts:
            - {name: plugin, mountPath: /plugin, mountPropagation: Bidirectional}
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
        - {name: certs, secret: {secretName: sandstore-client-tls}}
        - {name: tmp, emptyDir: {}}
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
    metadata:
      labels: {app: sandstore-csi, component: csi-node, sandstore.io/client: "true"}
    spec:
      {{- include "sandstore.csiMachinePod" $ | nindent 6 }}
      containers:
        - name: plugin
          {{- include "sandstore.csiContainer" $ | nindent 10 }}
          args:
            - csi
            - {{ $home }}/csi.sock
            - --name={{ $csi.driverName }}
            - --node=$(NODE_NAME)
            - --mount={{ $home }}/mount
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
            - {name: registry, mountPath: /registry}
            - {name: certs, mountPath: /certs, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: plugin, hostPath: {path: {{ $home }}, type: DirectoryOrCreate}}
        - {name: pods, hostPath: {path: {{ $csi.kubeletDir }}/pods, type: Directory}}
        - {name: registry, hostPath: {path: {{ $csi.kubeletDir }}/plugins_registry, type: Directory}}
        - {name: certs, secret: {secretName: sandstore-client-tls}}
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
{{- end }}
