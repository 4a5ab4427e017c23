# A pod, in the store's namespace, whose program has the store as a directory: docs/guides/mount.md. The mount is the
# container's own and ends with it: none is left on the machine, where the kubelet would empty it with a volume.
apiVersion: v1
kind: Pod
metadata:
  name: mounted
  labels: {sandstore.io/client: "true"}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  tolerations:
    - {key: sandstore.io/storage, operator: Equal, value: ssd, effect: NoSchedule}
  initContainers:
    - name: sandstore
      image: sandstore-node:raft-latest
      command: [cp, -r, /opt/jre, /opt/sandstore, /tools]
      volumeMounts: [{name: tools, mountPath: /tools}]
  containers:
    - name: program
      image: debian:bookworm-slim # or yours, if it has glibc and a shell
      command: [sh, -ec]
      args:
        - |
          /tools/jre/bin/java --enable-native-access=ALL-UNNAMED -cp '/tools/sandstore/*' io.sandstore.cli.Main mount /mnt
          date >> /mnt/visits
          cat /mnt/visits
      env:
        - {name: SANDSTORE_CERTS, value: /certs}
        - name: SANDSTORE_SEEDS
          value: sandstore-0.sandstore-headless:9070,sandstore-1.sandstore-headless:9070,sandstore-2.sandstore-headless:9070
      securityContext: {privileged: true} # nothing less gives a pod /dev/fuse
      volumeMounts: [{name: tools, mountPath: /tools}, {name: certs, mountPath: /certs, readOnly: true}]
  volumes:
    - {name: tools, emptyDir: {}}
    - {name: certs, secret: {secretName: sandstore-client-tls}} # an admin's; docs/operations/kubernetes.md makes others
