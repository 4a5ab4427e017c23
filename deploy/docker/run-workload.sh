#!/usr/bin/env bash
# run-workload.sh WORKLOAD FLAG...: in an experiment's pod, starts an HTTPS gateway and a mount for the cluster of
# SANDSTORE_SEEDS and runs a workload on them. The last line of the output is 'result: JSON', or an error.
set -euo pipefail

# The entry point of the nodes' image.
sandstore() {
  /opt/jre/bin/java @/opt/sandstore/jvm.options -XX:AOTCache=/opt/sandstore/servers.aot \
    -cp '/opt/sandstore/sandstore-cli-current.jar:/opt/sandstore/extensions/*' io.sandstore.cli.Main "$@"
}

cd /tmp
sandstore certs create https --client gateway --role guest --host 127.0.0.1 >/dev/null
AWS_SECRET_ACCESS_KEY=$(cat /proc/sys/kernel/random/uuid)
export AWS_ENDPOINT_URL=https://127.0.0.1:9000 AWS_ACCESS_KEY_ID=experiment AWS_SECRET_ACCESS_KEY
export AWS_CA_BUNDLE=/tmp/https/gateway/ca.pem AWS_EC2_METADATA_DISABLED=true
SANDSTORE_S3_KEYS="$AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY" \
  sandstore s3 --listen=127.0.0.1:9000 --tls-cert=https/gateway >gateway.log 2>&1 &
gateway=$!
sandstore mount /mnt
until grep -qs 'S3 for ' gateway.log; do
  if ! kill -0 $gateway 2>/dev/null || [ $SECONDS -gt 300 ]; then
    echo "cannot start the S3 gateway: $(tail -n 5 gateway.log)"
    exit 1
  fi
  sleep 0.2
done
python -m workloads "$@" --mount=/mnt >result
echo "result: $(tail -n 1 result)"
