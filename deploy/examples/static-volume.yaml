# A claim for the existing directory /.csi/volumes/shared: docs/guides/volumes.md.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: shared
spec:
  accessModes: [ReadWriteMany]
  capacity: {storage: 1Gi} # only matches the claim: the directory's quota is the limit
  claimRef: {namespace: default, name: shared}
  csi: {driver: csi.sandstore.io, volumeHandle: shared}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: shared
  namespace: default
spec:
  accessModes: [ReadWriteMany]
  storageClassName: ""
  volumeName: shared
  resources: {requests: {storage: 1Gi}}
