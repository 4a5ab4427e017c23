{{- $sizes := include "sandstore.sizes" . | fromYaml }}
# Gives each pod a name, such as sandstore-0.sandstore-headless. Peers must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: sandstore-headless
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sandstore, component: node}
  ports:
    - {name: client, port: 9070, targetPort: client}
    - {name: http, port: 9080, targetPort: http}
---
# Leads to the primary: followers remove their entry label. A follower that still gets a request forwards it.
apiVersion: v1
kind: Service
metadata:
  name: sandstore-client
  labels: { {{ include "sandstore.labels" $ }} }
spec:
  {{- if eq .Values.environment "cloud" }}
  type: LoadBalancer
  loadBalancerSourceRanges: {{ toJson .Values.clients }}
  {{- else }}
  type: NodePort
  {{- end }}
  externalTrafficPolicy: Cluster
  selector: {app: sandstore, component: node, sandstore.io/entry: "true"}
  ports:
    - {name: client, port: 9070, targetPort: client{{ if ne $sizes.nodePort "any" }}, nodePort: {{ $sizes.nodePort }}{{ end }}}
