# Scrapes every pod of Sand Store by the usual annotations. Outside Kubernetes, use the second job.
global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: sandstore
    kubernetes_sd_configs:
      - role: pod
        namespaces: {names: [default]}
    relabel_configs:
      - {source_labels: [__meta_kubernetes_pod_label_app, __meta_kubernetes_pod_label_component], regex: sandstore;node, action: keep}
      - {source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scrape], regex: "true", action: keep}
      - {source_labels: [__address__, __meta_kubernetes_pod_annotation_prometheus_io_port], regex: "([^:]+)(?::\\d+)?;(\\d+)", replacement: "$1:$2", target_label: __address__}
      - {source_labels: [__meta_kubernetes_pod_name], target_label: instance}
      - {source_labels: [__meta_kubernetes_pod_annotation_prometheus_io_scheme], regex: (https), target_label: __scheme__}
    # For nodes that serve HTTPS, with ca.crt of the Secret sandstore-https-tls:
    # tls_config: {ca_file: /etc/sandstore/ca.crt, server_name: sandstore-headless}
  # The three nodes of 'make up'.
  - job_name: sandstore-local
    static_configs:
      - targets: ["127.0.0.1:9081", "127.0.0.1:9082", "127.0.0.1:9083"]
