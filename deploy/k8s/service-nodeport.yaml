# From outside: any node's port 30080 is the primary's client port. Pods begin as entries; those that
# follow a primary take their label back, so that the primary is left (see PodLabel). Whatever pod a
# request hits, it works: a follower forwards.
apiVersion: v1
kind: Service
metadata:
  name: sandstore-client
  labels: {app: sandstore, sandstore.io/instance: by-hand}
spec:
  type: NodePort
  externalTrafficPolicy: Cluster
  selector: {app: sandstore, component: node, sandstore.io/entry: "true"}
  ports:
    - {name: client, port: 9070, targetPort: client, nodePort: 30080}
