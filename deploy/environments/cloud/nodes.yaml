apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sandstore
spec:
  template:
    spec:
      # Volumes come to any machine: none is labelled as having the SSD.
      affinity: null
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app: sandstore, component: node}
        # Only preferred: machines that name no zone would get no pod otherwise.
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: sandstore, component: node}
