# Gives every pod a name of its own, sandstore-0.sandstore-headless and so on. Peers must find each
# other before they are Ready, because together they become it.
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
