{{- $sizes := include "sandstore.sizes" . | fromYaml }}
{{- $replicas := include "sandstore.replicas" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sandstore
  labels: { {{ include "sandstore.labels" $ }}, component: node}
  annotations:
    sandstore.io/fixed: {{ include "sandstore.fixed" . | quote }}
    sandstore.io/choices: ENVIRONMENT={{ .Values.environment }} REPLICAS={{ include "sandstore.founders" . }}
    sandstore.io/nodes: {{ quote $replicas }}
    {{- with include "sandstore.volatilePods" . }}
    sandstore.io/pods: {{ quote . }}
    {{- end }}
spec:
  serviceName: sandstore-headless
  replicas: {{ $replicas }}
  # A pod is ready only in a quorum, so all start at once. Updates still replace one at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: {partition: 0}
  revisionHistoryLimit: 10
  selector:
    matchLabels: { {{ include "sandstore.labels" $ }}, component: node}
  template:
    {{- include "sandstore.workload" (list $ "nodes" (include "sandstore.nodePod" $)) | nindent 4 }}
  # With the API server's defaults, so that a second 'kubectl apply' reports no change.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      status: {phase: Pending}
      metadata:
        name: data
        {{- with include "sandstore.claimProfile" . }}
        annotations: {sandstore.io/profile: {{ . }}}
        {{- end }}
        labels: { {{ include "sandstore.labels" $ }}, component: node}
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        storageClassName: {{ quote $sizes.storageClass }}
        resources:
          requests: {storage: {{ int $sizes.claimGb }}Gi}
    {{- range (include "sandstore.disks" . | fromYaml).claims }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      status: {phase: Pending}
      metadata:
        name: {{ .name }}
        labels: { {{ include "sandstore.labels" $ }}, component: node}
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        storageClassName: {{ quote .storageClass }}
        resources:
          requests: {storage: {{ int .claimGb }}Gi}
    {{- end }}

{{- define "sandstore.nodePod" -}}
{{- $sizes := include "sandstore.sizes" . | fromYaml }}
{{- $founders := include "sandstore.founders" . | int }}
{{- $prepared := include "sandstore.prepared" . | int }}
{{- $disks := include "sandstore.disks" . | fromYaml }}
{{- $edge := eq .Values.environment "edge" }}
{{- $https := include "sandstore.httpsSecret" (list . "nodes") }}
{{- $scheme := ternary ", scheme: HTTPS" "" (ne $https "") -}}
metadata:
  labels: { {{ include "sandstore.labels" $ }}, component: node, sandstore.io/entry: "true"}
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "9080"
    prometheus.io/path: /metrics
    {{- if $https }}
    prometheus.io/scheme: https
    {{- end }}
spec:
  serviceAccountName: sandstore
  automountServiceAccountToken: true
  # Kubernetes would set SANDSTORE_CLIENT_SERVICE_HOST and the like, which a node rejects.
  enableServiceLinks: false
  # Covers the handover, 4 s for the Service to drop the pod, and requests in flight.
  terminationGracePeriodSeconds: 30
  securityContext:
    runAsNonRoot: true
    runAsUser: 10001
    runAsGroup: 10001
    fsGroup: 10001
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  {{- include "sandstore.pod" $ | nindent 2 }}
  {{- with .Values.nodeSelector }}
  nodeSelector: {{ toJson . }}
  {{- end }}
  {{- if eq .Values.environment "cloud" }}
  {{- include "sandstore.spread" "node" | nindent 2 }}
  {{- else if eq .Values.environment "laptop" }}
  affinity:
    nodeAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference:
            matchExpressions:
              - {key: sandstore.io/storage, operator: In, values: [ssd]}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: { {{ include "sandstore.labels" $ }}, component: node}
  {{- end }}
  containers:
    - name: sandstore
      image: {{ quote $.Values.image }}
      imagePullPolicy: {{ ternary "IfNotPresent" "Always" $edge }}
      envFrom:
        - configMapRef: {name: sandstore-config-helm}
      env:
        - name: SANDSTORE_NAME
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        - {name: SANDSTORE_CERTS, value: "$(SANDSTORE_CERTS)/$(SANDSTORE_NAME)"}
        - {name: SANDSTORE_KEY_FILE, value: /key/key.pem}
        - {name: SANDSTORE_HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: SANDSTORE_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        {{- if ne (include "sandstore.profile" .) (include "sandstore.firstProfile" .) }}
        - {name: SANDSTORE_PROFILE, value: {{ quote (include "sandstore.profile" .) }}}
        {{- end }}
        {{- if $https }}
        - {name: SANDSTORE_HTTP_CERT, value: /https}
        {{- end }}
        {{- if and .Values.socketVolume (not (hasKey (default dict .Values.settings) "SANDSTORE_SOCKET_DIR")) }}
        {{- /* The volume's root may be writable by all users, which a node rejects. */}}
        - {name: SANDSTORE_SOCKET_DIR, value: /run/sandstore/nodes}
        {{- end }}
        {{- with include "sandstore.javaOptions" $sizes }}
        - {name: _JAVA_OPTIONS, value: {{ quote . }}}
        {{- end }}
        {{- if lt (int $sizes.nodeMb) (int $sizes.memory.SMALL_BELOW_MB) }}
        - {name: SANDSTORE_BUFFERS, value: "2"}
        {{- end }}
        {{- with int $sizes.cacheMb }}
        - {name: SANDSTORE_MEMORY_MB, value: {{ quote . }}}
        {{- end }}
        {{- with $disks.entries }}
        - {name: SANDSTORE_DISKS, value: {{ join "," . | quote }}}
        {{- end }}
        {{- with .Values.capacityGb }}
        - {name: SANDSTORE_CAPACITY_MB, value: {{ mul . 1024 | quote }}}
        {{- end }}
        {{- with .Values.eviction }}
        - {name: SANDSTORE_EVICTION, value: {{ quote . }}}
        {{- end }}
        {{- range $name, $value := .Values.settings }}
        - {name: {{ $name }}, value: {{ kindIs "string" $value | ternary $value (int64 $value) | quote }}}
        {{- end }}
      ports:
        - {name: client, containerPort: 9070}
        - {name: http, containerPort: 9080}
      # A node has an hour to open this port. It does so before it replays its log or converts its metadata.
      startupProbe:
        httpGet: {path: /livez, port: http{{ $scheme }}}
        periodSeconds: 1
        timeoutSeconds: 5
        failureThreshold: 3600
      livenessProbe:
        httpGet: {path: /livez, port: http{{ $scheme }}}
        initialDelaySeconds: 10
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      # Ready means in the quorum and caught up. A short election does not make a pod unready.
      readinessProbe:
        httpGet: {path: /readyz, port: http{{ $scheme }}}
        periodSeconds: 1
        timeoutSeconds: 2
        failureThreshold: 8
      resources:
        requests: {cpu: {{ mul $sizes.cpus 125 }}m, memory: {{ add $sizes.nodeMb $sizes.largeHeapOverheadMb $sizes.cacheMb $sizes.metadataMb }}Mi}
        limits: {cpu: {{ quote $sizes.cpus }}, memory: {{ add $sizes.nodeMb $sizes.largeHeapOverheadMb $sizes.cacheMb $sizes.metadataMb }}Mi}
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: data, mountPath: /data}
        {{- range $disks.claims }}
        - {name: {{ .name }}, mountPath: /disks/{{ .name }}}
        {{- end }}
        - {name: tmp, mountPath: /tmp}
        - {name: certs, mountPath: /certs, readOnly: true}
        - {name: keys, mountPath: /key/key.pem, subPathExpr: "$(SANDSTORE_NAME)/key.pem", readOnly: true}
        - {name: etcd-certs, mountPath: /etcd-certs, readOnly: true}
        {{- if $https }}
        - {name: https, mountPath: /https, readOnly: true}
        {{- end }}
        {{- if .Values.socketVolume }}
        - {name: sockets, mountPath: /run/sandstore}
        {{- end }}
  volumes:
    {{- with .Values.socketVolume }}
    - {{ merge (dict "name" "sockets") . | toJson }}
    {{- end }}
    {{- if $https }}
    - name: https
      secret: {secretName: {{ quote $https }}, defaultMode: 288}
    {{- end }}
    # The public files of all nodes, which the kubelet keeps current.
    - name: certs
      projected:
        defaultMode: 288 # 0440
        sources:
          {{- range until $prepared }}
          - secret: {name: sandstore-{{ . }}-tls,{{ if and (ge . $founders) (lt . 9) }} optional: true,{{ end }} items: [{key: tls.crt, path: sandstore-{{ . }}/cert.pem}, {key: ca.crt, path: sandstore-{{ . }}/ca.pem}]}
          {{- end }}
          {{- range until $prepared }}
          - secret: {name: sandstore-{{ . }}-tls, optional: true, items: [{key: crl.pem, path: sandstore-{{ . }}/crl.pem}]}
          {{- end }}
    # A pod mounts only its own key. That mount is never updated, so renewal keeps the key (decision 51).
    - name: keys
      projected:
        defaultMode: 288
        sources:
          {{- range until $prepared }}
          - secret: {name: sandstore-{{ . }}-tls,{{ if and (ge . $founders) (lt . 9) }} optional: true,{{ end }} items: [{key: tls.key, path: sandstore-{{ . }}/key.pem}]}
          {{- end }}
    - name: etcd-certs
      secret: {secretName: sandstore-etcd-tls, defaultMode: 288}
    - name: tmp
      emptyDir: {sizeLimit: 64Mi}
{{- end }}
