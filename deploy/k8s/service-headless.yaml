# Generated from deploy/helm/sandstore by 'make k8s-generate', which overwrites edits.
# Gives each pod a name, such as sandstore-0.sandstore-headless. Peers must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: sandstore-headless
  labels: {app: sandstore, sandstore.io/instance: by-hand}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sandstore, component: node}
  ports:
    - {name: client, port: 9070, targetPort: client}
    - {name: http, port: 9080, targetPort: http}
