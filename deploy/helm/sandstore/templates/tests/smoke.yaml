apiVersion: v1
kind: Pod
{{ include "sandstore.workload" (list $ "jobs" (include "sandstore.smokePod" $)) }}

{{- define "sandstore.smokePod" -}}
metadata:
  name: sandstore-smoke
  labels: { {{ include "sandstore.labels" $ }}, component: test, sandstore.io/client: "true"}
  annotations: {helm.sh/hook: test}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{ include "sandstore.user" $ }}
  {{- include "sandstore.pod" $ | nindent 2 }}
  containers:
    - name: smoke
      image: {{ quote .Values.image }}
      args: [smoke, "--target={{ include "sandstore.addresses" . }}"]
      env:
        - {name: SANDSTORE_CERTS, value: /certs}
      resources:
        requests: {cpu: 100m, memory: 128Mi}
        limits: {cpu: "2", memory: 640Mi}
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: certs, mountPath: /certs, readOnly: true}
  volumes:
    - name: certs
      secret: {secretName: sandstore-client-tls}
    - name: tmp
      emptyDir: {sizeLimit: 64Mi}
{{- end }}
