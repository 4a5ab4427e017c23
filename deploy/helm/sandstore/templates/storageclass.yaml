{{- /* Releases in all namespaces share the class: the first creates it, and none deletes it. */}}
{{- if and (include "sandstore.storageClasses" . | fromYamlArray | has "sandstore-local-ssd") (not (lookup "storage.k8s.io/v1" "StorageClass" "" "sandstore-local-ssd")) }}
# Directories on the machine's SSD. They are deleted with their claims, and a claim waits for its pod's machine.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: sandstore-local-ssd
  labels: { {{ include "sandstore.labels" $ }} }
  {{- if include "sandstore.connected" . }}
  annotations: {helm.sh/hook: "pre-install,pre-upgrade"}
  {{- else }}
  {{- /* Argo CD would delete and create a hook at every sync. */}}
  annotations: {helm.sh/resource-policy: keep, argocd.argoproj.io/sync-options: "Prune=false,Delete=false"}
  {{- end }}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete
{{- end }}
