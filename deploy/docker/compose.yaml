# The same image, profile and configuration as on Kubernetes, without Kubernetes. 'make compose-up'
# sets SANDSTORE_IMAGE and what the profile says. A test compares the keys below, and what they are
# by default, with deploy/k8s/configmap.yaml.
name: sandstore

x-node: &node
  image: ${SANDSTORE_IMAGE:?make compose-up sets it}
  environment: &environment
    SANDSTORE_LISTEN: "${SANDSTORE_LISTEN:-0.0.0.0:9070}"
    SANDSTORE_DATA_DIR: "${SANDSTORE_DATA_DIR:-/data/sandstore}"
    SANDSTORE_CERTS: "${SANDSTORE_CERTS:-/certs}"
    SANDSTORE_KEY_FILE: "${SANDSTORE_KEY_FILE:-}"
    SANDSTORE_SOCKET_DIR: "${SANDSTORE_SOCKET_DIR:-/run/sandstore}"
    SANDSTORE_PROFILE: "${SANDSTORE_PROFILE:-raft}"
    SANDSTORE_PROFILE_PARTS: "${SANDSTORE_PROFILE_PARTS:-}"
    SANDSTORE_PROFILE_OPTIONS: "${SANDSTORE_PROFILE_OPTIONS:-}"
    SANDSTORE_DISCOVERY: "${SANDSTORE_DISCOVERY:-dns}"
    SANDSTORE_MEMBERS: "${SANDSTORE_MEMBERS:-}"
    SANDSTORE_NODES: "${SANDSTORE_NODES:-3}"
    SANDSTORE_SERVICE: "${SANDSTORE_SERVICE:-sandstore-headless}"
    SANDSTORE_ADDRESS: "${SANDSTORE_ADDRESS:-}"
    SANDSTORE_CLIENT_ADDRESS: "${SANDSTORE_CLIENT_ADDRESS:-}"
    SANDSTORE_ETCD: "${SANDSTORE_ETCD:-https://etcd-cluster:2379}"
    SANDSTORE_ETCD_CERTS: "${SANDSTORE_ETCD_CERTS:-/etcd-certs}"
    SANDSTORE_ETCD_PREFIX: "${SANDSTORE_ETCD_PREFIX:-/sandstore}"
    SANDSTORE_HTTP: "${SANDSTORE_HTTP:-0.0.0.0:9080}"
    SANDSTORE_HTTP_CERT: "${SANDSTORE_HTTP_CERT:-}"
    SANDSTORE_HTTP_KEY: "${SANDSTORE_HTTP_KEY:-}"
    SANDSTORE_POD_LABEL: "${SANDSTORE_POD_LABEL:-}"
    SANDSTORE_DRAIN_MS: "${SANDSTORE_DRAIN_MS:-4000}"
    SANDSTORE_LOG_LEVEL: "${SANDSTORE_LOG_LEVEL:-INFO}"
    SANDSTORE_LOG_FORMAT: "${SANDSTORE_LOG_FORMAT:-text}"
    SANDSTORE_METRICS: "${SANDSTORE_METRICS:-on}"
    SANDSTORE_SLOW_MS: "${SANDSTORE_SLOW_MS:-1000}"
    SANDSTORE_ORPHAN_GRACE_S: "${SANDSTORE_ORPHAN_GRACE_S:-30}"
    SANDSTORE_SESSION_TTL_S: "${SANDSTORE_SESSION_TTL_S:-3600}"
    SANDSTORE_BLOCK_GRACE_S: "${SANDSTORE_BLOCK_GRACE_S:-600}"
    SANDSTORE_SQUASH: "${SANDSTORE_SQUASH:-none}"
    SANDSTORE_CACHE_HIGH_PERCENT: "${SANDSTORE_CACHE_HIGH_PERCENT:-90}"
    SANDSTORE_CACHE_FULL: "${SANDSTORE_CACHE_FULL:-refuse}"
    SANDSTORE_BUFFERS: "${SANDSTORE_BUFFERS:-6}"
    SANDSTORE_ZONE: ${SANDSTORE_ZONE:-}
    SANDSTORE_HOST: ${SANDSTORE_HOST:-}
    SANDSTORE_CAPACITY_MB: ${SANDSTORE_CAPACITY_MB:-0}
    SANDSTORE_EVICTION: ${SANDSTORE_EVICTION:-}
    SANDSTORE_WEIGHT_MB: ${SANDSTORE_WEIGHT_MB:-0}
    SANDSTORE_OUT_AFTER_S: ${SANDSTORE_OUT_AFTER_S:-600}
    # Of the profile: another one has keys of its own here.
    SANDSTORE_HEARTBEAT_MS: "${SANDSTORE_HEARTBEAT_MS:-100}"
    SANDSTORE_ELECTION_MS: "${SANDSTORE_ELECTION_MS:-700}"
    SANDSTORE_SNAPSHOT_MB: "${SANDSTORE_SNAPSHOT_MB:-64}"
    SANDSTORE_SEGMENT_MB: "${SANDSTORE_SEGMENT_MB:-16}"
    SANDSTORE_RESERVE_MB: "${SANDSTORE_RESERVE_MB:-256}"
    SANDSTORE_SCRUB_MS: "${SANDSTORE_SCRUB_MS:-0}"
    SANDSTORE_SCRUB_PERIOD_S: "${SANDSTORE_SCRUB_PERIOD_S:-604800}"
    SANDSTORE_REBALANCE_MB: "${SANDSTORE_REBALANCE_MB:-0}"
    SANDSTORE_COLLECT_S: "${SANDSTORE_COLLECT_S:-60}"
  user: "10001:10001"
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # Keep the unit m: 'make compose-up' adds the profile's memory for RocksDB or blocks.
  mem_limit: 640m
  cpus: 2
  stop_grace_period: 30s
  restart: unless-stopped
  # No shell tool that speaks HTTP is in the image; bash can.
  healthcheck:
    test: ["CMD", "bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/9080 && printf 'GET /readyz HTTP/1.0\\r\\n\\r\\n' >&3 && head -1 <&3 | grep -q 200"]
    interval: 5s
    timeout: 3s
    retries: 30
  depends_on:
    volumes: {condition: service_completed_successfully}

services:
  # Makes certificates, or renews those older than a month, and hands each to its holder alone. A new named volume
  # belongs to root: this gives each to its user, and ends.
  volumes:
    image: ${SANDSTORE_IMAGE:?}
    user: "0:0"
    network_mode: none
    entrypoint: [bash, -ec]
    command:
      - |
        certs() { /opt/jre/bin/java -XX:TieredStopAtLevel=1 --enable-native-access=ALL-UNNAMED -cp '/opt/sandstore/*' io.sandstore.cli.Main certs "$$@"; }
        cd /authorities
        if [ ! -e made ]; then
          rm -rf store etcd
          certs create store --node sandstore-0,sandstore-1,sandstore-2 --client client
          certs create etcd --client root,sandstore --host localhost,etcd-cluster
          touch made
        elif [ -n "$$(find made -mtime +30)" ]; then
          certs rotate store
          certs rotate etcd
          touch made
        fi
        cp -ru store/sandstore-? etcd/root etcd/sandstore /certs
        chown -R 10001:10001 /certs/sandstore*
        chown 10001:10001 /data/? /run/sandstore
    volumes:
      - authorities:/authorities
      - data-0:/data/0
      - certs-0:/certs/sandstore-0
      - data-1:/data/1
      - certs-1:/certs/sandstore-1
      - data-2:/data/2
      - certs-2:/certs/sandstore-2
      - sockets:/run/sandstore
      - etcd-root:/certs/root
      - etcd-user:/certs/sandstore

  etcd-cluster:
    image: ${ETCD_IMAGE:-rancher/mirrored-coreos-etcd:v3.5.12}
    command:
      - etcd
      - --name=etcd-cluster-0
      - --data-dir=/data/etcd
      - --listen-client-urls=https://0.0.0.0:2379
      - --advertise-client-urls=https://etcd-cluster:2379
      - --listen-peer-urls=http://127.0.0.1:2380
      - --cert-file=/certs/cert.pem
      - --key-file=/certs/key.pem
      - --trusted-ca-file=/certs/ca.pem
      - --client-cert-auth
      - --enable-grpc-gateway=false
    environment:
      ETCDCTL_ENDPOINTS: https://localhost:2379
      ETCDCTL_CERT: /certs/cert.pem
      ETCDCTL_KEY: /certs/key.pem
      ETCDCTL_CACERT: /certs/ca.pem
      ETCDCTL_DIAL_TIMEOUT: 10s
    entrypoint: []
    mem_limit: 256m
    restart: unless-stopped
    volumes: [etcd:/data, etcd-root:/certs:ro]
    depends_on:
      volumes: {condition: service_completed_successfully}
    healthcheck:
      test: ["CMD", "etcdctl", "endpoint", "health"]
      interval: 2s
      timeout: 3s
      retries: 30

  # Any node is a correct entry; this one has the published port.
  sandstore-0:
    <<: *node
    environment: {<<: *environment, SANDSTORE_NAME: sandstore-0}
    networks: {default: {aliases: [sandstore-0.sandstore-headless]}}
    volumes: [data-0:/data, certs-0:/certs:ro, etcd-user:/etcd-certs:ro, sockets:/run/sandstore]
    ports: ["${COMPOSE_PORT:-30081}:9070"]
  sandstore-1:
    <<: *node
    environment: {<<: *environment, SANDSTORE_NAME: sandstore-1}
    networks: {default: {aliases: [sandstore-1.sandstore-headless]}}
    volumes: [data-1:/data, certs-1:/certs:ro, etcd-user:/etcd-certs:ro, sockets:/run/sandstore]
  sandstore-2:
    <<: *node
    environment: {<<: *environment, SANDSTORE_NAME: sandstore-2}
    networks: {default: {aliases: [sandstore-2.sandstore-headless]}}
    volumes: [data-2:/data, certs-2:/certs:ro, etcd-user:/etcd-certs:ro, sockets:/run/sandstore]

volumes: {etcd: {}, data-0: {}, data-1: {}, data-2: {}, authorities: {}, certs-0: {}, certs-1: {}, certs-2: {}, etcd-root: {}, etcd-user: {}, sockets: {}}
