{{- $sizes := include "sandstore.sizes" . | fromYaml }}
{{- $cloud := eq .Values.environment "cloud" }}
# The control plane. While it is down, no cluster can be bootstrapped; a running one is not affected.
apiVersion: v1
kind: Service
metadata:
  name: etcd-cluster
  labels: { {{ include "sandstore.labels" $ }}, component: etcd}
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
  labels: { {{ include "sandstore.labels" $ }}, component: etcd}
spec:
  serviceName: etcd-cluster
  replicas: {{ ternary 3 1 $cloud }}
  {{- if $cloud }}
  podManagementPolicy: Parallel
  {{- end }}
  selector:
    matchLabels: { {{ include "sandstore.labels" $ }}, component: etcd}
  template:
    {{- include "sandstore.workload" (list $ "etcd" (include "sandstore.etcdPod" $)) | nindent 4 }}
  # With the API server's defaults, so that a second 'kubectl apply' reports no change.
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      status: {phase: Pending}
      metadata:
        name: data
        labels: { {{ include "sandstore.labels" $ }}, component: etcd}
      spec:
        accessModes: [ReadWriteOnce]
        volumeMode: Filesystem
        storageClassName: {{ quote $sizes.storageClass }}
        resources:
          requests: {storage: 1Gi}

{{- define "sandstore.etcdPod" -}}
{{- $cloud := eq .Values.environment "cloud" -}}
metadata:
  labels: { {{ include "sandstore.labels" $ }}, component: etcd}
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 10
  securityContext:
    runAsNonRoot: true
    runAsUser: 10002
    runAsGroup: 10002
    fsGroup: 10002
    seccompProfile: {type: RuntimeDefault}
  {{- include "sandstore.pod" $ | nindent 2 }}
  {{- if $cloud }}
  {{- include "sandstore.spread" "etcd" | nindent 2 }}
  {{- end }}
  containers:
    - name: etcd
      image: {{ quote .Values.etcd.image }}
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
        {{- if $cloud }}
        - --name=$(POD)
        - --advertise-client-urls=https://$(POD).etcd-cluster:2379
        - --listen-peer-urls=https://0.0.0.0:2380
        - --initial-advertise-peer-urls=https://$(POD).etcd-cluster:2380
        - --initial-cluster=etcd-cluster-0=https://etcd-cluster-0.etcd-cluster:2380,etcd-cluster-1=https://etcd-cluster-1.etcd-cluster:2380,etcd-cluster-2=https://etcd-cluster-2.etcd-cluster:2380
        - --peer-cert-file=/certs/tls.crt
        - --peer-key-file=/certs/tls.key
        - --peer-trusted-ca-file=/certs/ca.crt
        - --peer-client-cert-auth
        - --peer-cert-allowed-cn=root
        {{- else }}
        - --name=etcd-cluster-0
        - --advertise-client-urls=https://etcd-cluster-0.etcd-cluster:2379
        - --listen-peer-urls=http://127.0.0.1:2380
        {{- end }}
      # etcdctl in this container is etcd's root, which is the CN of the server's own certificate.
      env:
        {{- if $cloud }}
        - name: POD
          valueFrom:
            fieldRef: {fieldPath: metadata.name}
        {{- end }}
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
      securityContext: {{ include "sandstore.restricted" $ }}
      volumeMounts:
        - {name: data, mountPath: /data}
        - {name: certs, mountPath: /certs, readOnly: true}
  volumes:
    - name: certs
      secret: {secretName: etcd-cluster-tls, defaultMode: 288} # 0440
{{- end }}
