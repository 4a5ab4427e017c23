# The machine learning workloads of 'make experiment WHERE=k8s'. It has no Sand Store: the pod copies the gateway and
# the mount from the image that is measured.
FROM mambaorg/micromamba:2 AS python
USER root
COPY .ci/python-env /
RUN XDG_CACHE_HOME=/var/cache /python-env workloads

FROM debian:bookworm-slim
COPY --from=python /var/cache/sandstore/python-workloads /var/cache/sandstore/python-workloads
COPY clients/python/src clients/python/benchmarks /opt/workloads/
COPY deploy/docker/run-workload.sh /opt/workloads/
ENV PATH=/var/cache/sandstore/python-workloads/bin:$PATH PYTHONPATH=/opt/workloads LC_ALL=C.UTF-8
ENTRYPOINT ["python", "-m", "workloads"]
