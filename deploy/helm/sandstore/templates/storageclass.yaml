{{- $sizes := include "sandstore.sizes" . | fromYaml }}
{{- /* Releases in all namespaces share the class: the first creates it, and none deletes it. */}}
{{- if and (eq $sizes.storageClass "sandstore-local-ssd") (not (lookup "storage.k8s.io/v1" "StorageClass" "" "sandstore-local-ssd")) }}
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: sandstore-local-ssd
  labels: { {{ include "sandstore.labels" $ }} }
  annotations: {helm.sh/hook: "pre-install,pre-upgrade"}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete
{{- end }}
