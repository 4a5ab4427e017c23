package io.sandstore.config;

import io.sandstore.config.NodeConfig.Key;
import java.util.List;

/** The environment variables that a node has under every profile. */
final class NodeKeys {
  static final String PREFIX = "SANDSTORE_";
  static final String STANDARD_PROFILE = "raft";

  static final List<Key> ALL =
      List.of(
          new Key(
              "SANDSTORE_NAME", "", "this node's stable name, unique in the cluster (required)"),
          new Key(
              "SANDSTORE_LISTEN",
              "0.0.0.0:9070",
              "host:port to listen on for clients and other nodes"),
          new Key("SANDSTORE_DATA_DIR", "", "this node's data directory (required)"),
          new Key(
              DiskSetting.VARIABLE,
              "",
              "directories for blocks, as comma-separated [CLASS=]DIR[:SIZE] (default: the data directory)"),
          new Key(
              "SANDSTORE_CERTS",
              "",
              "directory with ca.pem, cert.pem and key.pem (required unless --insecure)"),
          new Key(
              "SANDSTORE_KEY_FILE",
              "",
              "this node's private key, if it is not key.pem in SANDSTORE_CERTS"),
          new Key(
              "SANDSTORE_SOCKET_DIR",
              "",
              "directory for a Unix socket that replaces TLS on this machine; 'off' also ignores"
                  + " other nodes' sockets"),
          new Key("SANDSTORE_PROFILE", STANDARD_PROFILE, "profile name, or path of a profile file"),
          new Key(
              "SANDSTORE_PROFILE_PARTS",
              "",
              "components of a profile that is not built in, as printed by 'sandstore "
                  + "profile env'"),
          new Key(
              "SANDSTORE_PROFILE_OPTIONS",
              "",
              "replaces the profile's eviction policy and component options, as in"
                  + " codec.level:3,eviction:lru"),
          new Key(
              "SANDSTORE_DISCOVERY",
              "static",
              "how nodes discover each other: static, dns or etcd"),
          new Key(
              "SANDSTORE_MEMBERS",
              "",
              "static discovery: the nodes that bootstrap the cluster, or those through which a new"
                  + " node joins, as comma-separated name=host:port (at most 32)"),
          new Key(
              "SANDSTORE_NODES",
              "3",
              "dns and etcd discovery: number of nodes that bootstrap the cluster (1 to 32)"),
          new Key(
              "SANDSTORE_SERVICE",
              "",
              "dns discovery: DNS domain in which each node resolves as NAME.SERVICE"),
          new Key(
              "SANDSTORE_ADDRESS",
              "",
              "host:port advertised to other nodes (default: NAME.SERVICE and the listen port)"),
          new Key(
              "SANDSTORE_ZONE", "", "this node's zone; replicas and voters are spread over zones"),
          new Key(
              "SANDSTORE_HOST",
              "",
              "this node's machine; within a zone, replicas and voters are spread over machines"),
          new Key(
              "SANDSTORE_CAPACITY_MB",
              "0",
              "size of the data directory at which writes stop (at least 1024); 0 sets no limit"),
          new Key(
              "SANDSTORE_EVICTION",
              "",
              "the kubelet's disk eviction thresholds, above which writes stop: 5%, 20Gi, "
                  + "nodefs.available=10% or none; with SANDSTORE_POD_LABEL, empty assumes 15%"),
          new Key(
              "SANDSTORE_WEIGHT_MB",
              "0",
              "capacity that determines this node's share of the blocks; 0 uses the size of its disks"),
          new Key(
              "SANDSTORE_OUT_AFTER_S",
              "600",
              "seconds until an unresponsive node is marked out and its blocks are copied; 0 disables"),
          new Key(
              "SANDSTORE_CLIENT_ADDRESS",
              "",
              "up to 4 comma-separated host:port to advertise to external clients"),
          new Key(
              "SANDSTORE_ETCD",
              "",
              "comma-separated etcd endpoints: https://host:port or http://host:port"),
          new Key(
              "SANDSTORE_ETCD_CERTS",
              "",
              "certificate directory for https etcd endpoints, or 'insecure' to allow plain http"),
          new Key("SANDSTORE_ETCD_PREFIX", "/sandstore", "prefix of this cluster's keys in etcd"),
          new Key(
              "SANDSTORE_HTTP",
              "",
              "host:port for health probes, metrics and the dashboard at /ui; empty disables them"),
          new Key(
              "SANDSTORE_HTTP_CERT",
              "",
              "PEM certificate chain, or a certificate directory; makes SANDSTORE_HTTP serve HTTPS"),
          new Key(
              "SANDSTORE_HTTP_KEY",
              "",
              "its private key, if it is not key.pem or tls.key next to the certificate"),
          new Key(
              "SANDSTORE_POD_LABEL",
              "",
              "Kubernetes pod label that the node sets to true while it is the primary or "
                  + "knows of none"),
          new Key(
              "SANDSTORE_DRAIN_MS",
              "0",
              "milliseconds to keep serving after handover at shutdown (0 to 20000)"),
          new Key("SANDSTORE_LOG_LEVEL", "INFO", "log level: DEBUG, INFO, WARN or ERROR"),
          new Key("SANDSTORE_LOG_FORMAT", "text", "log format: text or json"),
          new Key("SANDSTORE_METRICS", "on", "collect metrics: on or off"),
          new Key(
              "SANDSTORE_SLOW_MS",
              "1000",
              "log operations slower than this many milliseconds; 0 disables"),
          new Key(
              "SANDSTORE_ORPHAN_GRACE_S",
              "30",
              "seconds to keep an unlinked file that no client reports as open (at least 30)"),
          new Key(
              "SANDSTORE_SESSION_TTL_S",
              "3600",
              "seconds until an inactive client session expires (at least 60)"),
          new Key(
              "SANDSTORE_BLOCK_GRACE_S",
              "600",
              "seconds until a written block that belongs to no file is deleted (at least 120)"),
          new Key(
              "SANDSTORE_SQUASH",
              "none",
              "clients to map to user nobody (65534): none, root or all"),
          new Key(
              "SANDSTORE_CACHE_HIGH_PERCENT",
              "90",
              "percentage of capacity above which files marked as cache are evicted (10 to 99)"),
          new Key(
              "SANDSTORE_CACHE_FULL",
              "refuse",
              "when out of space: refuse (fail with ENOSPC) or evict (delete files marked "
                  + "as cache)"),
          new Key(
              "SANDSTORE_BUFFERS",
              "6",
              "memory for file data in flight, in units of 16 MiB (2 to 1024); a large heap "
                  + "adds more"));

  private NodeKeys() {}
}
