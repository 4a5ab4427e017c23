# Lets the nodes ask whose a token is, so that pods can come as their service accounts (docs/operations/security.md).
# It is a right in the whole cluster, which no deploy gives itself: apply it, and delete it, by hand.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: sandstore-token-review}
rules:
  - {apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: sandstore-token-review}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: sandstore-token-review}
subjects:
  - {kind: ServiceAccount, name: sandstore, namespace: default}
