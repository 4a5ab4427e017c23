# Draining machines takes one pod of each at a time. Kubernetes 1.20 is given these as policy/v1beta1.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: sandstore
  labels: {app: sandstore, sandstore.io/instance: by-hand}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: sandstore, component: node}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: etcd-cluster
  labels: {app: sandstore, sandstore.io/instance: by-hand}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: sandstore, component: etcd}
