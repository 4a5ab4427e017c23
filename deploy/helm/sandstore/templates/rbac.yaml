# A node may patch the nodes' pods, to keep its entry label current.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sandstore
  labels: { {{ include "sandstore.labels" $ }} }
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sandstore
  labels: { {{ include "sandstore.labels" $ }} }
rules:
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [{{ range until (include "sandstore.prepared" . | int) }}{{ if . }}, {{ end }}sandstore-{{ . }}{{ end }}]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sandstore
  labels: { {{ include "sandstore.labels" $ }} }
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sandstore}
subjects:
  - {kind: ServiceAccount, name: sandstore}
