# The deploy writes base.yaml, from deploy/k8s, into a copy of this folder (decision 47).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [base.yaml, budgets.yaml]
patchesStrategicMerge: [nodes.yaml, etcd.yaml, load-balancer.yaml, network.yaml]
