# Generated from deploy/helm/sandstore by 'make k8s-generate', which overwrites edits.
# Directories on the machine's SSD. They are deleted with their claims, and a claim waits for its pod's machine.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: sandstore-local-ssd
  labels: {app: sandstore, sandstore.io/instance: by-hand}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete
