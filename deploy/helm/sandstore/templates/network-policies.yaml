# Who may reach the nodes, if the network plug-in enforces it. A pod's own machine always may, which admits probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sandstore
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  podSelector:
    matchLabels: {app: sandstore, component: node}
  policyTypes: [Ingress]
  ingress:
    {{- if eq .Values.environment "cloud" }}
    - ports: [{port: 9070, protocol: TCP}, {port: 9080, protocol: TCP}]
    {{- else }}
    - ports: [{port: 9070, protocol: TCP}]
      from:
        - podSelector: {matchLabels: {app: sandstore, component: node}}
        - {namespaceSelector: {}, podSelector: {matchLabels: {sandstore.io/client: "true"}}}
        # Clients of the NodePort. Most plug-ins include pods here, until you narrow it to your clients' network.
        - ipBlock: {cidr: 0.0.0.0/0}
    - ports: [{port: 9080, protocol: TCP}]
      from:
        - {namespaceSelector: {}, podSelector: {matchLabels: {sandstore.io/monitor: "true"}}}
        {{- if ((.Values.monitoring).serviceMonitor).enabled }}
        - {namespaceSelector: {}, podSelector: {matchLabels: {app.kubernetes.io/name: prometheus}}}
        {{- end }}
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: etcd-cluster
  labels: { {{ include "sandstore.labels" $ }} }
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
