# Generated from deploy/helm/sandstore by 'make k8s-generate', which overwrites edits.
# The control plane. While it is down, no cluster can be bootstrapped; a running one is not affected.
apiVersion: v1
kind: Service
metadata:
  name: etcd-cluster
  labels: {app: sandstore, sandstore.io/instance: by-hand, component: etcd}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sandstore, component: etcd}
  ports:
    - {name: client, port: 2379, targetPort: client}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd-cluster
  labels: {app: sandstore, sandstore.io/instance: by-hand, component: etcd}
spec:
  serviceName: etcd-cluster
  replicas: 1
  selector:
    matchLabels: {app: sandstore, sandstore.io/instance: by-hand, component: etcd}
  template:
    metadata:
      labels: {app: sandstore, sandstore.io/instance: by-hand, component: etcd}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 10
      securityContext:
        runAsNonRoot: true
        runAsUser: 10002
        runAsGroup: 10002
        fsGroup: 10002
        seccompProfile: {type: RuntimeDefault}
      tolerations:
        - {key: sandstore.io/storage, operator: Equal, value: ssd, effect: NoSchedule}
      containers:
        - name: etcd
          image: rancher/mirrored-coreos-etcd:v3.5.12
          imagePullPolicy: IfNotPresent
          command:
            - etcd
            - --data-dir=/data/etcd
            - --listen-client-urls=https://0.0.0.0:2379
            - --cert-file=/certs/tls.crt
            - --key-file=/certs/tls.key
            - --trusted-ca-file=/certs/ca.crt
            - --client-cert-auth
            - --enable-grpc-gateway=false
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=1h
            - --name=etcd-cluster-0
            - --advertise-client-urls=https://etcd-cluster-0.etcd-cluster:2379
            - --listen-peer-urls=http://127.0.0.1:2380
          # etcdctl in this container is etcd's root, which is the CN of the server's own certificate.
          env:
            - {name: ETCDCTL_ENDPOINTS, value: "https://localhost:2379"}
            - {name: ETCDCTL_CERT, value: /certs/tls.crt}
            - {name: ETCDCTL_KEY, value: /certs/tls.key}
            - {name: ETCDCTL_CACERT, value: /certs/ca.crt}
            - {name: ETCDCTL_DIAL_TIMEOUT, value: 10s}
          ports:
            - {name: client, containerPort: 2379}
            - {name: health, containerPort: 2381}
          readinessProbe:
            httpGet: {path: /health, port: health}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: 50m, memory: 128Mi}
            limits: {cpu: "1", memory: 256Mi}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: certs, mountPath: /certs, readOnly: true}
      volumes:
        - name: certs
          secret: {secretName: etcd-cluster-tls, defaultMode: 288} # 0440
  # With the API server's defaults, so that a second 'kubectl apply' reports no change.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      status: {phase: Pending}
      metadata:
        name: data
        labels: {app: sandstore, sandstore.io/instance: by-hand, component: etcd}
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        storageClassName: sandstore-local-ssd
        resources:
          requests: {storage: 1Gi}
