#!/usr/bin/env bash
# generate.sh [--check]: writes the plain manifests from the Helm chart, and copies the files that the chart shares
# with the flows into it. With --check, it only prints the differences and fails if there are any. Needs Helm.
set -euo pipefail
cd "$(dirname "$0")"
chart=helm/sandstore
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

command -v helm >/dev/null || {
  echo "deploy/generate.sh: helm is not installed" >&2
  exit 2
}

copy() { # SOURCE NAME
  { echo "# Copied from deploy/$1 by 'make k8s-generate'. Edit that file." && cat "$1"; } >"$out/$chart/files/$2"
}

# manifest FILE SELECTION TEMPLATE...: the templates' objects whose text satisfies the Perl expression SELECTION, with
# the placeholders that deploy/flows/config.sh replaces.
manifest() {
  local file=$1 selection=$2 template
  shift 2
  mkdir -p "$out/${file%/*}"
  {
    echo "# Generated from deploy/$chart by 'make k8s-generate', which overwrites edits."
    for template; do
      KUBECONFIG=/dev/null helm template sandstore "$out/$chart" --namespace=default --show-only="templates/$template.yaml" \
        --set=image=sandstore-node:raft-latest --set=s3.enabled="$([ "$template" = gateway ] && echo true || echo false)"
    done | perl -0777 -ne '
      s/^(# Source: .*)?\n//mg;
      s/\{ app:/{app:/g;
      s/instance: helm }/instance: helm}/g;
      s/(instance: |instance=)helm/$1by-hand/g;
      s/sandstore-config-helm/sandstore-config/;
      s/^( +(?:image|storageClassName): |.*secretName: )"(.*)"/$1$2/mg;
      s/^  annotations: \{helm.*\n//m;
      s/^  annotations:\n(    sandstore.io.*\n)+/  annotations: {sandstore.io\/manifests: by-hand}\n/m;
      # The flows pace a rollout, require the SSD label, and list the Secrets of further nodes.
      s/^  minReadySeconds: .*\n//m;
      s/preferred(During.*\n +)- weight: 100\n( +)preference:\n +/required$1nodeSelectorTerms:\n$2- /;
      s/^ +- secret: \{name: sandstore-[3-8]-tls.*\n//mg;
      print join "---\n", grep { length && ('"$selection"') } split /^---\n/m'
  } >"$out/$file"
}

mkdir "$out/helm"
cp -R $chart "$out/helm"
copy observability/alerts.yml alerts.yml
copy flows/memory.env memory.env
for environment in laptop edge cloud; do copy environments/$environment/defaults $environment.env; done

manifest k8s/rbac.yaml 1 rbac network-policies
manifest k8s/service-headless.yaml '/name: sandstore-headless/' services
manifest k8s/service-nodeport.yaml '/name: sandstore-client/' services
manifest k8s/statefulset-etcd.yaml 1 etcd
manifest k8s/statefulset-sandstore.yaml 1 nodes
manifest k8s/storageclass.yaml 1 storageclass
manifest certificates/certificates.yaml '!/^kind: Job/m' certificates
manifest s3/gateway.yaml 1 gateway

status=0
while read -r file; do
  if [ "${1:-}" = --check ]; then
    diff -u "$file" "$out/$file" || status=1
  else
    cmp -s "$out/$file" "$file" || cp "$out/$file" "$file"
  fi
done < <(cd "$out" && find . -type f)
[ $status = 0 ] || echo "deploy/generate.sh: the files above are out of date: run 'make k8s-generate'" >&2
exit $status
