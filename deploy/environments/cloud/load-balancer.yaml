apiVersion: v1
kind: Service
metadata:
  name: sandstore-client
spec:
  type: LoadBalancer
  # Whoever reaches this port may do anything. The deploy fills in who may.
  loadBalancerSourceRanges: [CLIENTS]
