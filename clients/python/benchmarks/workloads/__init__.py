"""Machine learning workloads with a local directory as the control. See docs/reference/experiments.md."""
