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
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://$(POD).etcd-cluster:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://$(POD).etcd-cluster:2380
            - --initial-cluster=etcd-cluster-0=http://etcd-cluster-0.etcd-cluster:2380,etcd-cluster-1=http://etcd-cluster-1.etcd-cluster:2380,etcd-cluster-2=http://etcd-cluster-2.etcd-cluster:2380
            - --auto-compaction-mode=periodic
            - --auto-compaction-retention=1h
