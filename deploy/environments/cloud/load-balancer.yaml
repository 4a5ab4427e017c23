apiVersion: v1
kind: Service
metadata:
  name: sandstore-client
spec:
  type: LoadBalancer
  # The deploy fills in who may reach this port.
  loadBalancerSourceRanges: [CLIENTS]
