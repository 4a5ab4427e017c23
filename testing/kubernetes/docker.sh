# Docker Engine, which builds images and runs Compose, and the registry.
# shellcheck shell=bash

# Without CAP_SYS_RESOURCE, as in some containers, runc can neither lower an OOM score nor grant all capabilities.
# This wrapper removes both requests for Docker. containerd has the setting restrict_oom_score_adj instead.
runtime() {
  cat >"$KUBE_LAB/runc.new" <<'SH'
#!/bin/sh
spec= previous=
for word; do
  case $previous in --bundle) spec=$word/config.json ;; --process) spec=$word ;; esac
  previous=$word
done
[ -z "$spec" ] || sed -i -e 's/"oomScoreAdj":-[0-9]*/"oomScoreAdj":0/' -e 's/"CAP_SYS_RESOURCE",//g' "$spec"
exec runc "$@"
SH
  chmod +x "$KUBE_LAB/runc.new" && mv "$KUBE_LAB/runc.new" "$KUBE_LAB/runc"
}

docker_engine() {
  runtime
  if ! docker info >/dev/null 2>&1; then
    # A data directory of its own keeps the locally built base images apart from the user's.
    start dockerd dockerd --storage-driver=overlay2 --data-root="$PROGRAMS/docker" --exec-root=/run/kube-current-docker \
      --add-runtime lab="$KUBE_LAB/runc" --default-runtime lab
    touch "$RUN/our-docker"
  fi
  await "Docker Engine" 120 docker info
  cat >"$KUBE_LAB/registry.yml" <<YAML
version: 0.1
storage: {filesystem: {rootdirectory: $KUBE_LAB/registry}, delete: {enabled: true}}
http: {addr: 127.0.0.1:5000}
YAML
  start registry docker-registry serve "$KUBE_LAB/registry.yml"
  await "the registry" 60 curl -sf http://127.0.0.1:5000/v2/
  if ! docker image inspect "$PAUSE" >/dev/null 2>&1; then
    tar -chf - -C "$(dirname "$(command -v catatonit)")" catatonit |
      docker import --change 'ENTRYPOINT ["/catatonit", "-P"]' --change 'USER 65535:65535' - "$PAUSE" >/dev/null
  fi
  docker push -q "$PAUSE" >/dev/null
}
