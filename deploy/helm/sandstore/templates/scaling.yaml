{{- /*
Three hooks. sandstore-drain removes the nodes beyond replicas before their pods stop; sandstore-scale waits for new ones;
sandstore-convert prepares the nodes for another profile.
A rollback runs the hooks of the revision that it returns to, so every revision has the first.
*/}}
{{- if not (include "sandstore.fixedSize" .) }}
{{- $wanted := int .Values.replicas }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace "sandstore" }}
{{- $running := dig "spec" "replicas" 0 $live | int }}
{{- $recorded := dig "metadata" "annotations" "sandstore.io/nodes" "0" $live | int }}
{{- $shrinks := or (not $live) (gt (max $running $recorded) $wanted) }}
{{- $hooks := dict "drain" (ternary "pre-upgrade,pre-rollback" "pre-rollback" $shrinks) }}
{{- /* A hook's Job remains only if it did not finish. */}}
{{- $unfinished := or (lookup "batch/v1" "Job" .Release.Namespace "sandstore-drain") (lookup "batch/v1" "Job" .Release.Namespace "sandstore-scale") }}
{{- if and (ge $wanted 3) (or .Values.voters $unfinished (and $live (lt $running $wanted))) }}
{{- $_ := set $hooks "scale" "post-install,post-upgrade" }}
{{- end }}
{{- if $unfinished }}
{{- $_ := set $hooks "drain" "pre-upgrade,pre-rollback" }}
{{- end }}
{{- if include "sandstore.changesProfile" . }}
{{- $_ := set $hooks "convert" "pre-upgrade" }}
{{- end }}
{{- range $name, $events := $hooks }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: sandstore-{{ $name }}
  labels: { {{ include "sandstore.labels" $ }} }
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 1
  template:
    metadata:
      labels: { {{ include "sandstore.labels" $ }}, component: scaling, sandstore.io/client: "true"}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{ include "sandstore.user" $ }}
      {{- include "sandstore.pod" $ | nindent 6 }}
      containers:
        - name: scale
          image: {{ quote $.Values.image }}
          args:
            {{- if eq $name "convert" }}
            - profile
            - change
            - {{ quote $.Values.profile }}
            - --no-wait
            - --memory-added
            {{- else }}
            - node
            - scale
            - {{ quote $wanted }}
            {{- end }}
            - --target={{ include "sandstore.addresses" $ }}
            - --timeout=90
            {{- if eq $name "drain" }}
            - --shrink-only
            {{- else if and (eq $name "scale") $.Values.voters }}
            - --voters={{ $.Values.voters }}
            {{- end }}
          env:
            - {name: SANDSTORE_CERTS, value: /certs}
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {cpu: "1", memory: 384Mi}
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
{{- end }}
