# Generated from deploy/helm/sandstore by 'make k8s-generate', which overwrites edits.
# Leads to the primary: followers remove their entry label. A follower that still gets a request forwards it.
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
