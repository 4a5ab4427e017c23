apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd-cluster
spec:
  replicas: 3
  # The first alone would never be Ready.
  podManagementPolicy: Parallel
  template:
    spec:
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: sandstore, component: etcd}
        # Only preferred: machines that name no zone would get no pod otherwise.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: sandstore, component: etcd}
      containers:
        - name: etcd
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          command:
            - etcd
            - --name=$(POD)
            - --data-dir=/data/etcd
            - --listen-client-urls=https://0.0.0.0:2379
            - --advertise-client-urls=https://$(POD).etcd-cluster:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --initial-advertise-peer-urls=https://$(POD).etcd-cluster:2380
            - --initial-cluster=etcd-cluster-0=https://etcd-cluster-0.etcd-cluster:2380,etcd-cluster-1=https://etcd-cluster-1.etcd-cluster:2380,etcd-cluster-2=https://etcd-cluster-2.etcd-cluster:2380
            - --cert-file=/certs/tls.crt
            - --key-file=/certs/tls.key
            - --trusted-ca-file=/certs/ca.crt
            - --client-cert-auth
            - --enable-grpc-gateway=false
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --peer-cert-file=/certs/tls.crt
            - --peer-key-file=/certs/tls.key
            - --peer-trusted-ca-file=/certs/ca.crt
            - --peer-client-cert-auth
            - --peer-cert-allowed-cn=root
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=1h
