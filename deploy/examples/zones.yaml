# Lets the nodes read the zone of their machine, where Kubernetes does not copy it to the pod (docs/reference/scaling.md).
# No deploy grants itself a cluster-wide right: apply and delete this by hand.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: sandstore-zones}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: sandstore-zones}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: sandstore-zones}
subjects:
  - {kind: ServiceAccount, name: sandstore, namespace: default}
