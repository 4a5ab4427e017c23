# Generated from deploy/helm/sandstore by 'make k8s-generate', which overwrites edits.
# A node may patch the nodes' pods, to keep its entry label current.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: sandstore
  labels: {app: sandstore, sandstore.io/instance: by-hand}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: sandstore
  labels: {app: sandstore, sandstore.io/instance: by-hand}
rules:
  - apiGroups: [""]
    resources: [pods]
    resourceNames: [sandstore-0, sandstore-1, sandstore-2, sandstore-3, sandstore-4, sandstore-5, sandstore-6, sandstore-7, sandstore-8]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: sandstore
  labels: {app: sandstore, sandstore.io/instance: by-hand}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: sandstore}
subjects:
  - {kind: ServiceAccount, name: sandstore}
---
# Who may reach the nodes, if the network plug-in enforces it. A pod's own machine always may, which admits probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sandstore
  labels: {app: sandstore, sandstore.io/instance: by-hand}
spec:
  podSelector:
    matchLabels: {app: sandstore, component: node}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 9070, protocol: TCP}]
      from:
        - podSelector: {matchLabels: {app: sandstore, component: node}}
        - {namespaceSelector: {}, podSelector: {matchLabels: {sandstore.io/client: "true"}}}
        # Clients of the NodePort. Most plug-ins include pods here, until you narrow it to your clients' network.
        - ipBlock: {cidr: 0.0.0.0/0}
    - ports: [{port: 9080, protocol: TCP}]
      from:
        - {namespaceSelector: {}, podSelector: {matchLabels: {sandstore.io/monitor: "true"}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: etcd-cluster
  labels: {app: sandstore, sandstore.io/instance: by-hand}
spec:
  podSelector:
    matchLabels: {app: sandstore, component: etcd}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2379, protocol: TCP}]
      from:
        - podSelector: {matchLabels: {app: sandstore, component: node}}
        - podSelector: {matchLabels: {app: sandstore, component: certificates}}
    - ports: [{port: 2380, protocol: TCP}]
      from:
        - podSelector: {matchLabels: {app: sandstore, component: etcd}}
