# A read-only claim for the existing directory /datasets/images: docs/guides/volumes.md.
# A pod uses it with persistentVolumeClaim: {claimName: images, readOnly: true}.
apiVersion: v1
kind: PersistentVolume
metadata:
  name: images
spec:
  accessModes: [ReadOnlyMany]
  capacity: {storage: 1Gi} # only matches the claim
  claimRef: {namespace: default, name: images} # without it, any claim could bind this volume
  mountOptions: [noatime]
  csi: {driver: csi.sandstore.io, volumeHandle: /datasets/images}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: images
  namespace: default
spec:
  accessModes: [ReadOnlyMany]
  storageClassName: ""
  volumeName: images
  resources: {requests: {storage: 1Gi}}
