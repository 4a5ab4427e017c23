{{- if .Values.s3.enabled }}
{{- $https := include "sandstore.httpsSecret" (list . "s3") }}
{{- $origin := default dict .Values.s3.origin }}
apiVersion: v1
kind: Service
metadata:
  name: sandstore-s3
  labels: { {{ include "sandstore.labels" $ }}, component: s3}
spec:
  type: NodePort
  selector: {app: sandstore, component: s3}
  ports:
    - {name: s3, port: 9000, targetPort: s3, nodePort: {{ .Values.s3.nodePort }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sandstore-s3
  labels: { {{ include "sandstore.labels" $ }}, component: s3}
spec:
  replicas: 2
  selector:
    matchLabels: { {{ include "sandstore.labels" $ }}, component: s3}
  template:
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
      terminationGracePeriodSeconds: 30
      securityContext: {{ include "sandstore.user" $ }}
      {{- include "sandstore.pod" $ | nindent 6 }}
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
            - --target={{ include "sandstore.addresses" . }}
          env:
            - {name: SANDSTORE_CERTS, value: /certs}
            {{- with $origin.endpoint }}
            - {name: AWS_ENDPOINT_URL, value: {{ quote . }}}
            {{- end }}
            {{- with $origin.region }}
            - {name: AWS_REGION, value: {{ quote . }}}
            {{- end }}
            {{- if $origin.caSecret }}
            - {name: AWS_CA_BUNDLE, value: /origin-ca/ca.crt}
            {{- end }}
            {{- if $origin.secret }}
            {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" "AWS_SESSION_TOKEN" }}
            - name: {{ . }}
              valueFrom:
                secretKeyRef: {name: {{ quote $origin.secret }}, key: {{ . }}, optional: {{ eq . "AWS_SESSION_TOKEN" }}}
            {{- end }}
            {{- end }}
          ports:
            - {name: s3, containerPort: 9000}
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
