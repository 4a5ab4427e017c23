# The manifests as they are applied, with a profile's settings and an environment's choices. Sourced.
# shellcheck shell=bash
source "$flows/sockets.sh"

# Sets manifests_sum: a checksum of what an update does not change. Comments mean nothing to a cluster, and
# configuration is compared by key. A release that changes the manifests raises the version here and in update.sh, so
# that it can update older deployments.
find_manifests_sum() {
  local file
  manifests_sum=v4-$(for file in deploy/k8s/*.yaml "$overlay"/*.yaml; do
    [ -f "$file" ] || continue
    [ "$file" = deploy/k8s/configmap.yaml ] || sed -E -e '/^[[:space:]]*(#.*)?$/d' -e "s/[[:space:]]+#[^\"']*$//" "$file"
  done | cksum | tr -s ' ' '-')
}

render_into='' # another folder than the namespace's
unknown_settings='' # left out of the ConfigMap: see release.sh
policy_api=policy/v1 cron_api=batch/v1

# render INSTANCE IMAGE: the manifests as the deploy applies them, in the folder that render_config names.
render() {
  local apis
  ask apis api-versions
  grep -qx policy/v1 <<<"$apis" || policy_api=policy/v1beta1 cron_api=batch/v1beta1 # Kubernetes 1.20
  render_base "$1" "$2"
  share_sockets "$1"
  lay_over "$1"
}

# render_base INSTANCE IMAGE: everything but the environment's overlay. Does not contact the cluster.
render_base() {
  local file etcd_image=${ETCD_IMAGE:-}
  find_manifests_sum
  render_config "$1"
  # Otherwise 'kubectl apply -f deploy/k8s' would replace the profile's settings with the defaults.
  say 'immutable: true' >>"$rendered/configmap.yaml"
  for file in deploy/k8s/*.yaml deploy/certificates/certificates.yaml ${S3:+deploy/s3/gateway.yaml}; do
    [ "$file" != deploy/k8s/configmap.yaml ] || continue
    sed -e "s|$MARK: by-hand|$MARK: $1|" -e "s|--instance=by-hand|--instance=$1|" -e "s|^apiVersion: batch/v1\$|apiVersion: $cron_api|" \
      -e "s|sandstore.io/manifests: by-hand|sandstore.io/manifests: \"$manifests_sum\", sandstore.io/choices: \"$choices\"|" \
      -e "s|image: sandstore-node:raft-latest|image: $2|" ${etcd_image:+-e "s|image: .*etcd.*|image: $etcd_image|"} \
      "$file" | add_pull_secret >"$rendered/${file##*/}"
  done
  fill_in_choices
}

# Filters manifests: adds PULL_SECRET to every pod.
add_pull_secret() {
  awk -v name="$PULL_SECRET" '
    { print }
    name != "" && /^ +automountServiceAccountToken:/ { sub(/automount.*/, "imagePullSecrets: [{name: \"" name "\"}]"); print }'
}

fill_in_choices() {
  local set=statefulset-sandstore file pods port=", nodePort: $NODE_PORT" peer=.sandstore-headless:9070
  pods=$(all_pods)
  pods=${pods% }
  swap $set 'replicas: 3' "replicas: $REPLICAS"
  swap $set 'memory: 640Mi' "memory: ${pod_mb}Mi"
  swap $set 'cpu: 250m' "cpu: $((CPUS * 125))m"
  swap $set 'cpu: "2"' "cpu: \"$CPUS\""
  swap $set 'storage: 20Gi' "storage: ${CLAIM_GB}Gi"
  # The one variable that a JVM puts above its command line.
  [ -z "$java_options" ] || swap $set ' env:' "&\\"$'\n'"            - {name: _JAVA_OPTIONS, value: \"$java_options\"}"
  list_node_secrets
  swap certificates --nodes=3 "--nodes=$REPLICAS"
  swap certificates etcd-prefix=/sandstore "etcd-prefix=$(config_of "$rendered/configmap.yaml" | sed -n 's/^SANDSTORE_ETCD_PREFIX=//p')"
  swap service-nodeport ', nodePort: 30080' "${port%, nodePort: any}"
  if [ "$STORAGE_CLASS" != "$OWN_CLASS" ]; then
    rm "$rendered/storageclass.yaml"
    for file in $set statefulset-etcd; do swap "$file" "$OWN_CLASS" "\"$STORAGE_CLASS\""; done
  fi
  if [ -n "$S3" ]; then
    swap gateway 'nodePort: 30900' "nodePort: $S3_PORT"
    swap gateway "sandstore-0$peer,sandstore-1$peer,sandstore-2$peer" "${pods// /$peer,}$peer"
  fi
}

# The manifest mounts the Secrets of three nodes. Spare ones are optional, since your own issuer need not provide them.
list_node_secrets() {
  local i
  awk -v founders="$REPLICAS" -v nodes="$prepared_nodes" '
    !/name: sandstore-[0-2]-tls/ { print }
    /name: sandstore-0-tls/ {
      for (i = 0; i < nodes; i++) {
        line = $0
        gsub(/sandstore-0/, "sandstore-" i, line)
        if (i >= founders && i < 9) sub(/-tls, items/, "-tls, optional: true, items", line)
        print line
      }
    }' "$rendered/statefulset-sandstore.yaml" >"$scratch/swapped"
  mv "$scratch/swapped" "$rendered/statefulset-sandstore.yaml"
  swap certificates max-nodes=9 "max-nodes=$prepared_nodes"
  for ((i = 9; i < prepared_nodes; i++)); do
    swap rbac ", sandstore-$((i - 1))" "&, sandstore-$i"
    swap certificates "- sandstore-$((i - 1))-tls" "&\\"$'\n'"      - sandstore-$i-tls"
  done
}

# swap MANIFEST FROM TO: a choice must not get lost because somebody edited its place.
swap() {
  local file=$rendered/$1.yaml
  [ "$2" != "$3" ] || return 0
  grep -qF -e "$2" "$file" || die "$1.yaml no longer contains '$2', so it cannot be changed to '$3'" \
    "revert that edit and set the variable instead: see docs/operations/kubernetes.md, Environments"
  sed "s|$2|$3|" "$file" >"$scratch/swapped"
  mv "$scratch/swapped" "$file"
}

# lay_over INSTANCE: the environment's overlay, if it has one, over deploy/k8s without the ConfigMap. The StatefulSets
# keep their files, because the deploy starts one after the other.
lay_over() {
  local file copy=$scratch/overlay
  [ -f "$overlay/kustomization.yaml" ] || return 0
  mkdir "$copy"
  for file in "$overlay"/*.yaml; do
    sed -e "s|$MARK: by-hand|$MARK: $1|" -e "s|\[CLIENTS]|[$CLIENTS]|" -e "s|^apiVersion: policy/v1\$|apiVersion: $policy_api|" \
      "$file" >"$copy/${file##*/}"
  done
  for file in "$rendered"/*.yaml; do
    case $file in */configmap.yaml | */certificates.yaml | */setup.yaml | */gateway.yaml) continue ;; esac
    cat "$file" && say --- && rm "$file"
  done >"$copy/base.yaml"
  kubectl --context="$KUBE_CONTEXT" kustomize "$copy" >"$scratch/laid" 2>"$scratch/words" ||
    die "kubectl cannot apply the overlay $overlay to deploy/k8s" "$(cat "$scratch/words")"
  say --- | cat "$scratch/laid" - | awk -v into="$rendered" '
    /^kind:/ { kind = $2 }
    /^  name:/ { name = $2 }
    $0 != "---" { text = text $0 "\n"; next }
    { file = kind != "StatefulSet" ? "others" : name == "sandstore" ? "statefulset-sandstore" : "statefulset-etcd"
      printf "---\n%s", text >(into "/" file ".yaml"); text = "" }'
}

# render_config INSTANCE: sets rendered to a folder that has the ConfigMap and nothing else.
render_config() {
  rendered=${render_into:-target/k8s/rendered/$NAMESPACE}
  rm -rf "$rendered"
  mkdir -p "$rendered"
  # What stands last in the ConfigMap is the standard profile's: another one has other keys.
  printf '%s\n' "$settings" | awk '
    NR == FNR { if (i = index($0, "=")) { key = substr($0, 1, i - 1); value[key] = substr($0, i + 1); keys[++n] = key }; next }
    /^  # Of the profile/ { own = 1 }
    match($0, /^  SANDSTORE_[A-Z0-9_]*:/) {
      key = substr($0, 3, RLENGTH - 3)
      if (key in value) { printf "  %s: \"%s\"\n", key, value[key]; there[key] = 1 } else if (!own) print
      next
    }
    { print }
    END { for (i = 1; i <= n; i++) if (!(keys[i] in there)) printf "  %s: \"%s\"\n", keys[i], value[keys[i]] }
    ' - deploy/k8s/configmap.yaml | grep -vE "^  SANDSTORE_(${unknown_settings:--}):" |
    sed "s|$MARK: by-hand|$MARK: $1|" >"$rendered/configmap.yaml"
}

wants_ssd_node() { grep -q nodeAffinity "$rendered/statefulset-sandstore.yaml"; }

# Sets etcd_image: what the rendered manifest of etcd runs.
find_etcd_image() { etcd_image=$(sed -n 's/^ *image: *//p' "$rendered/statefulset-etcd.yaml"); }

# config_of FILE: its data as sorted KEY=VALUE lines.
config_of() { awk 'match($0, /^  SANDSTORE_[A-Z0-9_]*:/) { v = substr($0, RLENGTH + 2); gsub(/^"|"$/, "", v); print substr($0, 3, RLENGTH - 3) "=" v }' "$1" | sort; }
