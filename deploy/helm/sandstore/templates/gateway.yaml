{{- if .Values.s3.enabled }}
{{- $type := include "sandstore.s3ServiceType" . }}
# The S3 gateways, which keep no state. A key in the Secret sandstore-s3 has full access.
apiVersion: v1
kind: Service
metadata:
  name: sandstore-s3
  labels: { {{ include "sandstore.labels" $ }}, component: s3}
  {{- with (.Values.s3.service).annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ $type }}
  {{- if eq $type "LoadBalancer" }}
  loadBalancerSourceRanges: {{ toJson ((.Values.s3.service).clients | default .Values.clients) }}
  {{- end }}
  selector: {app: sandstore, component: s3}
  ports:
    - {name: s3, port: 9000, targetPort: s3{{ if include "sandstore.httpsSecret" (list . "s3") }}, appProtocol: https{{ end }}{{ if eq $type "NodePort" }}, nodePort: {{ .Values.s3.nodePort }}{{ end }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sandstore-s3
  labels: { {{ include "sandstore.labels" $ }}, component: s3}
spec:
  replicas: {{ .Values.s3.replicas | default 2 | int }}
  selector:
    matchLabels: { {{ include "sandstore.labels" $ }}, component: s3}
  template:
    {{- include "sandstore.workload" (list $ "s3" (include "sandstore.gatewayPod" $)) | nindent 4 }}
{{- end }}

{{- define "sandstore.gatewayPod" -}}
{{- $https := include "sandstore.httpsSecret" (list . "s3") }}
{{- $origin := default dict .Values.s3.origin -}}
metadata:
  labels: { {{ include "sandstore.labels" $ }}, component: s3, sandstore.io/client: "true"}
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "9000"
    prometheus.io/path: /-/metrics
    {{- if $https }}
    prometheus.io/scheme: https
    {{- end }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  # 5 s until the Service has dropped the pod, and 20 s for requests in flight.
  terminationGracePeriodSeconds: 30
  securityContext: {{ include "sandstore.user" $ }}
  {{- include "sandstore.pod" $ | nindent 2 }}
  {{- if eq .Values.environment "cloud" }}
  {{- include "sandstore.spread" "s3" | nindent 2 }}
  {{- end }}
  # The gateway needs a keys file that only its owner can read, and a Secret's files belong to root.
  initContainers:
    - name: keys
      image: {{ quote $.Values.image }}
      command: [install, --mode=600, /keys/keys, /tmp/keys]
      resources:
        requests: {cpu: 100m, memory: 640Mi}
        limits: {cpu: "2", memory: 640Mi}
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: keys, mountPath: /keys, readOnly: true}
  containers:
    - name: s3
      image: {{ quote $.Values.image }}
      args:
        - s3
        - --listen=0.0.0.0:9000
        - --keys=/tmp/keys
        - --drain=5
        {{- if $https }}
        - --tls-cert=/https
        {{- end }}
        {{- with .Values.s3.bucketMode }}
        - --bucket-mode={{ . }}
        {{- end }}
        {{- range $name, $url := .Values.s3.attach }}
        {{- /* Kubernetes expands $(NAME) in arguments. */}}
        - {{ printf "--attach=%s=%s" $name $url | replace "$" "$$" | quote }}
        {{- end }}
        {{- if not (kindIs "invalid" .Values.s3.attachTtl) }}
        - --attach-ttl={{ int64 .Values.s3.attachTtl }}
        {{- end }}
        {{- if .Values.s3.attachImmutable }}
        - --attach-immutable
        {{- end }}
        - --target={{ include "sandstore.addresses" . }}
      env:
        {{- include "sandstore.storeEnv" $origin | nindent 8 }}
      ports:
        - {name: s3, containerPort: 9000}
      startupProbe:
        tcpSocket: {port: s3}
        periodSeconds: 1
        timeoutSeconds: 5
        failureThreshold: 600
      livenessProbe:
        tcpSocket: {port: s3}
        initialDelaySeconds: 10
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /-/healthz, port: s3{{ if $https }}, scheme: HTTPS{{ end }}}
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 8
      resources:
        requests: {cpu: 100m, memory: 640Mi}
        limits: {cpu: "2", memory: 640Mi}
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: certs, mountPath: /certs, readOnly: true}
        {{- if $https }}
        - {name: https, mountPath: /https, readOnly: true}
        {{- end }}
        {{- if $origin.caSecret }}
        - {name: origin-ca, mountPath: /origin-ca, readOnly: true}
        {{- end }}
        {{- if .Values.socketVolume }}
        - {name: sockets, mountPath: /run/sandstore, readOnly: true}
        {{- end }}
  volumes:
    {{- with .Values.socketVolume }}
    - {{ merge (dict "name" "sockets") . | toJson }}
    {{- end }}
    {{- with $origin.caSecret }}
    - name: origin-ca
      secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}]}
    {{- end }}
    {{- if $https }}
    - name: https
      secret: {secretName: {{ quote $https }}}
    {{- end }}
    - name: certs
      secret: {secretName: sandstore-client-tls}
    - name: keys
      secret: {secretName: {{ .Values.s3.keysSecret | default "sandstore-s3" | quote }}}
    - name: tmp
      emptyDir: {sizeLimit: 64Mi}
{{- end }}
