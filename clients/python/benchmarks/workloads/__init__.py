"""Machine learning workloads with a local directory as the control. See docs/guides/experiments.md."""
