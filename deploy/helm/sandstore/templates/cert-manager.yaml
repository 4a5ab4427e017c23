{{- if eq .Values.tls.mode "cert-manager" }}
{{- $holders := dict "sandstore-client-tls" "client/client" }}
{{- range until (include "sandstore.prepared" . | int) }}
{{- $_ := set $holders (printf "sandstore-%d-tls" .) (printf "node/sandstore-%d" .) }}
{{- end }}
{{- range $secret, $holder := $holders }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $secret }}
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  secretName: {{ $secret }}
  secretTemplate:
    labels: { {{ include "sandstore.labels" $ }} }
  issuerRef: {{ toJson $.Values.tls.certManager.issuer }}
  commonName: {{ base $holder }}
  uris: ["sandstore://{{ $.Release.Namespace }}/{{ $holder }}"]
  usages: [digital signature, server auth, client auth]
  # A node reads its key only at start.
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Never}
{{- end }}
{{- with include "sandstore.httpsHosts" . }}
{{- $names := list }}
{{- $addresses := list }}
{{- range splitList "," . }}
{{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $names = append $names . }}{{ end }}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: sandstore-https-tls
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  secretName: sandstore-https-tls
  secretTemplate:
    labels: { {{ include "sandstore.labels" $ }} }
  issuerRef: {{ toJson $.Values.tls.certManager.issuer }}
  commonName: sandstore-s3
  dnsNames: {{ toJson $names }}
  ipAddresses: {{ toJson $addresses }}
  usages: [digital signature, server auth]
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8}
{{- end }}
{{- range $secret, $user := dict "etcd-cluster-tls" "root" "sandstore-etcd-tls" "sandstore" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $secret }}
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  secretName: {{ $secret }}
  secretTemplate:
    labels: { {{ include "sandstore.labels" $ }} }
  issuerRef: {{ toJson $.Values.tls.certManager.etcdIssuer }}
  commonName: {{ $user }}
  dnsNames: [localhost, etcd-cluster, etcd-cluster-0.etcd-cluster, etcd-cluster-1.etcd-cluster, etcd-cluster-2.etcd-cluster]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8}
{{- end }}
{{- end }}
