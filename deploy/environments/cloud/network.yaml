# The load balancer comes to the one port, and the API server, by which the flows ask /readyz, to the other: from
# addresses that only the cluster's owner knows. Name them here.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: sandstore
spec:
  ingress:
    - ports: [{port: 9070, protocol: TCP}, {port: 9080, protocol: TCP}]
