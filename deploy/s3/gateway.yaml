# Generated from deploy/helm/sandstore by 'make k8s-generate', which overwrites edits.
# The S3 gateways, which keep no state. A key in the Secret sandstore-s3 has full access.
apiVersion: v1
kind: Service
metadata:
  name: sandstore-s3
  labels: {app: sandstore, sandstore.io/instance: by-hand, component: s3}
spec:
  type: NodePort
  selector: {app: sandstore, component: s3}
  ports:
    - {name: s3, port: 9000, targetPort: s3, appProtocol: https, nodePort: 30900}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sandstore-s3
  labels: {app: sandstore, sandstore.io/instance: by-hand, component: s3}
spec:
  replicas: 2
  selector:
    matchLabels: {app: sandstore, sandstore.io/instance: by-hand, component: s3}
  template:
    metadata:
      labels: {app: sandstore, sandstore.io/instance: by-hand, component: s3, sandstore.io/client: "true"}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9000"
        prometheus.io/path: /-/metrics
        prometheus.io/scheme: https
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # 5 s until the Service has dropped the pod, and 20 s for requests in flight.
      terminationGracePeriodSeconds: 30
      securityContext: {runAsNonRoot: true, runAsUser: 10001, runAsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      tolerations:
        - {key: sandstore.io/storage, operator: Equal, value: ssd, effect: NoSchedule}
      # The gateway needs a keys file that only its owner can read, and a Secret's files belong to root.
      initContainers:
        - name: keys
          image: sandstore-node:raft-latest
          command: [install, --mode=600, /keys/keys, /tmp/keys]
          resources:
            requests: {cpu: 100m, memory: 640Mi}
            limits: {cpu: "2", memory: 640Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: keys, mountPath: /keys, readOnly: true}
      containers:
        - name: s3
          image: sandstore-node:raft-latest
          args:
            - s3
            - --listen=0.0.0.0:9000
            - --keys=/tmp/keys
            - --drain=5
            - --tls-cert=/https
            - --target=sandstore-0.sandstore-headless:9070,sandstore-1.sandstore-headless:9070,sandstore-2.sandstore-headless:9070
          env:
            - {name: SANDSTORE_CERTS, value: /certs}
          ports:
            - {name: s3, containerPort: 9000}
          startupProbe:
            tcpSocket: {port: s3}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 600
          livenessProbe:
            tcpSocket: {port: s3}
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /-/healthz, port: s3, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 8
          resources:
            requests: {cpu: 100m, memory: 640Mi}
            limits: {cpu: "2", memory: 640Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: certs, mountPath: /certs, readOnly: true}
            - {name: https, mountPath: /https, readOnly: true}
      volumes:
        - name: https
          secret: {secretName: sandstore-https-tls}
        - name: certs
          secret: {secretName: sandstore-client-tls}
        - name: keys
          secret: {secretName: sandstore-s3}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
