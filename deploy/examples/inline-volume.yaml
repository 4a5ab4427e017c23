# A pod with a scratch volume that is deleted with it: docs/guides/volumes.md.
apiVersion: v1
kind: Pod
metadata:
  name: scratch
spec:
  restartPolicy: Never
  containers:
    - name: program
      image: debian:bookworm-slim
      command: [df, -h, /data]
      volumeMounts: [{name: data, mountPath: /data}]
  volumes:
    - name: data
      csi: {driver: csi.sandstore.io, volumeAttributes: {size: 100Mi}}
