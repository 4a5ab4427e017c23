# Every variable of a node but its name, which is its pod's. 'sandstore node --variables' says what
# each means. What a profile says overrides; a test compares the keys with the node's.
apiVersion: v1
kind: ConfigMap
metadata:
  name: sandstore-config
  labels: {app: sandstore, sandstore.io/instance: by-hand}
data:
  SANDSTORE_LISTEN: 0.0.0.0:9070
  SANDSTORE_DATA_DIR: /data/sandstore
  SANDSTORE_CERTS: /certs
  SANDSTORE_KEY_FILE: ""
  SANDSTORE_SOCKET_DIR: ""
  SANDSTORE_PROFILE: raft
  SANDSTORE_PROFILE_PARTS: ""
  SANDSTORE_DISCOVERY: dns
  SANDSTORE_MEMBERS: ""
  SANDSTORE_NODES: "3"
  SANDSTORE_SERVICE: sandstore-headless
  SANDSTORE_ADDRESS: ""
  SANDSTORE_CLIENT_ADDRESS: ""
  SANDSTORE_ETCD: https://etcd-cluster:2379
  SANDSTORE_ETCD_CERTS: /etcd-certs
  SANDSTORE_ETCD_PREFIX: /sandstore
  SANDSTORE_HTTP: 0.0.0.0:9080
  SANDSTORE_HTTP_CERT: ""
  SANDSTORE_HTTP_KEY: ""
  SANDSTORE_POD_LABEL: sandstore.io/entry
  SANDSTORE_DRAIN_MS: "4000"
  SANDSTORE_LOG_LEVEL: INFO
  SANDSTORE_LOG_FORMAT: text
  SANDSTORE_METRICS: "on"
  SANDSTORE_SLOW_MS: "1000"
  SANDSTORE_ORPHAN_GRACE_S: "30"
  SANDSTORE_SESSION_TTL_S: "3600"
  SANDSTORE_BLOCK_GRACE_S: "600"
  SANDSTORE_SQUASH: none
  SANDSTORE_CACHE_HIGH_PERCENT: "90"
  SANDSTORE_CACHE_FULL: refuse
  SANDSTORE_BUFFERS: "6"
  SANDSTORE_ZONE: ""
  SANDSTORE_HOST: ""
  SANDSTORE_WEIGHT_MB: "0"
  SANDSTORE_OUT_AFTER_S: "600"
  # Of the profile: another one has keys of its own here.
  SANDSTORE_HEARTBEAT_MS: "100"
  SANDSTORE_ELECTION_MS: "700"
  SANDSTORE_SNAPSHOT_MB: "64"
  SANDSTORE_SEGMENT_MB: "16"
  SANDSTORE_RESERVE_MB: "256"
  SANDSTORE_SCRUB_MS: "0"
  SANDSTORE_SCRUB_PERIOD_S: "604800"
  SANDSTORE_COLLECT_S: "60"
  SANDSTORE_REBALANCE_MB: "0"
