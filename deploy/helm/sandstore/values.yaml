# Required: the image that 'make k8s-build' pushed. Use its digest, from target/k8s/PROFILE.image.
image: ""
# Names of docker-registry Secrets in the namespace.
imagePullSecrets: []

# The profile that the image was built for. An upgrade can change raft or flash to large, and nothing else: see
# docs/operations/scaling.md.
# Default: unchanged. A new installation on laptop gets large if nodeMb allows it; all others, and 'helm template', get raft.
profile: null
# Node settings, such as SANDSTORE_LOG_LEVEL: DEBUG. See docs/reference/configuration.md.
settings: {}

# laptop, edge or cloud. It decides where pods run, and the defaults of the values that are null below.
environment: laptop

# The number of nodes, 1 to 32. An upgrade grows the cluster, or drains nodes and shrinks it: see
# docs/operations/scaling.md. The profiles chain, relay and kvcache have 1 to 7, which cannot change.
# Default: unchanged, at first 3.
replicas: null
# The number of a failed revision. It confirms that the upgrade after it is meant to shrink the cluster.
shrinkAfter: null
# The number of the revision that an upgrade creates. It confirms that this upgrade may replace nodes that keep the
# only replica in memory, as with the profile kvcache.
dropDataInRevision: null
# The number of nodes that vote, 3 or 5. Default: unchanged, at first 3.
voters: null
# Memory per node in MiB: 640, 256 or 2048 by environment. The profile large needs at least 512.
# From 1070, a pod takes about 6% more, for the G1 collector and extra buffers.
nodeMb: null
# Memory for blocks in MiB, for profiles that keep them in memory: 256, 64 or 2048. Set it for a custom one.
cacheMb: null
# CPU limit per node: 2, 1 or 4.
cpus: null
# Volume size per node in GiB: 20, 4 or 100. It cannot change later.
claimGb: null
# Disk space per node in GiB at which writes stop, since local-path ignores claimGb. Default: no limit.
capacityGb: null
# The kubelet's disk eviction thresholds, such as 5%, 20Gi or none. Nodes on its file system stop writes above them.
# Default: those of Kubernetes, up to 15%. See docs/operations/space.md.
eviction: null
# Default: the chart's own class, sandstore-local-ssd, which needs the local-path provisioner. Required for cloud.
storageClass: null
# The disks that take each node's blocks, such as [{class: ssd, data: true}, {class: hdd, storageClass: slow, claimGb: 500}].
# Each is a claim, by default with the storageClass and claimGb above. "data: true" is the claim that has the log; if it
# is not listed, it keeps no blocks. An upgrade can add disks at the end. Default: only that claim.
disks: []
# Restricts the nodes to machines with these labels, such as sandstore.io/storage: ssd.
nodeSelector: {}
# A volume for the nodes' Unix sockets, which replace TLS between pods on one machine: {hostPath: {path: DIR}} or
# {persistentVolumeClaim: {claimName: NAME}}. See docs/operations/kubernetes.md.
socketVolume: {}

# The port of the machines for clients, or "any". Default: 30080 in the namespace default, unless in cloud.
nodePort: null
# Required for cloud: the address ranges that the load balancer admits.
clients: []

etcd:
  image: rancher/mirrored-coreos-etcd:v3.5.12

s3:
  # Adds S3 gateways.
  enabled: false
  # The number of gateways. Default: 2.
  replicas: null
  nodePort: 30900
  service:
    # NodePort, LoadBalancer or ClusterIP. Default: ClusterIP with an Ingress, else LoadBalancer in cloud, else NodePort.
    type: null
    # The address ranges that a load balancer admits. Default: the value "clients".
    clients: []
    annotations: {}
  ingress:
    enabled: false
    # Required: the name at which clients reach the gateways.
    host: ""
    # Default: the cluster's default IngressClass.
    className: ""
    # A Secret with the host's certificate. Required, unless https.s3.enabled is set.
    tlsSecret: ""
    annotations: {}
  # A Secret whose key "keys" has lines of an access key and its secret. Default: a random key in sandstore-s3.
  keysSecret: ""
  # The octal mode of new buckets, such as "700". Default: 755.
  bucketMode: null
  # Read-only caches of buckets in another store, as NAME: s3://BUCKET/PREFIX. See docs/guides/remote-buckets.md.
  attach: {}
  # Seconds until a cached object is deleted; 0 keeps it until it is evicted. Default: unchanged, at first 0.
  attachTtl: null
  # Serves cached objects without asking the origin whether they have changed.
  attachImmutable: false
  # The store that has the attached buckets.
  origin:
    # Default: Amazon S3.
    endpoint: ""
    # Default: us-east-1.
    region: ""
    # A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_SESSION_TOKEN. Default: unsigned requests.
    secret: ""
    # A Secret with ca.crt, if a private CA issued the endpoint's certificate.
    caSecret: ""

# Volumes for pods. See docs/guides/volumes.md.
csi:
  # Adds two privileged pods to every machine.
  enabled: false
  # Must differ between releases in one Kubernetes cluster, as must className. Do not change it while volumes exist.
  driverName: csi.sandstore.io
  # The kubelet's --root-dir.
  kubeletDir: /var/lib/kubelet
  # Restricts the driver to machines with these labels.
  nodeSelector: {}
  # Limits of each inline volume, and their number per machine. maxVolumes: 0 forbids them.
  inline: {maxSize: 10Gi, maxFiles: 100000, maxVolumes: 128}
  # The name of the StorageClass and the VolumeSnapshotClass.
  className: sandstore
  # Adds the controller and the StorageClass. Without them, only static and inline volumes work.
  # Default: unchanged, at first true.
  controller: null
  # Images of the standard CSI sidecars. Default: pinned ones from registry.k8s.io, the snapshotter only if the cluster
  # has the snapshot CRDs. If you set the provisioner, only the sidecars that you set run.
  sidecars: {provisioner: "", resizer: "", snapshotter: ""}

# Settings for the pods of nodes, etcd, s3, csiController, csiNode, csiMount, backup and jobs (hooks, certificates and
# the test). Each takes resources, tolerations, affinity, nodeSelector, priorityClassName, labels and annotations.
# See docs/operations/helm.md.
workloads: {}

# Objects for the Prometheus Operator. "labels" must match the selectors of your Prometheus.
monitoring:
  serviceMonitor:
    enabled: false
    labels: {}
    interval: 15s
    # For HTTPS. Default: ca.crt of the certificate's Secret, and the Service's name.
    tlsConfig: {}
  prometheusRule:
    enabled: false
    labels: {}

# A CronJob that runs 'sandstore backup'. See docs/operations/helm.md.
backup:
  enabled: false
  schedule: "43 2 * * *"
  # The directory to back up.
  source: /
  # Starts no scheduled backup. Set it in a new cluster until the restore is complete.
  suspend: false
  # Includes all users with their grants and quotas, groups and the names of S3 keys, but no secret.
  accounts: true
  # After each backup, deletes those that no rule keeps, as the --keep options of 'sandstore backup --prune' do.
  # "within" is a time such as 30d. Without any rule, all backups are kept.
  keep: {last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0, within: ""}
  # The repository: a PersistentVolumeClaim of yours, or s3://BUCKET/PREFIX.
  claim: ""
  url: ""
  # The store that has the bucket, as for s3.origin. The secret is required.
  store: {endpoint: "", region: "", secret: "", caSecret: ""}
  # A Secret whose key "key" has 32 random bytes that encrypt the backups. Keep a copy outside the cluster.
  keySecret: ""

# HTTPS instead of HTTP. "secret" names a Secret of yours with tls.crt and tls.key. Without one, the certificate comes
# from the cluster's CA, or from tls.certManager.issuer.
https:
  # Default: enabled, unless the Service is of type ClusterIP.
  s3: {enabled: null, secret: ""}
  # Probes, metrics and the dashboard on port 9080.
  nodes: {enabled: false, secret: ""}
  # Host names and IP addresses for that certificate, in addition to localhost, the Services' names and, for a NodePort,
  # the address of one machine. Required for a gateway behind a load balancer, or with cert-manager.
  hosts: []

tls:
  # generate: a Job creates the certificates and a CronJob renews them.
  # existing: you create the Secrets; see docs/operations/kubernetes.md.
  # cert-manager: the chart requests them from the two issuers below, which must be different CAs.
  mode: generate
  certManager:
    issuer: {name: "", kind: Issuer}
    etcdIssuer: {name: "", kind: Issuer}
